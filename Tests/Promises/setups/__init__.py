"""The set-ups of doctor-judge.py, and the machines on which they run."""

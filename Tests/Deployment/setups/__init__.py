"""The set-ups of test_doctor.py, and the machines on which they run."""

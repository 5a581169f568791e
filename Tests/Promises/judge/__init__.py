"""The parts of test_judge.py."""

"""The parts of write-histories.py. All but the checker need Tests/Promises on the module path."""

"""This package holds the code that tests, benchmarks and demos of several folders share. It needs tests/ on PYTHONPATH."""

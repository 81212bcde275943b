"""Probabilistic bisection: finds the commit that introduced a replay file's failure, even a flaky one."""

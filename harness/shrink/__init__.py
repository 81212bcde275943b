"""Shrinking: reduces a failing case to a minimal one."""

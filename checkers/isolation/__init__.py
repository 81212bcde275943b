"""Checkers of transaction isolation levels, based on Adya's anomalies in a dependency graph."""

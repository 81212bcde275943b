"""Measures how many simulated bugs the check of a valid history would have caught.

A history with few distinct values or many timeouts scores low, because a wrong answer then often has an
innocent explanation. A run shows its sensitivity if it is below half, or with `--verbose`.
"""

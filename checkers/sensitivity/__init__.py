"""Measures how many simulated bugs the check of a valid history would have caught."""

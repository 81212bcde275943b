"""Causality analysis: finds when a failure became inevitable by rerunning prefixes with new randomness."""

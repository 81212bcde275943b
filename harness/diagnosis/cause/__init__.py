"""Causality analysis: finds when a failure became inevitable by rerunning prefixes with new randomness.

A run is repeated up to a step, so that the state of a running simulation never has to be copied. Ranking
lines of code by making small changes to them was rejected, because it gained nothing on bugs that it was not
tuned on.
"""

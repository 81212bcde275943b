"""Causality analysis: finds when a failure became inevitable by rerunning prefixes with new randomness.

A run is repeated up to a step, so that the state of a running simulation never has to be copied. Ranking
lines of code, by comparing failing with passing runs or by making small changes to the lines, was rejected:
it pointed at the faulty method for one in eight bugs that it was not tuned on.
"""

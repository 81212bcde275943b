"""Causality analysis: finds when a failure became inevitable by rerunning prefixes with new randomness.

Repeating a run up to a step avoids copying a running world. Ranking lines by small alterations of the code
was rejected: it gains nothing on bugs that it was not tuned on.
"""

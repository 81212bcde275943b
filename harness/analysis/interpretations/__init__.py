"""Alternative interpretations of a history file, which can turn a violation into an unknown verdict.

`table.py` lists the interpretations, and `second_look.py` holds the rules under which one may withdraw a
verdict. The other modules find the evidence.
"""

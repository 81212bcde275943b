"""Tries other interpretations of a history file, and makes a verdict unknown if it depends on one.

    engine.py             `Alternative`, and the one loop that tries alternatives and withdraws a verdict
    false_violations.py   the alternatives to an invalid verdict; `table.py` lists most of them
    hidden_violations.py  the alternatives to a valid verdict
    fields.py             the alternatives to both that come from the open fields of a log
    explained_away.py     the user's options without which the verdict would be the opposite

The other modules find evidence in the data, and decide nothing.
"""

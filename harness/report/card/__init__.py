"""The card of a verdict: a headline, labelled rows and next steps. Every report renders this one structure.

A card is computed from a stored verdict each time, and is never stored, so old verdicts get it too.

    parts.py         `Card`, and what it consists of
    of_run.py        the card of a run or a history file
    of_*.py          those of searches, campaigns and shrinking, which build on `of_conclusion.py`
    unknown.py       the cause of an UNKNOWN run, among all that it has
    tested.py        the rows on what was tested, and what was not
    commands.py      the whole command for a step
    sentences.py     the only place that takes stored sentences apart
    text.py          a card for a terminal, a log or a JUnit case
    markdown.py      for the summary of a GitHub job; `templates/card.html` is for pages

The rules of a card:

1. The headline says what happened, with its figure, in two lines if that can be done. That of an UNKNOWN is
   its most basic cause.
2. Each fact has one row, and an empty row is left out. Warnings come first, and the headline counts them.
3. A pass shows every warning, its longest outage, how its operations ended, and each fault, role, workload
   and check that it has not tested. Combinations of faults are only counted.
4. Every UNKNOWN has a step that can change the verdict, with a whole command wherever there is one.
5. The rest, such as sanity checks and the IDs of a plan's faults, is in `details`, which `--verbose` adds.
"""

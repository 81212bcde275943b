"""The types of the JSON documents that the reports show, so that mypy checks each name that a report reads.

    reading.py    `typed`, with which a report takes a document as JSON or as its type
    verdict.py    the verdict on a run or a file, its context, and the operations of one key
    evidence.py   a violation and its evidence
    searches.py   the verdicts of `explore`, and the result of `shrink`
    campaign.py   the summary of a campaign
    matrix.py     the matrix of seeded bugs

A type has the fields that some report reads, and ignores the others. A field that an earlier release did not
write has a default.
"""

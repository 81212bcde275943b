"""Violations for tests that write them as `verdict.json` has them."""

from splitbrain.checkers.result import Violation


def violation_of(document):
    return Violation(document["kind"], document.get("summary", ""), document.get("evidence", {}))


def violations_of(documents):
    return [violation_of(document) for document in documents]

"""Repeats a replay file or a failed real run against the current code, to see if its failure is gone."""

"""Verifies the certificates of isolation verdicts."""

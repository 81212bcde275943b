"""Findings: failures grouped by their likely cause, for triage."""

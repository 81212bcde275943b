"""Diagnosis of a simulated failure: the step that caused it (`cause`), and the commit (`bisect`)."""

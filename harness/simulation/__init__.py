"""One simulated run: executes a case in virtual time, checks it, and tests that it is deterministic."""

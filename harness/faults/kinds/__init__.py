"""The built-in faults, one module per subject."""

"""The choices of `--method`, in a module that is cheap to import."""

METHODS = ("auto", "fast", "priced", "configurations", "depth-first")
"""The algorithms that can be forced; "fast" is the near-linear algorithm of the data type."""

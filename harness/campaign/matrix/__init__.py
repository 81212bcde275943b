"""The table of `bugs --matrix`: which seeded bugs are found, how soon, and whether the originals pass."""

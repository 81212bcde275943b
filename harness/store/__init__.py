"""The store: run directories on disk, and their index."""

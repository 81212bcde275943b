"""Streaming readers of history files, one module per format."""

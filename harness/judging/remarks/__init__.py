"""The sentences below a verdict. They explain it, and never change it."""

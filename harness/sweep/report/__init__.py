"""The text and the page of a sweep, and of the race that one of its trials shows."""

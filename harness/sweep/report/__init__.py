"""Renders the result of a sweep as text and HTML, including the order of messages in a failing trial."""

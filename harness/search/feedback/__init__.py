"""The search with feedback: it continues from runs that reached rare states (`explore --guided`)."""

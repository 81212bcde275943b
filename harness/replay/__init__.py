"""Records failures as replay files, and repeats them against the current code to see if they are gone."""

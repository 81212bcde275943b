"""A failed run as a bug report for people who have never heard of splitbrain: `report --issue`."""

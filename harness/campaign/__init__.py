"""Campaigns: simulated and real runs by a plan, until a budget is used up, and their summary."""

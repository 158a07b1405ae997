"""Campaigns that score the verdicts at single leader changes: sound failovers, and losses with cut logs."""

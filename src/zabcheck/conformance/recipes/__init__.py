"""Recipes on real servers: the generators that the checker explores, with kazoo as their client."""

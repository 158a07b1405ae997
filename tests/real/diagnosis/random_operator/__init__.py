"""A random operator: seeded sequences of ordinary actions on real servers, and whether they lost a transaction."""

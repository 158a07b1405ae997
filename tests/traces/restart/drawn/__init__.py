"""A property test of recovery plans: it draws stopped ensembles, and carries out each plan on their files."""

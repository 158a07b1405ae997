"""A differential test: it draws small models, and compares the checker and its front ends with a brute-force oracle."""

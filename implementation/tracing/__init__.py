"""Events that a server records of itself, so that `zabcheck validate` can judge its run.

`diary` compares the server's record before and after an input, `recording` writes the file.
"""

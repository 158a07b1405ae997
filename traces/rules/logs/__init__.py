"""Rules over server logs: elections, epochs, synchronization and transactions.

Where a log shows the inputs of a decision (`elections`, `synchronization`), the rule runs the model's own function on
those inputs and compares the result with the logged decision.

May import the parent package, `event`, `membership` and `results` of `zabcheck.traces`, `zabcheck.formats` and the
model.
"""

"""The properties of recordings, each module some of them, decided as the events come.

The rules over packets (`wire`, `reigns`) are a second reading of the protocol on purpose. Apart from what a quorum is
they take nothing from the model, so that each would show what the other has wrong. Random runs of the model, given to
these rules as a capture, keep the two in agreement (``tests/traces/rules/test_model_runs.py``). Rules over logs do
ask the
model, where a log shows what a server decided by (`beliefs`, `synchronization`).
"""

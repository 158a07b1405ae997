"""Rules over packet captures of the connections between a leader and its learners.

These rules are deliberately an independent second implementation of the protocol: they share no transitions with the
model, so that each can expose errors in the other. ``tests/traces/rules/test_model_runs.py`` keeps them consistent by
feeding random runs of the model to the rules as captures.

May import the parent package, `event`, `membership`, `readers` and `results` of `zabcheck.traces`, and
`zabcheck.formats`.
"""

"""Step-by-step execution of a model, in which the caller chooses the steps.

`Stepper` lists and takes steps by their stable names. The interactive explorer, the Hypothesis state machine and the
pytest plugin's schedules use it. A *scenario* (`Script`) is a worked example: fixed steps and claims about the final
state.

May import: every other part of `checker` except `proof`, and Hypothesis (lazily).
"""

"""Describes the health of an ensemble from the histories of its servers. Checks no property.

`builder` reads the last periods of each history, to find the leader (`leadership`), the servers that are down
(`availability`) and lost data (`data_loss`, `only_copy`). `problems` lists what bears on the status. `timeline` reads
all periods, to find the `intervals` without a leader.

May import `event`, `history`, `membership`, `readers`, `results` and `rules` of `zabcheck.traces`, and the model.
"""

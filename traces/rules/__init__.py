"""The rules that check a recording's properties in one pass over its events.

A *rule* (`base.Rule`) subscribes to event types and checks a few related properties. A *check* is one evaluation of a
property; a failed check becomes a finding. All rules share a `base.ValidationContext`, which collects the results and
holds each server's history up to the current event. An epoch is *activated* once a quorum has acknowledged its
NEWLEADER. The leader's history at that moment is the epoch's *initial history*.

No rule may report these legal behaviors: a leader without the highest zxid, an epoch that is never established, a
deposed leader that has not noticed yet, a vote with a zxid that is only in memory, and SNAP where TRUNC was possible.

This package holds the shared parts and the rules over several sources. `logs`, `packets`, `disks` and `client`
hold the rules for one source each. Rules produce typed details (`zabcheck.traces.results.details`), not text.

May import `disks`, `event`, `history`, `membership`, `readers` and `results` of `zabcheck.traces`, `zabcheck.formats`
and the model.
"""

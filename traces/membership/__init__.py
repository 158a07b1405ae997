"""The membership of a recorded ensemble and its changes over time.

`members` adapts the model's scope to the recorded server ids, `config_history` determines the quorum that each zxid
required, and `config_events` converts configurations to and from events. The *version* of a configuration is the
zxid of the reconfiguration that created it.

May import `model`, `formats` and, within `traces`, the event schema.
"""

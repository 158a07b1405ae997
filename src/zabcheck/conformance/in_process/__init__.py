"""Deterministic replay of model runs on the reference server's code, in one process and without sockets or clocks.

The model's transition functions run unchanged, but on servers with real data directories, databases and wire encoding.
`replay` executes a run on the `ensemble` and compares it with the model after every step.

A fault inside a step prevents the later writes from reaching the files, and a crashed server recovers from what is
there. For a crash in the middle of TRUNC or of a snapshot, the files are damaged as Apache ZooKeeper would leave them.

In-process servers cannot replay a reconfiguration, ``--election abstract``, ``--late-acks``, or a variant that corrupts
transactions. A replay can stop early with ``--history 0``, because a server's last zxid can differ from the model's. It
can also stop early with the bug ``trunc-after-snap``, because the model may apply the write that TRUNC left behind
twice, and the servers do not. Unlike Apache's servers, they can replay a periodic snapshot.

May import ``conformance.result``, ``conformance.startup``, ``checker``, ``model``, ``formats``, ``traces`` and
``implementation``.
"""

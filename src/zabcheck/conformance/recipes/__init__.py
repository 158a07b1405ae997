"""Runs client recipes on real servers, executing the model's own generator functions through kazoo.

A recipe yields requests and receives responses. It can also make a *claim* (``Belief`` in the recipe API), such as
holding the lock, with a fencing token, and *use* the resource that the recipe protects.

`workload` runs free clients (`driver`) under random faults. `replay` reproduces one counterexample with clients that
send one request per step (`stepped_client`) and servers whose replication lag it controls (`lagging_servers`).

May import ``conformance.result``, ``checker``, ``model``, ``formats``, ``traces``, ``implementation`` and kazoo.
"""

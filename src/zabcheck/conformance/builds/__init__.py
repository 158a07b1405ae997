"""Tests a build of Apache ZooKeeper for known bugs, by driving it through stored schedules.

A *schedule* is a run of the ``zookeeper`` model that triggers one variant of one bug. The model only orders the steps.
The outcome is decided by a *judge*, from what clients, disks and the servers' logs show.

============  ==========================================================================
`result`      outcomes and evidence, as plain data; `build_result` groups them by bug
`schedule`    loads the files in ``schedules/`` and replays them on the model
`runner`      runs one schedule on a build
`ensemble`    the servers and clients of one schedule
`executor`    executes steps on servers that may behave differently from the model
`activity`    detects that the servers have nothing left to do
`inspection`  recovers the ensemble after a schedule and observes it
`judges`      one function for each symptom; `reconfig_judges` has those of reconfiguration
============  ==========================================================================

Bugs in the replay of a fuzzy snapshot are not modeled. `fuzzy_snapshots` has their schedules and writes the resulting
files, and `snapshot_runner` starts a server on those. `disk_loader` lets a build load an operator's disks, with
the connection factory of `portless_factory`.

May import the rest of ``conformance``, ``checker``, ``model``, ``formats``, ``traces``, ``implementation`` and kazoo.
"""

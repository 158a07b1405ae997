"""Unmodified servers of Apache ZooKeeper that take the steps of the model, in an order that somebody chooses.

No jar is patched. A debugger holds single threads at the entries of methods: there, where a step of the model ends and
the next one begins. Letting one thread go on to its next place is taking one step.

==============  ===============================================================================
`jdwp`          the Java debug wire protocol, as much of it as this needs
`server`        a server whose threads stand where the model has a boundary
`company`       all servers of a run, and the clients that write
`named`         their addresses, where the ensemble changes
`reaper`        ends them with the command, whatever becomes of that
`steps`         each transition of the model as what is let go on
`ballots`       those of an election whose votes are steps of their own
`observed`      what a server has in memory and on disk, beside the model's state
`answered`      a run with the answers that clients get before a server crashes
`reenactment`   a whole run
`conformance`   random runs
`shorter`       a run with a difference, made as short as it can be
`campaign`      many runs, and what was found in them
`class_data`    servers start sooner with the classes that an earlier one has read
==============  ===============================================================================
"""

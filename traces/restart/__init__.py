"""Model checks the restart of a stopped ensemble from its real data directories, and plans its recovery.

The directories become the initial state of the preset ``restart``, whose size does not grow with the logs. Whenever the
running servers have settled, a step stores the leader and the harm in the model's ``outcome_field``. The engines
collect its values, which are then grouped by the first quorum.

===========  ==============================================================================
`disks`      the what-if options
`ranges`     one model transaction for each range of zxids that no disk tells apart
`commits`    the ranges that may be committed
`setup`      configurations and files that do not allow a search
`doubts`     data that does not allow a search, or a pass
`problem`    the scope of the model ``restart``
`search`     the start orders in its outcomes
`planner`    the repairs and copies after which no order does harm
`steps`      those changes, with the servers' real paths
`losses`     the znodes that they give up
===========  ==============================================================================

May import `rules` and the layers below it, the model, and the checker.
"""

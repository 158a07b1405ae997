"""Model checks the restart of a stopped ensemble from its real data directories, and plans its recovery.

The directories become the initial state of the preset ``restart``, whose size does not grow with the logs. Whenever the
running servers have settled, a step stores the leader and the harm in the model's ``outcome_field``. The engines
collect its values, which are then grouped by the first quorum.

=================  ==============================================================================
`disks`            the what-if options
`ranges`           one model transaction for each range of zxids that no disk tells apart
`commits`          the ranges that may be committed
`copies`           the folders that no server reads
`combined`         a snapshot with the logs of any disks that lead to the end of one
`lost_znodes`      the znodes that a tree has lost since an older snapshot
`sources`          the data that every server can get
`epochs`           the epochs that were used or established
`server_lists`     the servers that would start with other members or addresses
`setup`            other settings and files that do not allow a search
`doubts`           data that does not allow a search, or a pass
`abstraction`      the scope of the model ``restart``
`placement`        whether a server reads the folders that were supplied for it
`one_tree`         whether every snapshot leads to the same tree
`one_history`      whether all supplied files are parts of one history
`problem`          the disks, and the input of each search
`search`           the start orders in its outcomes
`fates`            what a plan must keep, and what the operator must choose
`planner`          the start order, repairs and copies that achieve this
`steps`            those changes, with the servers' real paths
`hosts`            where each server is, and whether it is a pod
`losses`           the size of a tree, and its differences from another
`histories`        the client writes that only one of two sources has, and which served last
`choice_details`   those facts for each choice
`choices`          the names of the choices, and the effect of the operator's
`replay`           the disks after the steps
`last_check`       whether those disks, in each permitted order, keep what they must
=================  ==============================================================================

May import `rules` and the layers below it, the model, and the checker.
"""

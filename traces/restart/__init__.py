"""Model checks the restart of a stopped ensemble from its real data directories, and plans its recovery.

The directories become the initial state of the preset ``restart``, whose size does not grow with the logs. Whenever the
running servers have settled, a step stores the leader and the harm in the model's ``outcome_field``. The engines
collect its values, which are then grouped by the first quorum.

The search compares only zxids. Whether equal zxids have equal data is verified on the files, and never inferred.

=================  ==============================================================================
`disks`            the what-if options
`ranges`           one model transaction for each range of zxids that no disk tells apart
`commits`          the ranges that may be committed
`epochs`           the epochs that the servers have used
`server_lists`     the servers that would start with other members or addresses
`setup`            other settings and files that do not allow a search
`doubts`           disks that do not allow a search, or a pass
`abstraction`      the scope of the model ``restart``
`placement`        whether a server reads the folders that were supplied for it
`objections`       the signs that the disks lack later writes
`one_tree`         whether every snapshot leads to the same tree
`one_history`      whether all supplied files are parts of one history
`problem`          the disks, and the input of each search
`search`           the start orders in its outcomes
`inventory`        the facts about each folder, from which the operator chooses
`kept_tree`        whether a start without any steps gives every server the chosen tree
`planner`          the start order, repairs and copies that give every server one folder's data
`steps`            those changes, with the servers' real paths
`hosts`            where each server is, and whether it is a pod
`replay`           the disks after the steps
`last_check`       whether those disks, in each permitted order, keep what they must
=================  ==============================================================================

May import `rules` and the layers below it, the model, and the checker.
"""

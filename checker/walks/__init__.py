"""Random walks, for state spaces that are too large to explore and for options that nobody has listed.

A walk has a *storm*, in which faults occur, and then a *fair phase* without faults, in which every liveness goal must
be reached. Walks can find a violation, but cannot show that there is none.

=============  ====================================================================
`schedule`     the order in which a walk tries the steps
`storm`        when the faults, interventions and requests of a walk occur
`obligations`  the liveness goals that a walk must still reach
`walker`       one walk in one scope
`fair_cycles`  the search that confirms a violation of an ``eventually`` property
`scopes`       the options that each walk draws
`shrinking`    shorter steps and smaller options for a violation
`workers`      batches of walks in several processes
`engine`       all walks of a simulation, and their statistics
=============  ====================================================================

May import: the layers of `checker` up to `checker.exploration`.
"""

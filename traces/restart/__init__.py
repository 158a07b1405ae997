"""Model checks the restart of a stopped ensemble from its real data directories.

=========  ================================================================================
`disks`    what each server would recover, as found and after the what-if options
`ranges`   one model transaction for each range of zxids that no disk tells apart
`doubts`   the reasons why the files do not allow a search, or a pass
`search`   the scope of the model ``restart``, and the start orders in its outcomes
=========  ================================================================================

May import `rules` and the layers below it, the model, and the checker.
"""

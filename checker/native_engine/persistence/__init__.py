"""Data that outlives a run: the cache and checkpoints.

Neither may change a verdict. A cache entry is disposable, and is reused only by identical code on identical inputs.
A checkpoint is the user's data, and is resumed by any code that provably behaves like the code that wrote it.

May import the other modules of `native_engine` except `bfs`, the checker packages that `native_engine` may import,
and lazily platformdirs.
"""

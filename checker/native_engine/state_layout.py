"""The choices that the native engine makes before it builds any table. Changing one needs a new core."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class Layout:
    """The representation of a model's states in the core. Fields are given by their indexes in the `StateSchema`.

    Checkpoints pickle this class, so its name and fields must not change. A new field needs a default that is a
    class attribute and describes the older checkpoints.
    """

    # By set: the number of fields that store it, if more than one (see `set_partitioning`).
    parts: dict[int, int] = field(default_factory=dict)
    # By step property instance: every field that it reads in any state. Steps that write none of them skip it.
    watched: dict[int, frozenset[int]] = field(default_factory=dict)
    # By record: its block (see `block_selection`). Empty until blocks are selected, meaning one block per record.
    blocks: tuple[int, ...] = ()
    # The properties that may also be split over sets and with symmetry (see `conjuncts`); in a new search, all.
    finely_split: frozenset[str] = frozenset()
    # The transitions that may be split over sets (see `set_choices`); in a new search, the user's own.
    splittable_steps: frozenset[str] = frozenset()

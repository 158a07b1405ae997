# The C extension of the native engine. csrc/core.h defines the terms; csrc/bindings/ implements these types.

from collections.abc import Callable, Sequence
from io import BufferedIOBase
from mmap import mmap
from typing import TypedDict

# Why Core.run, Graph.build or Graph.decide returned. STOP_NONE means that the work is complete.
STOP_NONE: int
STOP_MISSES: int
STOP_TIME: int
STOP_STATES: int
STOP_MEMORY: int
STOP_MISMATCH: int
# A write either sets a field to a value id or maps its value through a lookup table.
WRITE_SET: int
WRITE_APPLY: int
# A result of Core.find_next_read.
PATH_COMPLETE: int
# What a search writes to a temporary file, from which a path is rebuilt. Several ranks cannot log parents.
LOG_NONE: int
LOG_PARENTS: int
LOG_EDGES: int
# How a transition instance takes part in liveness checking.
ROLE_FAULT: int
ROLE_UNFAIR: int
ROLE_FAIR: int
ROLE_STRONGLY_FAIR: int

# A state, as one value id per field.
type Ids = tuple[int, ...]
# A search without its frontier and visited set; see csrc/bindings/checkpoint_module.c.
type Dump = tuple[
    list[bytes], int, int, bytes, list[tuple[int, int, int]], int, int, int, list[int], tuple[int, ...]
]

# Shrink the engine's id limits and quotient by this many bits, so that tests reach them with small models.
def narrow(bits: int, /) -> None: ...

# Run at most this many workers of any core at once, from the next call into it.
def limit_threads(count: int, /) -> None: ...

class Statistics(TypedDict):
    states: int  # in the visited set
    generated: int  # initial states and successors, including duplicates
    terminal: int  # states without a successor
    deadlocks: int  # false final predicates in terminal states
    orbit_states: int  # with symmetry: the sum of the visited states' orbit sizes
    next_level_states: int
    key_bits: int  # bits of a key that the visited set distinguishes
    rows: int  # in all blocks
    allocated: int  # bytes

# The liveness graph of a completed search. States are numbered in breadth-first order.
class Graph:
    # Frees the core's visited set. `roles` has one ROLE_* per transition; `level_sizes` are those of the search.
    # `allocate` is called once, for the memory of the packed states.
    def __init__(
        self,
        core: Core,
        roles: Sequence[int],
        level_sizes: Sequence[int],
        memory_limit: int,
        allocate: Callable[[int], mmap],
        compare_states: bool,
        stores_faults: bool,  # needed for `outlasts_faults`
    ) -> None: ...
    # Continue building the graph for one time slice; return a STOP_* code. STOP_STATES asks for a new graph,
    # and STOP_MISMATCH for one with `compare_states`.
    def build(self, seconds: float, memory_limit: int, /) -> int: ...
    # Define the labels: one per predicate, and the states at a bound.
    def set_labels(self, predicates: Sequence[int], /) -> None: ...
    # Continue computing the labels for one time slice; return a STOP_* code.
    def label(self, seconds: float, memory_limit: int, /) -> int: ...
    # Return the number of states that `build` or `label` has visited.
    def position(self) -> int: ...
    # After STOP_MISSES: return the tree and the state of a miss that Python must still evaluate.
    def next_miss(self) -> tuple[int, Ids] | None: ...
    # Ask for up to eight labels to be extended to the states that reach them or, with `exempt_bounds`, a bound.
    def set_closure(self, labels: Sequence[int], exempt_bounds: bool, /) -> None: ...
    # Ask whether `goal` stays reachable (a recovery; pass a closure), or is reached by every fair run, from the states
    # that have the labels `trigger` and `spare`. With `outlasts_faults`, the run may first take faults that end in
    # `spare` states.
    def set_query(
        self,
        is_recovery: bool,
        goal: int,
        trigger: int | None,
        spare: int | None,
        exempt_bounds: bool,
        outlasts_faults: bool,
        /,
    ) -> None: ...
    # Return whether some state has both of those labels.
    def is_triggered(self) -> bool: ...
    # Continue the closure or query for one time slice; return a STOP_* code.
    def decide(self, seconds: float, memory_limit: int, /) -> int: ...
    # Return the state with the least fingerprint on the lowest level that violates the decided query.
    def find_violation(self) -> int | None: ...
    # Return the outgoing edges as (transition instance, target state), with the faults that the query may take.
    def edges(self, state: int, /) -> list[tuple[int, int]]: ...
    def value_ids(self, state: int, /) -> Ids: ...
    def is_at_bound(self, state: int, /) -> bool: ...
    # Return whether the state reaches a fair component while avoiding the goal.
    def reaches_target(self, state: int, /) -> bool: ...
    # Return the number of the state's component if a fair run can stay in that component.
    def fair_component(self, state: int, /) -> int | None: ...

# The memoized tables of one query, and the search that runs on them.
class Core:
    def __init__(
        self,
        block_of: Sequence[int],  # by field
        transitions: int,  # the number of transition instances
        kinds: Sequence[int],  # by predicate: 0 invariant, 1 goal or trigger, 2 final, 3 liveness
        permutations: int,  # the order of the symmetry group
        workers: int,
        exact: bool,  # store whole states rather than fingerprints
        symmetric: bool,
        failed: int,  # the field that holds the failed assertions
        rank: int = 0,
        ranks: int = 1,
    ) -> None: ...

    # Table updates.

    # Register a field's next value with its 16-byte hash under each permutation; return the value id.
    def add_value(self, field: int, hashes: bytes, /) -> int: ...
    # Return the slot and the lookup table of a new projection.
    def add_projection(self, field: int, /) -> tuple[int, int]: ...
    # Return a new lookup table for use with WRITE_APPLY.
    def add_effect(self, field: int, /) -> int: ...
    def set_map(self, table: int, before: int, after: int, /) -> None: ...
    # Register flattened (field, kind, argument) writes to one block; return the op id.
    def add_op(self, block: int, writes: Sequence[int], /) -> int: ...
    def add_leaf(self, ops: Sequence[int], /) -> int: ...
    # Add a path that ends in a leaf, -1 (false) or -2 (true); return false if it contradicts an earlier path.
    def add_path(self, tree: int, path: Sequence[int], outcome: int, /) -> bool: ...
    # Record a path on which `require_bound` disabled a step.
    def add_bound(self, path: Sequence[int], /) -> None: ...
    # Return the slot that the tree reads at the end of a path, PATH_COMPLETE at an outcome, or else another negative.
    def find_next_read(self, tree: int, path: Sequence[int], /) -> int: ...
    # Evaluate the tree after every step that changes one of the fields.
    def watch_fields(self, tree: int, fields: Sequence[int], /) -> None: ...
    # None if the tree covers the state, otherwise the options that lead to the first missing edge or entry.
    def find_miss(self, tree: int, ids: Ids, /) -> list[int] | None: ...
    # The failed lookups of a transition, as (0, projection slot, value id) or (1, effect table, value id). The reads
    # after a failed projection are unknown. None if the transition's tree lacks an edge.
    def list_missing_entries(self, tree: int, ids: Ids, /) -> list[tuple[int, int, int]] | None: ...
    def has_paths(self, tree: int, /) -> bool: ...
    def add_initial(self, ids: Ids, /) -> None: ...

    # Breadth-first search.

    # Reset the search, size the visited set for `expected` states, and queue the initial states.
    def start(self, expected: int, memory_limit: int, log: int, /) -> None: ...
    # Make the queued states the current level and return their number.
    def next_level(self) -> int: ...
    # Continue expanding the current level for one time slice; return a STOP_* code.
    def run(self, seconds: float, state_limit: int, memory_limit: int, /) -> int: ...
    # Return whether a loaded search has visited all initial states. If not, the core must be discarded.
    def has_initial_states(self) -> bool: ...
    # Return the tree and the state of the first miss that Python must still evaluate.
    def next_miss(self) -> tuple[int, Ids] | None: ...
    def set_active(self, predicate: int, active: bool, /) -> None: ...
    # Return and clear the states that decided a predicate; None stands for failed assertions.
    def take_hits(self) -> list[tuple[int | None, Ids]]: ...
    # Return the number of steps taken by each transition instance.
    def fire_counts(self) -> list[int]: ...
    def statistics(self) -> Statistics: ...
    # Follow the parent log; return the index of the initial state and the (instance, branch) steps.
    def read_path(self, starts: Sequence[int], position: int, /) -> tuple[int, list[tuple[int, int]]]: ...
    # Return the position of a state in the current level, or -1.
    def find_state(self, ids: Ids, /) -> int: ...
    # Return the 32-bit row ids of at most `limit` evenly spaced states of the current level.
    def sample_rows(self, limit: int, /) -> bytes: ...

    # Continuing the search of a core that has the same tables but other blocks, and is between two levels.

    # Copy the current level, the counters and exact keys. If they do not fit, return false and discard this core.
    def copy_search(self, source: Core, memory_limit: int, /) -> bool: ...
    # Complete copy_search by moving the source's fingerprints; the source must then be discarded.
    def take_fingerprints(self, source: Core, /) -> None: ...

    # Checkpoints.

    def dump(self) -> Dump: ...
    def write_frontier(self, write: Callable[[bytes], object], /) -> None: ...
    # Return a view of the visited set, valid until the search continues.
    def visited_memory(self) -> memoryview: ...
    # Restore a dump, and read its frontier and visited set. Raises LookupError if its rows do not fit the tables,
    # and ValueError if it is inconsistent.
    def load(self, dump: Dump, file: BufferedIOBase, memory_limit: int, /) -> None: ...

    # Exchange between MPI ranks.

    # Let these blocks decide which rank owns a state; with none, the fingerprint does. Not for a search in progress.
    def set_owner_blocks(self, blocks: Sequence[int], /) -> None: ...
    # Return the row ids of both ends of the known steps from about `limit` states of the current level.
    def sample_steps(self, limit: int, /) -> bytes: ...
    # Return each other rank with a message of the states queued for it. All messages must be delivered, in order.
    def take_messages(self) -> list[tuple[int, bytes]]: ...
    # Insert the states of a message and return a STOP_* code. Raises ValueError if the message is invalid.
    def receive_message(self, sender: int, message: bytes | bytearray, /) -> int: ...
    def edge_log_length(self) -> int: ...
    # Return the sources of the logged edges in [first, end) that lead to `targets`, a sorted array of 64-bit keys.
    def find_predecessors(self, first: int, end: int, targets: bytes, /) -> list[int]: ...

"""The plan of a run: an ensemble's settings and its faults. Hypothesis draws and shrinks plans.

Each fault ends by itself, so any of them can be left out. The first value of each choice is the simplest.
"""

import json
from typing import Annotated, Literal, get_args

import msgspec
from hypothesis import HealthCheck, Phase, Verbosity, given, settings
from hypothesis import seed as with_seed
from hypothesis import strategies as st
from msgspec.structs import asdict

FAULTS_PER_PLAN = 16
CLIENTS = ("1", "2", "3")


Seconds = Annotated[float, msgspec.Meta(ge=0, le=600)]
Crash = Literal["kill", "power loss", "kill, then power loss", "stop"]
Partition = Literal["isolate", "drop outgoing", "drop incoming", "cut one link"]
Disturbance = Literal["pause", "reset", "stall", "slow network", "slow disk", "full disk"]
ClientFault = Literal[
    "move session", "stall and move session", "pause client", "abandon session", "close session", "race"
]
Target = Literal[
    "leader",
    "follower",
    "followers",
    "spare",
    "minority",
    "quorum",
    "all",
    "caller",
    "caller and leader",
    "1",
    "2",
    "3",
    "4",
]
Call = Literal[
    "write", "fsync", "create", "rename", "truncate", "unlink", "open", "trace",
    "listen", "connect", "send", "receive", "close",
]  # fmt: skip


class Record(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    pass


class Setup(Record):
    voters: Literal[3, 5] = 3
    observers: Literal[0, 1] = 0
    has_log_directory: bool = False
    snap_count: int = 100_000
    purges: bool = False
    # Transactions that a leader keeps in memory (commitLogCount). A small value leads to SNAP.
    committed_log_size: int = 500
    # Server N takes entry N modulo the length.
    snapshot_size_factors: Annotated[tuple[float, ...], msgspec.Meta(min_length=1)] = (0.33,)
    preallocated_kilobytes: int = 16
    socket_buffer_bytes: int = 65_536
    # Whether the server's batches and queues are so small that a light load fills them.
    has_small_limits: bool = False
    # Whether a power loss may keep a change and lose an earlier one to the same file or directory.
    reorders_writes: bool = False
    # The probability of a crash near the first system call from each place in the server's code. It falls with each
    # further call from there, so these crashes hit rare paths, such as a truncation.
    crash_rate: float = 0.0
    # The probability that a new connection breaks during its handshake or synchronization.
    reset_rate: float = 0.0
    # Whether a partition resets connections and refuses new ones, instead of dropping their segments.
    rejects: bool = False


class Fault(Record):
    kind: Literal[Crash, Partition, Disturbance, ClientFault, "lag"]
    # The machines that it affects, as in `Ensemble.select`, or the number of a client.
    target: Target = "leader"
    seconds: Seconds = 0.01
    # Seconds until the next fault of the plan.
    wait: Seconds = 0.01
    # If set, the fault is delayed until some server makes this system call, and `skip` further calls.
    call: Literal["", Call] = ""
    skip: int = 0

    def __post_init__(self):
        if "caller" in self.target and not self.call:
            raise ValueError(f"the target {self.target!r} needs a call")
        if self.kind in get_args(ClientFault) and self.target not in CLIENTS:
            raise ValueError(f"the target of {self.kind!r} must be one of {CLIENTS}")


class Plan(Record):
    seed: int
    setup: Setup = Setup()
    faults: tuple[Fault, ...] = ()

    def to_json(self):
        faults = ",".join(f"\n  {json.dumps(asdict(fault))}" for fault in self.faults)
        return (
            f'{{"seed": {self.seed},\n "setup": {json.dumps(asdict(self.setup))},\n "faults": [{faults}]}}\n'
        )

    @staticmethod
    def from_json(text):
        """Return the plan; raise `msgspec.DecodeError` if the text is not one."""
        return msgspec.json.decode(text, type=Plan)


def one_of(*values):
    return st.sampled_from(values)


SETUPS = st.builds(
    Setup,
    voters=one_of(3, 3, 3, 5),
    observers=one_of(0, 0, 1),
    has_log_directory=st.booleans(),
    snap_count=one_of(100_000, 40, 16, 6),
    purges=st.booleans(),
    committed_log_size=one_of(500, 500, 12, 3, 3),
    snapshot_size_factors=one_of((0.33,), (0.0,), (-1.0,), (0.0, -1.0), (-1.0, 0.0)),
    preallocated_kilobytes=one_of(16, 1),
    socket_buffer_bytes=one_of(65_536, 256),
    has_small_limits=one_of(False, False, True),
    reorders_writes=st.booleans(),
    crash_rate=one_of(0.0, 0.0, 0.05, 0.3),
    reset_rate=one_of(0.0, 0.0, 0.3),
    rejects=one_of(False, False, True),
)

ONE = ("leader", "leader", "follower", "1", "2", "3", "4")
MANY = (*ONE, "leader", "followers", "minority", "quorum", "all")
SECONDS = one_of(0.01, 0.001, 0.1, 0.4, 1.3, 1.3, 2.5)
CRASHES = one_of(*get_args(Crash), "power loss")
CALLS = one_of(*get_args(Call), "write", "fsync")


def faults(kinds, targets, **fields):
    waits = one_of(0.01, 0.002, 0.1, 0.3, 0.8, 1.6, 1.6)
    fields = {"seconds": SECONDS, "call": st.just(""), "skip": st.just(0), **fields}
    return st.builds(Fault, kind=kinds, target=one_of(*targets), wait=waits, **fields)


AT_A_CALL = {"call": CALLS, "skip": one_of(0, 1, 1, 2, 2, 3, 4, 5, 6, 8, 11, 15, 20, 30)}
CRASH_FAULTS = [
    faults(CRASHES, MANY),
    faults(CRASHES, ("caller", "caller", "caller and leader", "all"), **AT_A_CALL),
    faults(CRASHES, ("caller",), **AT_A_CALL),
    faults(one_of("pause", "full disk", "isolate", "reset"), ("caller", "caller", "leader"), **AT_A_CALL),
    faults(one_of("full disk", "slow disk"), MANY),
]
NETWORK_FAULTS = [
    faults(one_of(*get_args(Partition), "isolate"), MANY),
    faults(one_of("isolate", "drop outgoing"), ("leader", "minority"), seconds=one_of(1.3, 1.8, 1.8, 3.5)),
    faults(one_of("isolate"), ("leader",), seconds=one_of(1.3)),
    faults(one_of("isolate"), ("follower", "4"), seconds=one_of(1.3, 2.5, 5.0)),
    faults(one_of("lag"), ("spare",), seconds=one_of(1.3, 2.5)),
    faults(one_of("pause", "reset", "stall", "slow network", "slow disk"), MANY),
]
CLIENT_FAULTS = [faults(one_of(*get_args(ClientFault), "race", "race"), CLIENTS) for _ in range(2)]
# Some bugs need many faults of one family, or a process that no crash interrupts (swarm testing).
FAMILIES = [
    CRASH_FAULTS + NETWORK_FAULTS + CLIENT_FAULTS,
    CRASH_FAULTS + NETWORK_FAULTS[:3] + CLIENT_FAULTS[:1],
    NETWORK_FAULTS + CLIENT_FAULTS,
]


def plans(seed):
    """Return the strategy. The seed is not drawn, because changing it never makes a failure simpler."""
    tuples = st.one_of([st.tuples(*[st.one_of(st.none(), *family)] * FAULTS_PER_PLAN) for family in FAMILIES])
    return st.builds(Plan, st.just(seed), SETUPS, tuples.map(lambda drawn: tuple(filter(None, drawn))))


def _search(seed, test):
    """Call ``test`` with the simplest plan and then with the seed's own, and shrink the first one that fails.

    Further examples would mostly be mutations of that plan, so each seed gives only one.
    """
    options = settings(
        max_examples=2,
        phases=(Phase.generate, Phase.shrink),
        database=None,
        deadline=None,
        derandomize=False,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
        verbosity=Verbosity.quiet,
    )
    with_seed(seed)(options(given(plans(seed))(test)))()


def draw_plan(seed):
    drawn = []
    _search(seed, lambda plan: drawn.append(plan))  # noqa: PLW0108 - Hypothesis needs a signature
    return drawn[-1]


class _PlanFailsError(Exception):
    pass


def shrink_plan(seed, fails):
    """Return the smallest plan found for which ``fails`` is true, as it is for the plan of ``seed``."""

    def test(plan):
        if fails(plan):
            raise _PlanFailsError(plan)

    try:
        _search(seed, test)
    except _PlanFailsError as error:
        return error.args[0]
    raise AssertionError(f"the plan of seed {seed} does not fail again")

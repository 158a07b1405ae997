"""Each rule of the last check withholds a plan whose steps are spoiled."""

import shutil
from dataclasses import replace

import pytest

from tests.traces.disks.test_only_copies import without, write_trees
from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.restart.test_plan import tear
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes
from zabcheck.traces.restart.steps import StepWriter
from zabcheck.traces.results.plan import Step, StepKind

pytestmark = pytest.mark.slow

LATER = SOME + zxids(2, 2)
GAP = Server(ALL, 1, ALL[-1], SOME)
TAIL_LOG = encode_log(ALL[4:])
# The server stops reading its last log at the zeros, without an error.
IGNORED = Server(
    ALL,
    1,
    files={"log.100000001": encode_log(SOME), "log.100000005": TAIL_LOG[:16] + bytes(20) + TAIL_LOG[36:]},
)
OTHER = Server(ALL, 1, files={"log.100000001": encode_log(ALL, cxid=9)})
# The disks, and the options with which they get steps.
ENSEMBLES = {
    "tail": ([Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)], {}),
    "torn": ([Server(SOME, 1), Server(SOME, 1), tear(ALL)], {}),
    "ignored records": ([Server(ALL, 1), Server(ALL, 1), IGNORED], {}),
    "epoch ahead": ([Server(ALL, 1), Server(ALL, 1), Server(ALL, 1, accepted=5)], {}),
    "discarded": ([Server(SOME, 2), Server(SOME, 2), Server(ALL, 1)], {"keep": "1"}),
    "two histories": ([Server(ALL, 1), Server(ALL, 1), OTHER], {"keep": "1"}),
    "gap": ([Server(ALL[:2], 1), GAP, GAP], {"keep": "2", "transactions": 1}),
    "survivor": ([Server(), Server(), Server(LATER, 2)], {"keep": "3"}),
    "start at once": (
        [Server(SOME, 1, SOME[-1], []), Server(), Server(ALL, 1)],
        {"keep": "3", "first": "1,2,3"},
    ),
}


def write(folder, name):
    """Write an ensemble, and return its options."""
    if name == "wrong replica":
        logged = create_nodes(leader := Leader(has_digests=False), "/a", "/lost")
        write_trees(folder, leader, logged[-1], without(leader.tree, "/lost"), leader.tree, logged)
        return {"keep": "2"}
    if name == "later copy":
        write_ensemble(folder, [Server(SOME, 1)] * 3)
        other = write_ensemble(folder.with_name("other"), [Server(LATER, 2)])
        shutil.move(other / "s1/version-2", folder / "s2/version-2.bak")
        return {"keep": "1"}
    servers, options = ENSEMBLES[name]
    write_ensemble(folder, servers, format_config((1, 2, 3), extra="dataLogDir=/txn\n"))
    return options


def omit_changes(steps):
    return [steps[0], *(step for step in steps[1:] if not step.operations)]


def start(*groups):
    """Return a function that replaces the start order."""

    def spoil(steps):
        *earlier, verify = (step for step in steps if step.kind is not StepKind.START)
        return [*earlier, *(Step(StepKind.START, group) for group in groups), verify]

    return spoil


def start_before_last_change(steps):
    *earlier, change, started, verify = steps
    return [*earlier, started, change, verify]


def copy_from(source):
    return lambda steps: [replace(step, source=source) if step.source else step for step in steps]


def change(kind, **fields):
    """Return a function that computes new ``fields`` for each operation of one kind of step."""

    def convert(operation):
        return replace(operation, **{name: compute(operation) for name, compute in fields.items()})

    return lambda steps: [
        replace(step, operations=tuple(map(convert, step.operations))) if step.kind == kind else step
        for step in steps
    ]


def omit_file(name):
    def list_others(operation):
        return tuple(file for file in operation.files if file != name)

    return lambda steps: change("set aside", files=list_others)(change("copy", files=list_others)(steps))


def swap_folders(steps):
    """Put the copy of the logs into the ``dataDir``, and that of the other files into the ``dataLogDir``."""
    swapped = {"/data/version-2": "/txn/version-2", "/txn/version-2": "/data/version-2"}
    return change("set aside", target=lambda each: swapped.get(each.target, each.target))(steps)


# The ensemble, the change to its steps, and the reason for the rejection.
SPOILED = {
    "a server stays down": ("tail", start((1, 3)), "start the wrong servers"),
    "a server starts twice": ("tail", start((1, 3), (2,), (3,)), "start the wrong servers"),
    "no backup": ("tail", lambda steps: steps[1:], "make no backup"),
    "a late rename": ("survivor", start_before_last_change, "change a running server"),
    "another history stays": ("two histories", omit_changes, "leave the doubt 'different data'"),
    "an incomplete disk stays": ("ignored records", omit_changes, "start server 3 with a wrong tree"),
    "a discarded tail stays": ("discarded", omit_changes, "leave a loss to a TRUNC"),
    "a single server is first": ("tail", start((3,), (1,), (2,)), "do not start a quorum first"),
    "a DIFF skips a gap": ("gap", omit_changes, "can leave the servers with different trees"),
    "the highest epoch is last": ("epoch ahead", start((1, 2), (3,)), "can leave a server unable to join"),
    "the epoch is not raised": ("later copy", omit_changes, "let epoch 2 be used again"),
    "a lagging server may win": ("start at once", omit_changes, "leave to chance which transactions remain"),
    "any order": ("tail", start((1, 2, 3)), "lose a transaction"),
    "a log is cut too early": (
        "torn",
        change("truncate", size=lambda each: each.size - 60),
        "lose a transaction",
    ),
    "a copy lacks the last log": ("survivor", omit_file("log.200000001"), "lose a transaction"),
    "a copy lacks the snapshot": ("survivor", omit_file("snapshot.0"), "leave server 1 with a damaged disk"),
    "a copy goes the wrong way": ("survivor", copy_from(1), "name a file that does not exist"),
    "a copy overwrites a disk": (
        "survivor",
        change("copy", target=lambda each: each.path),
        "copy into a folder that a server reads",
    ),
    "no checksum": (
        "survivor",
        change("set aside", checksum=lambda _: None),
        "use a copy without verifying it",
    ),
    "one name for all folders": (
        "discarded",
        change("set aside", target=lambda _: "/data/version-2.old"),
        "rename a folder to a name that is in use",
    ),
    "swapped folders": ("survivor", swap_folders, "misplace a file"),
    "another log is cut": (
        "torn",
        change("truncate", path=lambda _: "/txn/version-2/log.1"),
        "truncate a file that does not exist",
    ),
    "a wrong replica stays": ("wrong replica", omit_changes, "tree"),
    "a wrong replica is copied": ("wrong replica", copy_from(1), "tree"),
}


@pytest.mark.long_cases(
    "a server starts twice", "a DIFF skips a gap", "a log is cut too early", "a copy lacks the last log"
)
@pytest.mark.parametrize("name", SPOILED)
def test_spoiled_steps_are_withheld(name, tmp_path, monkeypatch):
    ensemble, spoil, reason = SPOILED[name]
    options = {"transactions": 0} | write(folder := tmp_path / "r", ensemble)
    assert check(folder, **options).plan.procedure
    list_steps = StepWriter.list_steps
    monkeypatch.setattr(
        StepWriter, "list_steps", lambda *args, **kwargs: spoil([*list_steps(*args, **kwargs)])
    )
    result = check(folder, **options)
    assert (result.verdict != "holds", result.plan.procedures) == (True, ())
    (doubt,) = result.plan.doubts
    assert (doubt.kind, reason in doubt.detail) == ("rejected plan", True), doubt.detail

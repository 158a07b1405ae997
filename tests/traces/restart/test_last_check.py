"""The last check stops mutants of the planner that would lose data."""

# ruff: noqa: SLF001 - the mutants change private methods
import inspect
import textwrap

import pytest

from tests.traces.disks.test_only_copies import without, write_trees
from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, encode_log, write_ensemble, zxids
from tests.traces.restart.test_fates import LATER, TAIL, add_copy
from tests.traces.restart.test_plan import tear
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes
from zabcheck.traces.restart.copies import Copies
from zabcheck.traces.restart.fates import Fates
from zabcheck.traces.restart.planner import _Planner
from zabcheck.traces.restart.problem import StoppedEnsemble
from zabcheck.traces.restart.steps import StepWriter


def write(folder, name):
    if name == "wrong replica":
        zxids_ = create_nodes(leader := Leader(), "/a", "/lost")
        write_trees(folder, leader, zxids_[-1], without(leader.tree, "/lost"), leader.tree, zxids_)
        return folder
    if name == "copy":
        return add_copy(write_ensemble(folder, [Server(SOME, 1)] * 3), 2, Server(LATER, 2))
    if name == "omitted copy":
        return add_copy(write_ensemble(folder, [Server(LATER, 2)] * 3), 2, Server(ALL, 1))
    other = Server(ALL, 1, files={"log.100000001": encode_log(ALL, cxid=9)})
    servers = {
        "tail": TAIL,
        "two logs": [Server(SOME, 1), Server(), Server(ALL + zxids(2, 3), 2)],
        "discarded": [Server(SOME, 2), Server(SOME, 2), Server(ALL, 1)],
        "restored log": [Server(SOME, 2), Server(SOME, 2), Server(ALL, 2)],
        "torn": [Server(SOME, 1), Server(SOME, 1), tear(ALL)],
        "two histories": [Server(ALL, 1), Server(ALL, 1), other],
    }
    return write_ensemble(folder, servers[name])


# The ensemble, the function, its text before and after, and a part of the reason for the rejection.
MUTANTS = {
    "any order": (
        "tail",
        _Planner._choose_first,
        "len(safe) == len(result.orders)",
        "safe",
        "lose a transaction",
    ),
    "only commits count": (
        "tail",
        _Planner._choose_first,
        "order.dropped",
        "order.lost",
        "lose a transaction",
    ),
    "a lagging source": (
        "tail",
        _Planner._list_sources,
        "self._ensemble.sources",
        "self._ensemble.sources[:1]",
        "other steps keep",
    ),
    "a later epoch is overlooked": (
        "discarded",
        Fates._decide,
        "if witnesses:",
        "if witnesses: return Fate.KEPT\n    if witnesses:",
        "bring back",
    ),
    "an epoch file is trusted": (
        "restored log",
        StoppedEnsemble._find_carrying_epoch,
        "if is_omitted else",
        "if False else",
        "bring back",
    ),
    "a copy counts as old": (
        "omitted copy",
        Copies._classify,
        "list_holders(copy, disks, [*self.folders])",
        "[*disks]",
        "lose a transaction",
    ),
    "a copy is restored unasked": ("copy", Fates._decide, "Fate.ONLY_IN_COPY", "Fate.KEPT", "has not chosen"),
    "a choice is printed unasked": (
        "discarded",
        _Planner.complete,
        "not is_only_fallback",
        "False",
        "bring back",
    ),
    "a TRUNC removes the tail": (
        "discarded",
        _Planner._list_targets,
        "and not is_choice) +",
        ") +",
        "to a TRUNC",
    ),
    "a copy is ignored": (
        "copy",
        _Planner._list_sources,
        "self._ensemble.sources",
        "self._disks.values()",
        "other steps keep",
    ),
    "an epoch is reused": (
        "copy",
        _Planner._reuses_epoch,
        "return all",
        "return False and all",
        "used again",
    ),
    "a loss is not named": ("copy", _Planner._describe_loss, "txn not in held", "False", "without naming"),
    "a history is not named": (
        "two histories",
        _Planner._describe_loss,
        "has_fork or bool(rivals) or any(map(self._ensemble.list_rivals, starting))",
        "False",
        "tree of a disk",
    ),
    "the steps omit the order": (
        "tail",
        StepWriter.list_steps,
        "if first else",
        "if False else",
        "lose a transaction",
    ),
    "a copy lacks a log": (
        "two logs",
        StepWriter._copy,
        "tuple(group)",
        "tuple(n for n in group if 'log.2' not in n)",
        "does not exist",
    ),
    "a copy goes the wrong way": (
        "tail",
        StepWriter._locate,
        "self._hosts.get(file.name)",
        "1",
        "lose a transaction",
    ),
    "a wrong replica is copied": (
        "wrong replica",
        StepWriter._locate,
        "self._hosts.get(file.name)",
        "1",
        "damaged disk",
    ),
    "a wrong replica stays": (
        "wrong replica",
        StepWriter.list_steps,
        "if sid in targets or",
        "if",
        "different data",
    ),
    "a log is cut too early": (
        "torn",
        StepWriter._truncate,
        "size=size",
        "size=size - 60",
        "lose a transaction",
    ),
    "a copy overwrites a disk": (
        "tail",
        StepWriter._copy,
        "parent / sibling",
        "parent / DATA_FOLDER",
        "a server reads",
    ),
}


@pytest.mark.slow
@pytest.mark.long_except(
    "any order",
    "a later epoch is overlooked",
    "a copy counts as old",
    "a history is not named",
    "the steps omit the order",
    "a copy lacks a log",
    "a wrong replica is copied",
    "a wrong replica stays",
)
@pytest.mark.parametrize("name", MUTANTS)
def test_a_mutant_gets_no_plan(name, tmp_path, monkeypatch):
    ensemble, function, before, after, reason = MUTANTS[name]
    folder = write(tmp_path / "r", ensemble)
    assert check(folder, transactions=0).plan.doubts == ()
    text, names = textwrap.dedent(inspect.getsource(function)), dict(function.__globals__)
    assert text.count(before) == 1
    exec(f"from __future__ import annotations\n{text.replace(before, after)}", names)  # noqa: S102 - our own source
    monkeypatch.setattr(function, "__code__", names[function.__name__].__code__)
    plan = check(folder, transactions=0).plan
    assert (plan.procedure, plan.alternative, plan.choices) == (None, None, ())
    assert plan.doubts[0].kind == "rejected plan"
    assert reason in plan.doubts[0].detail

"""The shards of a distributed search, run in turns in one process, so that the sanitizers see them too."""

from __future__ import annotations

import random
import tarfile
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.checker.agreement import STORES, TWO_PHASE_COMMIT, facts, first_goal, native, needs_core
from zabcheck.checker import Limits, Model, Options, check, native_available, require
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checker.errors import CheckpointError
from zabcheck.checker.native_engine import block_selection, owner_selection
from zabcheck.checker.native_engine.mpi import MpiWorld
from zabcheck.model import shipped

if native_available():
    from zabcheck.checker import _core
    from zabcheck.checker.native_engine.distributed_core import STOP_PRIORITY

pytestmark = needs_core

ZAB, SCOPE = shipped("zab"), {"timeouts": 1, "transactions": 1, "epochs": 2, "ghosts": 0}
SMALL = TWO_PHASE_COMMIT.scope(6)


class LocalWorld:
    """Stands in for `MpiWorld`, and records the messages and each choice of owner blocks."""

    def __init__(self, size):
        self.ranks = [MpiWorld(SimpleNamespace(rank=rank, size=size)) for rank in range(size)]
        self.comm, self.core_ids = self.ranks[0].comm, self.ranks[0].core_ids
        self.messages, self.choices = [], []

    def call_deferred(self, core_id, method, arguments):
        if method == "set_owner_blocks":
            self.choices.append(tuple(arguments[0]))
        return self.call_all(core_id, method, arguments)[0]

    def call_all(self, core_id, method, arguments):
        if method not in ("search", "exchange"):
            return [rank._execute(core_id, method, arguments) for rank in self.ranks]  # noqa: SLF001
        shards, reasons = [rank.shards[core_id] for rank in self.ranks], [_core.STOP_NONE] * len(self.ranks)
        if method == "search":
            seconds, states, memory = arguments
            reasons = [shard.run(seconds, shard.statistics()["states"] + states, memory) for shard in shards]
        for sender, shard in enumerate(shards):
            for rank, message in shard.take_messages():
                self.messages.append((shards[rank], sender, message))
                received = shards[rank].receive_message(sender, message)
                reasons[rank] = max(reasons[rank], received, key=STOP_PRIORITY.index)
        return reasons

    @property
    def sent_bytes(self):
        return sum(len(message) for _, _, message in self.messages)


def on_ranks(size, model, scope, **options):
    """Return the result of a search on ``size`` ranks, and their world."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(MpiWorld, "current", world := LocalWorld(size))
        return native(model, scope, **options), world


@pytest.fixture
def early_selection(monkeypatch):
    """Let a search of some ten thousand states select its blocks and owners."""
    monkeypatch.setattr(block_selection, "SELECT_AFTER_STATES", 10_000)
    monkeypatch.setattr(owner_selection, "MAX_DEVIATION", 0.3)
    monkeypatch.setattr(owner_selection, "MAX_IMBALANCE", 3)


@pytest.mark.slow
@pytest.mark.usefixtures("early_selection")
@pytest.mark.parametrize(("size", "store", "workers"), [(2, "fingerprint", 2), (3, "exact", 1)])
def test_owner_blocks_keep_the_result_and_save_bytes(monkeypatch, size, store, workers):
    options = {"store": store, "workers": workers, "witness": first_goal(TWO_PHASE_COMMIT)}
    result, world = on_ranks(size, TWO_PHASE_COMMIT, SMALL, **options)
    assert world.choices[-1]
    assert facts(result) == facts(native(TWO_PHASE_COMMIT, SMALL, **options))
    monkeypatch.setattr(owner_selection, "MAX_CHANGE_RATE", 0)
    plain_result, plain = on_ranks(size, TWO_PHASE_COMMIT, SMALL, **options)
    assert not any(plain.choices)
    assert facts(plain_result) == facts(result)
    assert world.sent_bytes < 0.8 * plain.sent_bytes


@pytest.mark.slow
@pytest.mark.usefixtures("early_selection")
def test_goals_that_were_reached_before_the_owners_changed_keep_their_depth():
    result, world = on_ranks(2, ZAB, SCOPE, liveness=False)
    assert world.choices[-1]
    assert facts(result) == facts(native(ZAB, SCOPE, liveness=False))


@pytest.mark.slow
@pytest.mark.usefixtures("early_selection")
def test_the_fingerprint_decides_again_if_the_ranks_are_unbalanced(monkeypatch):
    monkeypatch.setattr(owner_selection, "MAX_IMBALANCE", 1.0001)
    result, world = on_ranks(3, TWO_PHASE_COMMIT, SMALL)
    assert list(map(bool, world.choices[-2:])) == [True, False]
    assert facts(result) == facts(native(TWO_PHASE_COMMIT, SMALL))


@pytest.mark.slow
@pytest.mark.usefixtures("early_selection")
def test_owners_survive_the_undoing_of_merged_blocks(monkeypatch):
    monkeypatch.setattr(block_selection, "has_too_many_rows", lambda _rows, states: states > 20_000)
    result, world = on_ranks(2, ZAB, SCOPE, liveness=False)
    assert list(map(bool, world.choices)) == [False, True, True]  # merged, selected, undone
    assert facts(result) == facts(native(ZAB, SCOPE, liveness=False))


@pytest.mark.slow
@pytest.mark.usefixtures("early_selection")
@pytest.mark.parametrize("store", STORES)
def test_a_checkpoint_keeps_the_owners(tmp_path, store):
    path, limits = tmp_path / "search", Limits(states=20_000)
    stopped, first = on_ranks(2, TWO_PHASE_COMMIT, SMALL, store=store, checkpoint=path, limits=limits)
    assert 20_000 <= stopped.distinct_states < 22_000
    result, second = on_ranks(2, TWO_PHASE_COMMIT, SMALL, store=store, resume=path)
    assert second.choices == [first.choices[-1]] != [()]
    assert facts(result) == facts(native(TWO_PHASE_COMMIT, SMALL))


@pytest.mark.slow
@pytest.mark.usefixtures("early_selection")
def test_a_shard_is_refused_with_other_owners(tmp_path, monkeypatch):
    path = tmp_path / "search"
    on_ranks(2, TWO_PHASE_COMMIT, SMALL, checkpoint=path, limits=Limits(states=20_000))
    monkeypatch.setattr(LocalWorld, "call_deferred", skip_owner_blocks)
    with pytest.raises(CheckpointError, match="does not belong to the checkpoint"):
        on_ranks(2, TWO_PHASE_COMMIT, SMALL, resume=path)


def skip_owner_blocks(world, core_id, method, arguments):
    return None if method == "set_owner_blocks" else world.call_all(core_id, method, arguments)[0]


def unpack_checkpoint(release, folder):
    """Unpack a release's checkpoint of ``zab --servers 2 --no-liveness --max-depth 12`` on two ranks."""
    path = Path(__file__).parents[2] / f"compatibility/checkpoints/{release}-zab-two-ranks.tar.xz"
    with tarfile.open(path) as tar:
        for member in tar:
            (folder / member.name).write_bytes(tar.extractfile(member).read())
    return folder / "search"


@pytest.mark.slow
def test_a_distributed_checkpoint_of_697722a9_resumes(tmp_path):
    options = {"liveness": False, "resume": unpack_checkpoint("697722a9", tmp_path)}
    assert len(on_ranks(2, ZAB, {"servers": 2}, limits=Limits(depth=1), **options)[0].states_by_depth) == 12
    result, _ = on_ranks(2, ZAB, {"servers": 2}, **options)
    assert facts(result) == facts(native(ZAB, {"servers": 2}, liveness=False))


@pytest.mark.slow
def test_a_distributed_checkpoint_of_an_earlier_model_is_kept_and_its_search_repeated(tmp_path, monkeypatch):
    options = Options(liveness=False, cache=False, resume=unpack_checkpoint("53db6445", tmp_path))
    stored = {path: path.read_bytes() for path in tmp_path.glob("search*")}
    expected = facts(native(ZAB, {"servers": 2}, liveness=False))
    monkeypatch.setattr(MpiWorld, "current", LocalWorld(2))
    result = check(ZAB, {"servers": 2}, options, engine="native")
    assert NoteKind.CHECKPOINT_STALE in [note.kind for note in result.search_notes]
    assert facts(result) == expected
    assert {path: path.read_bytes() for path in stored} == stored


@pytest.mark.slow
def test_a_message_holds_a_state_once():
    @dataclass
    class Ways:
        count: int

    @dataclass
    class State:
        steps: int = 0

    model = Model("counter", "A counter with several ways to each value", Ways)

    @model.initial
    def initial(_scope):
        return State()

    @model.transition(over=lambda scope: range(scope.count))
    def advance(s, _way):
        require(s.steps < 50)
        s.steps += 1

    @model.invariant()
    def bounded(s):
        return s.steps <= 50

    (one, first), (eight, second) = (on_ranks(2, model, Ways(count), workers=1) for count in (1, 8))
    assert (one.distinct_states, eight.distinct_states) == (51, 51)
    assert eight.generated_states > 7 * one.generated_states
    assert second.sent_bytes == first.sent_bytes


@pytest.mark.slow
def test_a_damaged_message_is_refused_or_holds_known_rows():
    _, world = on_ranks(2, TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(4))
    generator, refused = random.Random(0), 0
    for shard, sender, message in world.messages:
        for invalid in (message[:15], message[:-1], b"\xff" * len(message)):
            with pytest.raises(ValueError, match=f"invalid message from rank {sender}"):
                shard.receive_message(sender, invalid)
        for other in (1 - sender, 2):
            with pytest.raises(ValueError, match="invalid message"):
                shard.receive_message(other, message)
        for _ in range(20):
            damaged = bytearray(message)
            damaged[generator.randrange(len(damaged))] = generator.randrange(256)
            try:
                shard.receive_message(sender, damaged)
            except ValueError:
                refused += 1
    assert 0 < refused < 20 * len(world.messages)


def test_selection_prefers_the_blocks_that_rarely_change():
    generator, steps = random.Random(0), []
    for _ in range(2_000):
        source = [generator.randrange(1_000), generator.randrange(30), 0, generator.randrange(30)]
        changes = (0.9, 0.1, 0, 0.1)
        steps += source + [
            row + (generator.random() < rate) for row, rate in zip(source, changes, strict=True)
        ]
    assert owner_selection.select_owner_blocks(steps, 4, ranks=2) == (1, 3)
    assert owner_selection.select_owner_blocks(steps, 4, ranks=64) == ()  # 900 values are too few
    assert owner_selection.select_owner_blocks([], 4, ranks=2) == ()

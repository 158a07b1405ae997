"""A bound excuses a deadlock and a guard does not, so neither symmetry nor a checkpoint may confuse the two."""

from dataclasses import dataclass

import pytest

from tests.checker.agreement import interpreted, native, needs_core
from zabcheck.checker import (
    Id,
    Limits,
    Model,
    Options,
    SetOf,
    UsageError,
    check,
    choose,
    require,
    require_bound,
)
from zabcheck.checker.diagnostics import NoteKind

pytestmark = needs_core

NODES = A, B, C = Id("a"), Id("b"), Id("c")
LOPSIDED = [{A}, {B}, {C}, {A, B}, {B, C}]
EARLY = Limits(depth=6)
FORMS = ["owner", "actor", "choice", "set"]


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    owner: Id | None
    waiting: SetOf[Id]
    ticks: int = 0


def make_lock(bounded, form="owner", *, has_final=True):
    """Return a lock that is never released. Once a node of ``bounded`` holds it, a bound disables the next step."""
    model = Model("lock", "A lock that nobody releases.", Scope)
    model.identities(lambda _: NODES)
    model.initial(lambda _: State(None, SetOf(NODES)))
    model.invariant(name="known")(lambda s: s.owner in (None, *NODES))
    if has_final:
        model.final(lambda s: s.ticks > 0)

    def take(s, node):
        is_candidate = s.owner is not None and (form == "owner" or s.owner == node)
        require_bound(not (is_candidate and s.owner in bounded))
        require(s.owner is None and s.ticks == 0)
        s.owner = node

    @model.transition()
    def tick(s):  # continues the search after the states with an owner
        require(s.owner is None and s.ticks < 9)
        s.ticks += 1

    def take_any(s):
        take(s, choose(s.waiting if form == "set" else NODES))

    if form in ("owner", "actor"):
        model.transition(over=lambda _: NODES)(take)
    else:
        model.transition()(take_any)
    return model


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("bounded", LOPSIDED, ids=str)
def test_symmetry_rejects_a_bound_where_another_id_has_a_guard(bounded, form):
    assert interpreted(make_lock(bounded, form), None).verdict == "violated"
    for _ in ("cold", "warm"):
        with pytest.raises(UsageError, match="require_bound"):
            check(make_lock(bounded, form), None, Options(symmetry=True))


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(("bounded", "verdict"), [(NODES, "holds"), ((), "violated")])
def test_symmetry_accepts_a_bound_or_a_guard_for_all_ids(bounded, verdict, form):
    assert native(make_lock(bounded, form), None, symmetry=True).verdict == verdict


def test_a_lopsided_bound_matters_to_liveness_but_not_to_an_invariant():
    model = make_lock({A})
    assert native(model, None, symmetry=True, properties=("known",)).verdict == "holds"
    model.recoverable(name="released")(lambda s: s.owner is None)
    with pytest.raises(UsageError, match="require_bound"):
        native(model, None, symmetry=True, properties=("released",))


def test_a_lopsided_bound_does_not_hide_an_undeclared_end():
    result = native(make_lock({A}, has_final=False), None, symmetry=True)
    assert (result.verdict, result.undecided_run.property) == ("incomplete", "Deadlock")


@pytest.mark.slow
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("bounded", LOPSIDED, ids=str)
def test_a_checkpoint_does_not_hide_a_lopsided_bound(tmp_path, bounded, form):
    native(make_lock(NODES, form), None, symmetry=True, checkpoint=tmp_path / "search", limits=EARLY)
    with pytest.raises(UsageError, match="require_bound"):
        check(make_lock(bounded, form), None, Options(symmetry=True, resume=tmp_path / "search"))


@pytest.mark.slow
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("form", FORMS)
def test_a_checkpoint_resumes_unless_its_bounds_have_become_guards(tmp_path, form, symmetry):
    path = tmp_path / "search"
    native(make_lock(NODES, form), None, symmetry=symmetry, checkpoint=path, limits=EARLY)
    assert native(make_lock(NODES, form), None, symmetry=symmetry, resume=path).verdict == "holds"
    changed = check(make_lock((), form), None, Options(symmetry=symmetry, resume=path))
    assert (changed.verdict, changed.search_notes[0].kind) == ("violated", NoteKind.CHECKPOINT_STALE)

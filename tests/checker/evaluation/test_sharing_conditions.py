"""The conditions under which the comparison with references tells whether a model depends on copying."""

from dataclasses import dataclass, field

import pytest

from tests.checker.agreement import interpreted
from zabcheck.checker import ContractError, DictOf, Model, choose, require
from zabcheck.checker.evaluation.sharing import find_groups, track_sharing
from zabcheck.checker.evaluation.state_schema import StateSchema


@dataclass(frozen=True)
class Scope: ...


@dataclass
class Node:
    x: int = 0


@dataclass
class Host:
    node: Node = field(default_factory=Node)


@dataclass
class State:
    a: Node = field(default_factory=Node)
    b: Node = field(default_factory=Node)
    c: Node = field(default_factory=Node)
    cell: DictOf = field(default_factory=DictOf)
    out: int = 0
    pc: int = 0


def build(*lines, **names):
    """Return a model that runs one of ``lines`` in each step."""
    steps = [compile("\n" * number + line, "model.py", "exec") for number, line in enumerate(lines)]
    names |= {"__name__": "model", "Node": Node, "choose": choose, "require": require}
    model = Model("m", "a straight-line program", Scope)
    model.initial(lambda _: State())

    @model.transition()
    def step(s):
        require(s.pc < len(steps))
        exec(steps[s.pc], names | {"s": s})  # noqa: S102 - the case under test
        s.pc += 1

    return model


@pytest.mark.parametrize(
    ("lines", "where"),
    [
        (("s.out = choose((0, 1)); s.a = (s.b, s.c)[s.out]", "s.b.x = 1"), "model.py:1"),
        (("s.out = choose((0, 1)); s.a = (s.b, s.c)[s.out]", "s.c.x = 1"), "model.py:1"),
        (("s.b = Node(1)", "n = Node(); s.a = n; s.a.x = 1; s.out = n.x"), "model.py:2"),
        (("pass", "s.a = n = Node(); s.a.x = 1; s.out = n.x"), "model.py:2"),
        (("s.a = s.b", "s.cell[1] = Node(); s.cell[1].x = 1"), None),
        (("s.a = s.b", "for _ in range(9): s.out += 1"), None),
    ],
)
def test_warns_exactly_if_a_step_depends_on_copying(lines, where, monkeypatch):
    monkeypatch.setattr("zabcheck.checker.evaluation.sharing_probe.MAX_EXTRA_LINES", 3)
    warning = interpreted(build(*lines), Scope()).copy_warning
    assert (warning and warning.where) == where


def test_step_property_sees_what_its_own_step_shares():
    model = build("s.a = s.b")
    model.step_property(name="p")(lambda _, after: after.a is not after.b)
    assert "'a' and 'b'" in str(interpreted(model, Scope()).copy_warning)


def test_run_with_references_leaves_objects_outside_the_state_unchanged():
    interpreted(build("s.b = s.c", "s.a = outside; s.a.x += 1", outside=(outside := Node())), Scope())
    assert outside == Node()


def test_lost_write_is_refused_although_it_disables_the_step():
    with pytest.raises(ContractError, match="would be lost"):
        interpreted(build("n = s.a = Node(); n.x = 1; require(s.a.x == 1)"), Scope())


def test_search_with_tracking_sees_a_failed_assertion():
    model = build("checks[0](False)", checks=(checks := []))
    checks.append(model.assertion("p", "always fails").check)
    with track_sharing(model):
        assert interpreted(model, Scope()).verdict == "violated"


def test_members_of_a_shared_object_are_no_group_of_their_own():
    state = State(*[Host()] * 2)
    places = StateSchema(state, Scope(), "").sharing.list_places(state)
    assert list(find_groups(places)) == [{("a",), ("b",)}]

"""The lifecycle summary that `Model.follow` adds to a counterexample."""

from __future__ import annotations

from dataclasses import dataclass, field

from zabcheck.checker import Model, Standing, because, check, require


@dataclass(frozen=True)
class Bounds:
    """An empty scope."""


@dataclass
class State:
    """The item that each actor holds."""

    has: dict[str, str] = field(default_factory=lambda: {"a": "letter", "b": ""})
    steps: int = 0


def make_letter_model() -> Model[Bounds]:
    """Return a model in which a sends a letter to b, who loses it."""
    model = Model("post", "A letter", Bounds)

    @model.initial
    def initial(_scope: Bounds) -> State:
        return State()

    @model.transition(over=lambda _: ["a", "b"])
    def idle(s: State, actor: str) -> None:
        require(actor == "b" and s.steps == 0)
        s.steps = 1

    @model.transition(over=lambda _: ["a", "b"])
    def send(s: State, actor: str) -> None:
        require(s.steps == 1 and actor == "a")
        s.has["a"], s.has["b"], s.steps = "", "letter", 2

    @model.transition(over=lambda _: ["a", "b"])
    def lose(s: State, actor: str) -> None:
        require(s.steps == 2 and s.has[actor])
        s.has[actor], s.steps = "", 3

    @model.invariant()
    def kept(s: State) -> bool | because:
        return any(s.has.values()) or because("nobody has the letter")

    @model.follow("item", among=lambda _: {"stamp": "stamp", "letter": "letter", "box": "box"})
    def standing(s: State, actor: str, subject: str) -> Standing:
        return Standing(place="in hand" if s.has[actor] == subject else "")

    return model


def test_lifecycle_lists_only_changes_to_the_subject_of_the_violation() -> None:
    trace = check(make_letter_model()).counterexample
    assert trace is not None
    assert trace.followed is not None
    assert trace.followed.subject == "item letter"
    assert [(m.number, m.happening, [s.place for s in m.standings]) for m in trace.followed.moments] == [
        (0, "", ["in hand", ""]),
        (2, "send (a)", ["", "in hand"]),
        (3, "lose (b)", ["", ""]),
    ]


def test_turning_point_without_a_change_adds_an_event() -> None:
    trace = check(make_letter_model()).counterexample
    assert trace is not None
    assert trace.followed is not None
    lifecycle = trace.followed.with_turning_point(1, "idle (b)", "b sleeps", "b looks")
    assert [moment.number for moment in lifecycle.moments] == [0, 1, 2, 3]
    assert lifecycle.moments[1].standings == lifecycle.moments[0].standings
    assert (lifecycle.turning_point, lifecycle.reason, lifecycle.expected) == (1, "b sleeps", "b looks")

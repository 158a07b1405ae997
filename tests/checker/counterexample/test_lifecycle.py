"""A model says with one declaration what is told first of its runs."""

from __future__ import annotations

from dataclasses import dataclass, field

from zabcheck.checker import Model, Standing, because, check, require


@dataclass(frozen=True)
class Bounds:
    """Nothing to choose."""


@dataclass
class State:
    """A letter that somebody has, or that is lost."""

    has: dict[str, str] = field(default_factory=lambda: {"a": "letter", "b": ""})
    steps: int = 0


def post() -> Model[Bounds]:
    """A letter goes from a to b, and is lost there."""
    model = Model("post", "A letter", Bounds)

    @model.initial
    def initial(_scope: Bounds) -> State:
        return State()

    @model.transition(over=lambda _: ["a", "b"])
    def idle(s: State, who: str) -> None:
        require(who == "b" and s.steps == 0)
        s.steps = 1

    @model.transition(over=lambda _: ["a", "b"])
    def send(s: State, who: str) -> None:
        require(s.steps == 1 and who == "a")
        s.has["a"], s.has["b"], s.steps = "", "letter", 2

    @model.transition(over=lambda _: ["a", "b"])
    def lose(s: State, who: str) -> None:
        require(s.steps == 2 and s.has[who])
        s.has[who], s.steps = "", 3

    @model.invariant()
    def kept(s: State) -> bool | because:
        return any(s.has.values()) or because("nobody has the letter")

    @model.follow("item", among=lambda _: {"stamp": "stamp", "letter": "letter", "box": "box"})
    def standing(s: State, who: str, thing: str) -> Standing:
        return Standing(place="in hand" if s.has[who] == thing else "")

    return model


def test_only_what_changes_is_told_of_what_the_verdict_names() -> None:
    run = check(post()).counterexample
    assert run is not None
    assert run.followed is not None
    assert run.followed.subject == "item letter"
    assert [(m.number, m.happening, [s.place for s in m.standings]) for m in run.followed.moments] == [
        (0, "", ["in hand", ""]),
        (2, "send (a)", ["", "in hand"]),
        (3, "lose (b)", ["", ""]),
    ]


def test_a_turning_point_at_which_nothing_moves_is_one_more_moment() -> None:
    run = check(post()).counterexample
    assert run is not None
    assert run.followed is not None
    course = run.followed.with_turning_point(1, "idle (b)", "b sleeps", "b looks")
    assert [moment.number for moment in course.moments] == [0, 1, 2, 3]
    assert course.moments[1].standings == course.moments[0].standings
    assert (course.turning_point, course.reason, course.expected) == (1, "b sleeps", "b looks")

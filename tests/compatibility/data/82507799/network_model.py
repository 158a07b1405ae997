"""Nodes greet each other over an unordered network, and a step receives any message."""

from dataclasses import dataclass, field

from zabcheck.checker import Id, Model, SetOf, choose, require

NODES = (Id("a"), Id("b"), Id("c"))


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    greetings: int = 3
    answers: int = 0
    network: SetOf = field(default_factory=SetOf)


model = Model("network", "Greetings and their answers", Scope)
model.identities(lambda _: NODES)
model.initial(lambda _: State())


@model.transition(over=lambda _: NODES)
def greet(s, me):
    require(s.greetings > 0)
    s.greetings -= 1
    s.network.add(("hello", me, choose(other for other in NODES if other != me)))


@model.transition()
def deliver(s):
    kind, sender, receiver = message = choose(s.network)
    s.network.remove(message)
    if kind == "hello":
        s.network.add(("welcome", receiver, sender))
    else:
        s.answers += 1


@model.invariant()
def answers_need_greetings(s):
    return s.answers + s.greetings <= 3


@model.goal()
def crossed(s):
    return s.answers == 1 and {kind for kind, *_ in s.network} == {"hello", "welcome"}

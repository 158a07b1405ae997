from dataclasses import dataclass, field
from enum import Enum

from zabcheck.checker import Model, SetOf, option, require


@dataclass(frozen=True)
class Scope:
    clients: int = option(2, "number of clients", minimum=1)


class Phase(Enum):
    IDLE = "idle"
    WAITING = "waiting"
    HOLDING = "holding"


@dataclass(frozen=True)
class Request:
    client: int


@dataclass
class State:
    phases: dict[int, Phase]
    requests: SetOf[Request] = field(default_factory=SetOf)


def clients(scope):
    return range(1, scope.clients + 1)


model = Model("my-lock", "a lock service", Scope)
model.initial(lambda scope: State(dict.fromkeys(clients(scope), Phase.IDLE)))


@model.transition(over=clients)
def request(s, client):
    require(s.phases[client] is Phase.IDLE)
    s.phases[client] = Phase.WAITING
    s.requests.add(Request(client))


@model.transition(over=clients)
def grant(s, client):
    require(Request(client) in s.requests)
    require(Phase.HOLDING not in s.phases.values())
    s.requests.remove(Request(client))
    s.phases[client] = Phase.HOLDING


@model.transition(over=clients)
def release(s, client):
    require(s.phases[client] is Phase.HOLDING)
    s.phases[client] = Phase.IDLE


@model.invariant()
def exclusive(s):
    return sum(phase is Phase.HOLDING for phase in s.phases.values()) <= 1

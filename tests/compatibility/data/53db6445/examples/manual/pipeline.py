from dataclasses import dataclass

from zabcheck.checker import Model, option, require


@dataclass(frozen=True)
class Scope:
    limit: int = option(2, "the number of proposals")


@dataclass
class Leader:
    proposed: int = 0
    committed: int = 0


@dataclass
class Follower:
    acked: int = 0


@dataclass
class State:
    scope: Scope
    leader: Leader
    followers: dict[int, Follower]


model = Model("pipeline", "propose, acknowledge, commit", Scope)


@model.initial
def initial(scope):
    return State(scope, Leader(), {1: Follower()})


@model.transition()
def propose(s):
    require(s.leader.proposed < s.scope.limit)
    s.leader.proposed += 1


@model.transition()
def ack(s):
    require(s.followers[1].acked < s.leader.proposed)
    s.followers[1].acked += 1


@model.transition()
def commit(s):
    require(s.leader.committed < s.followers[1].acked)
    s.leader.committed += 1


@model.invariant()
def commits_are_acked(s):
    return s.leader.committed <= s.followers[1].acked

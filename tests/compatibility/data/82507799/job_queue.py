"""A work queue in which a worker's crash loses its job, unless the job is queued again."""

from dataclasses import dataclass

from zabcheck.checker import Model, option, require


@dataclass(frozen=True)
class Scope:
    jobs: int = option(4, "number of jobs")
    crashes: int = option(2, "number of crashes")
    requeues: int = option(0, "1 queues the job of a crashed worker again")


@dataclass
class State:
    scope: Scope
    queue: tuple[int, ...]
    running: int | None = None
    done: frozenset[int] = frozenset()
    crashes: int = 0


model = Model("job-queue", "Every queued job is done", Scope)
model.initial(lambda scope: State(scope, tuple(range(scope.jobs))))


@model.transition()
def take(s):
    require(s.queue and s.running is None)
    s.running, s.queue = s.queue[0], s.queue[1:]


@model.transition()
def finish(s):
    require(s.running is not None)
    s.done, s.running = s.done | {s.running}, None


@model.transition(fault=True)
def crash(s):
    require(s.crashes < s.scope.crashes)
    if s.scope.requeues and s.running is not None:
        s.queue += (s.running,)
    s.crashes, s.running = s.crashes + 1, None


def queued(s, job):
    return job in s.queue


def done(s, job):
    return job in s.done


model.leads_to(queued, done, over=lambda scope: range(scope.jobs), name="no_job_is_lost")

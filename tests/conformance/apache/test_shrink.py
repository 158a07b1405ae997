"""Classification and shrinking of divergences, with a stub in place of the servers."""

from dataclasses import dataclass
from types import SimpleNamespace

from zabcheck.conformance.apache.shrink import DivergingRun, shrink
from zabcheck.conformance.divergence import Divergence, DivergenceKind

WRONG_ROLE = Divergence(DivergenceKind.ROLE, "server 1 has the wrong role")


@dataclass(frozen=True)
class StubRun:
    """A run whose steps are always enabled."""

    path: tuple

    def remove_steps(self, start, end):
        return StubRun(self.path[:start] + self.path[end:])


def make_run(*transitions):
    return StubRun(tuple(SimpleNamespace(instance=SimpleNamespace(name=name)) for name in transitions))


def test_key_ignores_the_message_and_earlier_steps():
    reworded = Divergence(DivergenceKind.ROLE, "another text")
    assert (
        DivergingRun(make_run("elect", "crash"), WRONG_ROLE).key
        == DivergingRun(make_run("crash"), reworded).key
    )


def test_key_distinguishes_transition_kind_and_subject():
    runs = [
        DivergingRun(make_run("crash"), WRONG_ROLE),
        DivergingRun(make_run("restart"), WRONG_ROLE),
        DivergingRun(make_run(), WRONG_ROLE),
        DivergingRun(make_run("crash"), Divergence(DivergenceKind.VOTE, WRONG_ROLE.message)),
        DivergingRun(make_run("crash"), Divergence(DivergenceKind.ROLE, WRONG_ROLE.message, "subject")),
    ]
    assert len({run.key for run in runs}) == len(runs)


def test_shrinking_keeps_the_steps_that_the_same_divergence_needs():
    def replay(run):
        has_partition = any(step.instance.name == "partition" for step in run.path)
        return DivergingRun(run, WRONG_ROLE if has_partition else Divergence(DivergenceKind.VOTE, ""))

    original = make_run("elect", "connect", "partition", "heal", "join", "crash")
    *_, (smallest, is_final) = shrink(DivergingRun(original, WRONG_ROLE), replay)
    assert (smallest.run, is_final) == (make_run("partition", "crash"), True)

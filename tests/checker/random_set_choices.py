"""Compares the engines on random models whose steps `choose` from sets, with and without symmetry reduction.

Usage: python -m tests.checker.random_set_choices FIRST_SEED COUNT

The counts, verdicts and trace lengths must equal the interpreter's, also after a checkpoint.
"""

# ruff: noqa: T201 - a script prints its result

import random
import sys
import tempfile
from collections import Counter
from pathlib import Path
from textwrap import indent
from unittest import mock

from tests.checker.agreement import facts, interpreted, native
from zabcheck.checker import Limits, UsageError
from zabcheck.checker.evaluation.set_choices import StepSelector
from zabcheck.checker.native_engine.session import NativeSession
from zabcheck.model_loader import load_model_file

HEADER = """\
from dataclasses import dataclass, field
from zabcheck.checker import Id, Model, SetOf, choose, ignored, require, require_bound

IDS = tuple(Id(f"n{{i}}") for i in range({nodes}))

@dataclass(frozen=True)
class Scope: ...

@dataclass(frozen=True)
class Msg:
    src: Id
    dst: Id
    hops: int

@dataclass
class Node:
    x: int = 0
    inbox: SetOf = field(default_factory=SetOf)

@ignored("steps")
@dataclass
class State:
    nodes: dict
    net: SetOf
    budget: int = {budget}
    steps: int = 0

model = Model("random", "random choices from sets", Scope)
model.identities(lambda scope: IDS)
model.initial(lambda scope: State({{i: Node() for i in IDS}}, SetOf({initial})))
checked = model.assertion("Checked", "An assertion in a step holds.")

@model.transition(over=lambda scope: IDS, fair={fair})
def send(s, me):
    require(s.budget > 0)
    s.budget -= 1
    dst = choose(IDS)
    {target}.add(Msg(me, dst, 0))
"""
INITIAL = ("()", "Msg(i, i, 0) for i in IDS", "Msg(i, j, 1) for i in IDS for j in IDS if i != j")
# A step binds `me` and `box`, takes one fragment of each kind in turn, and binds `m` in its choice.
BEFORE = (
    *[""] * 6,
    "require(s.nodes[me].x != {k})",
    "require(box)",
    "require(len(box) < 4)",
    "require(not box.of(Msg, hops=2))",
    "require(Msg(me, me, 0) not in box)",
    "box.add(Msg(me, me, {k}))",
    "if choose((False, True)):\n    s.nodes[me].x = 0\n    return",
    "choose(list(s.nodes.values())).x = {k}",
    "s.nodes[me] = Node({k}, SetOf(s.nodes[me].inbox))",
    "s.nodes[IDS[choose(range(len(IDS)))]].x = {k}",  # symmetric, although its options have no images
)
CHOICES = (
    *["m = choose(box)"] * 8,
    "m = choose(box)\nrequire(choose(box).src != m.src)",
    "m = choose(box)\nbox.remove(m)\nm = choose(box)",
    "old = s.net\ns.net = box = SetOf()\nm = choose(old)",
    "try:\n    m = choose(box)\nexcept Exception:\n    assert not box\n    s.nodes[me].x = {k}\n    return",
    "try:\n    m = choose(box)\nexcept:\n    m = choose(s.net)",
    "for node in s.nodes.values():\n    if node.inbox:\n        node.x = choose(node.inbox).hops\nm = choose(box)",
)
GUARDS = (
    *[""] * 3,
    "require(m.dst == me)",
    "require(m.hops != {k})",
    "require(s.nodes[m.dst].x <= m.hops)",
    "require_bound(m.hops < 2)",
    "checked.check(m.hops + s.nodes[m.src].x < 4)",
)
ASYMMETRIC_GUARDS = ("require(m.dst != IDS[0])", "require(me != IDS[1] or m.hops == 0)")
REMOVALS = ("", "box.discard(m)", "box.discard(m)", "box -= {{m}}")
EFFECTS = (
    "s.nodes[m.dst].x = m.hops",
    "s.nodes[m.dst].x = (s.nodes[m.dst].x + 1) % 3",
    "s.steps += 1",
    "if m.hops < 2:\n    s.net.add(Msg(m.dst, m.src, m.hops + 1))",
    "if m.hops < 2:\n    s.nodes[m.src].inbox.add(Msg(m.dst, choose(IDS), m.hops + 1))",
    "if m.hops < 1:\n    s.net.update(Msg(m.dst, i, 2) for i in IDS if i != m.dst)",
    "s.nodes[me].x = min(2, len(s.net.of(Msg, dst=me)))",
)
PROPERTIES = (
    "@model.invariant()\ndef small(s):\n    return sum(node.x for node in s.nodes.values()) < 3 + {k}",
    "@model.invariant()\ndef fresh(s):\n    return all(m.hops + s.nodes[m.dst].x < 3 + {k} for m in s.net)",
    "@model.goal()\ndef travels(s):\n    return any(m.hops == 2 for m in s.net)",
    "@model.final\ndef drained(s):\n    return not s.net",
    "@model.step_property()\ndef shrinks(before, after):\n    return len(after.net) < len(before.net) + 2",
    "@model.recoverable()\ndef quiet(s):\n    return all(node.x != {k} for node in s.nodes.values())",
    "@model.eventually()\ndef settles(s):\n    return all(node.x != {k} for node in s.nodes.values())",
    "@model.constraint\ndef few(s):\n    return len(s.net) < 5 + {k}",
)


def generate_source(seed):
    """Return the source of a model, and whether it treats all ids alike."""
    rng = random.Random(seed)
    is_symmetric, fairness = rng.random() < 0.9, (True, True, False, "'strongly'")
    blocks = [
        HEADER.format(
            nodes=rng.choice((2, 3, 3)),
            budget=rng.randint(1, 3),
            initial=rng.choice(INITIAL),
            fair=rng.choice(fairness),
            target=rng.choice(("s.net", "s.net", "s.nodes[dst].inbox")),
        )
    ]
    for number in range(rng.randint(1, 3)):
        guards = GUARDS if is_symmetric or number else ASYMMETRIC_GUARDS
        lines = [f"box = {rng.choice(('s.net', 's.net', 's.nodes[me].inbox'))}"]
        lines += [rng.choice(kind) for kind in (BEFORE, CHOICES, guards, REMOVALS, EFFECTS, EFFECTS)]
        if rng.random() < 0.5:
            head = f"@model.transition(over=lambda scope: IDS, fair={rng.choice(fairness)})\ndef step{number}(s, me):"
        else:
            head, lines = f"@model.transition()\ndef step{number}(s):", ["me = choose(IDS)", *lines]
        body = "\n".join(line.format(k=rng.randrange(3)) for line in lines if line)
        blocks.append(f"{head}\n{indent(body, '    ')}")
    blocks += [text.format(k=rng.randrange(3)) for text in rng.sample(PROPERTIES, rng.randint(1, 3))]
    return "\n\n".join(blocks) + "\n", is_symmetric


def summarize(result):
    """Return what symmetry reduction must preserve."""
    traces = filter(None, (result.counterexample, *result.other_violations))
    return {
        "verdict": result.verdict,
        "properties": {name: (each.verdict, each.depth) for name, each in result.properties.items()},
        "traces": {trace.property: len(trace.steps) for trace in traces},
        "states": result.symmetric_states or result.distinct_states,
    }


def check_with_symmetry(model, **options):
    """Return the result with symmetry reduction, or ``None`` if the engine rejects the model as asymmetric."""
    try:
        return native(model, None, symmetry=True, **options)
    except UsageError:
        return None


def compare_engines(seed, folder, states=200):
    """Assert that the engines agree on the first ``states`` states of a model, and return labels for statistics."""
    rng, (source, is_symmetric) = random.Random(seed), generate_source(seed)
    path, checkpoint = folder / f"sets_{seed}.py", folder / f"sets_{seed}.checkpoint"
    path.write_text(source, encoding="utf-8")
    model = load_model_file(path)
    options = {"all_violations": rng.random() < 0.4}
    trial = interpreted(model, None, limits=Limits(states=states), liveness=False, **options)
    options["limits"] = Limits(depth=max(2, trial.depth - 1) if trial.distinct_states >= states else None)
    reference = interpreted(model, None, **options)
    with mock.patch.object(
        NativeSession, "migrate", autospec=True, side_effect=NativeSession.migrate
    ) as migrate:
        result = native(model, None, workers=rng.randint(1, 2), **options)
    assert summarize(result) == summarize(reference)
    # Splitting a set changes the fingerprints, which select one of the violating states of a level.
    omitted = dict.fromkeys(("counterexample", "other_violations", "undecided_run") if migrate.called else ())
    assert facts(result) | omitted == facts(reference) | omitted
    is_liveness = bool(reference.counterexample and reference.counterexample.since is not None)
    labels = [reference.verdict, *["liveness violated"] * is_liveness, *["restarted"] * migrate.called]
    if "@model.eventually" in source:  # which symmetry reduction cannot decide
        options["liveness"] = False
        reference = interpreted(model, None, **options)
    reduced = check_with_symmetry(model, **options)
    if is_symmetric:
        assert summarize(reduced) == summarize(reference)
    else:
        with mock.patch.object(StepSelector, "_may_split", return_value=False):
            assert (reduced is None) == (check_with_symmetry(model, **options) is None)
    if rng.random() < 0.3:
        options["symmetry"] = is_symmetric and rng.random() < 0.5
        whole = reduced if options["symmetry"] else reference
        stop = Limits(depth=options["limits"].depth, states=rng.randint(1, whole.distinct_states))
        native(model, None, **options | {"limits": stop, "checkpoint": checkpoint})
        if checkpoint.exists():
            assert summarize(native(model, None, resume=checkpoint, **options)) == summarize(whole)
            labels.append("resumed")
    return [*labels, "reduced" if reduced else "rejected as asymmetric"]


def main(first, count):
    totals = Counter()
    no_cross_check = mock.patch("zabcheck.checker.run.has_user_code", return_value=False)
    with tempfile.TemporaryDirectory() as folder, no_cross_check:
        for seed in range(first, first + count):
            try:
                totals.update(compare_engines(seed, Path(folder)))
            except Exception as error:  # noqa: BLE001 - the other seeds still run
                print(f"seed {seed}: {error!r}", flush=True)
                totals["failed"] += 1
    print(f"{count} models: {dict(totals)}")
    return 1 if totals["failed"] else 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))

"""Compares ``validate --model`` with the oracle, on the log of a random run in which one line may be wrong."""

import json
from pathlib import Path

import zabcheck
from tests.checker.drawn.state_graph import find_reachable

MAX_LINES = 6


def compare_step_log(trial):
    answer, draws = trial.oracle.answer(trial.select()), trial.random
    graph = answer.graph
    state, lines = draws.choice(graph.initial), []
    while graph.edges[state] and len(lines) < MAX_LINES:
        edge = draws.choice(graph.edges[state])
        state = edge.target
        lines.append(_describe_step(graph, edge))
    if graph.cut or not lines:  # a validation ignores constraints, but the oracle's graph ends at them
        return
    if draws.random() < 0.5:
        draws.choice(lines)["state"]["g"] = draws.randrange(3)
    infers_steps = draws.random() < 0.5
    Path("steps.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    verdict = zabcheck.validate(
        "steps.jsonl",
        model=trial.file,
        scope=answer.options,
        variant=trial.case.query.variants,
        logged=() if infers_steps else "all",
    ).verdict
    if _has_matching_run(answer, lines, infers_steps=infers_steps):
        expected = "conforms"
    else:  # a matching run may lie beyond a bound
        expected = (
            "inconclusive" if verdict == "inconclusive" and "bound(" in trial.case.source else "violates"
        )
    flags = [*trial.select().flags, *["--logged=all"] * (not infers_steps)]
    trial.expect(
        "step log", f"zabcheck validate steps.jsonl --model={trial.file} {' '.join(flags)}", verdict, expected
    )


def _describe_step(graph, edge):
    return {
        "action": edge.transition.name,
        "args": list(edge.arguments),
        "state": {"g": graph.states[edge.target].g},
    }


def _has_matching_run(answer, lines, *, infers_steps):
    """Return whether a run without a violation has these steps, and perhaps others of actions that are not logged."""
    graph, checked = answer.graph, set(answer.list_with_verdict("holds", "violated"))
    invariants = checked.intersection(answer.list_names("invariant"))
    safe = graph.everything.difference(*map(answer.find_violating, invariants))
    steps = [
        [edge for edge in edges if edge.target in safe and not edge.failed & checked] for edges in graph.edges
    ]
    logged, states = {line["action"] for line in lines}, safe.intersection(graph.initial)
    for line in lines:
        if infers_steps:
            states = find_reachable(
                states, lambda n: (e.target for e in steps[n] if e.transition.name not in logged)
            )
        states = {edge.target for n in states for edge in steps[n] if _describe_step(graph, edge) == line}
    return bool(states)

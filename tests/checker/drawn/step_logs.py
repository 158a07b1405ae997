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
    actions = sorted({edge.transition.name for edges in graph.edges for edge in edges})
    if len(lines) > 1 and draws.random() < 0.5:  # the service never logs one action
        omitted = draws.choice(lines)["action"]
        lines = [line for line in lines if line["action"] != omitted] or lines
    unlogged = draws.sample(actions, draws.randrange(2))
    logged = draws.choice(([], ["all"]))
    Path("steps.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    verdict = zabcheck.validate(
        "steps.jsonl",
        model=trial.file,
        scope=answer.options,
        variant=trial.case.query.variants,
        unlogged=unlogged,
        logged=logged,
    ).verdict
    absent = set() if logged else set(actions) - {line["action"] for line in lines}
    if _has_matching_run(answer, lines, set(unlogged), avoided=graph.sharing):
        # The validation may also have tried a step that depends on a shared object.
        expected = "inconclusive" if verdict == "inconclusive" and graph.sharing else "conforms"
    elif _has_matching_run(answer, lines, absent.union(unlogged)):
        expected = "inconclusive"
    else:  # a matching run may lie beyond a bound
        expected = (
            "inconclusive" if verdict == "inconclusive" and "bound(" in trial.case.source else "violates"
        )
    flags = [
        *trial.select().flags,
        *(f"--unlogged={name}" for name in unlogged),
        *(f"--logged={name}" for name in logged),
    ]
    trial.expect(
        "step log", f"zabcheck validate steps.jsonl --model={trial.file} {' '.join(flags)}", verdict, expected
    )


def _describe_step(graph, edge):
    return {
        "action": edge.transition.name,
        "args": list(edge.arguments),
        "state": {"g": graph.states[edge.target].g},
    }


def _has_matching_run(answer, lines, inferred, avoided=()):
    """Return whether a run without a violation has these steps, and perhaps others of the ``inferred`` actions."""
    graph, checked = answer.graph, set(answer.list_with_verdict("holds", "violated"))
    invariants = checked.intersection(answer.list_names("invariant"))
    safe = graph.everything.difference(*map(answer.find_violating, invariants))
    steps = [
        [
            edge
            for edge in edges
            if edge.target in safe
            and not edge.failed & checked
            and (number, edge.transition.name, edge.arguments) not in avoided
        ]
        for number, edges in enumerate(graph.edges)
    ]
    states = safe.intersection(graph.initial)
    for line in lines:
        states = find_reachable(
            states, lambda n: (e.target for e in steps[n] if e.transition.name in inferred)
        )
        states = {edge.target for n in states for edge in steps[n] if _describe_step(graph, edge) == line}
    return bool(states)

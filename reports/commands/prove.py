"""A proof on the terminal, a line for each transition as it is decided and the verdict last; and as JSON."""

from __future__ import annotations

from collections import Counter
from dataclasses import asdict
from itertools import groupby
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.checker.proof.result import INTERRUPTED, RESOURCE_LIMIT, TIMEOUT
from zabcheck.reports.text.humanize import count, duration
from zabcheck.reports.tty.console import STYLES, beside, flow, heading, say
from zabcheck.reports.tty.summary import Brief, show_verdict

if TYPE_CHECKING:
    from collections.abc import Iterable

    from rich.console import Console

    from zabcheck.checker.proof.result import Judged, MutantRun, ProofResult, Refutation, Rows

_NAME = 24
_ADVICE = {
    RESOURCE_LIMIT: "Retry with another --seed, or replace the resource limit with a long time limit, "
    "such as --obligation-seconds 600.",
    TIMEOUT: "Raise --obligation-seconds, or omit the option: the default budget does not depend on machine load.",
    INTERRUPTED: "Run the command again and let it finish.",
}
"""The next step for each reason of an unknown result."""
_DEFAULT_ADVICE = "Retry with another --seed, or export the obligations for another solver with --smtlib DIR."


class Stages:
    """Prints a line for each stage of a proof, once its last obligation is decided."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._stage: list[Judged] = []

    def add(self, judged: Judged) -> None:
        """Take note of an obligation."""
        if self._stage and self._stage[0].stage != judged.stage:
            self.finish()
        self._stage.append(judged)

    def finish(self) -> None:
        """Print what is left."""
        if self._stage:
            _show_stage(self._console, self._stage)
        self._stage = []


def _show_stage(console: Console, judged: list[Judged]) -> None:
    counts = Counter(j.verdict for j in judged)
    worst = next(v for v in ("refuted", "unknown", "proved") if counts[v])
    line = Text(f"{judged[0].stage:<{_NAME}}", style="cyan")
    line.append(f"{counts['proved']:>4} of {len(judged):<4}", style="none")
    line.append(f"{worst:<8}", style=STYLES[worst])
    line.append(f"{duration(sum(j.seconds for j in judged)):>8}", style="dim")
    claims = ", ".join(j.claim for j in judged if j.verdict == worst != "proved")
    beside(console, line, Text(f"  {claims}" if claims else "", style=STYLES[worst]))


def brief_of_proof(result: ProofResult) -> Brief:
    """The short answer."""
    left = result.total - len(result.judged)
    return Brief(
        result.verdict,
        _format_claim(result),
        story=lambda console: _show_why(console, result),
        open=(f"not asked: {count(left, 'obligation')} (leave out --obligation)",) if left else (),
        size=f"{result.counts['proved']:,} of {count(len(result.judged), 'obligation')} proved, "
        f"{duration(result.seconds)}",
    )


def _format_claim(result: ProofResult) -> str:
    """Return the text after the verdict, with every restriction on the result."""
    bound = f", but only in ensembles of at most {count(result.servers, 'server')}" if result.servers else ""
    selected = f"{len(result.judged):,} of {count(result.total, 'obligation')}"
    mutated = f"{result.theory} with {result.mutant}"
    if result.is_subset and result.verdict == "proved":
        subject = f" of {mutated}" if result.mutant else ""
        return f"{selected}{subject}{bound} (a subset; this does not prove the theorem)"
    claim = f"{mutated}{bound}: {result.mutant_sentence}" if result.mutant else f"{result.sentence}{bound}"
    return f"{claim} (a subset: {selected} selected)" if result.is_subset else claim


def _show_why(console: Console, result: ProofResult) -> None:
    """Print what is not proved: a run that shows it, or else the state in which it fails; and what is unknown."""
    _show_open(console, result)
    if result.replay:
        _show_replay(console, result.replay)
    elif result.refutation:
        _show_refutation(console, result.refutation)


def show_proof(console: Console, result: ProofResult) -> None:
    """Print what a proof came to."""
    console.print()
    show_verdict(console, brief_of_proof(result))
    counts = result.counts
    asked = len(result.judged)
    flow(
        console,
        f"{counts['proved']:,} of {count(asked, 'obligation')} proved",
        f"{counts['refuted']:,} refuted" if counts["refuted"] else "",
        f"{counts['unknown']:,} unknown" if counts["unknown"] else "",
        f"not asked for: {result.total - asked:,}" if asked < result.total else "",
        duration(result.seconds),
    )
    _show_open(console, result)
    if result.refutation:
        _show_refutation(console, result.refutation)
    if result.replay:
        _show_replay(console, result.replay)


def _show_open(console: Console, result: ProofResult) -> None:
    """Print the unknown obligations by reason, with the next step unless a refutation has settled the verdict."""
    unknown = [j for j in result.judged if j.verdict == "unknown"]
    for reason, some in groupby(sorted(unknown, key=lambda j: j.reason), key=lambda j: j.reason):
        names = [f"{j.stage}/{j.claim}" for j in some]
        rest = f" and {len(names) - 3:,} more" if len(names) > 3 else ""
        say(console, Text(f"unknown ({reason}): {', '.join(names[:3])}{rest}", style="yellow"), hanging=2)
        if result.verdict == "unknown":
            say(console, Text(_ADVICE.get(reason, _DEFAULT_ADVICE)), hanging=2)


def _show_refutation(console: Console, found: Refutation) -> None:
    claim = found.judged.claim
    heading(console, f"Counterexample: {claim}", "a state in which it fails; it need not be reachable")
    say(console, Text(found.judged.sentence), hanging=2)
    sizes = ", ".join(count(size, sort) for sort, size in found.size.items())
    say(console, Text(f"the smallest that was found: {sizes}"))
    if found.step:
        say(console, Text("step: ").append(found.step, style="bold"))
    for sort in found.individuals:
        _show_table(console, found, sort)
    if found.false_for:
        say(console, Text(f"{claim} is false for {', '.join(found.false_for)}", style="bold red"), hanging=2)


def _show_table(console: Console, found: Refutation, sort: str) -> None:
    """For each individual of a sort, what holds of it; what the step makes true or false is marked."""
    for individual in found.individuals[sort]:
        facts = [
            fact
            for relation, domain in found.domains.items()
            if domain[0] == sort
            for fact in _facts(relation, individual, found.before[relation], found.after[relation])
        ]
        if facts:
            line = Text(f"{sort} {individual}  ", style="cyan")
            for i, (text, style) in enumerate(facts):
                line.append(("" if i == 0 else " · ") + text, style=style)
            say(console, line, hanging=4)


def _facts(relation: str, individual: str, before: Rows, after: Rows) -> Iterable[tuple[str, str]]:
    kept, new, gone = before & after, after - before, before - after
    for rows, mark, style in ((kept, "", "none"), (new, "+", "green"), (gone, "-", "red")):
        mine = sorted(row[1:] for row in rows if row[0] == individual)
        if mine:
            inside = ", ".join("/".join(row) for row in mine)
            yield f"{mark}{relation}" + (f" {{{inside}}}" if inside else ""), style


def _show_replay(console: Console, replay: MutantRun) -> None:
    heading(console, "A run of the mutant", f"violates {', '.join(replay.violated)}")
    wide = len(str(len(replay.steps)))
    for number, step in enumerate(replay.steps, start=1):
        beside(console, Text(f"{number:>{wide}}  "), Text(step))
    say(
        console,
        Text(f"{' and '.join(replay.violated)}: violated after step {len(replay.steps)}", style="bold red"),
    )


def proof_document(result: ProofResult) -> dict[str, Any]:
    """A proof as plain JSON values; relations are sorted lists of lists."""
    return {
        "theory": result.theory,
        "mutant": result.mutant or None,
        "servers": result.servers,
        "verdict": result.verdict,
        "proved": result.counts["proved"],
        "refuted": result.counts["refuted"],
        "unknown": result.counts["unknown"],
        "total": result.total,
        "selected": len(result.judged),
        "subset": result.is_subset,
        "obligations": [asdict(judged) for judged in result.judged],
        "counterexample": None if result.refutation is None else _refutation(result.refutation),
        "run": None if result.replay is None else asdict(result.replay),
        "seconds": result.seconds,
    }


def _refutation(found: Refutation) -> dict[str, Any]:
    return {
        "stage": found.judged.stage,
        "claim": found.judged.claim,
        "step": found.step or None,
        "false_for": list(found.false_for),
        "size": dict(found.size),
        "individuals": {sort: list(names) for sort, names in found.individuals.items()},
        "before": _relations(found.before),
        "after": _relations(found.after),
    }


def _relations(relations: Any) -> dict[str, list[list[str]]]:
    rows: dict[str, Rows] = dict(relations)
    return {name: sorted(map(list, inside)) for name, inside in rows.items() if inside}

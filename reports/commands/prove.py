"""Output of ``zabcheck prove``: one line per proof stage as it finishes, the verdict, and the JSON report."""

from collections import Counter
from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import TYPE_CHECKING, Any, NamedTuple

from rich.text import Text

from zabcheck.checker.proof.result import INTERRUPTED, RESOURCE_LIMIT, TIMEOUT
from zabcheck.reports import json_keys
from zabcheck.reports.commands.checklist import ChecklistRow, print_checklist
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.console import VERDICT_STYLES, print_heading, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, print_fields, print_verdict
from zabcheck.traces.results.outcome import GUARANTEE_LABELS, STATEMENT_BY_GUARANTEE

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.proof.result import (
        MutantRun,
        NamedTuples,
        ObligationResult,
        ProofResult,
        Refutation,
    )

_STAGE_COLUMN_WIDTH = 24
_MAX_LISTED_OBLIGATIONS = 3
# Keyed by the reason for an unknown result.
_ADVICE_BY_REASON = {
    RESOURCE_LIMIT: "retry with another --seed, or replace the resource limit with a long time limit, "
    "such as --obligation-seconds 600",
    TIMEOUT: "raise --obligation-seconds, or omit it to use the default budget, which is independent of load",
    INTERRUPTED: "run the command again and let it finish",
}
_DEFAULT_ADVICE = "retry with another --seed, or export the obligations for another solver with --smtlib DIR"


class _Guarantee(NamedTuple):
    """One of Zab's two guarantees, and the part of it that the proof establishes."""

    statement: str
    claims: tuple[str, ...]  # the safety properties of the theory; the first names the guarantee
    theorem: str
    not_proved: str


_GUARANTEES = (
    _Guarantee(
        STATEMENT_BY_GUARANTEE["P1s"],
        ("P1s", "Durability"),
        "a committed proposal is in the initial history of every later epoch, and in some log of every quorum",
        "that a committed proposal eventually reaches every server, which is liveness",
    ),
    _Guarantee(
        STATEMENT_BY_GUARANTEE["P2"],
        ("P2",),
        "once a later epoch is established without a proposal, it is never committed, and no server that "
        "has entered that epoch has it in its log",
        "that a new epoch omits an uncommitted proposal: its leader may be elected again and commit it",
    ),
)
_LINK_COMMAND = "zabcheck refine"
_LINKED = (
    "within bounds that this protocol allows every step of the models zab and zookeeper --release fixed, "
    "and agrees on their epochs, logs and deliveries"
)
_NOT_LINKED = (
    "larger bounds",
    "reconfiguration",
    "the synchronization of observers",
    "transaction values",
    "transactions that are applied before they are logged",
    "the models of real releases, which can take forbidden steps",
    "ZooKeeper's Java code",
)


class StagePrinter:
    """Prints a line for each stage of a proof, once its last obligation is decided."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._pending: list[ObligationResult] = []

    def add(self, obligation: ObligationResult) -> None:
        """Buffer an obligation's result, after printing the previous stage if this result starts a new one."""
        if self._pending and self._pending[0].stage != obligation.stage:
            self.flush()
        self._pending.append(obligation)

    def flush(self) -> None:
        """Print the buffered stage."""
        if self._pending:
            _print_stage(self._console, self._pending)
        self._pending = []


def _print_stage(console: Console, obligations: list[ObligationResult]) -> None:
    """Print a stage's name, proved count, worst verdict and time, and the claims that have that verdict."""
    counts = Counter(obligation.verdict for obligation in obligations)
    worst = next(verdict for verdict in ("refuted", "unknown", "proved") if counts[verdict])
    line = Text(f"{obligations[0].stage:<{_STAGE_COLUMN_WIDTH}}", style="cyan")
    line.append(f"{counts['proved']:>4} of {len(obligations):<4}", style="none")
    line.append(f"{worst:<8}", style=VERDICT_STYLES[worst])
    line.append(f"{format_duration(sum(obligation.seconds for obligation in obligations)):>8}", style="dim")
    claims = ", ".join(
        obligation.claim for obligation in obligations if obligation.verdict == worst != "proved"
    )
    print_with_prefix(console, line, Text(f"  {claims}" if claims else "", style=VERDICT_STYLES[worst]))


def summarize_proof(result: ProofResult) -> Summary:
    """Summarize a proof: the verdict, any counterexample, and the number of proved obligations."""
    return Summary(
        result.verdict,
        _format_headline(result),
        details=(Field("Mutant", result.mutant_sentence),) if result.mutant else (),
        print_body=lambda console: _print_body(console, result),
        caveats=tuple(_list_caveats(result)),
        statistics=_format_statistics(result),
    )


def _format_headline(result: ProofResult) -> str:
    """Return the text after the verdict, with every restriction on the result."""
    bound = (
        f", but only in ensembles of at most {format_count(result.servers, 'server')}"
        if result.servers
        else ""
    )
    selected = f"{len(result.judged):,} of {format_count(result.total, 'obligation')}"
    mutated = f"{result.theory} with mutant {result.mutant}"
    if result.is_subset and result.verdict == "proved":
        subject = f" of {mutated}" if result.mutant else ""
        return f"{selected}{subject}{bound} (a subset; this does not prove the theorem)"
    claim = f"safety of {mutated}{bound}" if result.mutant else f"{result.sentence}{bound}"
    return f"{claim} (a subset; {selected} selected)" if result.is_subset else claim


def _proves_guarantees(result: ProofResult) -> bool:
    claims = {obligation.claim for obligation in result.judged}
    return (
        result.verdict == "proved"
        and not result.is_subset
        and not result.mutant
        and all(claims.issuperset(guarantee.claims) for guarantee in _GUARANTEES)
    )


def _format_statistics(result: ProofResult) -> Field:
    counts = result.counts
    failures = [f"{counts[verdict]:,} {verdict}" for verdict in ("refuted", "unknown") if counts[verdict]]
    proved = f"{counts['proved']:,} of {len(result.judged):,} proved"
    return Field("Obligations", ", ".join([proved, *failures, format_duration(result.seconds)]))


def _list_caveats(result: ProofResult) -> Iterator[Field]:
    """Yield the unknown obligations by reason, with advice unless one was refuted, then the unselected ones."""
    unknown = [obligation for obligation in result.judged if obligation.verdict == "unknown"]
    for reason, group in groupby(
        sorted(unknown, key=lambda obligation: obligation.reason), key=lambda obligation: obligation.reason
    ):
        names = [f"{obligation.stage}/{obligation.claim}" for obligation in group]
        omitted = len(names) - _MAX_LISTED_OBLIGATIONS
        rest = f" and {omitted:,} more" if omitted > 0 else ""
        yield Field("Undecided", f"{', '.join(names[:_MAX_LISTED_OBLIGATIONS])}{rest} ({reason})")
        if result.verdict == "unknown":
            yield Field("Action", _ADVICE_BY_REASON.get(reason, _DEFAULT_ADVICE))
    if _proves_guarantees(result):
        for guarantee in _GUARANTEES:
            yield Field("Theorem", f"{guarantee.theorem} ({GUARANTEE_LABELS[guarantee.claims[0]]})")
            yield Field("Not proved", guarantee.not_proved)
        yield Field("Link", f"`{_LINK_COMMAND}` (not run here) checks {_LINKED}")
        yield Field("Not covered", "; ".join(_NOT_LINKED))
    if result.is_subset:
        unselected = format_count(result.total - len(result.judged), "other obligation")
        yield Field("Not covered", f"{unselected} (omit --obligation to check all)")


def _print_body(console: Console, result: ProofResult) -> None:
    """Print the proved guarantees, the mutant's violating trace, or else the counterexample to induction."""
    if _proves_guarantees(result):
        rows = [
            ChecklistRow("✓", guarantee.statement.capitalize(), "", GUARANTEE_LABELS[guarantee.claims[0]])
            for guarantee in _GUARANTEES
        ]
        print_checklist(console, rows)
        console.print()
    elif result.replay:
        _print_mutant_trace(console, result.replay)
    elif result.refutation:
        _print_refutation(console, result.refutation)


def print_proof(console: Console, result: ProofResult) -> None:
    """Print the verdict, the obligation counts, and all counterexamples."""
    console.print()
    summary = summarize_proof(result)
    print_verdict(console, summary)
    print_fields(console, (*summary.details, *summary.caveats, _format_statistics(result)))
    if _proves_guarantees(result):
        _print_body(console, result)
    if result.refutation:
        _print_refutation(console, result.refutation)
    if result.replay:
        _print_mutant_trace(console, result.replay)


def _print_refutation(console: Console, refutation: Refutation) -> None:
    """Print the finite state in which an obligation fails, usually a counterexample to induction."""
    claim = GUARANTEE_LABELS[refutation.judged.claim]
    print_heading(console, f"Counterexample to {claim}", "(this state need not be reachable)")
    sizes = ", ".join(format_count(size, sort) for sort, size in refutation.size.items())
    step = [Field("Step", f"{refutation.step}; + and - mark its changes")] if refutation.step else []
    print_fields(console, [Field("Claim", refutation.judged.sentence), Field("Size", sizes), *step])
    for sort in refutation.individuals:
        _print_relations(console, refutation, sort)
    if refutation.false_for:
        print_wrapped(
            console,
            Text(f"{claim} is false for {', '.join(refutation.false_for)}", style="bold red"),
            hanging=2,
        )


def _print_relations(console: Console, refutation: Refutation, sort: str) -> None:
    """Print the relations of each individual of ``sort``, marking the tuples that the step adds or removes."""
    for individual in refutation.individuals[sort]:
        facts = [
            fact
            for relation, domain in refutation.domains.items()
            if domain[0] == sort
            for fact in _format_relation_changes(
                relation, individual, refutation.before[relation], refutation.after[relation]
            )
        ]
        if facts:
            line = Text(f"{sort} {individual}  ", style="cyan")
            for i, (text, style) in enumerate(facts):
                line.append(("" if i == 0 else " · ") + text, style=style)
            print_wrapped(console, line, hanging=4)


def _format_relation_changes(
    relation: str, individual: str, before: NamedTuples, after: NamedTuples
) -> Iterable[tuple[str, str]]:
    """Yield text and style for the unchanged, added and removed tuples that start with ``individual``."""
    unchanged, added, removed = before & after, after - before, before - after
    for rows, mark, style in ((unchanged, "", "none"), (added, "+", "green"), (removed, "-", "red")):
        matching = sorted(row[1:] for row in rows if row[0] == individual)
        if matching:
            tuples = ", ".join("/".join(row) for row in matching)
            yield f"{mark}{relation}" + (f" {{{tuples}}}" if tuples else ""), style


def _print_mutant_trace(console: Console, replay: MutantRun) -> None:
    print_heading(console, "Counterexample trace", f"({format_count(len(replay.steps), 'step')})")
    width = len(str(len(replay.steps)))
    for number, step in enumerate(replay.steps, start=1):
        print_with_prefix(console, Text(f"{number:>{width}}  "), Text(step))
    print_wrapped(
        console,
        Text(
            f"step {len(replay.steps)} violates {' and '.join(GUARANTEE_LABELS[name] for name in replay.violated)}",
            style="bold red",
        ),
    )


def serialize_proof(result: ProofResult) -> dict[str, Any]:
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
        "guarantees": [
            {
                "statement": guarantee.statement,
                "claims": list(guarantee.claims),
                "theorem": guarantee.theorem,
                "proved": _proves_guarantees(result),
                "not_proved": guarantee.not_proved,
            }
            for guarantee in _GUARANTEES
        ],
        "link": {"command": _LINK_COMMAND, "checks": _LINKED, "not_covered": list(_NOT_LINKED)},
        "obligations": [serialize(obligation, json_keys.OBLIGATION_RESULT) for obligation in result.judged],
        "counterexample": None if result.refutation is None else _serialize_refutation(result.refutation),
        "run": None if result.replay is None else serialize(result.replay, json_keys.MUTANT_TRACE),
        "seconds": result.seconds,
    }


def _serialize_refutation(refutation: Refutation) -> dict[str, Any]:
    return {
        "stage": refutation.judged.stage,
        "claim": refutation.judged.claim,
        "step": refutation.step or None,
        "false_for": list(refutation.false_for),
        "size": dict(refutation.size),
        "individuals": {sort: list(names) for sort, names in refutation.individuals.items()},
        "before": _serialize_relations(refutation.before),
        "after": _serialize_relations(refutation.after),
    }


def _serialize_relations(relations: Any) -> dict[str, list[list[str]]]:
    """Convert each non-empty relation to a sorted list of tuples."""
    rows: dict[str, NamedTuples] = dict(relations)
    return {name: sorted(map(list, tuples)) for name, tuples in rows.items() if tuples}

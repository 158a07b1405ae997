"""Runs the model ``restart``, and groups its outcomes by start order.

An order does harm if, in some run, a leader lacks a transaction that may be committed (``KeepsCommits``), a server
serves another tree than its leader (``SameTrees``), or a server has accepted a later epoch than the leader's and cannot
join (``AllJoin``).

The harm can be overstated. The model tries both DIFF and SNAP, and adds one client write; harm that depends on these is
marked ``in some runs``. Servers that are predicted to diverge may differ only in a client session, or not at all,
because a real server exits if it cannot truncate its transaction log.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, groupby
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import Limits, Options
from zabcheck.checker.run import check
from zabcheck.model.formatting import join_with_and
from zabcheck.model.zookeeper.presets.restart import RestartScope, model
from zabcheck.traces.results.restart import (
    Doubt,
    DoubtKind,
    RestartResult,
    StartOrder,
    ZxidRange,
)

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.presets.restart import Outcome
    from zabcheck.traces.restart.problem import RestartProblem

# Seven servers need a tenth of this. It keeps nine from delaying a validation.
MAX_STATES = 4_000_000


def search_problem(problem: RestartProblem) -> RestartResult:
    """Return the start orders of a problem, or only its doubts if they prevent a search."""
    if not problem.can_search:
        return problem.result
    scope = RestartScope(**problem.bounds)
    options = Options(limits=Limits(states=MAX_STATES), all_violations=True, cache=False)
    return summarize_search(problem, scope, check(model, scope, options))


def cache_searches(
    search: Callable[[RestartProblem], RestartResult],
) -> Callable[[RestartProblem], RestartResult]:
    """Return a function that searches equal scopes once, even if their disks were put together in different ways."""
    done: list[tuple[RestartProblem, RestartResult]] = []

    def search_once(problem: RestartProblem) -> RestartResult:
        for earlier, result in done:
            if (earlier.bounds, earlier.result.limitations) == (problem.bounds, problem.result.limitations):
                return replace(
                    problem.result,
                    orders=result.orders,
                    known_bugs=result.known_bugs,
                    limitations=result.limitations,
                )
        done.append((problem, search(problem)))
        return done[-1][1]

    return search_once


def select_ranges(ranges: Mapping[Txn, ZxidRange], joined: Sequence[ZxidRange]) -> set[Txn]:
    """Return those of ``ranges`` that lie in one of ``joined``."""
    return {
        txn for txn, each in ranges.items() if any(part.first <= each.last <= part.last for part in joined)
    }


def summarize_search(problem: RestartProblem, scope: RestartScope, search: CheckResult) -> RestartResult:
    """Return the result with the start orders that a search has found."""
    by_first: dict[frozenset[int], list[Outcome]] = defaultdict(list)
    for outcome in search.outcomes:
        by_first[outcome.first].append(outcome)
    everyone = frozenset(server.sid for server in scope.stopped)
    orders = [_build_order(problem, runs, everyone) for runs in by_first.values()]
    orders.sort(key=lambda order: _rank(problem, order, by_first[frozenset(order.first)]))
    unfinished = []
    if not search.is_exhaustive:
        unfinished.append(Doubt(DoubtKind.UNFINISHED, detail=search.reason or "a limit stopped the search"))
        # Only a complete search shows that an order is harmless.
        orders = [order for order in orders if order.is_harmful]
    for first in () if unfinished else _list_first_quorums(scope):
        if not any(outcome.running == everyone for outcome in by_first[first]):
            detail = f"the servers never settle if {join_with_and(sorted(first))} start first"
            unfinished.append(Doubt(DoubtKind.UNFINISHED, tuple(sorted(first)), detail))
    return replace(
        problem.result,
        orders=tuple(orders),
        known_bugs=tuple(bug.name for bug in search.known_bugs),
        limitations=(*unfinished[:1], *problem.result.limitations),
    )


def _build_order(problem: RestartProblem, runs: Sequence[Outcome], everyone: frozenset[int]) -> StartOrder:
    endings = {(run.dropped, run.diverged, run.stranded) for run in runs if run.running == everyone}
    dropped = {txn for run in runs for txn in run.dropped}
    return StartOrder(
        tuple(sorted(runs[0].first)),
        tuple(sorted({run.leader for run in runs})),
        tuple(_join_ranges(problem.ranges, dropped)),
        tuple(sorted({sid for run in runs for sid in run.diverged})),
        tuple(sorted({sid for run in runs for sid in run.stranded})),
        is_certain=len(endings) == 1,
    )


def _rank(problem: RestartProblem, order: StartOrder, runs: Sequence[Outcome]) -> tuple[object, ...]:
    """Return the sort key of an order. Among equally good ones, the servers that lack least start first."""
    lost, dropped = (sum(each.count for each in ranges) for ranges in (order.lost, order.dropped))
    lacking = [disk.lacks for disk in problem.result.disks if disk.server in order.first]
    always_dropped = min(sum(problem.ranges[txn].count for txn in run.dropped) for run in runs)
    harm = lost, always_dropped if lost else 0, len(order.diverged), len(order.stranded), dropped
    # A diverging server can be left out only if it is not needed for the first quorum.
    return *harm, len({*order.diverged} & {*order.first}), min(lacking), sum(lacking), order.first


def _list_first_quorums(scope: RestartScope) -> Iterator[frozenset[int]]:
    """Yield the smallest sets of servers that can start first."""
    voters = [server.sid for server in scope.stopped if server.sid in scope.voters or scope.first]
    for size in range(1, len(voters) + 1):
        for sids in map(frozenset, combinations(voters, size)):
            if scope.can_be_first(sids) and not any(scope.can_be_first(sids - {sid}) for sid in sids):
                yield sids


def _join_ranges(ranges: Mapping[Txn, ZxidRange], selected: set[Txn]) -> Iterator[ZxidRange]:
    """Yield the selected ranges, and join neighbors that have the same holders."""

    def classify(txn: Txn) -> tuple[bool, tuple[int, ...], bool]:
        return txn in selected, ranges[txn].holders, ranges[txn].may_be_committed

    for (is_selected, _, _), txns in groupby(ranges, classify):
        if is_selected:
            parts = [ranges[txn] for txn in txns]
            count, is_exact = sum(each.count for each in parts), all(each.is_count_exact for each in parts)
            yield replace(parts[0], last=parts[-1].last, count=count, is_count_exact=is_exact)

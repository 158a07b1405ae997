"""Re-run the query that produced a stored result."""

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.api import classify_check
from zabcheck.checker.dsl.model import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.exploration.simulation import Simulation
from zabcheck.checker.run import drop_search_options, native_available
from zabcheck.cli.checking.search_runner import show_progress
from zabcheck.option_parsing import parse_search_options

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.problem import Options
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.reports.result_reader import StoredResult


def run_stored_query(
    query: Query, stored: StoredResult, violated: str, args: argparse.Namespace
) -> CheckResult:
    """Repeat the search or simulation of ``stored`` in the scope of ``query``, under the command line's limits.

    The property ``violated``, that of the stored counterexample, is always checked and is reported in preference.
    If it is the goal of a stored witness, the search looks for a new witness.
    """
    options = _restore_options(query.model, stored, violated, parse_search_options(vars(args)))
    query, simulation = replace(query, draws_options=False), _restore_simulation(stored)
    run = classify_check(query.model).phases.run

    def search(options: Options) -> CheckResult:
        repeated = replace(query, options=options)
        repeated = drop_search_options(repeated) if simulation else repeated
        with show_progress(query, quiet=args.quiet) as listener:
            return run(repeated.with_progress_listener(listener), None, simulation)

    if query.model.properties[violated].kind is PropertyKind.GOAL:
        return search(replace(options, witness=violated))
    result = search(options)
    if result.counterexample is None or result.counterexample.property == violated:
        return result
    # A search stops at its first violation, which can hide the one that the file is about.
    original = search(replace(options, properties=(violated,)))
    return original if original.counterexample else result


def _restore_simulation(stored: StoredResult) -> Simulation | None:
    """Return the parameters of the walks that produced ``stored``. Before release 0.5.0, each had a maximum length."""
    if stored.walks is None:
        old = stored.simulation
        return Simulation(old.seed, old.walks, old.length) if old else None
    # The walks that found the violation are repeated, and at least as many as by default.
    count = max(
        stored.walks.count, min(stored.simulation.walks if stored.simulation else 0, Simulation.walks)
    )
    return Simulation(stored.walks.seed, count, stored.walks.max_length or Simulation.length)


def _restore_options(model: Model[Any], stored: StoredResult, violated: str, defaults: Options) -> Options:
    """Infer the properties and search options of the query that produced ``stored``."""
    listed = {violated, *stored.properties}
    skipped = {name for name, status in stored.properties.items() if status == "not checked"}
    checked = [p for p in model.properties.values() if p.name == violated or p.name in listed - skipped]
    # Up to release 0.5.0, a result does not record whether its goals were required, so they are left out.
    names = tuple(p.name for p in checked if p.kind is not PropertyKind.GOAL)
    # An unknown property may have been renamed; checking all properties covers its new name.
    by_default = {p.name for p in model.properties.values() if p.opt_in is not True}
    checks_all = listed == by_default or not listed < model.properties.keys()
    if stored.selected is not None and listed <= model.properties.keys():
        selected = stored.selected
        checks_all = not selected and listed <= by_default
        # The standard suite adds opt-in properties to the default ones.
        others = (
            p.name for p in model.properties.values() if not p.opt_in and p.kind is not PropertyKind.GOAL
        )
        names = tuple(dict.fromkeys((*names, *(selected or (n for n in others if n not in listed)))))
    liveness = {p.name for p in model.properties.values() if p.kind in LIVENESS_KINDS}
    return replace(
        defaults,
        properties=() if checks_all else names,
        liveness=not liveness.isdisjoint(names) or liveness.isdisjoint(skipped),
        store="exact" if stored.store == "exact" and not stored.simulation else "fingerprint",
        symmetry=stored.symmetric_states is not None and native_available(),
    )

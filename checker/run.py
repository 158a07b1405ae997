"""The answer to a question: a search by the engine that is there, and the `CheckResult` that follows from it."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import OtherQueryError, UsageError
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.problem import Problem
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.exploration.simulation import RandomSimulation
from zabcheck.checker.exploration.vacuity import select_prominent
from zabcheck.checker.exploration.verdicts import build_result

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.problem import Options, SearchStats
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.exploration.simulation import Simulation
    from zabcheck.checker.result import CheckResult

NO_CORE = (
    "the native core was not built, so the interpreted engine is used; it is about a hundred times slower"
)

TOO_NEW = "plain Python did the search, since the native engine could learn too little of this model"

EARLIER_QUERY = (
    "the checkpoint was written without widened bounds or coverage goals, so this result may be vacuous; "
    "omit --resume to include them"
)


def native_available() -> bool:
    """True if the compiled core can be imported."""
    try:
        from zabcheck.checker import _core  # noqa: F401, PLC0415 - whether this works is the question
    except ImportError:
        return False
    return True


def check(
    model: Model[Any],
    scope: Any = None,
    options: Options | None = None,
    *,
    engine: str | None = None,
    variant: str | Sequence[str] | None = None,
) -> CheckResult:
    """Explore ``model`` in ``scope`` and decide its properties.

    Bounds that the caller left open are widened where a variant or a property needs it; a remark of the result says so.

    Args:
        model: what to check.
        scope: the bounds, as `question` takes them.
        options: which properties, limits, workers, store, symmetry, checkpoint.
        engine: ``"native"``, ``"interpreted"``, or ``None`` for native where it was built.
        variant: the name of a variant of the model, or several, applied to ``scope`` in turn.

    Raises:
        UsageError: unknown name, impossible scope, or options that exclude each other.
        ContractError: the model broke its contract.
    """
    return run_query(build_query(model, scope, options, variant), engine)


def simulate(
    model: Model[Any],
    scope: Any,
    simulation: Simulation,
    options: Options | None = None,
    *,
    engine: str | None = None,
    variant: str | Sequence[str] | None = None,
) -> CheckResult:
    """Walk at random through ``model`` in ``scope``; the verdict is ``violated`` or ``incomplete``, never ``holds``.

    The arguments, and what is raised, are those of `check`.
    """
    return run_query(build_query(model, scope, options, variant), engine, simulation)


def run_query(asked: Query, engine: str | None = None, simulation: Simulation | None = None) -> CheckResult:
    """The answer to a question, by exploring everything, or by the random walks of a ``simulation``."""
    options = asked.options
    if engine not in (None, "native", "interpreted"):
        raise UsageError(f"unknown engine {engine}: choose native or interpreted")
    if simulation and options.all_violations:
        raise UsageError("random walks end at the first violation: leave out all_violations, or use check")
    if engine == "native" and not native_available():
        raise UsageError(
            "the native core was not built; reinstall with a C compiler, or use --engine interpreted"
        )
    if engine == "interpreted" or not native_available():
        for name in ("symmetry", "checkpoint", "resume"):
            if getattr(options, name):
                raise UsageError(f"--{name} needs the native engine")
    try:
        return _run_once(asked, engine, simulation)
    except OtherQueryError:
        # A checkpoint of an earlier release resumes with the bounds and goals that it was written with.
        for earlier in asked.earlier:
            with suppress(OtherQueryError):
                result = _run_once(replace(earlier, options=options, files=asked.files), engine, simulation)
                return replace(result, remarks=(*result.remarks, EARLIER_QUERY))
        raise


def _run_once(asked: Query, engine: str | None, simulation: Simulation | None) -> CheckResult:
    walking = simulation is not None
    problem = Problem(
        asked.model,
        asked.varied_scope,
        asked.options,
        asked.variants,
        walking=walking,
        coverage=asked.coverage,
    )
    result = build_result(problem, run_search(problem, engine, simulation))
    return replace(
        result,
        vacuous=select_prominent(result, asked.options.properties, asked.given),
        scope=result.scope | dict(asked.files),
        chosen=asked.chosen,
        subject=asked.subject,
        remarks=(*result.remarks, *asked.remarks),
    )


def run_search(
    problem: Problem, engine: str | None = None, simulation: Simulation | None = None
) -> SearchStats:
    """The numbers of a search, or of random walks, through a problem that was put together already."""
    if engine != "interpreted" and native_available():
        from zabcheck.checker.native_engine.bfs import FallBackToInterpreter, NativeSearch  # noqa: PLC0415 - needs the compiled core
        from zabcheck.checker.native_engine.simulation import NativeSimulation  # noqa: PLC0415

        if simulation:
            return NativeSimulation(problem, simulation).run()
        native = NativeSearch(problem, may_fall_back=engine is None)
        with suppress(FallBackToInterpreter):
            return native.run()
        advice = native.fallback_monitor.advice
        del native  # and its memory
        tally = InterpretedSearch(problem).run()
        tally.advice, tally.notes = advice, (TOO_NEW, *tally.notes)
        return tally
    tally = (RandomSimulation(problem, simulation) if simulation else InterpretedSearch(problem)).run()
    if engine is None:
        tally.notes = (NO_CORE, *tally.notes)
    return tally

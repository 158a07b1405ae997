"""Measures which lines and branches of the protocol each scope of the standard suite executes.

``mutation.py`` and ``tests/model/zookeeper/test_untaken_branches.py`` use it. As a script, it takes a number of
scopes, and prints one line of JSON for each. The searches are those of ``zabcheck check --workers 1 --no-cache``.
"""

# ruff: noqa: PLC0415 - the package is imported after the measurement has started

from __future__ import annotations

import ast
import json
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypedDict

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    import coverage

    from zabcheck.checker.result import CheckResult

PACKAGE = Path(find_spec("zabcheck").origin).parent  # type: ignore[arg-type, union-attr]
MODEL = "model/zookeeper"
PROTOCOL = sorted(f"protocol/{path.name}" for path in (PACKAGE / MODEL).glob("protocol/[!_]*.py"))
BRANCH_FILES = [*PROTOCOL, "state/storage.py"]  # each untaken branch of these needs a reason
FILES = [*BRANCH_FILES, "state/log.py"]
_SEARCH, _OTHER = "search", "other"  # contexts of `coverage`
_MAX_SECONDS = 300  # for one scope


class Measurement(TypedDict):
    """The search of one scope. Its reports are those of ``coverage json``, by file."""

    states: int
    seconds: float
    goals: list[str]  # those reached
    searched: dict[str, Any]  # what the search executes on reachable states
    executed: dict[str, Any]  # all that can affect the result


def make_environment(package: Path) -> dict[str, str]:
    """Return the environment of a process that imports ``package``."""
    return os.environ | {"PYTHONPATH": str(package.parent)}


def measure_suite(package: Path, count: int) -> list[Measurement]:
    """Measure the first ``count`` scopes in a new process. All must hold."""
    output = subprocess.check_output([sys.executable, __file__, str(count)], env=make_environment(package))
    return [json.loads(line) for line in output.splitlines()]


def collect_branches(scopes: Sequence[Measurement], file: str, kind: str) -> set[tuple[int, int]]:
    """Return the branches of a file that are ``executed`` or ``missing`` in some search."""
    return {
        (line, target) for scope in scopes for line, target in scope["searched"][file][f"{kind}_branches"]
    }


def list_branches(scopes: Sequence[Measurement], package: Path = PACKAGE) -> Iterator[tuple[str, bool]]:
    """Yield a name without line numbers for each branch of `BRANCH_FILES`, and whether a search takes it."""
    for file in BRANCH_FILES:
        taken, missing = (collect_branches(scopes, file, kind) for kind in ("executed", "missing"))
        conditions = _name_conditions((package / MODEL / file).read_text(encoding="utf-8"))
        for line, target in sorted(taken | missing):
            name, body = conditions[line]
            yield f"{Path(file).name} {name} -> {str(target in body).lower()}", (line, target) in taken


def _name_conditions(source: str) -> dict[int, tuple[str, range]]:
    """Return, by line, the function and text of each condition, and the lines that run if it is true."""
    conditions, seen = {}, Counter[str]()
    statements = ast.parse(source).body
    members = (member for node in statements if isinstance(node, ast.ClassDef) for member in node.body)
    for function in (*statements, *members):
        if not isinstance(function, ast.FunctionDef):
            continue
        headers = {
            (node.pattern if isinstance(node, ast.match_case) else node).lineno: node
            for node in ast.walk(function)
            if isinstance(node, (ast.If, ast.While, ast.For, ast.match_case))
        }
        for line, node in sorted(headers.items()):
            name = f"{function.name}: {ast.unparse(node).splitlines()[0].removesuffix(':')}"
            seen[name] += 1
            body = range(node.body[0].lineno, (node.body[-1].end_lineno or 0) + 1)
            conditions[line] = name + f" #{seen[name]}" * (seen[name] > 1), body
    return conditions


def run_scope(number: int, states: int | None = None, seconds: float = _MAX_SECONDS) -> CheckResult:
    """Check one scope of the suite, within these limits."""
    from zabcheck.checker.exploration.problem import Limits, Options
    from zabcheck.checker.exploration.watchdog import enforce_limits
    from zabcheck.checks.abstract_refinement import check_as_property
    from zabcheck.checks.search import run_and_explain
    from zabcheck.checks.suite import prepare_suite
    from zabcheck.model.zookeeper.presets.suite import SCOPES

    options = Options(limits=Limits(states=states, seconds=seconds), workers=1, cache=False)
    query = prepare_suite({}, options, ())[number]
    with enforce_limits(options.limits):
        return check_as_property(query) if SCOPES[number].refines else run_and_explain(query)


def list_reached_goals(result: CheckResult) -> list[str]:
    """Return the names of the goals that a search has reached."""
    return [name for name, outcome in result.properties.items() if outcome.verdict == "reached"]


def exclude_other_callers(tracer: coverage.Coverage) -> None:
    """Switch the context during each function that runs handlers outside a search, or on an artificial server."""
    from zabcheck.checker import Model
    from zabcheck.checker.counterexample.builder import build_step, replay_path
    from zabcheck.model.zookeeper.premises import explain_failure
    from zabcheck.model.zookeeper.properties.connectivity import can_restart

    contexts = [_SEARCH]
    tracer.switch_context(_SEARCH)

    def exclude(function: Callable[..., Any]) -> Callable[..., Any]:
        def excluded(*args: object, **kwargs: object) -> Any:
            contexts.append(_OTHER)
            tracer.switch_context(_OTHER)
            try:
                return function(*args, **kwargs)
            finally:
                contexts.pop()
                tracer.switch_context(contexts[-1])

        return excluded

    for function in (explain_failure, can_restart, build_step, replay_path):
        for name, module in list(sys.modules.items()):
            if name.startswith("zabcheck.") and vars(module).get(function.__name__) is function:
                setattr(module, function.__name__, exclude(function))
    initial_states = Model.initial_states
    Model.initial_states = exclude(lambda *args: iter(list(initial_states(*args))))  # type: ignore[method-assign]


def _report(tracer: coverage.Coverage, contexts: list[str] | None) -> dict[str, Any]:
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as output:
        tracer.json_report(outfile=output.name, contexts=contexts)
        entries = {Path(path).resolve(): entry for path, entry in json.load(output)["files"].items()}
    keys = ("executed_lines", "executed_branches", "missing_branches")
    return {file: {key: entries[(PACKAGE / MODEL / file).resolve()][key] for key in keys} for file in FILES}


def report_search(tracer: coverage.Coverage) -> dict[str, Any]:
    """Return `Measurement.searched`."""
    return _report(tracer, [_SEARCH])


def _print_measurement(tracer: coverage.Coverage, number: int) -> None:
    started = time.process_time()
    result = run_scope(number)
    seconds = time.process_time() - started
    tracer.stop()
    if result.verdict != "holds":
        sys.exit(f"scope {number + 1} of the suite is {result.verdict}; see `zabcheck check`")
    measurement = Measurement(
        states=result.distinct_states,
        seconds=seconds,
        goals=list_reached_goals(result),
        searched=report_search(tracer),
        executed=_report(tracer, None),
    )
    print(json.dumps(measurement), flush=True)


def start_tracer() -> coverage.Coverage:
    """Start to measure the branches of `FILES`, before they are imported."""
    import coverage  # only the development environment has it

    included = [str((PACKAGE / MODEL / file).resolve()) for file in FILES]
    tracer = coverage.Coverage(data_file=None, config_file=False, branch=True, include=included)
    tracer.set_option("run:core", "ctrace")  # the default core has no contexts
    tracer.exclude("if TYPE_CHECKING:")
    tracer.start()
    return tracer


def main() -> None:
    """Measure each scope in a process of its own, so that none finds values that another has computed."""
    tracer = start_tracer()
    import zabcheck.model.zookeeper.presets.suite  # noqa: F401 - imported once, for all processes

    def measure(number: int) -> None:
        exclude_other_callers(tracer)
        _print_measurement(tracer, number)

    for number in range(int(sys.argv[1])):
        process = multiprocessing.get_context("fork").Process(target=measure, args=(number,))
        process.start()
        process.join()
        if process.exitcode:
            sys.exit(1)


if __name__ == "__main__":
    main()

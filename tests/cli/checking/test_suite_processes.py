"""The scopes of the suite in parallel processes. Most tests script each scope, and so decide the timing."""

import io
import json
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from tests.waiting import TIMEOUT, wait_until
from zabcheck import own_process
from zabcheck.checker import Limits, Options, UsageError, _core
from zabcheck.checker.diagnostics import INTERRUPTED, StopCause, StopReason
from zabcheck.checker.exploration.early_stop import build_unstarted_result
from zabcheck.checker.exploration.problem import StopSearch, read_current_memory
from zabcheck.checker.exploration.watchdog import poll_deadline
from zabcheck.checker.native_engine.persistence.files import ValueUnpickler
from zabcheck.checker.native_engine.source_dependencies import parse_imports
from zabcheck.checker.result import Progress
from zabcheck.checks import scope_processes
from zabcheck.checks.search import run_and_explain
from zabcheck.checks.suite import prepare_suite
from zabcheck.checks.suite_runner import run_suite
from zabcheck.model.zookeeper.presets import suite
from zabcheck.model.zookeeper.presets.suite import SuiteScope

pytestmark = [
    pytest.mark.slow,
    needs_core,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks"),
    pytest.mark.usefixtures("in_tmp_path"),
]

SMALL = {"election": "coarse", "discovery": "coarse", "liveness": "off"}
NAMES = ("a", "b", "c")


@pytest.fixture(autouse=True)
def _own_the_process(monkeypatch):
    monkeypatch.setattr(own_process, "_is_own", True)
    monkeypatch.setattr(scope_processes, "POLL_INTERVAL", 0.005)
    monkeypatch.setattr(scope_processes, "read_available_memory", lambda: 64 << 30)


@pytest.fixture
def run_scripts(monkeypatch):
    """Run a suite in which each scope is a function of its query. The verdict is the function's, or else ``holds``.

    With ``walks``, that function runs as "w" after the first scope.
    """
    main = os.getpid()

    def run(*scripts, listener=None, on_error=lambda *_: None, workers=3, limits=None, walks=None):
        scopes = [SuiteScope(name, {**SMALL, "transactions": n}) for n, name in enumerate(NAMES)]
        monkeypatch.setattr(suite, "SCOPES", scopes)
        monkeypatch.setattr(suite, "EARLY_SCOPE_COUNT", 1 if walks else len(NAMES))
        monkeypatch.setattr(suite, "WALK_COUNT", suite.EARLY_WALK_COUNT)
        monkeypatch.setattr(  # scripted results have no properties to combine
            "zabcheck.checks.suite._combine", lambda _query, results, *_: results[-1]
        )

        def check(query, simulation=None):
            result = build_unstarted_result(query, None, StopReason(StopCause.WALKS_FINISHED), 0.0)
            if simulation and not walks:
                return result
            name = "w" if simulation else NAMES[query.scope.transactions]
            with Path("started").open("a", encoding="ascii") as log:
                log.write(name.upper() if os.getpid() == main else name)
            Path(f"{name}.pid").write_text(str(os.getpid()), encoding="ascii")
            try:
                verdict = (walks if simulation else scripts[query.scope.transactions])(query)
            except StopSearch as stop:
                return replace(result, stop_reason=stop.stop_reason)
            return replace(result, verdict=verdict or "holds", stop_reason=None)

        queries = prepare_suite(None, Options(workers=workers, limits=limits or Limits()), ())
        return run_suite(queries, check, listener, on_error)[0]

    return run


def list_verdicts(result):
    return [row.verdict for row in result.suite]


def read_started():
    """Return the names of the scopes that have started, in upper case if in the main process."""
    return "".join(sorted(Path("started").read_text(encoding="ascii")))


def is_alive(pid):
    with suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(") ")[2][0] != "Z"
    return False


def has_started(name):
    return (file := Path(f"{name}.pid")).exists() and file.stat().st_size > 0


def has_ended(name):
    return has_started(name) and not is_alive(int(Path(f"{name}.pid").read_text(encoding="ascii")))


def is_reaped(name):
    return has_ended(name) and not Path("/proc", Path(f"{name}.pid").read_text(encoding="ascii")).exists()


def hold(_query):
    return "holds"


def violate(_query):
    return "violated"


def fail(_query):
    raise UsageError("no such thing", hint="try another")


def reach_bound(_query):
    raise StopSearch(StopReason(StopCause.BOUND, properties=("Recovery",)))


def finish_walks(_query):
    raise StopSearch(StopReason(StopCause.WALKS_FINISHED))


def run_until_stopped(query):
    wait_until(lambda: query.options.on_progress(Progress()) or poll_deadline(), "the scope is stopped")


def after(name, script):
    """Return a script that waits for the process of another scope to end."""
    return lambda query: wait_until(lambda: has_ended(name), f"{name} has ended") or script(query)


@pytest.mark.parametrize("later", [violate, fail])
def test_the_first_failing_scope_is_reported_even_if_it_ends_last(run_scripts, later):
    result = run_scripts(after("b", hold), after("c", violate), later)
    assert (result.scope["transactions"], list_verdicts(result)) == (1, ["holds", "violated", "not checked"])
    assert read_started() == "abc"


def test_the_first_walks_precede_a_later_scope_even_if_they_end_last(run_scripts):
    result = run_scripts(hold, violate, hold, walks=after("b", violate))
    assert (result.model, result.verdict) == ("zookeeper", "violated")
    assert list_verdicts(result) == ["holds", "not checked", "not checked"]


def test_an_early_scope_precedes_the_first_walks_even_if_it_ends_last(run_scripts):
    result = run_scripts(after("w", violate), hold, hold, walks=violate)
    assert (result.model, list_verdicts(result)) == ("failover", ["violated", "not checked", "not checked"])


@pytest.mark.parametrize(("last", "verdict"), [(hold, "holds"), (violate, "violated")])
def test_an_undecided_scope_and_finished_walks_cancel_nothing_and_run_once(run_scripts, last, verdict):
    def walk_alone(query):
        assert query.options.workers == 1
        finish_walks(query)

    result = run_scripts(reach_bound, hold, last, walks=walk_alone, workers=2)
    assert (list_verdicts(result), read_started()) == (["incomplete", "holds", verdict], "abcw")
    assert result.verdict == ("incomplete" if last is hold else "violated")


def test_a_process_finds_the_sources_of_the_model_parsed(run_scripts):
    def load_tables(query):
        misses = parse_imports.cache_info().misses
        ValueUnpickler(io.BytesIO(), query.model)
        return "holds" if parse_imports.cache_info().misses == misses else "violated"

    parse_imports.cache_clear()
    assert (run_scripts(load_tables, hold, hold).verdict, read_started()) == ("holds", "abc")


def test_a_later_scope_that_has_finished_is_shown_as_not_checked(run_scripts):
    result = run_scripts(after("c", violate), hold, hold)
    assert list_verdicts(result) == ["violated", "not checked", "not checked"]


def test_a_violation_cancels_the_later_scopes_at_once(run_scripts):
    def violate_while_b_runs(_query):
        wait_until(lambda: has_started("b"), "b runs")
        return "violated"

    started = time.monotonic()
    result = run_scripts(violate_while_b_runs, lambda _: time.sleep(TIMEOUT), hold, workers=2)
    assert (result.verdict, read_started(), has_ended("b")) == ("violated", "ab", True)
    assert time.monotonic() - started < TIMEOUT


def test_an_error_precedes_a_later_violation_and_is_raised_in_the_main_process(run_scripts):
    named = []
    with pytest.raises(UsageError, match=r"no such thing \(try another\)"):
        run_scripts(hold, after("c", fail), violate, on_error=lambda scope, _: named.append(scope.name))
    assert (named, read_started()) == (["b"], "Babc")


@pytest.mark.parametrize(
    ("end", "reason"),
    [
        (lambda _: os.kill(os.getpid(), signal.SIGKILL), "was killed by signal 9"),
        (lambda _: os._exit(0), "exited with code 0 and no result"),
    ],
    ids=["killed", "exited"],
)
def test_a_process_without_a_result_makes_the_suite_inconclusive(run_scripts, end, reason):
    result = run_scripts(hold, end, hold)
    assert (result.verdict, result.reason) == ("incomplete", f"the process of this search {reason}")
    assert list_verdicts(result) == ["holds", "incomplete", "not checked"]


def test_the_processes_divide_the_memory_and_a_scope_that_needs_more_is_repeated_alone(run_scripts):
    limit = 4 * read_current_memory() + (4 << 30)  # each process starts with the memory of this one

    def need_a_third(query):
        assert 1 << 30 < query.options.limits.memory < limit / 3

    def need_all(query):
        if query.options.limits.memory < limit:
            # The main process reaps a process only after it has taken the result.
            wait_until(lambda: all(map(is_reaped, "ac")), "the other results are taken")
            raise StopSearch(StopReason(StopCause.MEMORY_LIMIT, query.options.limits.memory))

    result = run_scripts(need_a_third, need_all, need_a_third, limits=Limits(memory=limit))
    assert (list_verdicts(result), read_started()) == (["holds"] * 3, "Babc")


@pytest.mark.parametrize("cause", ["one worker", "little memory", "library", "no process"])
def test_the_scopes_stay_in_the_main_process(run_scripts, monkeypatch, cause):
    def refuse():
        raise BlockingIOError

    monkeypatch.setattr(own_process, "_is_own", cause != "library")
    if cause == "no process":
        monkeypatch.setattr(os, "fork", refuse)
    memory = read_current_memory() + 3 * scope_processes.MIN_PROCESS_MEMORY // 2
    limits = Limits(memory=memory if cause == "little memory" else None)
    result = run_scripts(hold, hold, hold, workers=1 if cause == "one worker" else 3, limits=limits)
    assert (result.verdict, read_started()) == ("holds", "ABC")


def test_the_last_scope_takes_over_all_threads(run_scripts, monkeypatch):
    limits = []
    monkeypatch.setattr(_core, "limit_threads", limits.append)

    def await_threads(count, query):
        def has_threads():
            query.options.on_progress(Progress())
            return limits[-1] == count

        wait_until(has_threads, f"the scope has {count} threads")

    def share(count):
        def script(query):
            await_threads(count, query)
            Path(f"shared{query.scope.transactions}").touch()
            wait_until(lambda: len(list(Path().glob("shared*"))) == 3, "all have their share")

        return script

    result = run_scripts(share(3), share(3), lambda q: share(2)(q) or await_threads(8, q), workers=8)
    assert (result.verdict, read_started()) == ("holds", "abc")


def test_progress_names_the_running_scopes_which_never_outnumber_the_workers(run_scripts):
    reports = []

    def listen(progress):
        reports.append((progress.done, *progress.running))
        Path("-".join(progress.running) or "none").touch()

    def await_report(name):
        return lambda _: wait_until(Path(name).exists, f"{name} is reported")

    result = run_scripts(
        await_report("a-c"), await_report("a-b"), await_report("c"), listener=listen, workers=2
    )
    assert {(0, "a", "b"), (1, "a", "c"), (2, "c")} <= set(reports)
    assert max(map(len, reports)) == 3
    assert result.seconds > sum(row.seconds for row in result.suite) == 0


def test_a_scope_without_threads_starts_first_so_that_it_does_not_run_alone_at_the_end():
    query, reports = prepare_suite(None, Options(workers=2), ())[0], []

    def run(query):
        query.options.on_progress(Progress())  # so that the job is still running at the next report
        return result

    result = replace(build_unstarted_result(query, None, INTERRUPTED, 0.0), verdict="holds", stop_reason=None)
    jobs = [scope_processes.Job(query, run, uses_threads=number < 2) for number in range(3)]
    scope_processes.ScopeProcesses(jobs, 1).run(lambda _done, running: reports.extend(running))
    assert list(dict.fromkeys(reports)) == [2, 0, 1]


def test_a_scope_that_starts_late_has_only_the_remaining_time(run_scripts):
    def outlast_the_limit(_query):
        time.sleep(0.2)
        poll_deadline()

    def start_late(_query):
        time.sleep(0.15)

    result = run_scripts(start_late, start_late, outlast_the_limit, workers=2, limits=Limits(seconds=0.3))
    assert result.stop_reason == StopReason(StopCause.TIME_LIMIT, 0.3)


def test_an_interrupt_stops_the_running_scopes_and_starts_no_other(run_scripts):
    def interrupt(progress):
        if len(progress.running) == 2:
            raise StopSearch

    result = run_scripts(run_until_stopped, run_until_stopped, hold, listener=interrupt, workers=2)
    assert (result.stop_reason, list_verdicts(result)[0]) == (INTERRUPTED, "incomplete")
    assert set(read_started()) <= set("ab")


@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
def test_the_processes_end_if_the_main_process_is_killed(run_scripts):
    def hang(_query):
        time.sleep(2 * TIMEOUT)

    main = multiprocessing.get_context("fork").Process(target=run_scripts, args=(hang, hang, hang))
    main.start()
    try:
        wait_until(lambda: all(map(has_started, NAMES)), "all scopes run")
    finally:
        main.kill()
        main.join()
    wait_until(lambda: all(map(has_ended, NAMES)), "all scopes have ended")


def drop_measurements(value):
    if isinstance(value, dict):
        measured = ("seconds", "memory", "bytes", "workers", "evaluations", "per_second", "collision")
        return {k: drop_measurements(v) for k, v in value.items() if not any(word in k for word in measured)}
    return list(map(drop_measurements, value)) if isinstance(value, list) else value


@pytest.mark.long_except("observers-count")
@pytest.mark.parametrize("variant", [None, "value-mangled", "acknowledged-before-logged", "observers-count"])
def test_real_scopes_give_the_result_of_one_process(zabcheck, monkeypatch, variant):
    scopes = (
        SuiteScope("no write", {**SMALL, "servers": 2, "transactions": 0}),
        SuiteScope("no crash", {**SMALL, "servers": 2, "crashes": 0}),
        SuiteScope("refinement", {"election": "abstract", "servers": 2}, refines=True),
    )
    monkeypatch.setattr(suite, "SCOPES", scopes)
    monkeypatch.setattr(suite, "REQUIRED_GOALS", ())
    monkeypatch.setattr(suite, "GUARANTEES", {})
    # Only a walk finds observers-count. The other variants get to the scope that finds them.
    early_scopes, early_walks = (1, 500) if variant == "observers-count" else (3, 2)
    monkeypatch.setattr(suite, "EARLY_SCOPE_COUNT", early_scopes)
    monkeypatch.setattr(suite, "EARLY_WALK_COUNT", early_walks)
    monkeypatch.setattr(suite, "WALK_COUNT", early_walks + 1)

    def run(workers):
        flags = ("--variant", variant) if variant else ()
        outcome = zabcheck("check", *flags, "--workers", workers, "--no-cache", "--quiet", "--json", "-")
        return outcome.status, outcome.err, drop_measurements(json.loads(outcome.out))

    alone, main = run(1), os.getpid()
    monkeypatch.setattr(  # a result that cannot be sent would be computed again in the main process
        "zabcheck.cli.checking.suite.run_and_explain",
        lambda query, engine, **walks: (
            (os.getpid() != main or walks["simulation"].first > 1) and run_and_explain(query, engine, **walks)
        ),
    )
    assert run(2) == alone
    assert alone[0] == (variant is not None)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_gives_a_partial_result_and_leaves_no_process(start, number):
    with start("check", "--workers", 2, "--no-cache", "--json", "r.json", start_new_session=True) as process:
        listing = Path(f"/proc/{process.pid}/task/{process.pid}/children")
        try:
            wait_until(lambda: len(listing.read_bytes().split()) == 2, "two scopes run")
            children = listing.read_bytes().decode().split()
            # A terminal sends Ctrl-C to the whole group.
            (os.killpg if number == signal.SIGINT else os.kill)(process.pid, number)
            _, error = process.communicate(timeout=TIMEOUT)  # the children hold the pipes too
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    assert not any(map(is_alive, children))
    assert "Traceback" not in error
    result = json.loads(Path("r.json").read_bytes())
    assert (process.returncode, result["verdict"], result["reason"]) == (3, "incomplete", str(INTERRUPTED))

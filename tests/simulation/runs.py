"""Runs a plan in a child process, and has `zabcheck validate` judge its recording."""

import gc
import os
import pickle
import shutil
import signal
import traceback
from collections import Counter
from pathlib import Path

import zabcheck
from tests.simulation.scenario import Report, simulate
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.traces.results.outcome import GUARANTEES

MAX_CPU_SECONDS = 30
"""A run that takes longer has an endless loop; a normal one takes under a second."""
RECORDING = "recording"


def run_plan(plan, folder, release=FIXED):
    """Return the `Report` of a run. ``folder`` gets its plan, its log and its recording."""
    shutil.rmtree(folder / RECORDING, ignore_errors=True)
    (folder / RECORDING).mkdir(parents=True)
    (folder / "plan.json").write_text(plan.to_json())
    report = simulate_in_child(plan, folder / RECORDING, release)
    if not report.failures:
        outcome = zabcheck.validate(folder / RECORDING, release)
        if not is_accepted(outcome):
            report.failures.append(f"validate: {outcome.status}: {outcome.reason}")
    return report


def is_accepted(outcome):
    """Require a pass with evidence, apart from two results that the simulation's own checks decide."""
    if outcome.verdict == "violates" or not outcome.holds(GUARANTEES[0]):
        return False
    # After a purge of the logs, nothing in the recording may explain why a znode is missing.
    is_read_in_doubt = {finding.property for finding in outcome.findings} == {"ReadsExplained"}
    if outcome.verdict == "inconclusive" and not is_read_in_doubt:
        return False
    if outcome.status == "outage":  # a server that has just restarted many times counts as a crash loop
        stopped = {error.server for error in outcome.incident.complaints if error.about == "stop"}
        return bool(outcome.incident.out) and stopped.issuperset(outcome.incident.out)
    return outcome.status == ("inconclusive" if is_read_in_doubt else "healthy")


def simulate_in_child(plan, folder, release):
    """Fork, because the simulation replaces parts of the standard library and never cleans up killed servers."""
    reader, writer = os.pipe()
    if child := os.fork():
        os.close(writer)
        with os.fdopen(reader, "rb") as stream:
            data = stream.read()
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        if data:
            return pickle.loads(data)  # noqa: S301 - from our own child
        reason = (
            f"exceeds {MAX_CPU_SECONDS} CPU seconds" if status == -signal.SIGPROF else f"ends with {status}"
        )
        return Report([f"the run {reason}"], Counter())
    try:
        gc.disable()  # finalizers would run at times that depend on the parent's heap
        signal.setitimer(signal.ITIMER_PROF, MAX_CPU_SECONDS)
        os.chdir(folder)  # so that no file contains the folder's name
        try:
            report = simulate(plan, Path(), release)
        except Exception:  # noqa: BLE001 - reported to the parent
            report = Report([f"the simulation raised an exception: {traceback.format_exc()}"], Counter())
        with os.fdopen(writer, "wb") as stream:
            pickle.dump(report, stream)
    finally:
        os._exit(0)

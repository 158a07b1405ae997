"""Runs many seeds in parallel, shrinks the first failure, and reports what the runs covered."""

import multiprocessing
import os
import shlex
import tempfile
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import cache, partial
from pathlib import Path

from rich.console import Console
from rich.progress import MofNCompleteColumn, Progress

from tests.simulation.mutants import MUTANTS_FILE
from tests.simulation.plans import draw_plan, shrink_plan
from tests.simulation.runs import RECORDING, run_plan
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.worker import exit_with_parent

COVERAGE = ("failover", "TRUNC", "SNAP", "power loss of a quorum", "refusal on a torn log")
RUNS_PER_LOG_LINE = 100

console = Console(markup=False, highlight=False, emoji=False, soft_wrap=True)


def try_plan(plan, release):
    with tempfile.TemporaryDirectory() as folder:
        return run_plan(plan, Path(folder), release)


def try_seed(seed, release):
    return try_plan(draw_plan(seed), release)


def run_seeds(options):
    """Return the exit code."""
    seeds = range(options.seed, options.seed + options.runs)
    console.print(f"seeds {seeds[0]} to {seeds[-1]}")
    failed, covered, runs = [], Counter(), 0
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork"), exit_with_parent) as pool:
        # The workers are forked here, before the progress bar starts its thread.
        reports = pool.map(partial(try_seed, release=options.release), seeds)
        columns = *Progress.get_default_columns(), MofNCompleteColumn()
        try:
            with Progress(*columns, console=console, transient=True, disable=not console.is_terminal) as bar:
                for seed, report in zip(bar.track(seeds, description="runs"), reports, strict=True):
                    runs += 1
                    covered.update((+report.counts).keys())
                    if report.failures:
                        failed.append(seed)
                        console.print(f"seed {seed} fails: {report.failures[0]}")
                        if not options.keep_going:
                            break
                    elif runs % RUNS_PER_LOG_LINE == 0 and not console.is_terminal:
                        console.print(f"{runs} of {len(seeds)} runs, {len(failed)} failed")
        finally:
            pool.shutdown(cancel_futures=True)
    seconds = sum(os.times()[:4])
    console.print(f"{len(failed)} of {runs} runs failed; {runs / seconds:.2f} runs per CPU second")
    for name in COVERAGE:
        console.print(f"  {name}: {covered[name]} runs ({covered[name] / runs:.1%})")
    for seed in failed:
        run_saved_plan(
            draw_plan(seed) if options.keep_going or options.no_shrink else shrink(seed, options), options
        )
    return int(bool(failed))


def shrink(seed, options):
    console.print(f"shrinking the plan of seed {seed}, for up to 5 minutes; --no-shrink skips this")
    plan = shrink_plan(seed, cache(lambda plan: bool(try_plan(plan, options.release).failures)))
    console.print(plan.to_json(), end="")
    return plan


def run_saved_plan(plan, options):
    """Run one plan and keep its files; return the exit code."""
    folder = options.output / str(plan.seed)
    failures = run_plan(plan, folder, options.release).failures
    arguments = ["--plan", folder / "plan.json"]
    arguments += ["--release", options.release] * (options.release != FIXED)
    arguments += ["--mutant", options.mutant] * bool(options.mutant)
    arguments += ["--mutants", options.mutants] * (options.mutants != MUTANTS_FILE)
    console.print(describe_run(failures, folder, arguments))
    return int(bool(failures))


def describe_run(failures, folder, arguments):
    command = shlex.join(map(str, arguments))
    return (
        f"{f'FAILED: {failures[0]}' if failures else 'passed'}\n"
        f"  log:       {folder / 'simulation.log'}\n"
        f"  recording: {folder / RECORDING}\n"
        f"  repeat:    make test-simulation ARGS={shlex.quote(command)}"
    )

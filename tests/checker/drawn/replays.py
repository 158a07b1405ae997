"""Compares replayed counterexamples and written tests with the oracle, on the drawn model and on its repair."""

from dataclasses import replace
from pathlib import Path

from tests.checker.drawn.command_line import EXIT_CODES, list_missing, run_command
from tests.checker.drawn.pass_rule import may_stop_before_sharing
from tests.checker.drawn.walks import FEW_WALKS, format_walk_flags
from zabcheck.checker.counterexample.replay import confirm_violation, replay_trace
from zabcheck.model_loader import load_model


def compare_replayed_traces(trial, traces):
    """Every counterexample replays, and none shows a violation that the repair has removed."""
    original, repaired = load_model(trial.file), load_model(trial.repaired_file)
    verdicts = trial.repaired_oracle.answer(trial.all_properties).verdicts

    def shows_violation(model, trace):
        scope = model.scope(**vars(trial.full_answer.graph.scope))
        return confirm_violation(replay_trace(model, scope, trace)).result.trace is not None

    for trace in traces:
        trial.expect("replayed trace", trace.property, shows_violation(original, trace), True)
        if verdicts[trace.property] != "violated":
            trial.expect(
                "replayed trace after a repair", trace.property, shows_violation(repaired, trace), False
            )


def compare_stored_violation(trial, tests):
    """Store a violation with ``--json`` and ``--write-test``, and use both files. The tests are added to ``tests``."""
    if not (query := trial.case.failing_query):
        return
    has_walks = "goal" not in query.properties and trial.random.random() < 0.25
    flags = (*format_walk_flags(trial, FEW_WALKS), "--workers=1") if has_walks else ("--workers=1",)
    command = trial.format_command(
        "simulate" if has_walks else "check", query, *flags, "--write-test=written.py"
    )
    stored = run_command(command, "stored.json")
    if not has_walks:
        trial.expect("stored violation", command, stored.exit_code, EXIT_CODES["violated"])
    if stored.exit_code != EXIT_CODES["violated"]:
        return
    trace, test = stored.document["counterexample"], Path("written.py").read_text()
    name = trace["property"] if trace else "goal"
    pinned = replace(query, options=trial.oracle.answer(query).options)
    trial.expect("stored options", command, stored.document["original_scope"], pinned.options)
    missing = list_missing([f"{option}={value}," for option, value in pinned.options.items()], test)
    trial.expect("options missing in the written test", command, missing, [])
    for suffix, file, oracle in (
        ("", trial.file, trial.oracle),
        (" after a repair", trial.repaired_file, trial.repaired_oracle),
    ):
        answer = oracle.answer(replace(pinned, properties=(name,)))
        if may_stop_before_sharing(answer):
            continue
        verdict = answer.verdict
        trial.observed[f"stored violation{suffix}: {verdict}"] += 1
        # A test expects the violation of a variant, and otherwise requires a fix.
        passes = verdict == ("violated" if query.variants else "holds")
        tests.add_file(f"written test{suffix}", test.replace(trial.file, file), passes=passes)
        if trace:
            replay = f"zabcheck replay stored.json --model={file}"
            run, answer = run_command(replay), oracle.answer(pinned)
            subject = f"{command} --json=stored.json; {replay}"
            allowed = _list_replay_exit_codes(answer, has_walks=has_walks, is_repaired=bool(suffix))
            expected = run.exit_code if run.exit_code in allowed else allowed[0]
            trial.expect(f"replay{suffix}", subject, run.exit_code, expected)
            if not suffix:
                trial.expect("replay: difference", subject, run.document["parted"] or "", "")
            if search := run.document["search"]:
                trial.expect(
                    "replay: scope of the search", subject, search["scope"], vars(answer.graph.scope)
                )


def _list_replay_exit_codes(answer, *, has_walks, is_repaired):
    """A replay that no longer shows its violation repeats the stored query, and walks may miss another one."""
    if not (has_walks and is_repaired):
        return [EXIT_CODES[answer.verdict]]
    return [EXIT_CODES["incomplete"], *[EXIT_CODES["violated"]] * bool(answer.list_with_verdict("violated"))]

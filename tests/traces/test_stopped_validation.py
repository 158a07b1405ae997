"""A validation that a limit stops passes nowhere. The oracle is the fault with which each recording was made.

The points at which a validation can stop come from running it: each poll of the limits, and the start and the end of
each call that the watchdog may preempt. So a new stage is tested without a change here.
"""

import inspect
import shutil
import sys
import tarfile
import traceback
import zipfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.traces.rules.test_suspected_losses import write_failover
from zabcheck import validate
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.watchdog import run_within_limits
from zabcheck.cli.main import main
from zabcheck.formats.streams import source
from zabcheck.gate.expectation import EXPECTATION_PATTERNS, parse_expectation
from zabcheck.reports.commands.validate import build_validation_document
from zabcheck.testing.recording_fixture import RecordingFixture
from zabcheck.traces import threads
from zabcheck.traces import validate as stages
from zabcheck.traces.event import Recording
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.readers import supervision
from zabcheck.traces.validate import export_recording

ROOT = Path(__file__).parents[2]
REASON = StopReason(StopCause.MEMORY_LIMIT, 80 << 20)
PASSING_FORMS = [form for form in EXPECTATION_PATTERNS["validate"] if "PROPERTY" not in form]

# Each has its harm in the evidence of another stage. The values are the inputs and the status without a limit.
HARMED = {
    "loss-in-logs": (["lost-write"], "data loss"),
    "gap-in-logs": (["short-replay/after"], "inconclusive"),
    "loss-in-older-snapshots": (["replaced-tree/r"], "inconclusive"),
    "loss-in-archive-trees": (["rolled-back/before", "rolled-back/after"], "inconclusive"),
    "loss-since-purged-archive": (["purged-restore/before", "purged-restore/after"], "inconclusive"),
    "diverged-trees-and-probes": (["empty-snapshots/before"], "diverged"),
    "diverged-disks-alone": (["diverged-disks"], "diverged"),
}


@pytest.fixture(scope="module")
def recordings(tmp_path_factory):
    unpacked = tmp_path_factory.mktemp("stopped")
    with tarfile.open(ROOT / "tests/data/recordings/leader-changes.tar.xz") as archive:
        archive.extractall(unpacked)
    folder = unpacked / "leader-changes"
    with zipfile.ZipFile(ROOT / "src/zabcheck/recordings/lost-write.zip") as archive:
        archive.extractall(folder / "lost-write")
    (folder / "replaced-tree").mkdir()
    write_failover(folder / "replaced-tree", "logs", is_lost=True)
    without_logs = shutil.ignore_patterns("*.log", "*.out", "*.txt")
    shutil.copytree(folder / "empty-snapshots/before", folder / "diverged-disks", ignore=without_logs)
    return folder


class Stopper:
    """Stops a validation when it first reaches ``target``. A lasting limit, such as a deadline, also stops it later.

    A point is a poll or a preemptible call, in one stage: the lines of `traces/validate.py` that are running.
    """

    def __init__(self, target=None, *, is_lasting=False):
        self._target, self._is_lasting = target, is_lasting
        self.points = {}  # with the names of the running functions
        self.has_stopped = False

    def pass_point(self, place):
        frames = [frame for frame, _ in traceback.walk_stack(inspect.currentframe())]
        stage = [each.f_lineno for each in frames if each.f_globals is vars(stages)]
        point = (place, *stage)
        self.points.setdefault(point, {each.f_code.co_name for each in frames})
        if self._is_lasting if self.has_stopped else point == self._target:
            self.has_stopped = True
            raise StopSearch(REASON)

    def poll_limits(self):
        self.pass_point(
            inspect.currentframe().f_back.f_back.f_globals["__name__"]
        )  # the module that reports its progress

    def run_within_limits(self, work, on_stop, **options):
        caller = inspect.currentframe().f_back.f_code.co_name

        def run():
            self.pass_point(f"start in {caller}")
            result = work()
            self.pass_point(f"end in {caller}")
            return result

        return run_within_limits(run, on_stop, **options)

    @contextmanager
    def install(self):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(supervision, "poll_limits", self.poll_limits)
            patch.setattr(threads, "MAX_THREADS", 1)  # other threads make the polls depend on time
            for name, module in list(sys.modules.items()):
                is_stage = name.startswith(("zabcheck.traces.", "zabcheck.api"))
                if is_stage and vars(module).get("run_within_limits") is run_within_limits:
                    patch.setattr(module, "run_within_limits", self.run_within_limits)
            yield


def iter_stopped_outcomes(paths, *, is_lasting):
    """Yield the running functions and the outcome for each point. A complete run must have imported the stages."""
    with (survey := Stopper()).install():
        validate(paths)
    for point, callers in survey.points.items():
        with (stopper := Stopper(point, is_lasting=is_lasting)).install():
            outcome = validate(paths)
        assert stopper.has_stopped, point
        yield callers, outcome


def list_passes(outcome):
    """Return the front ends and expectations that accept the outcome as a sound recording."""
    document = build_validation_document(outcome, Recording(track="recording", seq=0), ("r",))
    passes = [word for word in (document["status"], document["safety"]) if word in ("healthy", "safe")]
    passes += [
        f"gate {form}"
        for form in PASSING_FORMS
        if parse_expectation("validate", form).evaluate(document)[0] == "passed"
    ]
    fixture = RecordingFixture(Path("r"), {})
    fixture.outcome = outcome
    for assertion in (fixture.healthy, fixture.conforms):
        try:
            assertion()
        except pytest.fail.Exception:
            continue
        passes.append(f"pytest {assertion.__name__}")
    return passes


def list_accepted_violations(outcome):
    """Return each property P for which the gate accepts ``violates P``, or pytest ``rejected_by(P)``."""
    document = build_validation_document(outcome, Recording(track="recording", seq=0), ("r",))
    return {
        name
        for name in document["properties"]
        if parse_expectation("validate", f"violates {name}").evaluate(document)[0] == "passed"
        or outcome.violates(name)
    }


def list_held_guarantees(outcome):
    return {name for name in ("P1s", "P2") if outcome.holds(name)}


@pytest.mark.slow
@pytest.mark.long_except("diverged-disks-alone")
@pytest.mark.parametrize("case", HARMED)
def test_a_harmed_recording_passes_nowhere_wherever_it_stops(recordings, case):
    """The limit stops only one stage, as a lack of memory does, so that no later stop hides a wrong pass."""
    names, status = HARMED[case]
    paths = [recordings / name for name in names]
    complete = validate(paths)
    assert (complete.status, list_passes(complete)) == (status, [])
    violations, reached = list_accepted_violations(complete), set()
    for callers, outcome in iter_stopped_outcomes(paths, is_lasting=False):
        assert list_passes(outcome) == [], callers
        assert list_accepted_violations(outcome) <= violations, callers
        assert list_held_guarantees(outcome) <= list_held_guarantees(complete), callers
        reached.update(callers)
    assert reached >= {"open_within_limits", "read_view", "check_replicas", "explain"}


@pytest.mark.slow
def test_a_sound_recording_is_undecided_unless_only_its_explanation_stops(recordings):
    paths = [recordings / "rolling-restart" / name for name in ("before", "after")]
    all_passes, reached = list_passes(validate(paths)), set()
    assert len(all_passes) == 4 + len(PASSING_FORMS)
    for callers, outcome in iter_stopped_outcomes(paths, is_lasting=True):
        if "explain" in callers:
            assert list_passes(outcome) == all_passes, callers
        else:
            assert (outcome.status, outcome.safety) == ("inconclusive", "undecided"), callers
        reached.update(callers)
    assert reached >= {"_compare_archive_trees", "_compare_older_snapshots", "explain"}


@pytest.mark.slow
def test_a_size_limit_that_hides_the_diverged_server_is_no_pass(recordings, tmp_path, monkeypatch):
    folder = recordings / "diverged-disks"
    paths = [folder / "s1", folder / "s2", shutil.make_archive(tmp_path / "s3", "gztar", folder, "s3")]
    assert validate(paths).status == "diverged"
    monkeypatch.setattr(source, "MAX_DECOMPRESSED_SIZE", 5000)
    outcome = validate(paths)
    assert (outcome.safety, list_passes(outcome)) == ("undecided", [])


@pytest.mark.slow
def test_the_gate_is_undecided_about_a_logged_gap(recordings, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    gate_file = tmp_path / "zabcheck.toml"
    gate_file.write_text(
        f'[[validate]]\nrecordings = "{recordings}/short-replay/after"\nexpect = "conforms"\n'
    )
    assert main(["gate", str(gate_file)]) == 3
    assert "logged a gap in its history" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
def test_stored_events_do_not_claim_that_uncompared_trees_agree(recordings):
    paths = [str(recordings / "replaced-tree/r")]
    assert validate(paths).has_possible_loss
    refusals = 0
    for _, outcome in iter_stopped_outcomes(paths, is_lasting=False):
        try:
            header = next(export_recording(open_recording(paths), outcome))
        except StopSearch:
            refusals += 1
        else:
            assert header.tree_faults
    assert refusals

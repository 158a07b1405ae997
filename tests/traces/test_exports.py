"""An export has the status of its recording, and gives no advice that needs the recording's files."""

import json
import os

import pytest

from tests.compatibility.compare_versions import list_inputs
from tests.traces.outages import save
from tests.traces.scripted_logs import serve
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.advice import AdviceKind

pytestmark = pytest.mark.slow

CHANGES = "tests/data/recordings/leader-changes/leader-changes"
# Each depends on evidence that no event has.
NAMES = {
    "overwritten logs": f"{CHANGES}/full-restart/after",
    "earlier archive": f"{CHANGES}/full-restart/before with after",
    "refused probes": f"{CHANGES}/stopped/after",
    "earlier probe": f"{CHANGES}/earlier-probe",
    "refuted mismatch": "tests/data/disks/ensembles/disks/clickhouse-repaired",
    "no local sessions": "tests/data/restart/unverified/ensembles/superseded",
    "no oracle": f"{CHANGES}/ran-alone/before",
    "no logs": "tests/data/restart/ensembles/ensembles/lagging",
}


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("stored")
    return {name: [str(folder / each) for each in paths] for name, paths in list_inputs(folder, None).items()}


def export(paths, target, *options):
    assert main(["trace", *map(os.fspath, paths), "--output", str(target), *options]) == 0
    return target


@pytest.mark.parametrize("name", NAMES.values(), ids=NAMES)
def test_an_export_has_the_status_of_its_recording(name, inputs, tmp_path):
    first = export(inputs[name], tmp_path / "first.jsonl")
    redacted = export([first], tmp_path / "redacted.jsonl", "--redact")
    recorded, *exported = map(validate, (inputs[name], first, redacted))
    assert {(each.status, each.safety) for each in exported} == {(recorded.status, recorded.safety)}
    assert "tests/data" not in redacted.read_text()


@pytest.mark.parametrize(
    ("omitted", "status"),
    [((), "healthy"), (("event_count",), "inconclusive"), (("event_count", "made_by"), "healthy")],
)
def test_an_export_that_could_be_incomplete_does_not_pass(omitted, status, inputs, tmp_path):
    """Releases before 0.7.0 wrote neither a count nor the findings about data trees."""
    events = export(inputs[NAMES["earlier archive"]], tmp_path / "events.jsonl")
    header, *others = events.read_text().splitlines()
    fields = {key: value for key, value in json.loads(header).items() if key not in omitted}
    events.write_text("\n".join([json.dumps(fields), *others]))
    assert validate(events).status == status


def test_the_archive_of_an_export_does_not_cover_other_logs(inputs, tmp_path):
    events = export(inputs[NAMES["earlier archive"]], tmp_path / "events.jsonl")
    assert validate(events).earlier_archive.verdict == "survived"
    further = save({4: serve(4).logs[4]}, tmp_path / "further")
    assert validate([events, further]).earlier_archive is None


@pytest.mark.parametrize("example", ["lost-volume", "no-quorum", "damaged-disk", "full-disk"])
def test_an_event_file_gives_no_advice_that_changes_a_server(example, tmp_path):
    outcome = validate(export([example], tmp_path / "events.jsonl"))
    assert outcome.advice.kind is AdviceKind.VALIDATE_SERVER_FILES
    assert not any(each.advice.changes_server for each in outcome.disruptions)
    assert not any(each.advice for each in outcome.recoveries)

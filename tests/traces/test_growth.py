"""The rules do linear work. Work is the number of Python lines executed, which does not depend on machine load."""

import re
import sys

import pytest

from tests.traces.scaled_inputs import INPUT_KINDS, write_input
from zabcheck import validate
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.rule_engine import Validator

pytestmark = pytest.mark.slow

SIZE = 6
PACKAGES = re.compile("/traces/(history|incidents|disruptions|rules)/")
# These kinds grow in the readers or in the replica comparison, which the benchmark covers.
OTHER_KINDS = ("rotated-logs", "zip-members", "snapshots", "log-files")


def count_lines(members, events):
    count = 0

    def on_line(*_):
        nonlocal count
        count += 1
        return on_line

    validator, previous = Validator(members), sys.gettrace()
    sys.settrace(lambda frame, *_: on_line if PACKAGES.search(frame.f_code.co_filename) else None)
    try:
        validator.feed(events)
        validator.build_outcome()
    finally:
        sys.settrace(previous)
    return count


@pytest.mark.parametrize("name", [name for name in INPUT_KINDS if name not in OTHER_KINDS])
def test_each_further_item_costs_the_same(name, tmp_path, monkeypatch):
    # Some work grows until it reaches a limit. These values reach the limits with small inputs.
    for limit in (
        "rules.base.MAX_FINDINGS",
        "rules.logs.synchronization.MAX_CITED_EVENTS",
        "history.clocks.MAX_MESSAGES",
        "history.reducer.MAX_ATTEMPTS",
        "incidents.availability.ELECTION_GRACE_SECONDS",
    ):
        monkeypatch.setattr(f"zabcheck.traces.{limit}", 2)
    kind, counts = INPUT_KINDS[name], []
    for size in (SIZE, 2 * SIZE, 3 * SIZE):
        folder = tmp_path / str(size)
        write_input(kind, folder, size)
        recording = open_recording([str(folder)], None, None, ["/lock"] if kind.options else [])
        counts.append(count_lines(recording.members, list(recording.read_events())))
    small, medium, large = counts
    assert 0 < large - medium <= 1.005 * (medium - small)  # binary searches add a little


@pytest.mark.parametrize(("clients", "lanes"), [(8, 8), (40, 5)])
def test_lock_timeline_follows_a_bounded_number_of_clients(clients, lanes, tmp_path):
    write_input(INPUT_KINDS["overlapping-locks"], tmp_path / "input", clients)
    assert validate(tmp_path / "input").followed.lanes == tuple(
        f"client c{number}" for number in range(lanes)
    )

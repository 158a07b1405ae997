"""The stored schedules are those that their scripts generate."""

import pytest

from tests.conformance.builds.generate import SCRIPTS, format_schedule
from zabcheck.conformance.builds.schedule import SCHEDULE_DIR


@pytest.mark.slow
def test_stored_schedules_are_up_to_date(generated, rewrite):
    schedules = {
        SCHEDULE_DIR / f"{each.bug}.{each.variant}.toml": each for each in (build() for build in SCRIPTS)
    }
    for path, schedule in schedules.items():
        generated(path, format_schedule(schedule))
    for stale in set(SCHEDULE_DIR.glob("*.toml")) - schedules.keys():
        assert rewrite, f"{stale.name} has no script: run `make rewrite`"
        stale.unlink()

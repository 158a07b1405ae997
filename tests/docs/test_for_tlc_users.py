"""docs/for-tlc-users.md agrees with the model `zab` and with the recorded TLC counts."""

import json
import re
from pathlib import Path

from zabcheck.model.zab import Scope, model

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/for-tlc-users.md").read_text(encoding="utf-8")


def test_the_constants_map_to_options_with_their_defaults():
    rows = re.findall(r"^\| `\S+` \| `--(\w+)` \| (\d+) \|$", PAGE, re.MULTILINE)
    options = ("servers", "timeouts", "transactions", "epochs", "restarts")
    assert rows == [(name, str(getattr(Scope(), name))) for name in options]


def test_the_properties_with_two_forms_are_listed():
    weaker = {name.removeprefix("Published") for name in model.properties if name.startswith("Published")}
    sentence = " ".join(PAGE.split()).partition("The specification states")[2].partition("more weakly")[0]
    assert set(re.findall(r"`(\w+)`", sentence)) == weaker


def test_the_extent_of_the_comparison_matches_the_recorded_counts():
    rows = json.loads((ROOT / "tests/model/tlc.json").read_text(encoding="utf-8"))
    servers, largest = [row["scope"][0] for row in rows], max(sum(row["levels"]) for row in rows)
    extent = f"{len(rows)} sets of bounds, with {min(servers)} to {max(servers)} servers and up to {largest:,} states"
    assert extent in " ".join(PAGE.split())

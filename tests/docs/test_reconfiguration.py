"""The guide's model check of a membership change gives the stated verdict for each kind of change."""

import json

import pytest

from tests.checker.agreement import needs_core
from tests.docs.test_commands import PAGES, list_commands
from zabcheck.cli.main import main
from zabcheck.model.configuration import CHANGE_KINDS


@pytest.mark.slow
@pytest.mark.long_except("weight")
@needs_core
@pytest.mark.parametrize("change", CHANGE_KINDS)
def test_the_guides_command_gives_the_stated_verdict(change, capsys):
    commands = list_commands(PAGES["docs/guides/your-release.md"])
    (command,) = (command for command, _ in commands if command.endswith("--change remove"))
    assert main([*command.split()[1:-1], change, "--json", "-"]) == 0
    result = json.loads(capsys.readouterr().out)
    assert result["properties"]["Recovery"] == result["properties"]["ChangeEnds"] == "holds"
    assert ("reconfig-joiner-ahead" in " ".join(result["not_covered"])) == (change in ("add", "replace"))

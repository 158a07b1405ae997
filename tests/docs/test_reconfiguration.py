"""The reconfiguration guide's command gives the verdict that the guide states for each kind of change."""

import json

import pytest

from tests.checker.agreement import needs_core
from tests.docs.test_commands import PAGES, list_commands
from zabcheck.cli.main import main


@needs_core
@pytest.mark.slow
@pytest.mark.always
@pytest.mark.parametrize(
    ("change", "status", "recovery"),
    [("remove", 0, "holds"), ("role", 0, "holds"), ("weight", 0, "holds"), ("add", 1, "violated")],
)
def test_the_guides_command_gives_the_stated_verdict(change, status, recovery, capsys):
    commands = list_commands(PAGES["docs/guides/reconfiguration.md"])
    (command,) = (command for command, _ in commands if command.endswith("--change remove"))
    assert main([*command.split()[1:-1], change, "--json", "-"]) == status
    assert json.loads(capsys.readouterr().out)["properties"]["Recovery"] == recovery

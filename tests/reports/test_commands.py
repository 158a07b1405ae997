"""Every format shows the commands of a recovery plan whole, so that they work when they are copied."""

import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from markdown_it import MarkdownIt

from tests.stored_recordings import ROOT
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.reports.ci_formats.markdown import render_markdown
from zabcheck.reports.ci_formats.suite import Suite
from zabcheck.reports.text.answer import list_answer_lines
from zabcheck.reports.text.plan_steps import describe_steps, list_step_commands
from zabcheck.reports.text.sanitize import MAX_LINE_LENGTH, sanitize_text
from zabcheck.traces.results.plan import StepKind

pytestmark = pytest.mark.slow

LONG_PATH = Path(*["production cluster's `volumes` & more " * 4 + "x"] * 8)
GATE = """
[[validate]]
recordings = ["recording"]
expect = "healthy"

[[check]]
model = "restart"
from = "recording"
expect = "holds"

[[validate]]
recordings = ["disks"]
expect = "healthy"
"""
# Selects from the start of each command to the end of its line, as Shift+End does.
SELECT_LINES = """blocks => blocks.map((block) => {
  getSelection().collapse(block.firstChild, 0);
  getSelection().modify("extend", "forward", "lineboundary");
  return getSelection().toString();
})"""


def run(*arguments, cwd):
    command = [sys.executable, "-m", "zabcheck", *arguments]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False).stdout


@pytest.fixture(scope="module")
def incident(tmp_path_factory):
    """The example ``lost-volume`` with long data paths, and its reports in every format."""
    root = tmp_path_factory.mktemp("incident")
    for name in ("lost-volume", "lost-write"):
        shutil.unpack_archive(ROOT / f"src/zabcheck/recordings/{name}.zip", root)
    recording, live = (root / "lost-volume").rename(root / "recording"), root / "live" / LONG_PATH
    for home in recording.glob("s?"):
        config = home / "zoo.cfg"
        config.write_text(config.read_text().replace("dataDir=./.", f"dataDir={live / home.name}"))
        shutil.copytree(
            root / "lost-write" / home.name / "version-2", root / "disks" / home.name / "version-2"
        )
    (root / "zabcheck.toml").write_text(GATE)
    run("validate", "recording", "--html", "validate.html", "--markdown", "validate.md", cwd=root)
    run(
        "check",
        "restart",
        "--from",
        "recording",
        "--html",
        "restart.html",
        "--markdown",
        "restart.md",
        cwd=root,
    )
    screen = run("gate", "--no-cache", "--markdown", "gate.md", cwd=root)
    outcome = validate(recording)
    commands = list_step_commands(list_answer_lines(outcome))
    assert max(map(len, commands)) > MAX_LINE_LENGTH
    return SimpleNamespace(root=root, live=live, screen=screen, plan=outcome.plan, commands=commands)


def carry_out(incident, commands):
    """Run the commands of the plan for servers that start together on a copy of the recording."""
    shutil.rmtree(incident.live, ignore_errors=True)
    shutil.copytree(incident.root / "recording", incident.live)
    steps, commands = incident.plan.alternative.steps, iter(commands)
    for step, text in zip(steps, describe_steps(steps), strict=True):
        for each in step.operations if step.kind is StepKind.COPY else ():
            shutil.copytree(each.path, each.target)
        for _ in list_step_commands([("", text)]):
            result = subprocess.run(["sh", "-c", next(commands)], capture_output=True, text=True, check=False)
            assert (result.returncode, result.stdout, result.stderr) == (0, "", "")
    assert next(commands, None) is None


def read_disk(home):
    return {file.name: file.read_bytes() for file in (home / "version-2").iterdir()}


@pytest.mark.parametrize("name", ["validate.html", "restart.html", "zabcheck-evidence/index.html"])
def test_commands_that_are_selected_on_a_page_repair_the_ensemble(name, incident, page):
    tab = page.open((incident.root / name).as_uri())
    tab.evaluate("document.querySelectorAll('details').forEach((each) => (each.open = true))")
    selected = tab.locator(".command pre").evaluate_all(SELECT_LINES)[: len(incident.commands)]
    assert tuple(selected) == incident.commands
    first_plan = list_step_commands(("", each) for each in describe_steps(incident.plan.procedure.steps))
    carry_out(incident, selected[len(first_plan) :])
    kept = read_disk(incident.root / "recording/s3")
    del kept["log.2000000ff"]  # the empty file that stops the server
    assert [read_disk(incident.live / f"s{sid}") for sid in (1, 2, 3)] == [kept] * 3
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")


@pytest.mark.parametrize("name", ["validate.html", "zabcheck-evidence/index.html"])
def test_the_button_copies_its_command(name, incident, page):
    page.tab.context.grant_permissions(["clipboard-read", "clipboard-write"])
    tab = page.open((incident.root / name).as_uri())
    tab.locator(".command .copy").first.click()
    tab.get_by_text("Copied").wait_for()
    assert tab.evaluate("navigator.clipboard.readText()") == incident.commands[0]
    assert page.axe() == []


def test_a_report_numbers_each_plan_and_shows_a_copy_as_text(incident, page):
    tab = page.open((incident.root / "validate.html").as_uri())
    assert [each.locator("li").count() for each in tab.locator(".diagnosis ol").all()] == [5, 6]
    assert "/version-2'/* to " in tab.locator(".transfer").first.inner_text()


def test_the_terminal_of_a_gate_has_each_command_on_one_line(incident):
    assert {*incident.commands} <= {line.strip() for line in incident.screen.splitlines()}


@pytest.mark.long_cases("gate.md")
@pytest.mark.parametrize("name", ["validate.md", "restart.md", "gate.md"])
def test_markdown_has_each_command_on_one_line_of_a_code_block(name, incident):
    tokens = MarkdownIt().parse((incident.root / name).read_text())
    code = "".join(token.content for token in tokens if token.type == "code_block")
    assert {*incident.commands} <= {line.strip() for line in code.splitlines()}


def test_the_evidence_of_a_gate_advises_no_other_order(incident):
    (events,) = incident.root.glob("zabcheck-evidence/1-*/events.jsonl")
    assert not validate(events).advice.changes_server


def test_the_index_links_to_every_check_that_did_not_pass_and_back(incident, page):
    tab = page.open((incident.root / "zabcheck-evidence/index.html").as_uri())
    assert tab.locator("h1").inner_text() == "3 checks did not pass"
    for number, (verdict, command) in enumerate(
        [("outage", "validate recording"), ("violated", "check restart"), ("inconclusive", "validate disks")]
    ):
        tab.get_by_role("link", name="Open the report").nth(number).click()
        assert tab.locator("header .verdict").inner_text() == verdict
        assert any(
            text.startswith(f"zabcheck {command}") for text in tab.locator(".command pre").all_inner_texts()
        )
        tab.get_by_role("link", name="All checks of the gate").click()


@pytest.mark.parametrize("example", ["lost-volume", "lost-write", "emptied", "discarded-write"])
def test_a_report_the_terminal_and_json_agree(example, page, tmp_path, capsys):
    report, document = tmp_path / "report.html", tmp_path / "report.json"
    main(["validate", example, "--verbose", "--html", str(report), "--json", str(document)])
    verbose = " ".join(capsys.readouterr().out.split())
    main(["validate", example])
    first_fact = " ".join(re.search(r"^  [A-Z][a-z ]+: .*", capsys.readouterr().out, re.MULTILINE)[0].split())
    tab, fields = page.open(report.as_uri()), json.loads(document.read_text())
    assert tab.locator("header .verdict").inner_text() == fields["status"]
    assert " ".join(tab.locator(".diagnosis").inner_text().split()).startswith(first_fact)
    assert fields["answer"][1].startswith(first_fact.partition(":")[0])
    rows = tab.locator("tr:has(td.verdict)").evaluate_all(
        "rows => rows.map((row) => [...row.cells].map((cell) => cell.textContent))"
    )
    assert len(rows) == len(fields["properties"])
    assert [name for verdict, name, *_ in rows if f" {name} {verdict} " not in verbose] == []


def test_the_short_line_on_earlier_stops_names_every_server():
    assert ("Earlier", "servers 1, 2 and 3 stopped or crashed at 2026-12-30 01:24:34") in list_answer_lines(
        validate(ROOT / "src/zabcheck/recordings/lost-volume.zip")
    )


def test_redaction_keeps_the_arguments_of_each_command(incident):
    redacted = list_step_commands(list_answer_lines(validate(incident.root / "recording", redact=True)))
    assert [len(shlex.split(each)) for each in redacted] == [
        len(shlex.split(each)) for each in incident.commands
    ]
    assert not any("production" in each for each in redacted)


def test_shortened_text_has_no_part_of_a_command():
    assert sanitize_text("Step 1:\nrm -r data/old\n", 18) == "Step 1:\n… (23 characters)"


def test_markdown_has_a_suggested_command_in_a_block_of_its_own():
    suite = Suite("check", (), commands=(("Continue", "zabcheck check a_*.py --crashes 2"),))
    blocks = [
        each.content
        for each in MarkdownIt().parse(render_markdown([suite]).decode())
        if each.type == "code_block"
    ]
    assert blocks == ["zabcheck check a_*.py --crashes 2\n"]

"""Show zabcheck's main job on one screen, and fail if a result is not the expected one. `make verify` runs this.

Every result is read from the JSON of a real command. The files stay in `FOLDER`, for the suggested commands.
"""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.cli.exit_status import ExitStatus
from zabcheck.model import models
from zabcheck.model.zookeeper.bounds import describe_bounds
from zabcheck.model.zookeeper.catalog.versions import FIXED, NEWEST_RELEASE
from zabcheck.reports.tty.console import VERDICT_STYLES, create_console
from zabcheck.reports.tty.summary import COLUMNS, Field, Summary, print_fields, print_summary

if TYPE_CHECKING:
    from rich.console import Console

Result = dict[str, Any]

FOLDER = Path(".verify")
GUARANTEES = {
    "CommittedSurvives": "Committed proposals survive",
    "UncommittedDiscarded": "Omitted proposals are discarded",
}
# The lost write needs two crashes and interleaved threads. A discarded write survives only with `--storage fine`.
LOST_WRITE = "check failover --crashes 2 --grain fine --election coarse --discovery coarse"
BOTH_BUGS = f"{LOST_WRITE} --storage fine"
ELECTION = "check failover --election fine"
NEXT_COMMANDS = (
    ("Lost write", f"zabcheck explore {FOLDER}/lost-write.json"),
    ("Diagnosis", f"zabcheck validate {FOLDER}/servers"),
    ("Known bugs", f"zabcheck releases {NEWEST_RELEASE}"),
    ("Suite", "zabcheck check"),
)


class CommandError(Exception):
    """A command was inconclusive, or ended with an error."""


@dataclass
class Verification:
    """Runs commands, and collects the results that are not as expected."""

    console: Console
    failures: list[Field] = field(default_factory=list)

    def run(self, name: str, arguments: str) -> Result:
        """Run ``zabcheck`` and return its JSON result, with the command line under ``command``."""
        file, command = FOLDER / f"{name}.json", f"zabcheck {arguments}"
        words = [sys.executable, "-m", *shlex.split(command), "--quiet", "--json", str(file)]
        done = subprocess.run(words, capture_output=True, text=True, check=False)
        if done.returncode not in {ExitStatus.HOLDS, ExitStatus.VIOLATED} or not file.exists():
            raise CommandError(f"`{command}` gave no verdict\n{done.stdout}{done.stderr}".strip())
        return {**json.loads(file.read_text(encoding="utf-8")), "command": command}

    def expect(self, result: Result, subject: str, actual: str, expected: str) -> Text:
        """Record a failure if ``actual`` is not ``expected``, and return it in its color."""
        if actual != expected:
            text = f"{subject}: expected '{expected}', but got '{actual}' from `{result['command']}`"
            self.failures.append(Field("Unexpected", text))
        return Text(actual, VERDICT_STYLES.get(actual, ""))

    def expect_guarantees(self, result: Result, expected: str) -> list[Text]:
        """Require the verdict ``expected`` of each guarantee."""
        details = {
            label: result["property_details"].get(key) for key, label in result["property_labels"].items()
        }
        return [self.expect(result, name, _get_verdict(details.get(name)), expected) for name in GUARANTEES]

    def print_row(self, label: str, *cells: Text | str, indent: int = 2) -> None:
        """Print a line of a table with two columns of results."""
        line = Text(f"{' ' * indent}{label}", "" if indent else "bold")
        for column, cell in zip((42, 60), cells, strict=False):
            line.pad_right(max(column - len(line), 1))
            line.append(cell)
        self.console.print(line, soft_wrap=True)

    def print_bounds(self, result: Result) -> None:
        scope = models()[result["model"]].scope(**result["chosen"])
        print_fields(self.console, [Field("Bounds", describe_bounds(scope))])

    def compare_releases(self) -> None:
        """Search all states for both guarantees, with and without the proposed fixes."""
        self.print_row(
            "1. Both guarantees, in every state", f"ZooKeeper {NEWEST_RELEASE}", "Proposed fixes", indent=0
        )
        search = " ".join((BOTH_BUGS, "--all-violations", *(f"--property {name}" for name in GUARANTEES)))
        released, fixed = (self.run(name, f"{search} --release {name}") for name in (NEWEST_RELEASE, FIXED))
        columns = self.expect_guarantees(released, "violated"), self.expect_guarantees(fixed, "holds")
        for claim, *verdicts in zip(GUARANTEES.values(), *columns, strict=True):
            self.print_row(claim, *verdicts)
        self.print_row("Distinct states", *(f"{each['distinct_states']:,}" for each in (released, fixed)))
        self.print_bounds(fixed)

    def check_election(self) -> None:
        """Search a failover for all properties, liveness included."""
        self.print_row("2. A failover with a vote-by-vote election", indent=0)
        result = self.run("election", f"{ELECTION} --release {FIXED}")
        self.expect_guarantees(result, "holds")
        verdict = self.expect(result, "the verdict", result["verdict"], "holds")
        self.print_row(f"Safety and liveness, {result['distinct_states']:,} states", "", verdict)
        self.print_bounds(result)

    def replay_lost_write(self) -> None:
        """Let the reference servers lose a write, and find the loss again in their files."""
        self.print_row(f"3. The lost write of {NEWEST_RELEASE}, on three reference servers", indent=0)
        found = self.run(
            "lost-write", f"{LOST_WRITE} --release {NEWEST_RELEASE} --property CommittedSurvives"
        )
        self.expect(found, "the verdict", found["verdict"], "violated")
        if not found["counterexample"]:
            return
        replay = self.run("replay", f"replay {FOLDER}/lost-write.json --data {FOLDER}/servers")
        self.expect(replay, "the verdict", replay["verdict"], "violated")
        outcome = self.run("validation", f"validate {FOLDER}/servers")
        status = self.expect(outcome, "the status", outcome["status"], "data loss")
        self.print_row(f"Replay: {replay['servers']['taken']} of {replay['steps']} steps match the model")
        self.console.print(Text.assemble("  Trace:  ", status, f": {outcome['headline']}"))

    def summarize(self) -> Summary:
        if self.failures:
            return Summary("failed", "a result is not the expected one", tuple(self.failures))
        return Summary(
            "passed",
            "every result is the expected one. This is not the standard suite",
            (Field("Note", "`holds` covers the model in these bounds; no release has the fixes"),),
            next_commands=(("Set up", ". .venv/bin/activate"), *NEXT_COMMANDS),
        )


def _get_verdict(details: Result | None) -> str:
    return "not checked" if details is None else str(details["verdict"])


def main() -> int:
    """Run the three parts, and return the exit status."""
    console = create_console(sys.stdout)
    console.width = min(console.width, COLUMNS)
    verification = Verification(console)
    try:
        shutil.rmtree(FOLDER, ignore_errors=True)
        FOLDER.mkdir()
        verification.compare_releases()
        verification.check_election()
        verification.replay_lost_write()
    except (CommandError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return ExitStatus.BAD_INPUT
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr)
        return ExitStatus.UNDECIDED
    console.print()
    print_summary(console, verification.summarize())
    return ExitStatus.VIOLATED if verification.failures else ExitStatus.HOLDS


if __name__ == "__main__":
    sys.exit(main())

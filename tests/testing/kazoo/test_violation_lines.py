"""The source lines that CI reports give for a violation in kazoo code."""

import json
import textwrap
from contextlib import chdir
from pathlib import Path

import pytest

from zabcheck.cli.main import main

pytestmark = pytest.mark.slow

# The line that a report must point at ends with this comment.
MARK = "# here"
PROGRAMS = {
    "NoFailure": """
        def work(client, me):
            client.exists("/x")
            client.create("/x")  # here
        """,
    "MutualExclusion": """
        from zabcheck.testing import exclusive

        def work(client, me):
            client.exists("/x")
            with exclusive("the printer"):  # here
                client.exists("/y")
        """,
    "Deadlock": """
        def work(client, me):
            client.exists("/x")
            client.Lock("/lock").acquire()  # here
        """,
    "AsExpected": """
        def work(client, me):
            client.exists("/x")

        def after(client, results):  # here
            assert client.exists("/x")
        """,
}


def find_first_location(file, name):
    options = ["--property", name, "--losses", "0", "--expiries", "0", "--no-cache", "--sarif", "out.sarif"]
    assert main(["check", str(file), *options]) == 1
    (result,) = json.loads(Path("out.sarif").read_bytes())["runs"][0]["results"]
    place = result["locations"][0]["physicalLocation"]
    return place["artifactLocation"]["uri"], place["region"]["startLine"]


@pytest.mark.parametrize("name", PROGRAMS)
def test_violation_points_at_its_line(tmp_path, name):
    lines = textwrap.dedent(PROGRAMS[name]).splitlines()
    (tmp_path / "mine.py").write_text("\n".join(lines))
    (marked,) = (number for number, line in enumerate(lines, 1) if line.endswith(MARK))
    with chdir(tmp_path):
        assert find_first_location("mine.py", name) == ("mine.py", marked)


def test_failure_points_into_an_imported_module(tmp_path):
    (tmp_path / "app").mkdir()
    (tmp_path / "app/node_claims.py").write_text("def claim(client):\n    client.create('/x')\n")
    (tmp_path / "app/mine.py").write_text(
        "import node_claims\n\ndef work(client, me):\n    node_claims.claim(client)\n"
    )
    with chdir(tmp_path):
        assert find_first_location("app/mine.py", "NoFailure") == ("app/node_claims.py", 2)

"""The bundled recordings: their source, their packaging, and when a name refers to one."""

import json
import tomllib
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

import pytest

from tests.traces import outages
from zabcheck import validate
from zabcheck.checker.errors import UsageError
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.demo import INCIDENT_DEMOS, RECORDING_DEMOS
from zabcheck.cli.main import main
from zabcheck.traces.ingest.bundled import ARCHIVES, SYNTHETIC_MARKER, SYNTHETIC_NOTE, load_bundled_files

ROOT = Path(__file__).parents[3]
MARKER_TEXT = b"This recording is a synthetic example from zabcheck. No real server wrote these logs.\n"


@pytest.fixture(autouse=True)
def _empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read_directory(directory):
    return {str(path): path.read_bytes() for path in sorted(Path(directory).rglob("*")) if path.is_file()}


def run_validate(capsys, *arguments):
    """Return the exit status, the JSON report without its timing, and the standard error."""
    status = main(["validate", *arguments, "--json", "-"])
    captured = capsys.readouterr()
    return status, json.loads(captured.out) | {"seconds": 0}, captured.err


@pytest.mark.parametrize("name", outages.CASES)
def test_archive_equals_its_source(name, rewrite):
    (outages.write(name, Path()) / SYNTHETIC_MARKER).write_bytes(MARKER_TEXT)
    files = read_directory(name)
    if rewrite:
        with ZipFile(ROOT / f"src/zabcheck/recordings/{name}.zip", "w") as archive:
            for path, content in files.items():
                member = ZipInfo(path)  # has a fixed timestamp, so the archive is reproducible
                member.external_attr = 0o100644 << 16
                archive.writestr(member, content, ZIP_DEFLATED)
    assert load_bundled_files(name) == files, "regenerate the archive with `make rewrite`"


def test_every_archive_is_a_demo_and_package_data():
    assert INCIDENT_DEMOS.keys() == outages.CASES.keys()
    assert {file.name for file in ARCHIVES.iterdir()} == {
        "README.md",
        *(f"{name}.zip" for name in RECORDING_DEMOS),
    }
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    assert "recordings/*.zip" in settings["tool"]["setuptools"]["package-data"]["*"]


@pytest.mark.slow
@pytest.mark.parametrize("name", [*INCIDENT_DEMOS, "discarded-write"])
def test_name_gives_the_same_result_as_the_unpacked_directory(name, capsys):
    status, report, errors = run_validate(capsys, name)
    assert status == RECORDING_DEMOS[name].expected_status
    assert errors == f"zabcheck: note: reading the bundled example '{name}'\n"
    assert (SYNTHETIC_NOTE in report["remarks"]) == (name in INCIDENT_DEMOS)
    assert list(Path().iterdir()) == []

    assert main(["demo", name]) == 0
    assert (SYNTHETIC_NOTE in capsys.readouterr().out) == (name in INCIDENT_DEMOS)
    assert run_validate(capsys, name) == (status, report, "")


def test_trace_reads_a_bundled_recording(capsys):
    assert main(["trace", "no-quorum", "--output", "-"]) == 0
    captured = capsys.readouterr()
    assert "no-quorum/s1/zookeeper.log:" in captured.out
    assert SYNTHETIC_NOTE in captured.err


@pytest.mark.slow
@pytest.mark.parametrize("arguments", ["no-quorum", "restart --from lost-volume"])
def test_explorer_opens_a_bundled_recording(arguments, capsys):
    load_endpoints(arguments.split())
    assert (
        capsys.readouterr().err == f"zabcheck: note: reading the bundled example '{arguments.split()[-1]}'\n"
    )


def test_substitution_is_announced_despite_quiet(capsys):
    assert main(["validate", "healthy", "--quiet"]) == 0
    assert "bundled example" in capsys.readouterr().err


@pytest.mark.parametrize("as_file", [False, True])
def test_existing_path_takes_precedence(as_file, capsys):
    if as_file:
        Path("healthy").write_text("".join(outages.no_quorum()[1].lines))
    else:
        outages.save(outages.no_quorum(), Path("healthy"))
    status, report, errors = run_validate(capsys, "healthy")
    assert (status, errors) == (4, "")
    assert SYNTHETIC_NOTE not in report["remarks"]


@pytest.mark.parametrize(
    "arguments",
    ["./healthy", "healthy/", "healthy stopped", "healthy --follow", "../recordings/healthy", "README"],
)
def test_only_a_single_bare_name_refers_to_an_example(arguments, capsys):
    assert main(["validate", *arguments.split()]) == 2
    assert "bundled" not in capsys.readouterr().err


def test_empty_directory_and_broken_link_take_precedence():
    Path("healthy").mkdir()
    Path("stopped").symlink_to("missing")
    assert (main(["validate", "healthy"]), main(["validate", "stopped"])) == (2, 2)


@pytest.mark.slow
def test_missing_recording_fails_the_api_and_the_gate():
    """An automated check must not pass on an example."""
    with pytest.raises(UsageError):
        validate("healthy")
    Path("zabcheck.toml").write_text('[[validate]]\nrecordings = "healthy"\nexpect = "conforms"\n')
    assert main(["gate"]) == 2
    outages.write("healthy", Path())
    assert main(["gate", "--no-cache"]) == 0


def test_demo_does_not_add_files_to_another_recording(capsys):
    Path("firewall").mkdir()
    Path("firewall/zk-0.log").write_text("".join(outages.healthy()[1].lines))
    before = read_directory("firewall")
    assert main(["demo", "firewall"]) == 2
    assert "contains other files" in capsys.readouterr().err
    assert read_directory("firewall") == before


@pytest.mark.slow
def test_demo_can_be_repeated_next_to_added_files():
    assert main(["demo", "healthy"]) == 0
    Path("healthy/notes.txt").write_text("a note")
    assert main(["demo", "healthy"]) == 0

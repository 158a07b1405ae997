"""The fixtures that compare outputs with committed files, which `make rewrite` updates.

For ``golden``, the outputs of ``tests/x/test_y.py`` are in ``tests/x/golden/test_y.txt``, one section per test case.
"""

import fcntl
import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
MAX_KEY_LENGTH = 160
OUTPUT_SEPARATOR = "---\n"


def parse_sections(text):
    return dict(re.findall(r"^=== (.*)\n((?:(?!=== ).*\n)*)", text, re.MULTILINE))


@cache
def read_sections(path):
    return parse_sections(path.read_text(encoding="utf-8")) if path.exists() else {}


def write_section(path, key, outputs, module):
    """Replace one section, and drop those of deleted tests. The lock serializes xdist workers."""
    path.parent.mkdir(exist_ok=True)
    with path.open("a+", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        sections = parse_sections(file.read()) | {key: OUTPUT_SEPARATOR.join(outputs)}
        file.truncate(0)
        for name, text in sorted(sections.items()):
            if hasattr(module, name.partition("[")[0]):
                file.write(f"=== {name}\n{text}")


def normalize(text, temporary):
    """Remove the parts that depend on the machine, and escape the lines that would end a section."""
    text = re.sub(rf"{re.escape(str(temporary))}(/[^/\s'\"]+)?", "<tmp>", text)
    text = text.replace(str(ROOT), "<root>").replace("<root>/src/zabcheck/", "<zabcheck>/")
    text = re.sub(r"[\x00-\x08\x0b-\x1f\x7f\ud800-\udfff]", lambda found: ascii(found[0])[1:-1], text)
    lines = (line.rstrip(" ") for line in text.removesuffix("\n").split("\n"))
    return "".join(
        f"\\{line}\n" if line == "---" or line.startswith("=== ") else f"{line}\n" for line in lines
    )


def pytest_addoption(parser):
    parser.addoption("--rewrite", action="store_true", help="update the recorded and generated files")


@pytest.fixture
def rewrite(pytestconfig):
    """Return whether the test must update its recorded file. `make rewrite` and CI run every case that asks."""
    return pytestconfig.getoption("rewrite")


@pytest.fixture
def generated(rewrite):
    """Return a function that asserts that the file at a path from the repository's root has the given text."""

    def compare(name, text):
        __tracebackhide__ = True
        path = ROOT / name
        if rewrite:
            path.write_text(text, encoding="utf-8")
        assert path.read_text(encoding="utf-8") == text, f"{path.name} is outdated: run `make rewrite`"

    return compare


@pytest.fixture
def golden(request, tmp_path_factory, rewrite):
    """Return a function that asserts that ``str(output)`` equals the test's next recorded output."""
    path = request.path.parent / "golden" / f"{request.path.stem}.txt"
    key, outputs = request.node.name, []
    assert len(key) <= MAX_KEY_LENGTH, "give the test's parameters short ids"

    def compare(output):
        __tracebackhide__ = True
        outputs.append(normalize(str(output), tmp_path_factory.getbasetemp()))
        if rewrite:
            write_section(path, key, outputs, request.module)
            return
        section = read_sections(path).get(key)
        recorded = re.split(f"^{OUTPUT_SEPARATOR}", section, flags=re.MULTILINE) if section else []
        assert len(outputs) <= len(recorded), f"{path.name} has no such output: run `make rewrite`"
        assert outputs[-1] == recorded[len(outputs) - 1], (
            f"differs from {path.name}; `make rewrite` accepts the change"
        )

    return compare

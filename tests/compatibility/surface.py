"""The public surface as a mapping from a subject to its entries, and the rules for comparing two of them.

``python -m tests.compatibility.surface`` prints the surface of the installed release.
"""

import json
import re
import shutil
import sys
import tempfile
import textwrap
from contextlib import chdir
from pathlib import Path

from tests.compatibility import (
    apache_surface,
    command_surface,
    explorer_surface,
    model_surface,
    python_surface,
)
from zabcheck.model import zab
from zabcheck.model.zookeeper.catalog.revisions import LATEST_REVISION

HERE = Path(__file__).parent
HEADER = """\
# The public surface of zabcheck; see docs/reference/compatibility.md. Never remove or change an entry.
# To record additions: make rewrite
# Parameters are written position:name=default. A flag that ends in = takes a value.
"""


def collect(pinned):
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        for inputs in ("inputs", "user_files"):
            shutil.copytree(HERE / inputs, folder, dirs_exist_ok=True)
        commands = merge(command_surface.collect(), apache_surface.collect(), explorer_surface.collect())
        models = [model["name"] for model in json.loads(Path("models.json").read_bytes())]
    surface = merge(commands.items(), model_surface.collect(models), python_surface.collect(pinned))
    return {subject: name_latest_revision(subject, entries) for subject, entries in surface.items()}


def name_latest_revision(subject, entries):
    """This default follows the model, whose corrections it selects. `zab` numbers its revisions separately."""
    latest = zab.Scope.revision if re.search(r"\bzab\b", subject) else LATEST_REVISION
    return {re.sub(rf"\brevision={latest}$", "revision=latest", each) for each in entries}


def merge(*sources):
    surface = {}
    for source in sources:
        for subject, entries in source:
            surface.setdefault(subject, set()).update(entries)
    return surface


def parse(text):
    blocks = re.findall(r"^([^#\s].*)\n((?: .*\n)*)", text, re.MULTILINE)
    return merge((subject, entries.split()) for subject, entries in blocks)


def render(surface):
    wrapper = textwrap.TextWrapper(116, "    ", "    ", break_long_words=False, break_on_hyphens=False)
    lines = []
    for subject, entries in sorted(surface.items()):
        ordered = sorted(entries, key=lambda entry: re.sub(r"\d+", lambda n: n[0].zfill(12), entry))
        lines += [subject, *wrapper.wrap(" ".join(ordered))]
    return HEADER + "\n".join(lines) + "\n"


def find_breaks(pinned, current):
    breaks = []
    for subject, entries in pinned.items():
        if subject not in current:
            breaks.append(f"{subject}: removed")
            continue
        offered = set(current[subject])
        if subject.endswith("()"):
            required = {entry for entry in offered - entries if "=" not in entry and "*" not in entry}
            breaks += [f"{subject}: {entry} is now required" for entry in required]
            offered |= {entry.partition("=")[0] for entry in offered}  # a parameter may gain a default
        breaks += [f"{subject}: {entry} was removed or changed" for entry in entries - offered]
    return sorted(breaks)


def verify(path, current, *, rewrite):
    """Compare with the golden file. ``rewrite`` records additions, and only if nothing is broken."""
    pinned = parse(path.read_text(encoding="utf-8"))
    breaks = find_breaks(pinned, current)
    assert not breaks, "\n".join(["Incompatible changes; keep the old names as aliases:", *breaks])
    merged = merge(pinned.items(), current.items())
    if rewrite:
        path.write_text(render(merged), encoding="utf-8")
        return
    added = {key: merged[key] - pinned.get(key, set()) for key in merged if merged[key] != pinned.get(key)}
    assert not added, f"Record these additions with `make rewrite`:\n{render(added).removeprefix(HEADER)}"


if __name__ == "__main__":
    sys.stdout.write(render(collect({})))

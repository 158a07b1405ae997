"""The gate file that ``zabcheck gate --init`` writes."""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from glob import glob
from typing import TYPE_CHECKING

from zabcheck import __version__
from zabcheck.format_versions import FORMAT_KEY, GATE_FILE, TOOL_KEY
from zabcheck.formats.text import ENCODING

if TYPE_CHECKING:
    from pathlib import Path

# Too shallow to reach the packages in a virtual environment. `glob` skips hidden directories.
SOURCE_PATTERNS = ("*.py", "*/*.py", "*/*/*.py", "*/*/*/*.py")
MODEL_PATTERN = re.compile(r"^model\b.*= *(?:\w+\.)*Model[(\[]", re.MULTILINE)
CLIENT_FUNCTION_PATTERN = re.compile(r"^def (\w+)\(\s*client\b[^,()]*,\s*me\b[^,()]*,?\s*\)", re.MULTILINE)

HEADER = f"""\
# `zabcheck gate` runs each table below and compares the result with `expect`.
# The other keys are options of `zabcheck check` or `zabcheck validate`, without
# the leading dashes. A list of values defines one check per value.

{FORMAT_KEY} = {GATE_FILE.version}
{TOOL_KEY} = "{__version__}"  # the release that created this file; not a requirement
"""

BUILT_IN_CHECKS = """
# These checks of built-in models only show how a gate works. Replace them with
# checks of your own files, such as those at the end.

# Both guarantees of Zab hold across a leader's crash, with a one-step election.
[[check]]
model = "failover"
election = "coarse"
expect = "holds"

# An expected violation: this check fails if the injected bug is not detected.
[[check]]
model = "failover"
election = "coarse"
variant = "no-trunc"
expect = "violated by UncommittedDiscarded"
"""

TEMPLATES = """
# Check a model file, or a kazoo function work(client, me):
#
# [[check]]
# model = "my_lock.py"
# crashes = 1  # only for a kazoo function
# expect = "holds"

# Validate recordings of your ensembles. Each matching path is one recording.
# "holds" requires a healthy ensemble and both guarantees, and so a failover with
# the log and data directory of every voter. Otherwise, expect "healthy":
#
# [[validate]]
# recordings = "recordings/*"
# expect = "holds"
"""

EXAMPLE = HEADER + BUILT_IN_CHECKS + TEMPLATES


def build_example(directory: Path) -> str:
    """Return a gate file that checks the user's files in ``directory``, or `EXAMPLE` if there are none."""
    tables = [
        f'\n[[check]]\nmodel = {json.dumps(name, ensure_ascii=False)}\n{options}expect = "holds"\n'
        for name, options in _find_models(directory)
    ]
    return "".join((HEADER, *tables, TEMPLATES)) if tables else EXAMPLE


def _find_models(directory: Path) -> Iterator[tuple[str, str]]:
    """Yield each model file and kazoo function with its options. Files are only read: an import would run them."""
    names = (name for pattern in SOURCE_PATTERNS for name in glob(pattern, root_dir=directory))  # noqa: PTH207
    for name in sorted(names):
        with suppress(OSError):
            if name.isprintable() and (directory / name).is_file():
                text = (directory / name).read_text(encoding=ENCODING, errors="replace")
                if "zabcheck" in text and MODEL_PATTERN.search(text):
                    yield name, ""
                else:
                    for function in CLIENT_FUNCTION_PATTERN.findall(text):
                        yield f"{name}:{function}", "crashes = 1\n"

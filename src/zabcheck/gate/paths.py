"""Extend the overwrite check to the paths that a gate file names."""

import os
import re
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.cli.overwrite import require_safe_outputs
from zabcheck.cli.paths import INPUT_OPTIONS
from zabcheck.formats.text import ENCODING
from zabcheck.gate.command import DEFAULT_EVIDENCE_DIRECTORY, DEFAULT_GATE_FILE
from zabcheck.gate.config import expand_pattern, read_gate_file
from zabcheck.input_limits import GATE_FILE_SIZE
from zabcheck.model import MODEL_NAMES
from zabcheck.model_loader import strip_function_name
from zabcheck.option_parsing import as_tuple

if TYPE_CHECKING:
    from zabcheck.cli.paths import CommandPaths


def check_paths(paths: CommandPaths) -> None:
    """Raise a `UsageError` if a report or the evidence folder would replace an input of any check."""
    file = Path(paths.positionals[0] if paths.positionals else DEFAULT_GATE_FILE)
    if paths.flags & {"--init", "--schema"}:
        require_safe_outputs(replace(paths, positionals=[str(file)]))
        return
    patterns, evidence = _read_paths(file)
    inputs = [
        str(file.parent / name)
        for pattern in patterns
        for name in expand_pattern(str(strip_function_name(pattern)), file.parent)
    ]
    options = paths.options
    if not dict(options).get("--evidence"):
        options = [*options, ("--evidence", str(file.parent / evidence))]
    require_safe_outputs(replace(paths, positionals=[str(file), *inputs], options=options))


def _read_paths(file: Path) -> tuple[list[str], str]:
    """Return the glob patterns of the inputs, and the evidence folder."""
    if not os.path.isfile(file):  # noqa: PTH113 - never raises
        return [], DEFAULT_EVIDENCE_DIRECTORY  # A pipe can be read only once, and the gate needs it.
    try:
        content = read_gate_file(file)
    except UsageError:
        return _guess_inputs(file), DEFAULT_EVIDENCE_DIRECTORY
    patterns = [
        value
        for table in content.tables
        for key, values in table.values.items()
        if key == "recordings" or f"--{key}" in INPUT_OPTIONS
        for value in as_tuple(values)
        if isinstance(value, str) and not (key == "model" and value in MODEL_NAMES)
    ]
    return patterns, content.evidence or DEFAULT_EVIDENCE_DIRECTORY


def _guess_inputs(file: Path) -> list[str]:
    """Return the quoted strings of an invalid gate file, since the gate still removes its earlier evidence."""
    try:
        with file.open(encoding=ENCODING, errors="replace") as stream:
            text = stream.read(GATE_FILE_SIZE.maximum)
    except OSError:
        return []
    return re.findall(r"""["']([^"'\n]+)["']""", re.sub(r"(?m)^[ \t]*(?:#|evidence\b).*", "", text))

"""Find the names of release 0.2.0 that no longer import although they have a successor.

The snapshot is frozen. ``defined`` holds each module's public top-level names, with the digests of `list_definitions`.
``moved`` and ``renamed`` hold the paths and names of earlier releases, with what they meant in 0.2.0.

A missing name counts as deleted, unless a new definition has its name, or its text in the same module. A definition
that is renamed and also moved or edited cannot be told from a deleted one.
"""

import ast
import gzip
import json
import os
import re
from binascii import crc_hqx
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

SNAPSHOT = Path(__file__).parent / "data/53db6445/names.json.gz"
MISSING = object()


def read_snapshot():
    return json.loads(gzip.decompress(SNAPSHOT.read_bytes()))


def list_sources(package):
    """Return the file of each module in the directory of a package."""
    files = (
        Path(folder, name).relative_to(package.parent)
        for folder, _, names in os.walk(package, followlinks=True)
        for name in names
        if name.endswith(".py") and name != "__main__.py"
    )
    return {
        ".".join(file.with_suffix("").parts).removesuffix(".__init__"): package.parent / file
        for file in files
    }


def list_definitions(source):
    """Return the public top-level names that a module defines, each with a digest of its text without the name."""
    lines, definitions = source.split("\n"), {}
    for node in ast.parse(source).body:
        targets = node.targets if isinstance(node, ast.Assign) else [getattr(node, "target", None)]
        stored = (each for target in filter(None, targets) for each in ast.walk(target))
        names = [each.id for each in stored if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)]
        text = "\n".join(lines[node.lineno - 1 : node.end_lineno])
        for name in [node.name] if hasattr(node, "name") else names:
            if not name.startswith("_"):
                definitions[name] = crc_hqx(re.sub(rf"\b{name}\b|[\s,]", "", text).encode(), 0)
    return definitions


def look_up(reference):
    """Return the object that ``path`` or ``path:name`` refers to, or `MISSING`."""
    path, _, name = reference.partition(":")
    try:
        if not find_spec(path):
            return MISSING
    except ModuleNotFoundError:  # its package is missing too
        return MISSING
    return getattr(import_module(path), name, MISSING) if name else import_module(path)


def find_lost_aliases(snapshot):
    """Return the references of earlier releases that no longer mean what they did in 0.2.0, if that still exists."""
    return {
        old: newer
        for old, newer in (snapshot["moved"] | snapshot["renamed"]).items()
        if look_up(newer) is not MISSING and look_up(old) is not look_up(newer)
    }


def find_lost_names(defined, package):
    """Return each released ``path:name`` that is missing, with the new definition that succeeds it."""
    missing, kept = [], set()
    for path, digests in defined.items():
        module = look_up(path)
        for name, digest in digests.items():
            if (value := getattr(module, name, MISSING)) is MISSING:
                missing.append((path, module, name, digest))
            else:
                kept.add((name, id(value)))
    if not missing:
        return {}
    lost = {}
    for new_path, file in list_sources(package).items():
        source = file.read_text(encoding="utf-8")
        suspects = [
            each for each in missing if each[2] in source or getattr(each[1], "__name__", "") == new_path
        ]
        for new_name, new_digest in list_definitions(source).items() if suspects else ():
            for path, module, name, digest in suspects:
                is_renamed = new_digest == digest and module is import_module(new_path)
                reference = f"{new_path}:{new_name}"
                if (new_name == name or is_renamed) and (new_name, id(look_up(reference))) not in kept:
                    lost[f"{path}:{name}"] = reference
    return lost

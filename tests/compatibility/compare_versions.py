"""Validates all stored recordings with two versions of zabcheck, and prints the differences.

    python -m tests.compatibility.compare_versions OLD [NEW] [--others FOLDER] [--identical]

A version is a commit, or a folder with a built source tree. NEW defaults to this tree. The exit code is 1 if a result
differs.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from tests.stored_recordings import ROOT, unpack_all

if TYPE_CHECKING:
    from collections.abc import Iterator

# These differ between any two runs or versions.
VOLATILE_KEYS = frozenset({"seconds", "zabcheck_version"})
GUARANTEES = ("P1s", "P2")
MAX_SHOWN_VALUES = 8
ABSENT = "(absent)"
# Runs in the version under test, so it uses only what every release has. One process saves most of the time.
WORKER = """
import contextlib, io, json, pathlib, sys, traceback
from zabcheck.cli.main import main

for paths, output in json.load(sys.stdin):
    output, errors = pathlib.Path(output), io.StringIO()
    with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(errors):
        try:
            code = main(["validate", *paths, "--quiet", "--json", str(output)])
        except SystemExit as exit:
            code = exit.code
        except Exception:
            code = "crash"
            traceback.print_exc()
    result = json.loads(output.read_text()) if output.exists() else {"error": errors.getvalue()}
    output.write_text(json.dumps({**result, "exit_code": code}))
"""

Inputs = dict[str, list[str]]


def list_inputs(folder: Path, others: Path | None) -> Inputs:
    """Put the recordings into ``folder``, and return the arguments of each validation, relative to it, by name."""
    recordings = unpack_all(folder)
    if others:
        shutil.copytree(others, folder / "others", dirs_exist_ok=True)
        recordings += sorted(each for each in (folder / "others").iterdir() if each.suffix != ".md")
    names = [str(each.relative_to(folder)) for each in recordings]
    inputs = {name: [name] for name in names}
    for after in (name for name in names if name.endswith("/after")):
        if (before := after.removesuffix("after") + "before") in names:
            inputs[f"{before} with after"] = [before, after]
    return inputs


def build_commit(commit: str, tree: Path) -> None:
    """Export a commit to ``tree``, and compile its extensions."""
    tree.mkdir(parents=True, exist_ok=True)
    packed = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout
    subprocess.run(["tar", "-x"], cwd=tree, check=True, input=packed)
    build = [sys.executable, "setup.py", "--quiet", "build_ext", "--inplace"]
    subprocess.run(build, cwd=tree, check=True, stdout=subprocess.DEVNULL)


def validate_all(version: str, inputs: Inputs, work: Path) -> dict[str, dict[str, Any]]:
    """Return the JSON result of each input. Those of a commit are kept in ``work``, and reused."""
    if Path(version).is_dir():
        tree, results = Path(version).resolve(), work / "results" / "tree"
        shutil.rmtree(results, ignore_errors=True)
    else:
        resolve = ["git", "rev-parse", "--verify", f"{version}^{{commit}}"]
        commit = subprocess.run(
            resolve, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True
        ).stdout.strip()
        tree, results = work / "trees" / commit, work / "results" / commit
        if not results.exists():
            build_commit(commit, tree)
    results.mkdir(parents=True, exist_ok=True)
    outputs = {name: results / f"{name.replace('/', '+')}.json" for name in inputs}
    jobs = [(inputs[name], str(output)) for name, output in outputs.items() if not output.exists()]
    subprocess.run(
        [sys.executable, "-P", "-c", WORKER],
        input=json.dumps(jobs),
        text=True,
        check=True,
        cwd=work / "recordings",
        env={**os.environ, "PYTHONPATH": str(tree / "src"), "PYTHONHASHSEED": "0"},
    )
    return {name: json.loads(output.read_text()) for name, output in outputs.items()}


def summarize(result: dict[str, Any]) -> dict[str, Any]:
    """Return the part of a result on which a user or a program acts."""
    properties, plan = result.get("properties") or {}, result.get("plan") or {}
    return {
        **{key: result.get(key) for key in ("exit_code", "status", "verdict", "safety")},
        **{name: properties.get(name) for name in GUARANTEES},
        "action": (result.get("action") or {}).get("kind"),
        "plan": "; ".join(f"{step['kind']} {step['servers']}" for step in plan.get("steps") or ()),
    }


def list_differences(old: Any, new: Any, path: str = "") -> Iterator[str]:
    """Yield a line for each value in which two JSON documents differ."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in {**old, **new}:
            # Deeper in a result, ``seconds`` is the length of a recorded interval.
            if path or key not in VOLATILE_KEYS:
                yield from list_differences(old.get(key, ABSENT), new.get(key, ABSENT), f"{path}.{key}")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for index, pair in enumerate(zip(old, new, strict=True)):
            yield from list_differences(*pair, f"{path}[{index}]")
    elif old != new:
        yield f"{path.lstrip('.')}: {json.dumps(old):.200} -> {json.dumps(new):.200}"


def compare(old: str, new: str, inputs: Inputs, work: Path, *, is_identical: bool) -> int:
    """Print the differences, and return the number of inputs that have any."""
    before, after = validate_all(old, inputs, work), validate_all(new, inputs, work)
    count = 0
    for name in inputs:
        pair = before[name], after[name]
        compared = pair if is_identical else [summarize(each) for each in pair]
        if not is_identical and "safety" not in before[name]:
            compared[1]["safety"] = None  # releases before 0.6.0 lack the key
        if lines := list(list_differences(*compared)):
            count += 1
            headlines = [each.get("headline") or each.get("error", "").strip() for each in pair]
            print(name, *lines[:MAX_SHOWN_VALUES], f"old: {headlines[0]}", f"new: {headlines[1]}", sep="\n  ")  # noqa: T201
    print(f"{count} of {len(inputs)} results differ")  # noqa: T201
    return count


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("old", metavar="OLD")
    parser.add_argument("new", metavar="NEW", nargs="?", default=str(ROOT))
    parser.add_argument("--others", type=Path, metavar="FOLDER", help="also validate each entry of FOLDER")
    parser.add_argument("--identical", action="store_true", help="compare all JSON, not only the decisions")
    parser.add_argument("--work", type=Path, metavar="FOLDER", help="keep the builds and results in FOLDER")
    args = parser.parse_args()
    with TemporaryDirectory() as temporary:
        work = (args.work or Path(temporary)).resolve()
        shutil.rmtree(work / "recordings", ignore_errors=True)
        inputs = list_inputs(work / "recordings", args.others)
        return 1 if compare(args.old, args.new, inputs, work, is_identical=args.identical) else 0


if __name__ == "__main__":
    sys.exit(main())

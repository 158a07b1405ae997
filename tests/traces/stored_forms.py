"""Stores recordings again as people do, and checks that the form decides no result.

    python -m tests.traces.stored_forms SEED [--others FOLDER] [--rounds N]

The oracle is the result of the same recording as plain folders.

Packing a recording must change no status, guarantee or plan. Renaming folders and adding earlier copies must cause no
false loss or pass.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import sys
import tarfile
import zipfile
from collections import Counter
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from tests.stored_recordings import SERVER_FOLDER_PATTERN, unpack_all
from zabcheck import validate
from zabcheck.checker import UsageError
from zabcheck.cli.main import main as main_command
from zabcheck.reports.commands.plan import serialize_plan

if TYPE_CHECKING:
    from collections.abc import Iterator

DATA_FOLDER = "version-2"
SUFFIXES = (".tar", ".tar.gz", ".tgz", ".zip")
UNREAD_ARCHIVE_PATTERN = re.compile("unpack it and any archive around it|decompress it")
HARMS = ("data loss", "diverged", "violation")
SERVER_NAMES = ("zk{}", "zookeeper-{}", "node{}", "server{}.example.org", "s{}-copy")
# For the folder around a version-2. Some suggest a backup, or a usual dataDir.
DISK_NAMES = ("data", "zookeeper", "disk", "final/volume", "var/lib/zookeeper", "data.copy", "backup")
# For the earlier copy of a version-2, from the recording's folder.
COPY_PLACES = (
    "{home}/backup/version-2",
    "{home}/monday/version-2",
    "{home}/monday/data/version-2",
    "{home}/before",
    "{home}/version-2.bak",
    "earlier/{name}/version-2",
    "disk-images/1/{name}-version-2",
)
# For a copy of a whole dataDir, from that folder.
BACKUP_PLACES = ("backup", "backup/data", "monday", "monday/data")


def pack(folder: Path, random: Random) -> Path:
    """Replace a folder by an archive, with or without the top folder, as tar and zip write them."""
    archive = folder.with_name(folder.name + random.choice(SUFFIXES))
    top = random.choice([folder.name, f"./{folder.name}", "."])
    if archive.suffix == ".zip":
        with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as packed:
            for path in sorted(folder.rglob("*")) if top == "." else [folder, *sorted(folder.rglob("*"))]:
                packed.write(path, Path(top, path.relative_to(folder)))
    else:
        options = {"mode": "w"} if archive.suffix == ".tar" else {"mode": "w:gz", "compresslevel": 1}
        with tarfile.open(archive, **options) as packed:
            packed.add(folder, top)
    shutil.rmtree(folder)
    return archive


def unpack_disks(root: Path) -> None:
    """Replace each ``X.tar.gz`` in a recording, which has a top folder ``version-2``, by a folder ``X``."""
    for archive in list(root.rglob(f"*{DATA_FOLDER}.tar.gz")):
        folder = archive.with_name(archive.name.removesuffix(".tar.gz"))
        shutil.unpack_archive(archive, folder.parent if folder.name == DATA_FOLDER else folder)
        archive.unlink()


def list_homes(root: Path) -> list[Path]:
    return sorted(
        each for each in root.iterdir() if each.is_dir() and SERVER_FOLDER_PATTERN.fullmatch(each.name)
    )


def pick_some(items: list[Path], random: Random) -> list[Path]:
    """Return all items, as when a script copies every server, or else at least one."""
    if not items or random.choice([True, False]):
        return items
    return sorted(random.sample(items, random.randint(1, len(items))))


def pack_disks(root: Path, random: Random) -> Path:
    for folder in pick_some(sorted(root.rglob(DATA_FOLDER)), random):
        if folder.is_dir():
            pack(folder, random)
    return root


def pack_roots(root: Path, random: Random) -> Path:
    """Pack the folders between a server's folder and its ``version-2``, such as ``data``."""
    roots = {each.parent for home in list_homes(root) for each in home.glob(f"*/{DATA_FOLDER}")}
    for folder in pick_some(sorted(roots), random):
        pack(folder, random)
    return root


def pack_servers(root: Path, random: Random) -> Path:
    for home in pick_some(list_homes(root), random):
        pack(home, random)
    return root


PACKINGS = (pack_disks, pack_roots, pack_servers, pack)


def find_disk(home: Path) -> Path | None:
    """Return a server's ``version-2`` if it has only one."""
    found = list(home.rglob(DATA_FOLDER))
    return found[0] if len(found) == 1 else None


def write_earlier_copy(disk: Path, target: Path, random: Random) -> None:
    """Copy a ``version-2`` as it was before its later transactions, with the epoch of the last one that remains."""
    files = {path: int(match[1], 16) for path in disk.iterdir() if (match := _parse_data_name(path.name))}
    logs = sorted((path for path in files if path.name.startswith("log.")), key=files.__getitem__)
    logged = [zxid for log in logs for zxid, _ in list_records(log)]
    if logged != sorted(logged):
        # After ZOOKEEPER-4541, records are out of order, and no cut at one zxid gives a state that the disk had.
        shutil.copytree(disk, target)
        return
    first_snapshot = min(
        (zxid for path, zxid in files.items() if path.name.startswith("snapshot.")), default=0
    )
    later = [zxid for zxid in logged if zxid > first_snapshot]
    last = random.choice(later[len(later) // 2 :]) if later else max(files.values(), default=0)
    target.mkdir(parents=True, exist_ok=True)
    for path, zxid in files.items():
        # A snapshot may cover a gap in the logs, so the copy needs all that had been written.
        if path.name.startswith("snapshot.") and zxid <= last:
            shutil.copy(path, target)
        elif path.name.startswith("log.") and (
            ends := [end for each, end in list_records(path) if each <= last]
        ):
            (target / path.name).write_bytes(path.read_bytes()[: ends[-1]])
    for name in ("acceptedEpoch", "currentEpoch"):
        if (disk / name).exists():
            (target / name).write_text(str(last >> 32))


def _parse_data_name(name: str) -> re.Match[str] | None:
    return re.fullmatch(r"(?:log|snapshot)\.([0-9a-f]+)(?:\.gz|\.snappy)?", name)


def list_records(log: Path) -> Iterator[tuple[int, int]]:
    """Yield the zxid and the end of each whole record: a checksum, a length, the payload and the byte ``B``."""
    data, start = log.read_bytes(), 16
    while (length := int.from_bytes(data[start + 8 : start + 12])) and data[start + 12 + length :][
        :1
    ] == b"B":
        yield int.from_bytes(data[start + 24 : start + 32]), start + 13 + length
        start += 13 + length


def rearrange(root: Path, random: Random) -> Path:
    """Rename folders, add earlier copies and leave out some ``myid`` files. Perhaps pack the result."""
    homes = list_homes(root)
    disk_name = random.choice([None, *DISK_NAMES])
    place, server_name = random.choice(COPY_PLACES), random.choice([None, None, *SERVER_NAMES])
    myid = random.choice(["moved", "moved", "left", "dropped", "copied"])
    moved, copied = pick_some(homes, random), pick_some(homes, random) if random.randrange(4) else []
    for home in homes:
        if (disk := find_disk(home)) is None or not any(disk.iterdir()):
            continue
        id_file = disk.with_name("myid")
        if disk_name and home in moved and not (home / disk_name).exists():
            (home / disk_name).mkdir(parents=True)
            disk = disk.rename(home / disk_name / DATA_FOLDER)
            if myid in ("moved", "copied") and id_file.exists():
                id_file = id_file.rename(disk.with_name("myid"))
        target = root / place.format(home=home.name, name=home.name)
        if home in copied and not target.exists():
            write_earlier_copy(disk, target, random)
            # A second myid outside the server's folder makes a second recording, which is a usage error.
            if myid == "copied" and id_file.exists() and home in target.parent.parents:
                shutil.copy(id_file, target.parent)
        if myid == "dropped":
            id_file.unlink(missing_ok=True)
    for home in homes if server_name else ():
        home.rename(home.with_name(server_name.format(re.sub(r"\D", "", home.name))))
    packing = random.choice([None, None, pack_disks, pack_servers, pack])
    return packing(root, random) if packing else root


def pack_unreadably(root: Path, random: Random) -> Path:
    """Put disks in archives that are nested, or have an unsupported compression. Perhaps add earlier copies."""
    name = random.choice([DATA_FOLDER, "disk", "zk-data", "zookeeper-logs"])
    form, place = (
        random.choice(["xztar", "bztar", "gztar", "tar", "zip"]),
        random.choice([None, *COPY_PLACES]),
    )
    for home, disk in pick_disks(root, random):
        if place:
            write_earlier_copy(disk, root / place.format(home=home.name, name=home.name), random)
        for path in (disk, *disk.rglob("*")):
            os.utime(path)  # zip has no times before 1980, which some stored files have
        shutil.make_archive(disk.with_name(name), form, disk.parent, disk.name)
        shutil.rmtree(disk)
    return root if form in ("xztar", "bztar") else pack(root, random)


def move_myid_to_backup(root: Path, random: Random) -> Path:
    """Add earlier copies of the ``dataDir``, and leave out the ``myid`` of the real one."""
    place = random.choice(BACKUP_PLACES)
    for _, disk in pick_disks(root, random):
        write_earlier_copy(disk, disk.parent / place / DATA_FOLDER, random)
        if disk.with_name("myid").exists():
            shutil.move(disk.with_name("myid"), disk.parent / place)
    return root


def wipe_disks(root: Path, random: Random) -> Path:
    """Empty some ``version-2`` folders, after copying them. The oracle is the recording without those copies."""
    place, myid = random.choice(BACKUP_PLACES), random.choice(["left", "copied", "dropped"])
    is_copy_at_home = random.choice([True, False])
    for home in pick_some(list_homes(root), random):
        # A separate dataLogDir may be wiped alone.
        for disk in pick_some([each for each in sorted(home.rglob(DATA_FOLDER)) if each.is_dir()], random):
            copy = (
                home / place / disk.relative_to(home) if is_copy_at_home else disk.parent / place / disk.name
            )
            if copy.exists():
                continue
            shutil.move(disk, copy)
            disk.mkdir()
            if myid == "copied" and disk.with_name("myid").exists():
                shutil.copy(disk.with_name("myid"), copy.parent)
            elif myid == "dropped":
                disk.with_name("myid").unlink(missing_ok=True)
    return root


def pick_disks(root: Path, random: Random) -> list[tuple[Path, Path]]:
    """Return some servers' folders, each with its only ``version-2``, which has files."""
    disks = {home: disk for home in list_homes(root) if (disk := find_disk(home)) and any(disk.iterdir())}
    return [(home, disks[home]) for home in pick_some(list(disks), random)]


OBSCURINGS = (pack_unreadably, move_myid_to_backup, wipe_disks)


def summarize_wiped(root: Path, plain: Path) -> dict[str, Any]:
    """Return the result of the plain folders, if the disks that are empty in ``root`` are wiped."""
    wiped = shutil.copytree(plain, root.with_name("wiped"))
    for disk in list(wiped.rglob(DATA_FOLDER)):
        if not any((root / disk.relative_to(wiped)).iterdir()):
            shutil.rmtree(disk)
            disk.mkdir()
    return summarize(wiped)


def find_unearned_pass(plain: dict[str, Any], stored: dict[str, Any]) -> str | None:
    """Describe a pass that only the stored form has. A copy may rightly show a loss."""
    if stored["status"] == "error":
        return stored["error"]
    if stored["status"] in HARMS:
        return None
    before, after = (
        {"status": each["status"], "safety": each.get("safety"), **each.get("guarantees", {})}
        for each in (plain, stored)
    )
    gained = [
        key
        for key, value in after.items()
        if value in ("healthy", "safe", "holds") and before.get(key) != value
    ]
    return f"{before} -> {after}" if gained else None


def find_exported_pass(recording: Path, expected: dict[str, Any], events: Path) -> str | None:
    """Describe a pass that only the recording's event file has."""
    if main_command(["trace", str(recording), "--output", str(events), "--quiet"]):
        return None
    exported = summarize(events)
    events.unlink()
    return None if exported["status"] == "error" else find_unearned_pass(expected, exported)


def summarize(path: Path) -> dict[str, Any]:
    """Return the status, the guarantees and the plan, without the paths of the recording's own files."""
    try:
        outcome = validate(path)
    except UsageError as error:
        return {"status": "error", "error": str(error)}
    plan = serialize_plan(outcome.plan) if outcome.plan else {}
    return {
        "status": str(outcome.status),
        "safety": outcome.safety,
        "guarantees": {
            each.property.name: each.verdict
            for each in outcome.properties
            if each.property.name in ("P1s", "P2")
        },
        "action": outcome.advice and outcome.advice.kind.name,
        "steps": [
            _list_steps(each) for each in (plan, plan.get("alternative") or {}, *plan.get("choices", ()))
        ],
        "doubts": [(each["kind"], each["servers"]) for each in plan.get("doubts", ())],
    }


def _list_steps(procedure: dict[str, Any]) -> list[Any]:
    """Return what each step does to which files. Unpacking an archive of the recording changes no server."""
    return [
        (
            step["kind"],
            step["servers"],
            step["source"],
            step["znode_count"],
            [each["files"] for each in operations],
        )
        for step in procedure.get("steps", ())
        if not ((operations := step["operations"]) and operations[0]["archive"])
    ]


def find_fault(plain: dict[str, Any], stored: dict[str, Any], *, is_only_packed: bool) -> str | None:
    """Describe how the result of a stored form contradicts that of the plain folders."""
    if is_only_packed:
        keys = [key for key in {**plain, **stored} if plain.get(key) != stored.get(key)]
        return "; ".join(f"{key}: {plain.get(key)} -> {stored.get(key)}" for key in keys) or None
    before, after = plain["status"], stored["status"]
    is_false_alarm = after in HARMS and before not in HARMS
    is_false_pass = before in HARMS and (after == "healthy" or stored.get("safety") == "safe")
    # If the unread archives are all that is left, an error that says to unpack them is the right answer.
    is_wrong_error = after == "error" and not UNREAD_ARCHIVE_PATTERN.search(stored["error"])
    if is_false_alarm or is_false_pass or is_wrong_error:
        return f"{before} -> {after} {stored.get('error', '')}"
    return None


def check_forms(recording: Path, seeds: range, work: Path) -> Iterator[tuple[str, str | None]]:
    """Yield the status change and any fault of the export, and of each seed's packed, rearranged and obscured form.

    Three successive seeds use all `OBSCURINGS`.
    """
    plain = shutil.copytree(recording, work / "plain" / "recording")
    unpack_disks(plain)
    expected = summarize(plain)
    fault = find_exported_pass(plain, expected, work / "events.jsonl")
    yield "exported", fault and f"{plain}: {fault}"
    for seed in seeds:
        random = Random(f"{seed} {recording.name}")
        has_roots = any(plain.glob(f"*/*/{DATA_FOLDER}"))
        packing = random.choice([each for each in PACKINGS if has_roots or each is not pack_roots])
        for store in (packing, rearrange, OBSCURINGS[seed % len(OBSCURINGS)]):
            root = shutil.copytree(plain, work / f"{seed}-{store.__name__}" / "recording")
            result = summarize(store(root, random))
            if store is wipe_disks:
                fault = find_unearned_pass(summarize_wiped(root, plain), result)
            else:
                fault = find_fault(expected, result, is_only_packed=store is packing)
            change = "same status" if result["status"] == expected["status"] else f"to {result['status']}"
            yield (
                f"{'packed' if store is packing else store.__name__}, {change}",
                fault and f"{root.parent}: {fault}",
            )
            if not fault:
                shutil.rmtree(root.parent)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("seed", type=int)
    parser.add_argument("--others", type=Path, metavar="FOLDER", help="also use each folder in FOLDER")
    parser.add_argument("--rounds", type=int, default=len(OBSCURINGS), help="seeds for each recording")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the forms that fail in FOLDER")
    args = parser.parse_args()
    counts: Counter[str] = Counter()
    with TemporaryDirectory() as temporary:
        recordings = [
            *unpack_all(Path(temporary, "stored")),
            *sorted(args.others.iterdir() if args.others else ()),
        ]
        for number, recording in enumerate(each for each in recordings if any(each.rglob(f"{DATA_FOLDER}*"))):
            work = (args.keep or Path(temporary)) / f"{number}-{recording.name}"
            counts["recordings"] += 1
            for change, fault in check_forms(recording, range(args.seed, args.seed + args.rounds), work):
                counts[change] += 1
                if fault:
                    counts["faults"] += 1
                    print(fault, flush=True)  # noqa: T201
    print({"faults": 0, **counts})  # noqa: T201
    return 1 if counts["faults"] else 0


if __name__ == "__main__":
    sys.exit(main())

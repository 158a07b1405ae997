"""Acts as the operator of an ensemble that is not verified: reads the choices, keeps a folder, or builds one."""

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from tests.compatibility.plan_client import change_files
from tests.traces.restart.drawn.loader import Image
from tests.traces.restart.test_search import check, mark_defect
from zabcheck.reports.commands.plan import serialize_plan


class Kept(NamedTuple):
    verdict: str  # of a start without the steps
    tree: dict[str, bytes]  # of every server after them
    accepted_epoch: int  # the lowest after them
    replaced: list[int]


def ask(folder, **options):
    """Require that there is no pass and no step. Return the failed condition, and the choices of each row."""
    result = check(folder, **options)
    plan, rows = result.plan, [row for row in result.plan.inventory if row.can_be_kept]
    assert result.verdict != "holds"
    assert (plan.procedures, plan.doubts, plan.needs_choice) == ((), (), True)
    assert sorted(each.name for each in plan.choices) == sorted(name for row in rows for name in row.names)
    return plan.unverified.kind, [" ".join(row.names) + mark_defect(row) for row in rows]


def keep(folder, name, **options):
    """Follow the steps of a choice on a copy. Require that they give every server that folder, and delete nothing."""
    with TemporaryDirectory() as scratch:
        root = shutil.copytree(folder, Path(scratch, "recording"))
        homes = {int(home.name[1:]): home for home in sorted(root.glob("s?"))}
        for config in root.glob("*/zoo.cfg"):
            config.write_text(config.read_text().replace("dataDir=/data", "dataDir=."))
        sid, _, copy = name.partition(":")
        source = homes[int(sid)] / copy
        expected = Image(source.glob("*" if copy.startswith("version-2") else "version-2/*"))
        before, result = read_data_files(homes), check(root, keep=name, **options)
        plan = serialize_plan(result.plan)
        assert (plan["kept"], plan["doubts"]) == (name, [])
        for step in plan["steps"]:
            change_files(step, homes)
        images = [Image(home.glob("version-2/*")) for home in homes.values()]
        assert before <= read_data_files(homes)
    for image in images:
        assert (image.znodes, image.last) == (expected.znodes, expected.last)
        assert image.last >> 32 <= image.current <= image.accepted
    assert plan["steps"][-1]["znode_count"] == expected.znode_count
    replaced = {sid for step in plan["steps"] if step["kind"] == "set aside" for sid in step["servers"]}
    return Kept(result.verdict, expected.tree, min(each.accepted for each in images), sorted(replaced))


def read_data_files(homes):
    return {
        (sid, path.name, path.read_bytes())
        for sid, home in homes.items()
        for path in home.rglob("*.*")
        if path.stem in ("log", "snapshot")
    }


def build_folder(folder, *patterns):
    """Gather files of a recording in a new folder of server 1, and return its name for ``--keep``."""
    (built := folder / "s1/version-2.built").mkdir()
    for pattern in patterns:
        paths = sorted(folder.glob(pattern))
        assert paths, pattern
        for path in paths:
            shutil.copy(path, built)
    return "1:version-2.built"


def get_data(tree):
    return {path: node.data for path, node in tree.items()}

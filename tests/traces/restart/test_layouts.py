"""The layout of a recording does not change the plan. If it hides a file, the plan is withheld with the cause."""

import shutil
from copy import deepcopy
from random import Random

import pytest

from tests.traces.restart.ensembles import Server, format_config, write_ensemble
from tests.traces.restart.test_search import ALL, SOME, check
from zabcheck.reports.commands.plan import serialize_plan

pytestmark = pytest.mark.slow

# Only the logs show that server 3 has more than server 1, whose snapshot is the newer one.
SERVERS = [Server(SOME, 1, SOME[-1]), Server(), Server(ALL, 1)]
CONFIG = format_config((1, 2, 3), extra="dataLogDir=/mnt/txn\n")
# The server's folder, its dataDir and its dataLogDir.
LAYOUTS = (
    ("s{}", "s{}", "s{}"),
    ("s{}", "s{}/data", "s{}/datalog"),
    ("zk-{}", "zk-{}/zookeeper", "zk-{}/wal"),
    ("host{}/etc", "host{}/var/lib/zookeeper", "host{}/mnt/fast/zookeeper"),
    ("conf/s{}", "volume-a/s{}", "volume-b/s{}"),
    ("s{}", "s{}/data.1", "s{}/logs"),
)


def request_plan(path):
    return serialize_plan(check(path, transactions=0).plan)


def drop_checks(plan):
    """Return a plan without the commands of its first step."""
    plan = deepcopy(plan)
    for procedure in (plan, plan["alternative"]):
        first_step = procedure["steps"][0]
        first_step["text"] = first_step["text"].partition("; go on only if")[0]
        for operation in first_step["operations"]:
            operation["checksum"] = None
    return plan


def arrange(source, root, layout):
    for sid in (1, 2, 3):
        conf, data, logs = (root / each.format(sid) for each in layout)
        for file in (path for path in (source / f"s{sid}").rglob("*") if path.is_file()):
            folder = {"zoo": conf, "myid": data, "log": logs / "version-2"}.get(file.stem, data / "version-2")
            folder.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, folder)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """The disks in the layout of `collect`, and their plan."""
    folder = write_ensemble(tmp_path_factory.mktemp("layouts"), SERVERS, CONFIG)
    return folder, request_plan(folder)


@pytest.mark.parametrize("seed", range(24))
def test_the_layout_does_not_change_the_plan(seed, source, tmp_path):
    rng, (folder, expected) = Random(seed), source
    arrange(folder, root := tmp_path / "recording", LAYOUTS[seed % len(LAYOUTS)])
    link = rng.choice([None, "outside", "broken"])
    archive = rng.choice(
        [None, "gztar"] if link else [None, "gztar", "zip"]
    )  # shutil writes no link to a zip file
    if link:
        moved = rng.choice(sorted(path for path in root.rglob("*") if "version-2" in path.parts))
        target = moved.rename(tmp_path / "elsewhere")
        moved.symlink_to(target if link == "outside" else tmp_path / "missing")
    plan = request_plan(shutil.make_archive(str(root), archive, root) if archive else root)
    if link == "broken" or (link and archive):
        assert (plan["steps"], plan["choices"], plan["doubts"][0]["kind"]) == ([], [], "unreadable input")
        assert moved.name in plan["doubts"][0]["detail"]
    else:
        # Only `collect`, which merges the two folders, has followed the path to the logs.
        has_check = seed % len(LAYOUTS) > 0
        for procedure in (plan, plan["alternative"]):
            first_step = procedure["steps"][0]
            assert ("not the supplied files" in first_step["text"]) == has_check
        plan, expected = map(drop_checks, (plan, expected))
        assert (plan, plan["alternative"]["steps"][1]["source"]) == (expected, 3)


def test_the_logs_of_a_backup_are_not_a_data_log_dir(tmp_path):
    source = write_ensemble(tmp_path / "source", [Server(ALL, 1, SOME[-1])] * 3, CONFIG)
    arrange(source, root := tmp_path / "recording", LAYOUTS[2])
    for sid in (1, 2):
        shutil.copytree(
            root / f"zk-{sid}", root / f"zk-{sid}/backup", ignore=shutil.ignore_patterns("myid", "*.cfg")
        )
        shutil.rmtree(root / f"zk-{sid}/wal")
    plan = request_plan(root)
    assert (plan["unverified"]["kind"], plan["unverified"]["servers"]) == ("lost quorum", (1, 2))
    assert plan["steps"] == []

"""What the steps for a verified history add, so that a start neither skips, purges nor miscounts anything."""

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, format_config, write_ensemble
from tests.traces.restart.test_fates import write_parts
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("setting", "is_copied"), [("", False), ("observerMasterPort=2191\n", True)])
def test_a_lagging_observer_of_a_follower_gets_a_copy(setting, is_copied, tmp_path):
    servers = [*[Server(ALL, 1)] * 3, Server(SOME, 1)]
    result = check(write_ensemble(tmp_path, servers, format_config((1, 2, 3, 4), [4], extra=setting)))
    copies = [step.servers for step in result.plan.procedure.steps if step.kind == "copy"]
    assert (result.verdict, copies) == (("incomplete", [(4,)]) if is_copied else ("holds", []))


@pytest.mark.parametrize(
    ("settings", "is_moved"),
    [
        ("autopurge.purgeInterval=1", True),
        ("autopurge.purgeInterval=1\nautopurge.snapRetainCount=4", False),
        ("autopurge.purgeInterval=0", False),
    ],
)
def test_corrupt_snapshots_are_moved_before_autopurge_keeps_only_them(settings, is_moved, tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    write_parts(tmp_path, leader, *[(0, written)] * 3)
    for zxid in written[1:]:
        path = leader.write_snapshot(tmp_path / "s2", zxid)
        path.write_bytes(path.read_bytes().replace(b"/zookeeper", b"/zookeepex"))
    with (tmp_path / "s2/zoo.cfg").open("a") as config:
        config.write(f"{settings}\n")
    result = check(tmp_path)
    moved = [name for step in result.plan.procedure.steps for each in step.operations for name in each.files]
    assert moved == ([f"snapshot.{zxid:x}" for zxid in written[1:]] if is_moved else [])
    assert result.restart.disks[1].failure == ("autopurge" if is_moved else None)


@pytest.mark.parametrize(("release", "counts"), [("3.8.0", (11, 8)), ("3.4.14", (10, 7))])
def test_the_lowest_node_count_omits_what_can_expire(release, counts, tmp_path):
    leader = Leader(has_digests=False)
    create_nodes(leader, "/a")
    for path in ("/emptied", "/lasting"):
        leader.commit(leader.create(path, kind="container"))
        leader.commit(leader.create(f"{path}/e", session=7))
    written = [*create_nodes(leader, "/lasting/p"), leader.commit(leader.set_data("/a", b"x"))]
    for home in write_ensemble(tmp_path, [Server()] * 3).iterdir():
        leader.write_snapshot(home, written[0])
        leader.write_log(home, written)
    step = check(tmp_path, release=release).plan.procedure.steps[-1]
    assert (step.znode_count, step.min_znode_count) == counts

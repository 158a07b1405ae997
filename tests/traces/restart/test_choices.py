"""``--keep``: its steps, and a verdict that holds only if every start without them gives all servers that tree."""

import shutil

import pytest

import zabcheck
from tests.traces.disks.test_only_copies import without
from tests.traces.replica_files import Leader
from tests.traces.restart.choosing import ask, get_data, keep
from tests.traces.restart.ensembles import write_ensemble
from tests.traces.restart.test_fates import OMITTED, TAIL, write_parts
from tests.traces.restart.test_hidden_losses import set_epochs
from tests.traces.restart.test_inventory import write_tail
from tests.traces.restart.test_search import check, list_doubts
from tests.traces.rules.test_replicas import create_nodes

pytestmark = pytest.mark.slow

OTHER_THAN_KEPT = "other than kept"


def test_a_discarded_tail_that_every_order_truncates_passes_once_it_is_given_up(tmp_path):
    assert ask(write_tail(tmp_path)) == (OMITTED, ["1 2", "3"])
    given_up, revived = keep(tmp_path, "1"), keep(tmp_path, "3")
    assert (given_up.verdict, given_up.replaced, "/new" in given_up.tree) == ("holds", [3], False)
    assert (revived.verdict, revived.replaced, revived.accepted_epoch) == ("violated", [1, 2], 2)


def test_a_tail_that_a_snapshot_has_does_not_pass_because_no_trunc_removes_it(tmp_path):
    assert ask(write_tail(tmp_path, is_purged=True)) == ("hole", ["1 2", "3"])
    kept = keep(tmp_path, "1")
    assert (kept.verdict, kept.replaced) == ("violated", [3])


def test_a_tail_that_some_order_revives_does_not_pass(tmp_path):
    set_epochs(write_tail(tmp_path), 2, 2, 2)
    shutil.rmtree(tmp_path / "s1/version-2")
    [(kind, servers)] = list_doubts(check(tmp_path, keep="2"))
    assert (kind, 2 in servers) == (OTHER_THAN_KEPT, True)


def test_a_single_order_passes_only_with_a_choice(tmp_path):
    assert ask(write_tail(tmp_path), first="1,2") == (OMITTED, ["1 2", "3"])
    kept = check(tmp_path, first="1,2", keep=1)
    assert (kept.verdict, kept.plan.procedure.start_order) == ("holds", ((1, 2), (3,)))


def write_purged(folder):
    """Server 3 lags beyond the logs of the others."""
    first = create_nodes(leader := Leader(), "/gone", "/kept")
    leader.commit(leader.delete("/gone"))
    later = create_nodes(leader, "/b", "/c")
    write_parts(folder, leader, (later[0], later), (later[0], later), (0, first))
    return leader


def test_a_disk_that_lags_beyond_the_logs_passes_unless_it_is_the_kept_one(tmp_path):
    leader = write_purged(tmp_path)
    assert ask(tmp_path) == ("hole", ["1 2", "3"])
    assert keep(tmp_path, "1")[:2] == ("holds", get_data(leader.tree))
    assert keep(tmp_path, "3").verdict == "incomplete"


def test_an_unlinked_backup_passes_unless_it_is_the_kept_folder(tmp_path):
    write_purged(tmp_path)
    backup = (tmp_path / "s3/version-2").rename(tmp_path / "s3/version-2.bak")
    shutil.copytree(tmp_path / "s1/version-2", tmp_path / "s3/version-2")
    assert ask(tmp_path) == ("hole", ["1 2 3", "3:version-2.bak"])
    disks, older = check(tmp_path, keep="1"), check(tmp_path, keep="3:version-2.bak")
    assert (disks.verdict, disks.plan.procedure.changes_files) == ("holds", False)
    assert (disks.plan.ignored_copies, older.plan.ignored_copies) == ((str(backup),), ())
    assert list_doubts(older) == [(OTHER_THAN_KEPT, (1, 2, 3))]
    restored = keep(tmp_path, "3:version-2.bak")
    assert (restored.replaced, "/gone" in restored.tree) == ([1, 2, 3], True)


@pytest.mark.parametrize("lag", [0, 1], ids=["same zxid", "DIFF"])
def test_no_pass_if_a_server_would_keep_another_tree(lag, tmp_path):
    written = create_nodes(leader := Leader(has_digests=False), "/lost", "/a", "/b", "/c")
    write_parts(tmp_path, leader, (0, written), (0, written), (0, written[: len(written) - lag]))
    leader.write_snapshot(tmp_path / "s3", written[1], without(leader.trees[written[1]], "/lost"))
    assert ask(tmp_path) == ("other tree", ["1 2", "3"])
    assert (OTHER_THAN_KEPT, (3,)) in list_doubts(check(tmp_path, keep="1", first="1,2"))
    kept = keep(tmp_path, "1")
    assert (kept.verdict, kept.tree, kept.replaced) == ("incomplete", get_data(leader.tree), [3])


def test_a_choice_whose_steps_are_withheld_does_not_pass(tmp_path):
    for config in write_tail(tmp_path).glob("*/zoo.cfg"):
        config.write_text(config.read_text().replace("dataDir=/data\n", ""))
    result = check(tmp_path, keep="1")
    assert (result.verdict, result.plan.procedures) == ("incomplete", ())
    assert [each.kind for each in result.plan.doubts] == ["unknown folders"]


@pytest.mark.parametrize(
    ("is_verified", "name", "hint"),
    [(False, "4", "the choices are 1, 2 and 3"), (True, "3", "omit --keep"), (False, [1, 3], "name one")],
    ids=["wrong name", "no choice", "two names"],
)
def test_a_wrong_name_is_an_error(is_verified, name, hint, tmp_path):
    folder = write_ensemble(tmp_path, TAIL) if is_verified else write_tail(tmp_path)
    for request in (lambda: check(folder, keep=name), lambda: zabcheck.validate(folder, keep=name)):
        with pytest.raises(zabcheck.UsageError, match="--keep") as error:
            request()
        assert hint in error.value.hint

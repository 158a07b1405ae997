"""Detection of changes in snapshots."""

from collections import OrderedDict

import pytest

from zabcheck.testing.kazoo.snapshots import ClassSnapshot, DictSnapshot, SnapshotSet


def assert_detects(snapshot, change):
    snapshot.record()
    tracked = SnapshotSet([snapshot])
    # The repetitions also cover the instructions that the interpreter specializes.
    for _ in range(100):
        assert tracked.list_changed() == []
        change()
        assert tracked.list_changed() == tracked.list_changed() == [snapshot]
        snapshot.restore()


@pytest.mark.parametrize("base", [dict, OrderedDict])
@pytest.mark.parametrize(
    "change",
    [
        lambda mapping: mapping.update(a=True),
        lambda mapping: mapping.update(c=mapping.pop("b")),
        lambda mapping: mapping.update(a=mapping.pop("a")),
        lambda mapping: mapping.clear(),
    ],
)
def test_detects_a_change_of_a_dictionary(base, change):
    mapping = base(a=1, b=1)
    assert_detects(DictSnapshot("it", mapping, base), lambda: change(mapping))


def test_detects_a_move_in_an_ordered_dictionary():
    mapping = OrderedDict(a=1, b=1)
    assert_detects(DictSnapshot("it", mapping, OrderedDict), lambda: mapping.move_to_end("a"))


@pytest.mark.parametrize("is_class", [False, True])
def test_detects_an_assignment_to_an_attribute(is_class):
    kind = type("Owner", (), {})
    owner = kind if is_class else kind()
    owner.value = 1

    def assign():
        owner.value = 2

    assert_detects(ClassSnapshot("it", owner) if is_class else DictSnapshot("it", vars(owner), dict), assign)

"""Lazy dataclasses and patterns behave like the standard ones, whatever their first use is."""

import copy
import dataclasses
import inspect
import re
from collections.abc import Hashable
from functools import partial

import pytest

from zabcheck import lazy_dataclass as module
from zabcheck.lazy_dataclass import GENERATED, lazy_dataclass, lazy_mutable_dataclass
from zabcheck.lazy_pattern import compile_lazily

# By the value of ``frozen``.
LAZY = {True: lazy_dataclass, False: lazy_mutable_dataclass}


def define(decorate):
    @decorate
    class Vote:
        """A vote."""

        leader: int
        epoch: int = 1
        note: str = dataclasses.field(default="", compare=False)
        seen: tuple = dataclasses.field(default_factory=tuple)

        def __post_init__(self):
            object.__setattr__(self, "seen", (*self.seen, self.leader))

    return Vote


def restore(cls):
    """Create an instance as `pickle` does, without ``__init__``."""
    vote = object.__new__(cls)
    vars(vote).update(leader=3, epoch=1, note="", seen=())
    return vote


def extend_as_dataclass(cls):
    return repr(
        dataclasses.make_dataclass("Later", [("round", int, 0)], bases=(cls,), frozen=True)(3, round=2)
    )


def extend_with_init(cls):
    class Later(cls):
        def __init__(self):
            super().__init__(3)
            self.extra = 1

    return vars(Later())


def match_fields(cls):
    match restore(cls):
        case cls(leader, epoch):
            return leader, epoch


FIRST_USES = {
    "init": lambda cls: vars(cls(3, note="x")),
    "missing argument": lambda cls: cls(),
    "signature": lambda cls: str(inspect.signature(cls)),
    "defaults": lambda cls: (cls.epoch, cls.note, hasattr(cls, "seen")),
    "fields": lambda cls: [(field.name, field.compare) for field in dataclasses.fields(cls)],
    "parameters": lambda cls: repr(cls.__dataclass_params__),
    "repr": lambda cls: repr(restore(cls)),
    "eq": lambda cls: (restore(cls) == restore(cls), restore(cls) != restore(cls), restore(cls) == 3),
    "hash": lambda cls: hash(restore(cls)),
    "hashable": lambda cls: issubclass(cls, Hashable),
    "set field": lambda cls: setattr(restore(cls), "leader", 1),
    "set other": lambda cls: setattr(restore(cls), "other", 1),
    "delete other": lambda cls: delattr(restore(cls), "other"),
    "replace": lambda cls: vars(dataclasses.replace(restore(cls), epoch=2)),
    "copy": lambda cls: vars(copy.deepcopy(restore(cls))),
    "match": match_fields,
    "dataclass subclass": extend_as_dataclass,
    "plain subclass": extend_with_init,
}


@pytest.mark.parametrize("use", FIRST_USES)
@pytest.mark.parametrize("frozen", LAZY)
def test_first_use_matches_a_standard_dataclass(use, frozen):
    def observe(cls):
        try:
            return FIRST_USES[use](cls)
        except (TypeError, AttributeError) as error:
            return repr(error)

    assert observe(define(LAZY[frozen])) == observe(define(partial(dataclasses.dataclass, frozen=frozen)))


@pytest.mark.parametrize("frozen", LAZY)
def test_methods_are_generated_once_and_on_first_use(frozen):
    cls = define(LAZY[frozen])
    assert not inspect.isfunction(vars(cls)["__init__"])
    cls(3)
    standard = vars(define(partial(dataclasses.dataclass, frozen=frozen)))
    added = (
        standard.keys() - vars(define(lambda cls: cls)).keys() - {"__annotations_cache__"}
    )  # of Python 3.14
    assert {name: type(vars(cls)[name]) for name in GENERATED[frozen]} == {
        name: type(standard[name]) for name in added
    }


def test_an_interrupted_first_use_can_be_repeated(monkeypatch):
    def interrupt(cls, **options):
        dataclasses.dataclass(cls, **options)
        raise KeyboardInterrupt

    cls = define(lazy_dataclass)
    with monkeypatch.context() as patch:
        patch.setattr(module, "dataclass", interrupt)
        with pytest.raises(KeyboardInterrupt):
            cls(3)
    assert vars(cls(3)) == {"leader": 3, "epoch": 1, "note": "", "seen": (3,)}


def test_inherited_fields_and_own_methods_are_kept():
    @lazy_dataclass
    class Later(define(lazy_dataclass)):
        round: int = 0

    @lazy_dataclass
    class Named:
        def __repr__(self):
            return "own"

    assert (Later(3, round=2).leader, repr(Named())) == (3, "own")


def test_a_pattern_is_compiled_on_first_use():
    assert copy.copy(compile_lazily("a+", re.IGNORECASE)).findall("aAba") == ["aA", "a"]
    invalid = compile_lazily("(")
    assert invalid.pattern == "("
    with pytest.raises(re.error):
        invalid.match("")

"""A stored value can name only the classes that a state can hold, by whichever opcode."""

import io
import pickle
import sys

import pytest

from zabcheck.checker import Answer, Id
from zabcheck.checker.native_engine.persistence.files import UNPICKLING_ERRORS, ValueUnpickler
from zabcheck.model_loader import load_model

ANSWER = b"czabcheck.checker.dsl.process\nAnswer\n"
# Each pickle would create the folder whose path replaces PATH.
FORGERIES = {
    "GLOBAL": b"cos\nmkdir\n(VPATH\ntR.",
    "INST": b"(VPATH\nios\nmkdir\n.",
    "STACK_GLOBAL": b"\x80\x04Vos\nVmkdir\n\x93VPATH\n\x85R.",
    "eval": b"cbuiltins\neval\n(V__import__('os').mkdir('PATH')\ntR.",
    "name of Python 2": b"c__builtin__\neval\n(V__import__('os').mkdir('PATH')\ntR.",
    "dotted name": b"\x80\x04Vzabcheck.model.zab.messages\nV__builtins__.eval\n\x93VPATH\n\x85R.",
    "attribute of a class": b"cbuiltins\ngetattr\n(" + ANSWER + b"V__init__\ntR.",
    "attribute of getattr": b"cbuiltins\ngetattr\n(cbuiltins\ngetattr\nV__globals__\ntR.",
    "persistent id": b"PPATH\n.",
}


@pytest.mark.parametrize("forgery", FORGERIES.values(), ids=FORGERIES)
def test_a_forged_value_runs_no_code(forgery, tmp_path):
    data = forgery.replace(b"PATH", bytes(tmp_path / "marker"))
    with pytest.raises(pickle.UnpicklingError):
        ValueUnpickler(io.BytesIO(data), load_model("zab")).load()
    assert not (tmp_path / "marker").exists()


def test_a_name_imports_nothing():
    with pytest.raises(pickle.UnpicklingError, match="is not a class of the model"):
        ValueUnpickler(io.BytesIO(b"cthis\ns\n."), None).load()
    assert "this" not in sys.modules


def test_the_file_is_left_after_the_value(tmp_path):
    """The states of a checkpoint follow its tables."""
    value = [Answer(frozenset({Id("a"), (1, 2**70)}), "é\ud800"), b"x" * 100_000, *map(str, range(20_000))]
    (tmp_path / "file").write_bytes(pickle.dumps(value, protocol=5) + b"rest")
    with (tmp_path / "file").open("rb") as file:
        assert (ValueUnpickler(file, None).load(), file.read()) == (value, b"rest")


def test_a_truncated_value_is_refused():
    data = pickle.dumps([Answer((1, 300, 70_000, 0.5), "x"), {1: b"y"}], protocol=5)
    for length in range(len(data)):
        with pytest.raises(UNPICKLING_ERRORS):
            ValueUnpickler(io.BytesIO(data[:length]), None).load()

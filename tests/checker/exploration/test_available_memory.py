"""A container's memory limit bounds searches and gates."""

import os
import sys

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.diagnostics import NoteKind, StopCause, StopReason
from zabcheck.checker.exploration.available_memory import read_available_memory
from zabcheck.checker.exploration.problem import read_current_memory
from zabcheck.checker.native_engine import memory_budget
from zabcheck.gate.resources import compute_default_memory
from zabcheck.model_loader import load_model

MIB = 1 << 20
PHYSICAL = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
V1_UNLIMITED = 9223372036854771712
V2 = "35 24 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate"
V1 = "40 30 0:35 {} /sys/fs/cgroup/memory ro,nosuid master:17 - cgroup cgroup rw,memory"
CPU = "41 30 0:36 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct"

# /proc/self/cgroup, /proc/self/mountinfo, the files below /sys/fs/cgroup, and the available memory.
SYSTEMS = {
    "no cgroups": (None, None, {}, PHYSICAL),
    "no /proc": (None, None, {"memory.max": 300 * MIB}, 300 * MIB),
    "v2 container": ("0::/", V2, {"memory.max": 300 * MIB}, 300 * MIB),
    "v2 unlimited": ("0::/a", V2, {"a/memory.max": "max"}, PHYSICAL),
    "v2 above the physical memory": ("0::/a", V2, {"a/memory.max": 2 * PHYSICAL}, PHYSICAL),
    "v2 own group": ("0::/a/b", V2, {"a/memory.max": 400 * MIB, "a/b/memory.max": 300 * MIB}, 300 * MIB),
    "v2 ancestor": ("0::/a/b:c", V2, {"a/memory.max": 300 * MIB, "a/b:c/memory.max": "max"}, 300 * MIB),
    "v2 sibling": ("0::/a/b", V2, {"a/c/memory.max": 300 * MIB}, PHYSICAL),
    "v2 mounted elsewhere": (
        "0::/a",
        V2.replace("/sys/fs/cgroup", r"/sys/fs/cgroup/my\040groups"),
        {"my groups/a/memory.max": 300 * MIB},
        300 * MIB,
    ),
    "v1 unlimited": ("4:memory:/", V1.format("/"), {"memory/memory.limit_in_bytes": V1_UNLIMITED}, PHYSICAL),
    "v1 batch job": (
        "5:cpu,cpuacct:/other\n4:memory:/job/step\n0::/",
        f"{CPU}\n{V1.format('/')}",
        {
            "memory/job/memory.limit_in_bytes": 300 * MIB,
            "memory/job/step/memory.limit_in_bytes": V1_UNLIMITED,
            "memory/other/memory.limit_in_bytes": 200 * MIB,
        },
        300 * MIB,
    ),
    "v1 group inside a container": (
        "4:memory:/docker/1f/a",
        V1.format("/docker/1f"),
        {"memory/memory.limit_in_bytes": 400 * MIB, "memory/a/memory.limit_in_bytes": 300 * MIB},
        300 * MIB,
    ),
    "malformed": ("?", "? - cgroup2", {"memory.max": "", "memory/memory.limit_in_bytes": -1}, PHYSICAL),
}


@pytest.mark.slow
@pytest.mark.parametrize("system", SYSTEMS)
def test_reads_the_least_limit_that_applies(tmp_path, system):
    groups, mounts, limits, expected = SYSTEMS[system]
    files = {f"sys/fs/cgroup/{name}": limit for name, limit in limits.items()}
    for name, text in {"proc/self/cgroup": groups, "proc/self/mountinfo": mounts, **files}.items():
        if text is not None:
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(f"{text}\n")
    assert read_available_memory(tmp_path) == expected


def test_gate_takes_three_quarters(monkeypatch):
    monkeypatch.setattr("zabcheck.gate.resources.read_available_memory", lambda: 400 * MIB)
    assert compute_default_memory() == 300 * MIB


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("limit", [None, 1 << 45])
def test_core_stops_at_the_available_memory_and_saves(monkeypatch, tmp_path, limit):
    model, path = load_model("two-phase-commit"), tmp_path / "search"
    with monkeypatch.context() as patch:
        patch.setattr(memory_budget, "read_available_memory", read_current_memory)
        patch.setattr(memory_budget, "MIN_CORE_BYTES", 2 * MIB)
        stopped = check(model, {"rms": 7}, Options(checkpoint=path, cache=False, limits=Limits(memory=limit)))
    assert stopped.stop_reason.cause is StopCause.MEMORY_LIMIT
    resumed = check(model, {"rms": 7}, Options(resume=path, cache=False))
    assert resumed.search_notes[0].kind is NoteKind.CHECKPOINT_RESUMED
    assert (resumed.verdict, resumed.distinct_states) == ("holds", 296_448)


@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="reads /proc")
def test_interpreter_stops_when_the_memory_is_nearly_full(monkeypatch):
    monkeypatch.setattr("zabcheck.checker.exploration.problem.read_available_memory", lambda: MIB)
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    result = check(load_model("two-phase-commit"), engine="interpreted")
    assert result.stop_reason == StopReason(StopCause.MEMORY_LIMIT)

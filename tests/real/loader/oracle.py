"""Runs the Java programs of this package on a release's classes, and compares what they load with the rule."""

from __future__ import annotations

import atexit
import shutil
import subprocess
import tempfile
from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, build_classpath, detect_release
from zabcheck.model.zookeeper.catalog.versions import resolve_release

FAULTS = ("failed_at", "unlisted", "unreadable", "wrong_acl", "low_cversion")
JVM_OPTIONS = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData")


def get_rule_release(jars):
    """Return the cataloged release that loads a snapshot as this build does."""
    release, _ = resolve_release(detect_release(jars))
    # Debian has the fix for CVE-2024-23944, which makes replay read ACLs.
    return "3.8.4" if (jars, release) == (DEBIAN_JAR_DIR, "3.8.0") else release


@cache
def compile_programs(folder):
    """Return a class path with the programs."""
    classes = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, classes)
    classpath = ":".join(map(str, [*build_classpath(folder), classes]))
    options = [*(f"-J{option}" for option in JVM_OPTIONS), "-proc:none", "-nowarn", "-d", classes]
    subprocess.run(["javac", *options, "-cp", classpath, *Path(__file__).parent.glob("*.java")], check=True)
    return classpath


@contextmanager
def run_program(folder, name, *arguments):
    command = [
        "java",
        *JVM_OPTIONS,
        # Unless it is configured, Logback writes to standard output, which carries the answers.
        f"-Dlogback.configurationFile={Path(__file__).with_name('logback.xml')}",
        "-cp",
        compile_programs(folder),
        name,
        *map(str, arguments),
    ]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, encoding="utf-8", bufsize=1, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


def ask(process, line):
    print(line, file=process.stdin)
    answer = process.stdout.readline()
    assert answer, "the Java program has exited"
    return answer.removesuffix("\n")


@dataclass(frozen=True)
class Load:
    """The differences between a loaded tree and the correct one."""

    failed_at: str | None = None
    unlisted: frozenset[str] = frozenset()
    unreadable: frozenset[str] = frozenset()
    wrong_acl: frozenset[str] = frozenset()
    low_cversion: frozenset[str] = frozenset()
    other: frozenset[str] = field(default=frozenset(), compare=False)
    """The differences that the rule does not describe, each as ``KIND`` or ``KIND PATH``."""

    @classmethod
    def parse(cls, fields):
        failed_at, *sets = fields
        return cls(failed_at or None, *(frozenset(filter(None, paths.split(","))) for paths in sets))

    @classmethod
    def from_prediction(cls, faults):
        load = cls(faults.failed_at, *(frozenset(getattr(faults, name)) for name in FAULTS[1:]))
        assert bool(faults) == bool(load.faults), faults
        return load

    @property
    def faults(self):
        return [name for name in FAULTS if getattr(self, name)]


@dataclass
class Score:
    counts: Counter[str] = field(default_factory=Counter)
    errors: list[str] = field(default_factory=list)

    def add(self, real, predicted, where):
        """Count one load. The rule must name exactly the faulty znodes, and pass only a tree without any difference."""
        self.counts.update(["loads", *real.faults])
        if real == predicted and (real.faults or not real.other):
            self.counts["agree"] += 1
            return
        is_correct = not real.faults and not real.other
        kind = "false warning" if is_correct else "other znodes" if predicted.faults else "miss"
        self.add_error(kind, f"{where}\n  real: {real}\n  predicted: {predicted}")

    def add_error(self, kind, text):
        self.counts[kind] += 1
        self.errors.append(f"{kind}: {text}")

    def __str__(self):
        return ", ".join(f"{name} {count:,}" for name, count in sorted(self.counts.items()))

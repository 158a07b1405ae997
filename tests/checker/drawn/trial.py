"""One drawn model on disk, with the oracle's answers and the comparisons that have been made."""

import random
from collections import Counter
from dataclasses import dataclass

from tests.checker.drawn.generator import draw_case
from tests.checker.drawn.oracle import Oracle


@dataclass(frozen=True)
class Disagreement:
    kind: str
    subject: str
    """The command or property."""
    actual: object
    expected: object

    def __str__(self):
        return f"{self.kind}: {self.subject}: got {self.actual!r}, expected {self.expected!r}"


class Trial:
    """The comparisons name the model's files relative to ``folder``, which must be the working directory."""

    def __init__(self, seed, folder, *, warms_caches=False):
        self.seed, self.warms_caches = seed, warms_caches
        self.random = random.Random(f"trial {seed}")
        self.case = draw_case(seed)
        self.file, self.repaired_file = f"m{seed}.py", f"m{seed}_repaired.py"
        (folder / self.file).write_text(self.case.source)
        (folder / self.repaired_file).write_text(self.case.repaired_source)
        self.oracle, self.repaired_oracle = Oracle(self.case.source), Oracle(self.case.repaired_source)
        self.answer = self.oracle.answer(self.case.query)
        self.all_properties = self.select(*self.oracle.selectable)
        self.full_answer = self.oracle.answer(self.all_properties)
        # A violated or vacuous property would hide the other doubts.
        self.exercised = self.select(
            *(
                name
                for name in self.oracle.selectable
                if self.full_answer.verdicts.get(name) in ("holds", "reached")
                and not self.full_answer.is_vacuous(name)
            )
        )
        self.compared = Counter()  # the number of comparisons, by kind
        self.observed = Counter()  # what occurred, such as a verdict, without being right or wrong
        self.disagreements = []

    def select(self, *properties):
        return self.oracle.reselect(self.case.query, properties)

    def format_command(self, command, query, *flags):
        return " ".join(("zabcheck", command, self.file, *query.flags, *flags))

    def expect(self, kind, subject, actual, expected):
        self.compared[kind] += 1
        if actual != expected:
            self.disagreements.append(Disagreement(kind, subject, *_omit_equal_items(actual, expected)))


def _omit_equal_items(*values):
    if not all(isinstance(value, dict) for value in values):
        return values
    first, second = values
    return [{key: item for key, item in each.items() if first.get(key) != second.get(key)} for each in values]

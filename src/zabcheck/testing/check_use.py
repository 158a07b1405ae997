"""Tracks what a test does with a check, so that it cannot pass by forgetting to run one.

Instead of running a check, a test may expect an error from the fixture, or only read the description, such as
``.model``. Of the checks that fixtures build before the test starts, at least one must run.
"""

from dataclasses import dataclass
from typing import NoReturn

import pytest

from zabcheck.reports.text.job_log import escape_lines


@dataclass
class CheckUse:
    """The use of one check that the ``zabcheck`` fixture has built."""

    where: str = ""  # ``file:line`` of the call that built the check
    is_required: bool = False  # built during the test's call, and so not one of several that a fixture offers
    is_read: bool = False  # the test read the check's description, such as its model
    is_announced: bool = False  # the test looked up an assertion, such as `holds`
    has_run: bool = False  # a search or a replay started, or the attempt raised an error

    @property
    def is_abandoned(self) -> bool:
        """Whether an assertion was looked up, but none was run."""
        return self.is_announced and not self.has_run

    @property
    def is_used(self) -> bool:
        return self.has_run or (self.is_read and not self.is_announced)

    def fail(self) -> NoReturn:
        """Fail the test because the check has not run."""
        message = (
            f"{self.where}: this check was built, but never run\n"
            "hint: call an assertion on it, such as `.holds()` or `.along(...).keeps(P)`"
        )
        pytest.fail(escape_lines(message), pytrace=False)


class CheckUses(list[CheckUse]):
    """The uses of the checks that one fixture has built, in order."""

    def require_each_run(self) -> None:
        """Fail the test if it has not used one of the required checks."""
        for use in self:
            if use.is_required and not use.is_used:
                use.fail()

    def require_some_run(self) -> None:
        """Fail the test if it has abandoned a check, or used none. Another fixture may offer it several."""
        uses_none = not any(use.is_used for use in self)
        for use in self:
            if uses_none or use.is_abandoned:
                use.fail()

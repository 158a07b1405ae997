"""Evaluates the model's inline assertions in a running server.

After a failed assertion, a model handler continues as ZooKeeper's code does: it warns, leaves the leader or exits.
In a server that emulates a release with bugs, this is how the bugs manifest, so the failure is traced and execution
continues. In a server without bugs, a failure means that a peer has violated the protocol.

The server closes the connection to such a peer. An expected failure is traced as an ``alarm`` event.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from zabcheck.checker.dsl.primitives import set_step_context
from zabcheck.model.zookeeper.assertions import state_consistent
from zabcheck.model.zookeeper.catalog.switches import Switches


class ViolationError(Exception):
    """A model assertion failed and the step must be abandoned. The message is the assertion's name."""


class RuntimeAssertions:
    """The execution context that receives the model's nondeterministic choices and assertion failures.

    ``on_assertion_failed`` is called with the name of each failed assertion that is tolerated.
    """

    def __init__(self, switches: Switches, on_assertion_failed: Callable[[str], None]) -> None:
        self._has_bugs = switches != Switches()
        self._on_assertion_failed = on_assertion_failed

    def choose(self, _: int) -> int:
        """Resolve a nondeterministic choice by taking the first option.

        The handlers' choice is between syncing from the on-disk log and SNAP. `Storage.read_sync_records` has
        already applied the size limit, so the log is preferred.
        """
        return 0

    def fail(self, name: str) -> None:
        """Report a failed assertion, or raise `ViolationError` if it cannot be tolerated.

        A server without bugs tolerates no failure, and no release tolerates a packet from the wrong phase.
        """
        if not self._has_bugs or name == state_consistent.name:
            raise ViolationError(name)
        self._on_assertion_failed(name)

    @contextmanager
    def activate(self) -> Iterator[None]:
        """Route the model's choices and assertions to this object for the duration of the ``with`` block."""
        previous = set_step_context(self)
        try:
            yield
        finally:
            set_step_context(previous)

"""A kazoo Lock with the workarounds of kazoo-lock.md and kazoo-two-holders.md, and a client for `zabcheck check`."""

from __future__ import annotations

from typing import Any

from kazoo.exceptions import NoNodeError
from kazoo.recipe.lock import Lock
from kazoo.retry import ForceRetryError

from zabcheck.testing import exclusive


class ConfirmedLock(Lock):  # type: ignore[misc] # kazoo has no types
    """A lock that does not rely on a stale list of contenders."""

    def _find_node(self) -> Any:
        self.client.sync(self.path)
        return super()._find_node()

    def _get_predecessor(self, node: str) -> Any:
        predecessor = super()._get_predecessor(node)
        if predecessor is None:
            # The leader decides a write, so this fails if the znode's session has expired.
            try:
                self.client.set(f"{self.path}/{node}", self.data)
            except NoNodeError:
                raise ForceRetryError from None
        return predecessor


def work(client: Any, me: str) -> None:
    """Take the lock once."""
    with ConfirmedLock(client, "/lock", me), exclusive("the printer"):
        pass

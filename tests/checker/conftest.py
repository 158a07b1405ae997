"""Fixtures for the checker's tests."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@pytest.fixture(autouse=True)
def own_cache(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Give each test an empty cache directory, separate from the user's."""
    folder = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder))
    return folder


@pytest.fixture
def narrowed(request: pytest.FixtureRequest) -> Iterator[None]:
    """Narrow the native core's indices by ``request.param`` bits, so that small models hit its capacity limits."""
    from zabcheck.checker import _core  # noqa: PLC0415 - it may not be built

    _core.narrow(request.param)
    yield
    _core.narrow(0)

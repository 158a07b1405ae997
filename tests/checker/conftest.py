"""Surroundings of every test: a cache of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


@pytest.fixture(autouse=True)
def own_cache(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Keep learned tables out of the user's cache."""
    folder = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder))
    return folder


@pytest.fixture
def narrowed(request: pytest.FixtureRequest) -> Iterator[None]:
    """A native core whose numbers have so many bits less: what happens in large searches happens early."""
    from zabcheck.checker import _core  # noqa: PLC0415 - it may not be built

    _core.narrow(request.param)
    yield
    _core.narrow(0)

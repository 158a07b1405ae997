"""The server fixtures, shared with the tests of the reference server."""

from tests.implementation.conftest import shared_ensemble, shared_server

__all__ = ["shared_ensemble", "shared_server"]

"""The server fixtures, shared with the tests of the reference server."""

from tests.implementation.conftest import client, shared_ensemble, shared_server

__all__ = ["client", "shared_ensemble", "shared_server"]

"""The next step that zabcheck recommends to an operator, as plain data."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto


class AdviceKind(Enum):
    """An action recommended to the operator. None of them removes, replaces or skips stored data."""

    RESCUE_LOST_WRITES = auto()
    PRESERVE_ALL_VOLUMES = auto()
    BACK_UP_BEFORE_REPAIR = auto()
    COPY_DATA_DIRECTORIES = auto()
    KEEP_SERVER_WITH_NEWER_EPOCH = auto()
    ASSIGN_UNIQUE_IDS = auto()
    FIX_NAME_RESOLUTION = auto()
    FIX_LISTEN_ADDRESS = auto()
    ADD_TO_PEER_LIST = auto()
    FREE_DISK_SPACE = auto()
    ADD_MEMORY = auto()
    FREE_PORTS = auto()
    FIX_CONFIGURATION = auto()
    REPLACE_WILDCARD_ADDRESS = auto()
    START_PEER = auto()
    CHECK_NETWORK = auto()
    RAISE_INIT_LIMIT = auto()


@dataclass(frozen=True)
class Advice:
    """The operator's recommended next step, and the servers and addresses that it concerns."""

    kind: AdviceKind
    server: int | None = None
    """The server that reported the error."""
    peers: tuple[int, ...] = ()
    """The servers that it could not reach or, for `AdviceKind.RESCUE_LOST_WRITES`, that still have the writes."""
    addresses: tuple[str, ...] = ()
    """The addresses in the error messages."""

"""The fixed programs of the differential test, with their bounds and right answers."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

PROGRAMS = Path(__file__).parent / "programs"
# Modules in PROGRAMS that only other programs import.
LIBRARIES = {"app"}


@dataclass(frozen=True)
class Case:
    # The property that the program violates, or None if it is correct.
    violated: str | None = None
    clients: int = 2
    losses: int = 0
    expiries: int = 0
    crashes: int = 0
    # Part of the reason why the checker gives no verdict, if that is the right answer.
    refusal: str = ""
    # Whether the server must show the violation. The others need a long delay, or chance.
    is_reproducible: bool = True

    @property
    def bounds(self) -> dict[str, int]:
        return {name: getattr(self, name) for name in ("clients", "losses", "expiries", "crashes")}


CASES = {
    "pause_expiry": Case("MutualExclusion", expiries=1),
    "write_after_expiry": Case("AsExpected", expiries=1),
    "holder_expires": Case("ExclusionAcrossExpiry", expiries=1),
    "never_suspended": Case("AsExpected", losses=1),
    "lost_reply": Case("AsExpected", losses=1),
    "story_without_fault": Case("AsExpected", clients=1, losses=1),
    "crash_between_writes": Case("AsExpected", clients=1, crashes=1),
    "crash_skips_finally": Case("AsExpected", crashes=1),
    "crash_keeps_lock": Case("Deadlock", crashes=1),
    "crash_leaves_member": Case("AsExpected", crashes=1),
    **dict.fromkeys(("crash_in_transaction", "crash_releases_lock"), Case(crashes=1)),
    "request_timeout": Case("AsExpected"),
    "children_unsorted": Case("MutualExclusion"),
    "nested_exclusive": Case("MutualExclusion"),
    "two_threads": Case("MutualExclusion"),
    "from_time": Case("MutualExclusion", is_reproducible=False),
    "tree_cache_order": Case("NoFailure", clients=1, is_reproducible=False),
    "uuid_order": Case("NoFailure", is_reproducible=False),
    "std_queue": Case("NoFailure", is_reproducible=False),
    **dict.fromkeys(("sleep_is_zero", "slow_callback", "cversion_zero", "acl_ignored"), Case("NoFailure")),
    **dict.fromkeys(("global_state", "client_attribute", "after_return"), Case("NoFailure")),
    **dict.fromkeys(("callback_raises", "spawn_raises"), Case("NoFailure")),
    "lease_datetime": Case(refusal="clock"),
    "vacuous_import": Case(refusal="incomplete"),
    "wrapped_error": Case(losses=1, expiries=1),
    **dict.fromkeys(("mzxid_order", "uuid_prefix", "set_owner", "sleep_polling", "stop_releases"), Case()),
    **dict.fromkeys(("pool", "from_uuid", "own_client", "include_data"), Case()),
    **dict.fromkeys(("logger_attribute", "root_logger"), Case()),
}

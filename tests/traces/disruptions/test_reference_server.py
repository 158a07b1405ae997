"""The reasons for which a reference server leaves its role lead to the same advice as Apache ZooKeeper's."""

import errno
import os
lazy from pathlib import Path

import pytest

from tests.traces.rules.test_mixed_ensembles import read_events, unpack, write_events
from zabcheck import validate
from zabcheck.reports.text.advice import format_advice
from zabcheck.traces.results.advice import AdviceKind

pytestmark = pytest.mark.slow

READ_TIMEOUT = "no packet received within the read timeout"
NO_QUORUM = "initLimit exceeded or quorum lost"
RESET = "java.net.SocketException: Connection reset"
TIMEOUT = "java.net.SocketTimeoutException: Read timed out"


def describe_os_error(code: int) -> str:
    return str(OSError(code, os.strerror(code)))


def diagnose(folder: Path, reason: str | None, *, is_joining: bool = False, role: str = "following"):
    """Return the first disruption of a recording whose leader is isolated, with ``reason`` for each end of ``role``.

    With ``is_joining``, the recording ends there, and the servers in that role had not begun to serve.
    """
    recording = unpack("reference", folder)
    for sid in (1, 2, 3):
        events = read_events(recording, sid)
        end = next(index for index, event in enumerate(events) if event["kind"] == "left")
        if events[end]["role"] == role:
            events[end]["reason"] = reason
            if is_joining:
                start = next(index for index, event in enumerate(events) if event.get("phase") == "discovery")
                events = [*events[: start + 1], *events[end : end + 2]]
        elif is_joining:
            events = events[:1]
        write_events(recording, sid, [events[0], *(e | {"seq": seq} for seq, e in enumerate(events[1:]))])
    return next(each for each in validate(recording).disruptions if each.errors)


def test_isolated_leader_is_unresponsive(tmp_path: Path) -> None:
    advice = diagnose(tmp_path, READ_TIMEOUT).advice
    assert (advice.kind, advice.peers) == (AdviceKind.CHECK_PAUSES, (3,))


@pytest.mark.parametrize("is_joining", [False, True])
@pytest.mark.parametrize(
    ("role", "reason", "apache_reason"),
    [
        ("following", READ_TIMEOUT, TIMEOUT),
        ("following", describe_os_error(errno.ETIMEDOUT), TIMEOUT),
        ("following", "connection closed by the peer", "java.io.EOFException"),
        *(
            ("following", describe_os_error(code), RESET)
            for code in (
                errno.ECONNRESET,
                errno.EPIPE,
                errno.ECONNABORTED,
                errno.EHOSTUNREACH,
                errno.ENETDOWN,
            )
        ),
        ("following", None, RESET),
        ("leading", NO_QUORUM, "java.lang.InterruptedException: Timeout while waiting for epoch from quorum"),
    ],
)
def test_reason_has_the_advice_of_its_counterpart(
    tmp_path: Path, role: str, reason: str | None, apache_reason: str, *, is_joining: bool
) -> None:
    ours, apache = (
        diagnose(tmp_path, each, is_joining=is_joining, role=role) for each in (reason, apache_reason)
    )
    assert ours.advice.kind is apache.advice.kind is not AdviceKind.INSPECT_ERROR
    assert [cause.kind for cause in ours.causes] == [cause.kind for cause in apache.causes]


def test_advice_on_an_unknown_error_names_the_server_if_there_is_no_location(tmp_path: Path) -> None:
    advice = diagnose(tmp_path, "unknown packet type 99").advice
    assert format_advice(advice).startswith("read the error in the output of server 1; ")

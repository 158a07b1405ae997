"""The choice of the system call that makes a file durable."""

import errno
import fcntl
import os

import pytest

from zabcheck.durable_sync import sync_durably


@pytest.fixture
def calls(monkeypatch):
    calls = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: calls.append(("fsync", descriptor)))
    monkeypatch.setattr(
        os, "fdatasync", lambda descriptor: calls.append(("fdatasync", descriptor)), raising=False
    )
    return calls


def imitate_macos(monkeypatch, calls, error=0):
    def control_file(descriptor, command):
        calls.append((command, descriptor))
        if error:
            raise OSError(error, os.strerror(error))

    monkeypatch.delattr(os, "fdatasync")
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", "full", raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control_file)


def test_linux_omits_metadata_only_on_request(calls):
    sync_durably(7)
    sync_durably(8, data_only=True)
    assert calls == [("fsync", 7), ("fdatasync", 8)]


@pytest.mark.parametrize("data_only", [False, True])
@pytest.mark.parametrize("refusal", [0, errno.ENOTSUP, errno.EINVAL, errno.ENOTTY])
def test_macos_falls_back_only_if_the_full_sync_is_refused(monkeypatch, calls, refusal, data_only):
    imitate_macos(monkeypatch, calls, refusal)
    sync_durably(7, data_only=data_only)
    assert calls == ([("full", 7), ("fsync", 7)] if refusal else [("full", 7)])


@pytest.mark.parametrize("error", [errno.EIO, errno.ENOSPC, errno.EBADF])
def test_a_failed_full_sync_is_not_retried(monkeypatch, calls, error):
    imitate_macos(monkeypatch, calls, error)
    with pytest.raises(OSError, match=os.strerror(error)):
        sync_durably(7)
    assert calls == [("full", 7)]

"""A variant of `campaign` whose rounds combine ``reconfig`` with a kill.

    python -m tests.implementation.changing --rounds 40 --servers 5 --software ours FOLDER

Each round requests one incremental or bulk membership change and kills a server while it is in progress. Servers keep
their software. A removed server continues to follow, and restarts with a joiner's configuration.
"""

from __future__ import annotations

import sys
import time
from contextlib import suppress
from dataclasses import replace
from functools import cached_property

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from tests.implementation.campaign import TIMEOUT, Campaign, main
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import CONFIG_NODE, decode_configuration, encode_configuration
from zabcheck.model.configuration import Change, Configuration
from zabcheck.model.transaction import ZERO_ZXID

SETTINGS = (
    "reconfigEnabled=true",
    "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
)
SUPER = [("digest", "super:test")]
MIN_VOTERS = 3


class ReconfigCampaign(Campaign):
    """One chunk of reconfiguration rounds."""

    settings = (*Campaign.settings, *SETTINGS)

    @cached_property
    def _full_configuration(self) -> Configuration:
        return dynamic_files.read_configurations(self.ensemble.layout.home(1) / "zoo.cfg")[0]

    def _run_round(self) -> float:
        ensemble, random = self.ensemble, self._random
        ensemble.settle(TIMEOUT)
        client = KazooClient(ensemble.hosts, auth_data=SUPER)
        client.start(TIMEOUT)
        victim = random.choice(ensemble.layout.sids)
        with suppress(KazooException, KazooTimeoutError):
            old = decode_configuration(client.get(CONFIG_NODE)[0].decode())
            kind, new = self._pick_change(old)
            joining = ",".join(line for *_, line in set(new.lines) - set(old.lines))
            request_forms = (
                (joining, ",".join(map(str, old.sids - new.sids)), None),
                (None, None, ",".join(encode_configuration(new).splitlines()[:-1])),
            )
            result = client.reconfig_async(*random.choice(request_forms), from_config=-1)
            time.sleep(random.choice((0.002, 0.02, 0.5)) * random.random())
            ensemble.kill(victim)
            self.report.faults["kill -9"] += 1
            result.get(timeout=TIMEOUT)
            self.report.faults[kind] += 1
        self._start(victim)
        client.stop()
        client.close()
        return time.monotonic()

    def _pick_change(self, old: Configuration) -> tuple[str, Configuration]:
        """Return a random valid membership change as its kind and the resulting configuration."""
        while True:
            kind = self._random.choice(("add", "remove", "replace", "role"))
            new = Change(kind, *self._random.sample(self.ensemble.layout.sids, 2)).apply_to(old)
            if new and len(new.voters) >= MIN_VOTERS:
                lines = (
                    (sid, address, line.replace("participant", "observer") if sid in new.observers else line)
                    for sid, address, line in self._full_configuration.lines
                    if sid in new.sids
                )
                return kind, replace(new, lines=tuple(lines))

    def _start(self, sid: int) -> None:
        static = self.ensemble.layout.home(sid) / "zoo.cfg"
        if sid not in self.ensemble.pids and sid not in dynamic_files.read_configurations(static)[0].sids:
            for path, text in dynamic_files.render_committed_files(
                static, replace(self._full_configuration, version=ZERO_ZXID)
            ).items():
                path.write_text(text, encoding="latin-1")
        self.ensemble.start(sid)


if __name__ == "__main__":
    sys.exit(main(ReconfigCampaign))

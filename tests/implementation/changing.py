"""Rounds of ``reconfig`` and kills on an ensemble that clients use all the time; the rest is as in `campaign`.

    python -m tests.implementation.changing --rounds 40 --servers 5 --software ours FOLDER

Each round asks for one change, by joiners and leavers or as a whole list, and kills a server in the middle of it. Every
server keeps its software. One that is no member goes on following, and is started with a joiner's list.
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

from tests.implementation.campaign import PATIENCE, Campaign, main
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import CONFIG_NODE, decode_configuration, encode_configuration
from zabcheck.model.configuration import Change, Configuration
from zabcheck.model.transaction import ZERO_ZXID

SETTINGS = (
    "reconfigEnabled=true",
    "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
)
SUPER = [("digest", "super:test")]
FEWEST = 3
"""Voters that always remain."""


class Changing(Campaign):
    """One chunk of such rounds."""

    settings = (*Campaign.settings, *SETTINGS)

    @cached_property
    def _everybody(self) -> Configuration:
        return dynamic_files.read_configurations(self.ensemble.layout.home(1) / "zoo.cfg")[0]

    def _round(self) -> float:
        ensemble, random = self.ensemble, self._random
        ensemble.settle(PATIENCE)
        client = KazooClient(ensemble.hosts, auth_data=SUPER)
        client.start(PATIENCE)
        victim = random.choice(ensemble.layout.sids)
        with suppress(KazooException, KazooTimeoutError):
            old = decode_configuration(client.get(CONFIG_NODE)[0].decode())
            kind, new = self._change(old)
            joining = ",".join(line for *_, line in set(new.lines) - set(old.lines))
            ways = (
                (joining, ",".join(map(str, old.sids - new.sids)), None),
                (None, None, ",".join(encode_configuration(new).splitlines()[:-1])),
            )
            answer = client.reconfig_async(*random.choice(ways), from_config=-1)
            time.sleep(random.choice((0.002, 0.02, 0.5)) * random.random())
            ensemble.kill(victim)
            self.report.faults["kill -9"] += 1
            answer.get(timeout=PATIENCE)
            self.report.faults[kind] += 1
        self._start(victim)
        client.stop()
        client.close()
        return time.monotonic()

    def _change(self, old: Configuration) -> tuple[str, Configuration]:
        """Any change that makes sense, with its kind."""
        while True:
            kind = self._random.choice(("add", "remove", "replace", "role"))
            new = Change(kind, *self._random.sample(self.ensemble.layout.sids, 2)).apply_to(old)
            if new and len(new.voters) >= FEWEST:
                lines = (
                    (sid, at, line.replace("participant", "observer") if sid in new.observers else line)
                    for sid, at, line in self._everybody.lines
                    if sid in new.sids
                )
                return kind, replace(new, lines=tuple(lines))

    def _start(self, sid: int) -> None:
        static = self.ensemble.layout.home(sid) / "zoo.cfg"
        if sid not in self.ensemble.pids and sid not in dynamic_files.read_configurations(static)[0].sids:
            for path, text in dynamic_files.render_committed_files(
                static, replace(self._everybody, version=ZERO_ZXID)
            ).items():
                path.write_text(text, encoding="latin-1")
        self.ensemble.start(sid)


if __name__ == "__main__":
    sys.exit(main(Changing))

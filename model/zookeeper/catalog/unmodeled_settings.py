"""The settings of ZooKeeper that the model does not cover, with the guarantee that each can break."""

from collections.abc import Mapping
from typing import NamedTuple

from zabcheck.model.properties import GUARANTEE_LABELS


class UnmodeledSetting(NamedTuple):
    """A key of zoo.cfg, or a property of the JVM."""

    key: str
    value: str | None  # that enables it; ``None`` for any
    guarantee: str | None
    effect: str

    def __str__(self) -> str:
        setting = self.key if self.value is None else f"{self.key}={self.value}"
        risk = (
            f"can break {GUARANTEE_LABELS[self.guarantee]}" if self.guarantee else "breaks neither guarantee"
        )
        return f"{setting}, which {risk}: {self.effect}"


# ZooKeeper reads this only as a property of the JVM, so usually only a log or a probe shows it.
READ_ONLY_MODE = UnmodeledSetting(
    "readonlymode.enabled", "true", "P2", "a read-only server serves writes that are later discarded"
)
UNMODELED_SETTINGS = (
    UnmodeledSetting("forceSync", "no", "P1s", "a power loss removes acknowledged writes"),
    UnmodeledSetting(
        "snapshot.trust.empty", "true", "P1s", "a server that has lost its snapshots starts and may lead"
    ),
    UnmodeledSetting(
        "observerMasterPort", None, "P1s", "an observer of a follower misses a commit (ZOOKEEPER-5088)"
    ),
    READ_ONLY_MODE,
    UnmodeledSetting("syncEnabled", "false", None, "observers keep no transaction log"),
)


def find_unmodeled_settings(settings: Mapping[str, str]) -> tuple[UnmodeledSetting, ...]:
    """Return the unmodeled settings that a zoo.cfg enables."""
    found = (each for each in UNMODELED_SETTINGS if each.key in settings)
    return tuple(each for each in found if each.value in (None, settings[each.key].lower()))

"""Consistent pseudonyms for hosts, files, znodes, values, sessions and tracks.

Equal values get equal pseudonyms, and the relations that rules compare are preserved: a znode keeps its parent, and a
connection keeps its two directions.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable

from zabcheck.model.zookeeper.catalog.versions import RELEASE_NAMES
from zabcheck.traces.event import Hex
from zabcheck.traces.ingest.inputs import STANDARD_INPUT

# ZooKeeper's own file names.
STANDARD_FILE_PATTERN = re.compile(
    r"acceptedEpoch|currentEpoch(?:\.tmp)?|updatingEpoch|myid"
    r"|version-2(?:\.new-z[0-9a-f]{5}|\.old[0-9]{1,6})?"
    r"|zoo\.cfg(?:\.dynamic(?:\.next|\.[0-9a-f]{1,9})?)?"
)
# Elsewhere than in a data directory, the digits could be anything.
DATA_FILE_PATTERN = re.compile(r"(?:log|snapshot)\.[0-9a-f]{1,16}(?:\.(?:gz|snappy))?(?:\.tmp)?")
# A number is kept only as the index of a rotated log.
FILE_SUFFIX_PATTERN = re.compile(
    r"(?:\.(?:(?:log|out)(?:\.[0-9]{1,2})?|txt|md|itf\.json|jsonl?|pcapng|pcap|cfg|conf|properties|xml|html|svg"
    r"|tar|tgz|zip)(?:\.gz)?|\.gz)\Z"
)
# The position after a file name in a source location.
POSITION_SUFFIX_PATTERN = re.compile(
    r"(?::[0-9]{1,9}|, (?:frame|line|entry|state) [0-9]{1,9}| at byte [0-9]{1,12})\Z"
)
# A sequential znode: a name followed by the server's ten-digit counter.
SEQUENTIAL_NODE_PATTERN = re.compile(r"(.*?)(?<!-)(-*+\d{10})", re.DOTALL)
SYSTEM_ROOT = "/zookeeper"
# The children of `SYSTEM_ROOT` that exist in every ensemble.
SYSTEM_NODES = ("quota", "config")
# These hosts identify nobody, and advice depends on them.
LOCAL_HOSTS = ("localhost", "0.0.0.0")  # noqa: S104 - compared, not bound
# The host, Java's marker and the port. Without brackets, only an IPv6 address in full form can have a port.
ADDRESS_PATTERN = re.compile(
    r"([^:]*?|[^:]*\[.*\]|(?:[^:]+:){7}[^:]+|.*)(/<unresolved>)?(:[0-9]{1,5})?", re.DOTALL
)
RELEASE_PATTERN = re.compile(r"(3\.[0-9]{1,2})(\.[0-9]{1,2}(?![0-9]))?(-(?:SNAPSHOT|alpha|beta)\Z)?")
# The first component of the tracks that zabcheck's readers create, and the components that follow it.
TRACK_ROOT_PATTERN = re.compile(
    r"s[0-9]{1,3}|wire[0-9]{0,4}|recording|given|configurations|model|environment"
)
TRACK_NUMBER_PATTERN = re.compile(r"(?:copy|part)?[0-9]{1,7}|left|end")
# Rules select events by these last components.
TRACK_KINDS = ("log", "disk", "steps")
ENDPOINTS_PATTERN = re.compile(r"(.{1,255}):([0-9]{1,5})-(.{1,255}):([0-9]{1,5})")


class PseudonymTable:
    """The pseudonyms assigned so far. They are numbered by first use, so they reveal nothing about the originals."""

    def __init__(self) -> None:
        self._pseudonyms: defaultdict[str, dict[object, str]] = defaultdict(dict)
        self._counts = Counter[str]()
        self._known_paths: set[str] = set()
        self._data_files: set[str] = set()
        self._server_tracks: set[str] = set()
        self._redacted_files: dict[str, str] = {}
        self._redacted_tracks: dict[str, str] = {}

    def assign_pseudonym(self, kind: str, original: object) -> str:
        """Return the pseudonym for ``original``, allocating the next one (``host-1``, ``host-2``, ...) if it is new."""
        pseudonyms = self._pseudonyms[kind]
        if original not in pseudonyms:
            self._counts[kind] += 1
            pseudonyms[original] = f"{kind}-{self._counts[kind]}"
        return pseudonyms[original]

    def assign_ordinal(self, kind: str, original: object) -> int:
        """Return the number of the pseudonym for ``original``."""
        return int(self.assign_pseudonym(kind, original).rpartition("-")[2])

    def register_paths(self, paths: Iterable[str]) -> None:
        """Register files and folders, so that they get the same pseudonym in a message as in a location."""
        self._known_paths.update(paths)

    def register_data_files(self, paths: Iterable[str]) -> None:
        """Register the files of data directories, whose names contain zxids."""
        self._data_files.update(paths)

    def register_servers(self, sids: Iterable[int]) -> None:
        """Register server ids, so that the track names of large ones are kept."""
        self._server_tracks.update(f"s{sid}" for sid in sids)

    def redact_host(self, host: str) -> str:
        """Redact a host name or IP address. Both parts of Java's ``name/address`` form get the same pseudonym."""
        name, _, address = host.lower().rpartition("/")
        address = address.strip("[]")
        if address in LOCAL_HOSTS:
            return address
        if name:
            known = self._pseudonyms["host"]
            pseudonym = known.get(name) or self.assign_pseudonym("host", address)
            known.setdefault(name, pseudonym)
            known.setdefault(address, pseudonym)
        return self.assign_pseudonym("host", address)

    def redact_address(self, address: str) -> str:
        """Redact ``host`` or ``host:port``, keeping the port."""
        host, unresolved, port = ADDRESS_PATTERN.fullmatch(address).groups("")  # type: ignore[union-attr]
        return f"{self.redact_host(host)}{unresolved}{port}"

    def redact_file_path(self, name: str) -> str:
        """Redact a file or folder path, keeping ZooKeeper's standard file names and known suffixes."""
        if name not in self._redacted_files:
            self._redacted_files[name] = name if name in ("-", STANDARD_INPUT) else self._replace_path(name)
        return self._redacted_files[name]

    def _replace_path(self, name: str) -> str:
        path = name.replace("\\", "/").rstrip("/")
        folder, slash, base = path.rpartition("/")
        is_in_data_directory = name in self._data_files or folder.rpartition("/")[2] == "version-2"
        if STANDARD_FILE_PATTERN.fullmatch(base) or (
            is_in_data_directory and DATA_FILE_PATTERN.fullmatch(base)
        ):
            pseudonym = base
        elif suffix := FILE_SUFFIX_PATTERN.search(base):
            pseudonym = self.assign_pseudonym("file", path) + suffix[0]
        else:
            return self.assign_pseudonym("folder", path)
        return f"{self.assign_pseudonym('folder', folder)}/{pseudonym}" if slash else pseudonym

    def redact_snapshot_name(self, name: str) -> str:
        """Redact the name of a snapshot file, unless it is the standard one."""
        return name if DATA_FILE_PATTERN.fullmatch(name) else self.redact_file_path(name)

    def redact_location(self, at: str) -> str:
        """Redact the path in a source location such as ``/data/zk.log:626``, keeping the position."""
        match = None if at in self._known_paths else POSITION_SUFFIX_PATTERN.search(at)
        return self.redact_file_path(at[: match.start()]) + match[0] if match else self.redact_file_path(at)

    def redact_znode_path(self, path: str) -> str:
        """Redact each component of a znode path, except for ZooKeeper's own znodes."""
        parts = path.split("/")
        kept = 0
        if f"{path}/".startswith(f"{SYSTEM_ROOT}/"):
            kept = 3 if len(parts) > 2 and parts[2] in SYSTEM_NODES else 2
        return "/".join([*parts[:kept], *(part and self._redact_znode_name(part) for part in parts[kept:])])

    def _redact_znode_name(self, name: str) -> str:
        """Redact one path component. A counter is renumbered, because ten digits may also be a phone number."""
        if sequential := SEQUENTIAL_NODE_PATTERN.fullmatch(name):
            prefix, counter = sequential.groups()
            return f"{self.assign_pseudonym('path', prefix)}-{self.assign_ordinal('counter', counter):010}"
        return self.assign_pseudonym("path", name)

    def redact_session(self, session: Hex) -> Hex:
        """Replace a session id, which encodes a server's start time, with its ordinal number in the recording."""
        return Hex(self.assign_ordinal("session", int(session)))

    def redact_release(self, release: str) -> str:
        """Keep a ZooKeeper version, without any vendor suffix."""
        if release in RELEASE_NAMES:
            return release
        match = RELEASE_PATTERN.match(release)
        if match is None:
            return self.assign_pseudonym("release", release)
        return match[0] if match[2] or match[0] == release else f"{match[1]}.x"

    def redact_track(self, track: str) -> str:
        """Redact a track or connection name, keeping the structure on which rules depend."""
        if track not in self._redacted_tracks:
            self._redacted_tracks[track] = self._replace_track(track)
        return self._redacted_tracks[track]

    def _replace_track(self, track: str) -> str:
        root, *parts = track.split("/")
        if root == "client" and parts:
            return f"client/{self.assign_pseudonym('client', '/'.join(parts))}"
        is_standard = root in self._server_tracks or bool(TRACK_ROOT_PATTERN.fullmatch(root))
        redacted = (
            part
            if part in TRACK_KINDS or (is_standard and TRACK_NUMBER_PATTERN.fullmatch(part))
            else self._replace_track_component(part)
            for part in parts
        )
        return "/".join([root if is_standard else self.assign_pseudonym("track", root), *redacted])

    def _replace_track_component(self, part: str) -> str:
        """Replace a component. In ``a-b``, both ends get one hyphen, so that swapping halves reverses the track."""
        if match := ENDPOINTS_PATTERN.fullmatch(part):
            source, target = (
                self.assign_pseudonym("host", host.lower().strip("[]")) for host in match.group(1, 3)
            )
            return f"{source}:{match[2]}-{target}:{match[4]}"
        pieces = part.split("-")
        middle, is_odd = divmod(len(pieces), 2)
        ends = [pieces] if is_odd else [pieces[:middle], pieces[middle:]]
        return "-".join(self.assign_pseudonym("track", "-".join(end)) for end in ends)

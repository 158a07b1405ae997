"""The requests that the clients send: writes that must survive, and conflicting operations on a few shared znodes."""

from itertools import count

from tests.simulation.clients import Client
from tests.simulation.messages import (
    CHILDREN,
    CONTAINER,
    EPHEMERAL,
    PERSISTENT,
    RECURSIVE,
    SEQUENTIAL,
    WRITES,
    Request,
)
from tests.simulation.specification import ADMIN, READ, USER
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE
from zabcheck.formats.jute import Acl
from zabcheck.implementation.clients.opcodes import OpCode

KEPT = "/kept"
"""Its children have unique names, and are never changed or deleted."""
REGISTER, QUEUE, GUARDED = "/register", "/queue", "/guarded"
BOX = "/box"
"""A container."""
SHARED = ("/queue/a", "/queue/a", "/queue/a/b", "/queue/c")
ALL_PATHS = (REGISTER, REGISTER, QUEUE, GUARDED, *SHARED)
# Everyone keeps ADMIN: ZooKeeper checks writes against an ACL only once it is applied, which depends on timing.
RESTRICTED = [(Acl(31, "digest", USER), Acl(others, "world", "anyone")) for others in (ADMIN, ADMIN | READ)]


class Workload:
    """Draws requests. ``on_kept`` is called with the path of each acknowledged child of `KEPT`."""

    def __init__(self, random, on_kept):
        self.random, self.clients, self._on_kept = random, [], on_kept
        self._serials, self._versions = count(), {}
        self._has_parents = False

    def add_client(self, name, servers):
        self.clients.append(Client(name, servers, self, len(self.clients)))
        return self.clients[-1]

    def on_connected(self, client):
        if not self._has_parents:
            parts = tuple(Request(OpCode.CREATE, path) for path in (KEPT, REGISTER, QUEUE, GUARDED))
            client.send(Request(OpCode.MULTI, parts=parts))
        op, lists = self.random.choice(
            ((OpCode.SET_WATCHES, 3), (OpCode.SET_WATCHES, 3), (OpCode.SET_WATCHES_2, 5))
        )
        watches = tuple(
            self.random.sample(ALL_PATHS[1:4] + SHARED[2:], self.random.randint(0, 2)) for _ in range(lists)
        )
        client.send(Request(op, version=client.last_zxid, parts=watches))
        self.send_burst(client, self.random.randint(0, 2))

    def on_reply(self, operation):
        request, result = operation.request, operation.result
        if request.op is OpCode.MULTI:
            self._has_parents = True
        if hasattr(result, "version"):
            self._versions[request.path] = result.version
        if request.op is OpCode.CREATE and request.path.startswith(KEPT) and result == request.path:
            self._on_kept(request.path)
        if request.op in WRITES and self.random.random() < 0.4:  # as if it told another client of its write
            self.random.choice(self.clients).send(Request(OpCode.SYNC, "/"))

    def send_burst(self, client, size):
        for _ in range(size):
            client.send(self._draw_write() if self.random.random() < 0.6 else self._draw_read())

    def send_conflicts(self, path):
        """Let each client create, change or delete one znode, all at once."""
        for client in self.random.sample(self.clients, len(self.clients)):
            for op in self.random.choices((OpCode.CREATE, OpCode.DELETE, OpCode.SET_DATA), (3, 2, 1), k=2):
                flags = self.random.choice((0, EPHEMERAL, EPHEMERAL))
                client.send(Request(op, path, self._draw_value(), flags=flags))

    def make_kept_write(self):
        return Request(OpCode.CREATE, f"{KEPT}/{next(self._serials):04}", self._draw_value())

    def _draw_value(self):
        """Return a unique value. Some span several sectors, so that a power loss can tear their records."""
        return f"v{next(self._serials)}".encode().ljust(self.random.choice((0, 0, 0, 700)), b".")

    def _draw_read(self):
        choice = self.random.choice
        match self.random.randrange(12):
            case 0:
                return Request(
                    OpCode.ADD_WATCH, choice((QUEUE, *ALL_PATHS)), flags=choice((PERSISTENT, RECURSIVE))
                )
            case 1:
                return Request(
                    OpCode.REMOVE_WATCHES, choice(ALL_PATHS), flags=self.random.randint(CHILDREN, RECURSIVE)
                )
            case 2:
                return Request(choice((OpCode.GET_ACL, OpCode.GET_EPHEMERALS)), choice(ALL_PATHS))
        op = choice((OpCode.EXISTS, OpCode.GET_DATA, choice((OpCode.GET_CHILDREN, OpCode.GET_CHILDREN_2))))
        return Request(op, choice(ALL_PATHS), watch=choice((True, True, False)))

    def _draw_write(self):
        choice = self.random.choice
        match self.random.randrange(14):
            case 0 | 1 | 2:
                return self.make_kept_write()
            case 3:
                acl = choice((OPEN_ACL_UNSAFE, *RESTRICTED))
                return Request(OpCode.SET_ACL, GUARDED, acl=acl, version=choice((-1, -1, 0, 1)))
            case 4 | 5:
                parts = [self._draw_change(is_part=True) for _ in range(self.random.randint(2, 3))]
                return Request(OpCode.MULTI, parts=tuple(parts))
            case 6:
                return Request(OpCode.CREATE_CONTAINER, BOX, flags=CONTAINER)
            case 7:
                return Request(
                    choice((OpCode.CREATE_2, OpCode.DELETE)), f"{BOX}/a", flags=choice((0, EPHEMERAL))
                )
        return self._draw_change()

    def _draw_change(self, *, is_part=False):
        choice = self.random.choice
        path = choice((REGISTER, REGISTER, QUEUE, *SHARED[1:]))
        version = choice((-1, self._versions.get(path, 0)))
        match self.random.randrange(7 + is_part):
            case 0:
                flags = choice((SEQUENTIAL, SEQUENTIAL | EPHEMERAL))
                return Request(OpCode.CREATE, f"{QUEUE}/n", self._draw_value(), flags=flags)
            case 1 | 2:
                acl, flags = choice((OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, *RESTRICTED)), choice((0, EPHEMERAL))
                return Request(OpCode.CREATE, choice(SHARED), self._draw_value(), flags=flags, acl=acl)
            case 3 | 4:
                return Request(OpCode.DELETE, choice(SHARED), version=choice((-1, -1, 0, 1)))
            case 5 | 6:
                return Request(OpCode.SET_DATA, path, self._draw_value(), version)
        return Request(OpCode.CHECK, path, version=version)

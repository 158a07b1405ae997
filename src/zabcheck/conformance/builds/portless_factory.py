"""Generates a ``ServerCnxnFactory`` with which a standalone server starts, opens no port, and exits.

ZooKeeper loads its data only from the factory of a client port, and both of its own factories bind that port first.
A JRE has no compiler, so this module writes the class file (JVM specification, chapter 4) for::

    public class PortlessCnxnFactory extends ServerCnxnFactory {
        public void configure(...) {}

        public void startup(ZooKeeperServer server) {
            server.startdata();
            server.startup();
            System.exit(STARTED_STATUS);
        }
    }

The other methods stay abstract, so a build that calls one fails with ``AbstractMethodError``.
"""

import struct
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

FACTORY_CLASS = "PortlessCnxnFactory"
# The JVM's exit status once the server has started. It is none of ZooKeeper's or Java's own.
STARTED_STATUS = 100

SUPERCLASS = "org/apache/zookeeper/server/ServerCnxnFactory"
SERVER_CLASS = "org/apache/zookeeper/server/ZooKeeperServer"
# The parameters of ``configure`` after the address: in 3.5.0, in the later 3.5 releases, and since 3.6.0.
CONFIGURE_PARAMETERS = ("I", "IZ", "IIZ")

MAGIC, JAVA_6 = 0xCAFEBABE, 50
PUBLIC, SUPER = 0x01, 0x20
# Tags of constants.
UTF8, CLASS, METHOD, NAME_AND_TYPE = 1, 7, 10, 12
# Opcodes.
BIPUSH, ALOAD_0, ALOAD_1, RETURN = b"\x10", b"\x2a", b"\x2b", b"\xb1"
INVOKEVIRTUAL, INVOKESPECIAL, INVOKESTATIC = b"\xb6", b"\xb7", b"\xb8"
# These suffice for every method.
MAX_STACK, MAX_LOCALS = 1, 5


class ConstantPool:
    """The constants of a class file. Each method returns the encoded index of the new constant."""

    def __init__(self) -> None:
        self.entries: list[bytes] = []

    def add(self, tag: int, body: bytes) -> bytes:
        self.entries.append(bytes([tag]) + body)
        return struct.pack(">H", len(self.entries))

    def add_text(self, text: str) -> bytes:
        return self.add(UTF8, struct.pack(">H", len(text)) + text.encode("ascii"))

    def add_class(self, name: str) -> bytes:
        return self.add(CLASS, self.add_text(name))

    def add_method(self, owner: str, name: str, descriptor: str = "()V") -> bytes:
        name_and_type = self.add(NAME_AND_TYPE, self.add_text(name) + self.add_text(descriptor))
        return self.add(METHOD, self.add_class(owner) + name_and_type)


def write_factory(folder: Path) -> None:
    """Write the class file to ``folder``, which must be on the server's class path."""
    pool = ConstantPool()
    constructor = [ALOAD_0, INVOKESPECIAL + pool.add_method(SUPERCLASS, "<init>")]
    startup = [
        ALOAD_1,
        INVOKEVIRTUAL + pool.add_method(SERVER_CLASS, "startdata"),
        ALOAD_1,
        INVOKEVIRTUAL + pool.add_method(SERVER_CLASS, "startup"),
        BIPUSH + bytes([STARTED_STATUS]),
        INVOKESTATIC + pool.add_method("java/lang/System", "exit", "(I)V"),
    ]
    methods = [
        _encode_method(pool, "<init>", "", constructor),
        _encode_method(pool, "startup", f"L{SERVER_CLASS};", startup),
        *(
            _encode_method(pool, "configure", f"Ljava/net/InetSocketAddress;{parameters}", [])
            for parameters in CONFIGURE_PARAMETERS
        ),
    ]
    names = pool.add_class(FACTORY_CLASS) + pool.add_class(SUPERCLASS)
    parts = [
        struct.pack(">IHHH", MAGIC, 0, JAVA_6, len(pool.entries) + 1),
        *pool.entries,
        struct.pack(">H4sHHH", PUBLIC | SUPER, names, 0, 0, len(methods)),  # no interfaces or fields
        *methods,
        struct.pack(">H", 0),  # no attributes
    ]
    (folder / f"{FACTORY_CLASS}.class").write_bytes(b"".join(parts))


def _encode_method(pool: ConstantPool, name: str, parameters: str, instructions: list[bytes]) -> bytes:
    """Encode a public void method, whose only attribute is its code."""
    code = b"".join([*instructions, RETURN])
    no_handlers_or_attributes = struct.pack(">HH", 0, 0)
    attribute = struct.pack(">HHI", MAX_STACK, MAX_LOCALS, len(code)) + code + no_handlers_or_attributes
    signature = pool.add_text(name) + pool.add_text(f"({parameters})V")
    return struct.pack(">H4sH2sI", PUBLIC, signature, 1, pool.add_text("Code"), len(attribute)) + attribute

"""Translates kazoo's requests to the model's, and the model's answers to kazoo's results."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from kazoo import exceptions
from kazoo.protocol import serialization as wire
from kazoo.security import ACL, Id

from zabcheck.checker import Answer
from zabcheck.model.recipes import znodes
from zabcheck.model.recipes.requests import Exists, Multi, Sync
from zabcheck.testing.kazoo.children import ChildList
from zabcheck.testing.kazoo.scheduler import UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.stamps import mark_data
from zabcheck.testing.kazoo.stat import build_stat, decode_data, encode_data

KAZOO_ERRORS = {
    "NoNode": exceptions.NoNodeError,
    "NodeExists": exceptions.NodeExistsError,
    "BadVersion": exceptions.BadVersionError,
    "NotEmpty": exceptions.NotEmptyError,
    "NoChildrenForEphemerals": exceptions.NoChildrenForEphemeralsError,
    "NoAuth": exceptions.NoAuthError,
    "InvalidACL": exceptions.InvalidACLError,
    "BadArguments": exceptions.BadArgumentsError,
}

# A model request, and the function that converts the model's answer to kazoo's result.
Translation = tuple[Any, "Callable[[Any], Any]"]

# The default of jute.maxbuffer. A server closes the connection on a longer request.
MAX_REQUEST_BYTES = 0xFFFFF

# PathUtils.validatePath, which sees a character beyond U+FFFF as two surrogates.
_INVALID_PATH_CHARACTER = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\uf8ff\ufff0-\U0010ffff]")


@dataclass(frozen=True)
class Caller:
    """The session that sends a request."""

    session_id: int = 0
    identities: frozenset[znodes.Identity] = frozenset()
    has_external_identity: bool = False
    """True if SASL or a TLS certificate may give the session an identity that depends on the server's settings."""


def translate_request(request: Any, caller: Caller = Caller()) -> Translation:
    """Return the model's request for a kazoo request, and the converter for its answer."""
    who = caller.identities
    match request:
        case wire.Create() | wire.Create2():
            return _translate_create(request, caller)
        case wire.Delete(path=path, version=version):
            return znodes.DeleteZnode(_to_model_path(path), version, who), lambda _: True
        case wire.SetData(path=path, data=content, version=version):
            return znodes.SetZnodeData(
                _to_model_path(path), decode_data(content), version, who
            ), _convert_stat
        case wire.CheckVersion(path=path, version=version):
            return znodes.CheckZnode(_to_model_path(path), version, who), lambda _: True
        case wire.Sync(path=path):
            return Sync(), lambda _: path
        case wire.Exists(path=path, watcher=watcher):
            return Exists(_to_model_path(path), bool(watcher)), partial(_convert_exists, who)
        case wire.GetData(path=path, watcher=watcher):
            return znodes.GetZnode(_to_model_path(path), bool(watcher), who), _convert_data
        case wire.GetChildren(path=path, watcher=watcher) | wire.GetChildren2(path=path, watcher=watcher):
            with_stat = isinstance(request, wire.GetChildren2)
            listing = znodes.ListZnode(_to_model_path(path), bool(watcher), who, with_stat)
            return listing, partial(_convert_children, path)
        case wire.GetACL(path=path):
            return znodes.GetAcl(_to_model_path(path), identities=who), partial(_convert_acl, who)
        case wire.SetACL(path=path, acls=acl, version=version):
            return znodes.SetAcl(
                _to_model_path(path), _to_model_acl(acl, caller), version, who
            ), _convert_stat
        case wire.Auth():
            return znodes.Authenticate(""), lambda _: True
        case wire.Close():
            return znodes.CloseSession(), lambda _: True
        case wire.Transaction(operations=operations):
            parts = [translate_request(operation, caller) for operation in operations]
            return Multi(tuple(part for part, _ in parts)), partial(_convert_multi_results, parts)
    raise UnexplorableCode(
        f"the request {type(request).__name__} is not modeled", "remove the call from the checked code"
    )


def _translate_create(request: Any, caller: Caller) -> Translation:
    if not 0 <= request.flags < 4:
        raise UnexplorableCode(
            f"container and TTL znodes are not modeled (create {request.path} with flags {request.flags})",
            "create a persistent or ephemeral znode instead",
        )
    ephemeral, sequential = bool(request.flags & 1), bool(request.flags & 2)
    with_stat = isinstance(request, wire.Create2)
    create = znodes.CreateZnode(
        _to_model_path(request.path + "0")[:-1] if sequential else _to_model_path(request.path),
        decode_data(request.data),
        ephemeral,
        sequential,
        caller.identities,
        _to_model_acl(request.acl, caller),
        caller.session_id if ephemeral else 0,
        with_stat,
    )
    if with_stat:
        return create, lambda answer: (answer.value.path, build_stat(answer.value))
    return create, lambda answer: answer.value


def require_valid_size(request: Any) -> None:
    """Serialize a request, as kazoo would, and refuse one that a server would not read."""
    try:
        size = len(request.serialize()) + 8  # with the xid and the type
    except Exception as error:  # noqa: BLE001 - any error ends kazoo's connection thread
        raise UnexplorableCode(
            f"kazoo cannot serialize this {type(request).__name__} request: {error}", "correct its arguments"
        ) from None
    if size > MAX_REQUEST_BYTES:
        raise UnexplorableCode(
            f"a request of {size:,} bytes exceeds the default jute.maxbuffer, so a server would drop the connection",
            "store less data in one request",
        )


def _to_model_path(path: str) -> str:
    """Convert a kazoo path to the model's form, in which the root is the empty string."""
    if _INVALID_PATH_CHARACTER.search(path):
        raise UnexplorableCode(
            f"the path {path!a} contains a character that ZooKeeper rejects", "encode the name of the znode"
        )
    if f"{path}/".startswith("/zookeeper/"):
        raise UnexplorableCode(
            f"{path} belongs to the server and is not modeled", "skip /zookeeper in the checked code"
        )
    return "" if path == "/" else path


def _to_model_acl(acl: list[ACL], caller: Caller) -> znodes.Acl:
    for entry in acl:
        scheme = entry.id.scheme
        if scheme not in ("world", "digest", "auth") or (scheme == "auth" and caller.has_external_identity):
            raise UnexplorableCode(
                f"an ACL with the scheme '{scheme}' depends on the deployment and is not modeled",
                "use the schemes world and digest, or auth with digest credentials only",
            )
    return tuple((int(entry.perms), (entry.id.scheme, entry.id.id or "")) for entry in acl)


def _convert_stat(answer: Answer) -> Any:
    return build_stat(answer.value)


def _convert_data(answer: Answer) -> Any:
    return mark_data(encode_data(answer.value)), build_stat(answer.value)


def _convert_exists(identities: frozenset[znodes.Identity], answer: Answer) -> Any:
    """Return the ``Stat``, ``None`` or an error. Only recent releases check the ACL (ZOOKEEPER-2590)."""
    if answer.value is None:
        return None
    if not znodes.to_znode(answer.value).permits(znodes.READ, identities):
        options = {0: "ignores ACLs", 1: "needs the READ permission"}
        if get_scheduler().choose_setting("in this ZooKeeper release, exists()", options):
            return exceptions.NoAuthError()
    return build_stat(answer.value)


def _convert_children(path: str, answer: Answer) -> Any:
    listing = answer.value if isinstance(answer.value, znodes.Listing) else None
    names = [
        str(child).rpartition("/")[2] for child in (listing.children if listing else answer.value) if child
    ]
    result = ChildList(sorted([*names, "zookeeper"] if path == "/" else names), path)
    return (result, build_stat(listing.node)) if listing else result


def _convert_acl(identities: frozenset[znodes.Identity], answer: Answer) -> Any:
    """Return the ACL and the ``Stat``. A server hides password hashes from a client without the ADMIN permission."""
    node = answer.value
    hide = not node.permits(znodes.ADMIN, identities)
    acl = [
        ACL(bits, Id(scheme, f"{name.partition(':')[0]}:x" if hide and scheme == "digest" else name))
        for bits, (scheme, name) in node.acl
    ]
    return acl, build_stat(node)


def _convert_multi_results(parts: list[Translation], answer: Answer) -> list[Any]:
    """Return a transaction's results; if it was rejected, one error per operation, as in ``MultiResponse``."""
    if not answer.error:
        return [reply(Answer(value)) for value, (_, reply) in zip(answer.value, parts, strict=True)]
    failed = answer.value or 0
    return [
        exceptions.RolledBackError()
        if index < failed
        else KAZOO_ERRORS[answer.error]()
        if index == failed
        else exceptions.RuntimeInconsistency()
        for index in range(len(parts))
    ]

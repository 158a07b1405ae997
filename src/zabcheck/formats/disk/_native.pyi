# The C extension for transaction logs and snapshots. csrc/disk.h defines the terms; csrc/module.c implements this.

# Return the position after the run that starts at `position`, and the last two fields of its `RecordBlock`.
def scan_records(buffer: bytes, position: int, max_count: int, /) -> tuple[int, bytes, bytes]: ...

# Return the position of the end, or of the first node that is `/zookeeper/config`, malformed or incomplete, that was
# created after `zxid`, or whose key is not in `acl_keys`. Those are encoded, sorted and joined.
def skip_nodes(buffer: bytes, position: int, zxid: int = ..., acl_keys: bytes = ..., /) -> int: ...

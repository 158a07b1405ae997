"""The optional C extension, which reads ordinary records and znodes in bulk. ``csrc/disk.h`` gives its contract."""

__all__ = ["IS_AVAILABLE", "scan_records", "skip_nodes"]

try:
    from zabcheck.formats.disk._native import scan_records, skip_nodes
except ImportError:
    IS_AVAILABLE = False
else:
    IS_AVAILABLE = True
    # Freeing a block of this size makes glibc keep the readers' 1 MiB buffers for reuse. Otherwise it returns each to
    # the kernel, and the page faults cost as much as the checksums.
    bytes(2**22)

"""The warning for an interpreter on which a check of kazoo code cannot merge equal states. It does not need kazoo."""


def describe_missing_merging(scope_module: str) -> str:
    """Return a warning if the module is that of kazoo code's scope, and this interpreter cannot merge its states."""
    if not scope_module.startswith("zabcheck.testing.kazoo."):
        return ""
    from zabcheck.testing.kazoo.frame_stack import CAN_READ_FRAMES, READABLE_INTERPRETERS  # noqa: PLC0415 - loads kazoo

    if CAN_READ_FRAMES:
        return ""
    return f"state merging is off, so the search of a polling loop does not end; use {READABLE_INTERPRETERS}"

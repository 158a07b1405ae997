"""Validates the signatures of the functions that accompany a kazoo client function."""

import inspect
from annotationlib import Format

from zabcheck.checker import ContractError
from zabcheck.checker.errors import locate_function


def require_hook_signatures(before: object, after: object) -> None:
    """Raise `ContractError` if ``before`` or ``after`` is a function that cannot take its arguments."""
    for function, parameters in ((before, ("client",)), (after, ("client", "results"))):
        if not inspect.isfunction(function):
            continue
        try:
            inspect.signature(function, annotation_format=Format.FORWARDREF).bind(*parameters)
        except TypeError:
            raise ContractError(
                f"'{function.__name__}' has the wrong parameters",
                where=locate_function(function),
                remedy=f"define it as {function.__name__}({', '.join(parameters)})",
            ) from None

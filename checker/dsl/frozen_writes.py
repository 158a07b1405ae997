"""Rejects ``object.__setattr__`` on a value of the state, which would change every state that shares the value.

Such a call cannot be intercepted, so the check reads the function's source. It does not follow calls.
"""

import ast
import inspect
import textwrap
from typing import Any

from zabcheck.checker.errors import ContractError


def require_no_frozen_write(function: Any, label: str) -> None:
    """Raise `ContractError` if ``function`` calls ``object.__setattr__`` on a part of its first argument."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    if code is None or not code.co_argcount or "__setattr__" not in code.co_names:
        return
    try:
        lines, first_line = inspect.getsourcelines(code)
        tree = ast.parse(textwrap.dedent("".join(lines)))
    except OSError, SyntaxError:
        return
    aliases = {code.co_varnames[0]}
    nodes = [node for node in ast.walk(tree) if isinstance(node, (ast.Assign, ast.Call))]
    for node in sorted(nodes, key=lambda node: (node.lineno, node.col_offset)):
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=value):
                aliases = aliases | {name} if _find_root(value) in aliases else aliases - {name}
            case ast.Call(func=called, args=[target, *_]) if (
                ast.unparse(called) == "object.__setattr__" and _find_root(target) in aliases
            ):
                raise ContractError(
                    f"{label} calls object.__setattr__ on a value of the state, which other states share",
                    where=f"{code.co_filename}:{first_line + node.lineno - 1}",
                    remedy="assign dataclasses.replace(value, field=...) to the state's field",
                )


def _find_root(node: ast.expr) -> str | None:
    """Return the variable that a chain of attributes and subscripts starts with."""
    while isinstance(node, (ast.Attribute, ast.Subscript)):
        node = node.value
    return node.id if isinstance(node, ast.Name) else None

"""Elements of a picture. Every text of a model or recording goes through here, and is escaped here."""

from __future__ import annotations

from xml.sax.saxutils import escape, quoteattr

from zabcheck.format_versions import EXPORT


def escape_text(content: str) -> str:
    """``content`` as it may stand between two tags."""
    return escape(content)


def render_element(tag: str, kind: str, content: str = "", **attributes: str | float) -> str:
    """An element of a class; ``content`` is XML already."""
    given = "".join(f' {name}="{value}"' for name, value in attributes.items())
    return f'<{tag} class="{kind}"{given}>{content}</{tag}>' if content else f'<{tag} class="{kind}"{given}/>'


def render_text(x: float, y: float, content: str, kind: str = "", *, anchor: str = "start") -> str:
    """A line of text; ``anchor`` says which part of it is at ``x``."""
    return f'<text class="{kind}" x="{x:g}" y="{y:g}" text-anchor="{anchor}">{escape_text(content)}</text>'


def render_svg_root(
    width: float, height: float, content: str, *, label: str = "", margin: int = 0, css_class: str = "diagram"
) -> str:
    """A picture; ``kind`` has its style. One without a label is hidden from those who do not see it."""
    role = f'role="img" aria-label={quoteattr(label)}' if label else 'aria-hidden="true"'
    wide, high = (round(side + 2 * margin, 1) for side in (width, height))
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="{css_class}" {role} width="{wide}" height="{high}" '
        f'viewBox="{-margin} {-margin} {wide} {high}" data-generator="{EXPORT.comment}">{content}</svg>\n'
    )

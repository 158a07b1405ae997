"""Builders for SVG elements."""

from xml.sax.saxutils import escape, quoteattr

from zabcheck.format_versions import EXPORT


def render_title(text: str) -> str:
    """Render an escaped ``<title>``, which a browser shows as the tooltip of its parent."""
    return f"<title>{escape(text)}</title>"


def render_element(tag: str, css_class: str, content: str = "", **attributes: str | float) -> str:
    """Render an element. ``content`` and the attribute values are inserted without escaping."""
    rendered = "".join(f' {name}="{value}"' for name, value in attributes.items())
    return (
        f'<{tag} class="{css_class}"{rendered}>{content}</{tag}>'
        if content
        else f'<{tag} class="{css_class}"{rendered}/>'
    )


def render_text(x: float, y: float, content: str, css_class: str = "", *, anchor: str = "start") -> str:
    """Render an escaped ``<text>`` element. ``anchor`` is the SVG ``text-anchor``."""
    return f'<text class="{css_class}" x="{x:g}" y="{y:g}" text-anchor="{anchor}">{escape(content)}</text>'


def render_svg_root(
    width: float,
    height: float,
    content: str,
    *,
    label: str = "",
    margin: int = 0,
    css_class: str = "diagram",
    role: str = "img",
) -> str:
    """Wrap ``content`` in an ``<svg>`` element. Without a ``label``, it is hidden from screen readers."""
    access = f'role="{role}" aria-label={quoteattr(label)}' if label else 'aria-hidden="true"'
    width, height = (round(side + 2 * margin, 1) for side in (width, height))
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="{css_class}" {access} width="{width}" height="{height}" '
        f'viewBox="{-margin} {-margin} {width} {height}" data-generator="{EXPORT.comment}">{content}</svg>\n'
    )

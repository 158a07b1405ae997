"""Collects the pages of the documentation site. `make docs` runs this script and then builds the site.

Pages keep their repository paths, so relative links work unchanged. Each linked source file gets a listing page.
"""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
ROOT_PATTERNS = ("*.md", "docs/**/*.md", "docs/site/*.css")
# A link or image whose target is a file in the repository.
LOCAL_LINK = re.compile(r"(\]\(|src=\")(?!\w+:|#)([^)#\s\"]+)")
# A table cell with the command that opens a walkthrough. `walkthroughs.py` writes its report for the site.
WALKTHROUGH_COMMAND = re.compile(r"`zabcheck explore ([\w-]+)` \|")
WALKTHROUGH_PAGE = ROOT / "docs/concepts.md"
# Files with these suffixes get a listing page. Other files are copied unchanged.
LANGUAGES = {
    ".py": "python",
    ".sh": "bash",
    ".json": "json",
    ".toml": "toml",
    ".yml": "yaml",
    "": "text",
}

# Listings are excluded from the search index, where they would outrank the manual.
LISTING_TEMPLATE = """---
search:
  exclude: true
---
# {path}

[Download]({path.name})

`````{language} linenums="1"
{text}`````
"""

# Modules whose docstrings become API pages, with each page's introduction.
API_MODULES = {
    "zabcheck": "`check` and `validate`, their options and their results",
    "zabcheck.checker": "The modeling API",
    "zabcheck.testing": "Support for tests and kazoo code",
    "zabcheck.implementation.local.ensemble": "A local ensemble with fault injection",
}
# The options of mkdocstrings for each of these modules that also defines internal names.
API_OPTIONS = {
    "zabcheck.implementation.local.ensemble": '{members: [LocalEnsemble], filters: ["!^_", "!^states?$"]}',
}


def write_pages(site: Path) -> None:
    """Replace the directory ``site`` with the pages and all files that they link to."""
    shutil.rmtree(site, ignore_errors=True)
    pending = [path for pattern in ROOT_PATTERNS for path in sorted(ROOT.glob(pattern))]
    seen = set(pending)
    while pending:
        path = pending.pop()
        destination = site / path.relative_to(ROOT)
        destination.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix == ".md":
            text = path.read_text(encoding="utf-8")
            linked = {(path.parent / target).resolve() for _, target in LOCAL_LINK.findall(text)}
            pending += linked - seen
            seen |= linked
            text = LOCAL_LINK.sub(_link_to_listing, text)
            if path == WALKTHROUGH_PAGE:
                text = WALKTHROUGH_COMMAND.sub(
                    r"`zabcheck explore \1`, or [play it here](walkthroughs/\1.html) |", text
                )
            destination.write_text(text, encoding="utf-8")
            continue
        shutil.copy(path, destination)
        if path.suffix in LANGUAGES:
            destination.with_name(f"{path.name}.md").write_text(_render_listing(path), encoding="utf-8")
    for module, introduction in API_MODULES.items():
        page = site / f"reference/{module}.md"
        page.parent.mkdir(exist_ok=True)
        options = f"    options: {API_OPTIONS[module]}\n" if module in API_OPTIONS else ""
        page.write_text(f"# {module}\n\n{introduction}.\n\n::: {module}\n{options}", encoding="utf-8")


def _link_to_listing(link: re.Match[str]) -> str:
    return f"{link[0]}.md" if Path(link[2]).suffix in LANGUAGES else link[0]


def _render_listing(path: Path) -> str:
    text = path.read_text(encoding="utf-8")
    return LISTING_TEMPLATE.format(path=path.relative_to(ROOT), language=LANGUAGES[path.suffix], text=text)


if __name__ == "__main__":
    write_pages(Path(sys.argv[1]))

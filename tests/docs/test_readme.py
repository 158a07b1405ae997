"""The README's figures, the list of dependencies, the links and the pictures are up to date."""

from __future__ import annotations

import re
import runpy
import tomllib
from itertools import chain
from pathlib import Path

import pytest

from zabcheck.checker import native_available
from zabcheck.cli.main import main
from zabcheck.model.zookeeper.catalog.bugs import BUGS, Harm, find_bug
from zabcheck.model.zookeeper.catalog.releases import list_known_bugs
from zabcheck.model.zookeeper.catalog.versions import NEWEST_RELEASE, version_key
from zabcheck.model.zookeeper.presets import suite

ROOT = Path(__file__).parents[2]
README = (ROOT / "README.md").read_text(encoding="utf-8")


def test_the_readme_is_short() -> None:
    assert len(README.split()) <= 900


def test_the_figures_are_those_of_the_benchmark_and_the_suite() -> None:
    page = (ROOT / "docs/speed.md").read_text(encoding="utf-8")
    section = page.partition("## Comparison with TLC")[2].partition("\n## ")[0]
    ratios = sorted(map(float, re.findall(r" s \| [\d.]+ s \| ([\d.]+)", section)))
    assert f"{ratios[0]:g} to {ratios[-1]:g} times as fast" in README
    assert f"{len(suite.SCOPES)} small searches" in README


def test_the_conformance_figure_is_that_of_the_accuracy_page() -> None:
    page = (ROOT / "docs/accuracy.md").read_text(encoding="utf-8")
    (figure,) = re.findall(r"confirm \d+ of the \d+ branches", README)
    assert figure in page


def test_the_finding_names_the_releases_of_the_catalog() -> None:
    releases = sorted(find_bug("trunc-of-committed").reproduced_on, key=version_key)
    assert f"unmodified servers from {releases[0]} to {releases[-1]}" in README


def test_the_numbers_of_losses_are_those_of_the_catalog() -> None:
    """tests/model/zookeeper/test_source_mutants.py requires that the suite finds each modeled loss."""
    losses = [bug for bug in list_known_bugs(NEWEST_RELEASE) if bug.harm is Harm.WRITE_LOST]
    modeled = [bug for bug in losses if bug in BUGS]
    assert (
        f"{len(losses)} bugs of {NEWEST_RELEASE} that lose a write, and the suite finds {len(modeled)} of"
        in README
    )


def test_every_dependency_has_its_reason() -> None:
    file = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    groups = chain(file["project"]["optional-dependencies"].values(), file["dependency-groups"].values())
    wanted = [*file["project"]["dependencies"], *chain(*groups)]
    names = {re.split(r"[=<>~\[; ]", item)[0] for item in wanted} - {"zabcheck"}
    table = (ROOT / "docs/development/releasing.md").read_text(encoding="utf-8")
    documented = {
        name
        for cell in re.findall(r"^\| ([a-z0-9, -]+) \|", table, re.MULTILINE)
        for name in cell.split(", ")
    }
    assert documented == names


def test_relative_links_resolve() -> None:
    for folder, text in (
        (ROOT, README),
        *((p.parent, p.read_text(encoding="utf-8")) for p in ROOT.glob("docs/**/*.md")),
    ):
        for target in re.findall(r"\]\((?!http)([^)#]+)", text):
            assert (folder / target).exists(), target


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="takes long without the core")
def test_the_picture_matches_the_export(tmp_path: Path, generated) -> None:
    exported = tmp_path / "lost-write.svg"
    search = runpy.run_path(str(ROOT / "scripts/verify.py"))["LOST_WRITE"].split()
    options = ["--release", NEWEST_RELEASE, "--property", "CommittedSurvives", "--workers", "1"]
    assert main([*search, *options, "--export", str(exported), "--no-cache"]) == 1
    generated("docs/lost-write.svg", exported.read_text(encoding="utf-8"))


WALKTHROUGHS = runpy.run_path(str(ROOT / "docs/site/walkthroughs.py"))


@pytest.mark.slow
@pytest.mark.parametrize("name", WALKTHROUGHS["PICTURES"])
def test_a_picture_is_the_state_of_its_walkthrough(name: str, generated) -> None:
    generated(f"docs/images/{name}", WALKTHROUGHS["draw_picture"](name))


@pytest.mark.slow
def test_the_site_links_every_walkthrough_to_its_report(tmp_path: Path) -> None:
    runpy.run_path(str(ROOT / "docs/site/pages.py"))["write_pages"](tmp_path)
    page = (tmp_path / "docs/concepts.md").read_text(encoding="utf-8")
    assert set(re.findall(r"\(walkthroughs/([\w-]+)\.html\)", page)) == set(WALKTHROUGHS["SCENARIOS"])

"""Draws the manual's pictures from the walkthroughs, and writes their playable reports for the site.

``python docs/site/walkthroughs.py FOLDER`` writes the reports. tests/docs/test_readme.py keeps the pictures current.
"""

from __future__ import annotations

import sys
from pathlib import Path

from zabcheck.checker import play
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.scenarios import SCENARIOS
from zabcheck.reports.diagram.ensemble_svg import render_ensemble_panels
from zabcheck.reports.diagram.page import render_page
from zabcheck.reports.html import build_scenario_page

# By file name in docs/images: a walkthrough, and the step before which its state is drawn.
PICTURES = {
    "zab-broadcast.svg": ("leader-dies-after-c2", "crash(3)"),
    "zab-election.svg": ("runtime-election", "process_notification(1, 3)"),
    "zab-diff.svg": ("leader-dies-after-c2", "learner_process_diff(2, 1)"),
    "zab-trunc.svg": ("leader-dies-after-c2", "learner_process_newleader(3, 1)"),
}


def draw_picture(name: str) -> str:
    """Return the SVG of one of the `PICTURES`."""
    walkthrough, step = PICTURES[name]
    result = play(model, SCENARIOS[walkthrough])
    return render_ensemble_panels([("", result.views[[each.name for each in result.steps].index(step)])])


def write_reports(folder: Path) -> None:
    """Write the HTML report of every walkthrough."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, script in SCENARIOS.items():
        (folder / f"{name}.html").write_bytes(render_page(build_scenario_page(play(model, script))))


if __name__ == "__main__":
    write_reports(Path(sys.argv[1]))

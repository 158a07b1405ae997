"""The manual's example of an edited handler applies to today's code."""

import inspect
import re
from pathlib import Path

from zabcheck.model.zookeeper.protocol.commit import process_ack

GUIDE = Path(__file__).parents[2] / "docs/guides/model-checking.md"


def test_the_guides_example_edits_a_line_of_the_handler():
    (removed,) = re.findall(r"```diff\n-(.*)", GUIDE.read_text(encoding="utf-8"))
    assert removed in inspect.getsource(process_ack).splitlines()

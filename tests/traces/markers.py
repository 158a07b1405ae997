"""Markers, which stand for user data in the tests of redaction."""

from __future__ import annotations

import json
import re
from urllib.parse import quote

# Lower case, upper case, a phone number, non-ASCII letters, and ordinary English words.
MARKERS = ("qzmarker", "QZMARKER", "2125550199", "žluťoučký", "orange garden")
# The forms in which user data occurs in messages and names.
MARKER_FORMS = (
    *("{0}", "/{0}/{0}", "./{0}/x.log", r"D:\{0}\{0}", "{0}.log.{0}", "log.{0}.txt", "x.log:{0}", "{0}:2181"),
    *("{0}.example.com/<unresolved>:2181", "{0}/10.0.0.1:2888", "CN={0}, O={0}", "{0}@{0}.com", "/locks/n-{0}"),
    *("org.apache.{0}.{0}Exception: {0}", "java.io.{0}Error", "java.net.UnknownHostException: {0}: {0}"),
    *("3.8.{0}", "x:{0}", "wire/{0}"),
    *("Connection refused ({0})", "{0}: Connection refused", "the {0} is missing", "s{0}/log", "client/{0}"),
    *("wire/1/{0}:1-{0}:2", "{0}/steps", "'{0}' and ({0})", "--{0}", "0x{0}{0}", "x at byte {0}{0}", "{0}\n{0}"),
)  # fmt: skip


def find_markers(text: str, marker: str) -> list[str]:
    """Return the context of each word of the marker in the text, in any case and in any escaped form."""
    forms = {
        form
        for word in marker.split()
        for form in (
            word,
            json.dumps(word)[1:-1],
            quote(word),
            word.encode("ascii", "xmlcharrefreplace").decode(),
        )
    }
    matches = re.finditer("|".join(map(re.escape, forms)), text, re.IGNORECASE)
    return [text[max(match.start() - 60, 0) : match.end() + 20] for match in matches]

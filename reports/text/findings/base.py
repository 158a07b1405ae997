"""The single-dispatch functions that render details, and the formatting that the renderers share."""

from collections.abc import Iterable
from functools import singledispatch

from zabcheck.model.formatting import join_with_and
from zabcheck.traces.results.details.anomalies import AnomalyDetail
from zabcheck.traces.results.details.doubts import Doubt
from zabcheck.traces.results.details.kinds import FindingDetail
from zabcheck.traces.results.finding import FindingText


@singledispatch
def describe_finding(detail: FindingDetail) -> FindingText:
    """Return the sentences for a finding, from the renderer registered for the class of ``detail``."""
    raise TypeError(f"no renderer for {type(detail).__name__}")


@singledispatch
def describe_anomaly(detail: AnomalyDetail) -> str:
    """Return the sentence for an anomaly, from the renderer registered for the class of ``detail``."""
    raise TypeError(f"no renderer for {type(detail).__name__}")


@singledispatch
def describe_doubt(doubt: Doubt) -> str:
    """Return why a finding is inconclusive, from the renderer registered for the class of ``doubt``."""
    raise TypeError(f"no renderer for {type(doubt).__name__}")


def format_sids(sids: Iterable[int]) -> str:
    """Format server ids as a set, such as ``{1, 2, 3}``."""
    return "{" + ", ".join(map(str, sorted(sids))) + "}"


def name_servers(sids: Iterable[int]) -> str:
    """Return ``no server``, ``server 1`` or ``servers 1, 2 and 3``."""
    ordered = sorted(sids)
    return f"server{'s' * (len(ordered) > 1)} {join_with_and(ordered)}" if ordered else "no server"

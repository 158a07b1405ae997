"""The incident timeline as labelled lines."""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.humanize import format_count, format_duration, join_with_and
from zabcheck.reports.text.sanitize import quote_spaces
from zabcheck.reports.text.servers import format_sid
from zabcheck.traces.results.disruption import CauseKind, DisruptionScope
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.symptoms import CLIENT_SYMPTOMS, ROUTINE_SYMPTOMS, SYMPTOMS, Impact, select_symptoms

if TYPE_CHECKING:
    from zabcheck.traces.event import SymptomName
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.timeline import (
        IncidentTimeline,
        LeaderlessInterval,
        SymptomSummary,
        WarningBurst,
    )

# Limits of the default summary.
MAX_EXPLAINED_SYMPTOMS = 2
MAX_QUOTED_ERRORS = 2
MAX_LISTED_DURATIONS = 5
# Summaries omit shorter intervals without a leader, such as those of a replay, whose clock is simulated.
MIN_DOWNTIME_SECONDS = 0.1
# The limit of ``--verbose`` on intervals and on symptoms. The JSON report has all of them.
MAX_VERBOSE_LINES = 30
# A busy ensemble logs these without any fault.
LOAD_SYMPTOMS = (*select_symptoms(Impact.STALL), "session expired")


def list_timeline_fields(
    timeline: IncidentTimeline | None,
    incident: Incident | None,
    *,
    verbose: bool = False,
    is_brief: bool = False,
) -> list[tuple[str, str]]:
    """Return the (label, text) pairs on leaderless intervals, warnings and clocks. Empty for uneventful logs.

    With ``is_brief``, the symptoms of load share one line, and expired sessions alone get none.
    """
    if timeline is None:
        return []
    if verbose:
        fields = [
            *_limit_lines(
                "Downtime", [_describe_interval(i, verbose=True) for i in timeline.intervals[::-1]]
            )[::-1],
            *_limit_lines(
                "Logged", [_describe_symptom([total], verbose=True) for total in timeline.symptoms]
            ),
        ]
    else:
        fields = [
            *_summarize_intervals(timeline, incident),
            *_summarize_symptoms(timeline, incident, is_brief=is_brief),
        ]
    if timeline.is_truncated:
        fields.append(
            ("Note", "the timeline omits the oldest part of the logs; the warning counts include it")
        )
    shows_times = bool(fields) or (incident is not None and bool(incident.since or incident.complaints))
    if shows_times and (clocks := describe_clocks(timeline, verbose=verbose)):
        fields.append(("Clocks", clocks))
    return fields


def _limit_lines(label: str, lines: Sequence[str]) -> list[tuple[str, str]]:
    fields = [(label, line) for line in lines[:MAX_VERBOSE_LINES]]
    if (omitted := len(lines) - MAX_VERBOSE_LINES) > 0:
        fields.append((label, f"{omitted} more not shown; `--json FILE` lists all"))
    return fields


# Intervals


def _list_past_intervals(timeline: IncidentTimeline) -> list[LeaderlessInterval]:
    """Return the interruptions that a summary reports. The headline reports an ongoing outage."""
    return [
        interval
        for interval in timeline.interruptions
        if not interval.is_ongoing
        and (interval.seconds >= MIN_DOWNTIME_SECONDS or interval.precision == "at least")
    ]


def find_leader_stops(timeline: IncidentTimeline, incident: Incident | None) -> set[tuple[float, int | None]]:
    """Return the start and the old leader of each reported interval that began when that leader stopped."""
    stops = {
        (item.start, sid)
        for item in (incident.disruptions if incident else ())
        if item.scope is DisruptionScope.ENSEMBLE
        for cause in item.causes
        if cause.kind is CauseKind.SERVER_STOPPED
        for sid in cause.servers
    }
    return {(each.start, each.old_leader) for each in _list_past_intervals(timeline)} & stops


def _summarize_intervals(timeline: IncidentTimeline, incident: Incident | None) -> Iterator[tuple[str, str]]:
    """Yield one line on the past interruptions: first those after a leader's stop, and then by precursor."""
    past, stops = _list_past_intervals(timeline), find_leader_stops(timeline, incident)
    stopped = [each for each in past if (each.start, each.old_leader) in stops]
    groups = {"after the leader stopped": stopped} if stopped else {}
    for interval in past:
        if (interval.start, interval.old_leader) not in stops:
            precursor = find_precursor(interval)
            key = f"after {_add_article(SYMPTOMS[precursor.symptom].noun)}" if precursor else ""
            groups.setdefault(key, []).append(interval)
    if stopped and stopped == past:
        yield "Downtime", _describe_leader_stops(stopped)
    elif len(past) == 1:
        yield "Downtime", _describe_interval(past[0])
    elif past:
        clauses = [
            f"{len(group)} {key or 'with no warning'} ({_list_durations(group)})"
            for key, group in groups.items()
        ]
        details = f" ({_list_durations(past)})" if [*groups] == [""] else f": {', '.join(clauses)}"
        period = format_period(past[0].start, past[-1].end)
        yield "Downtime", f"{len(past)} intervals without a leader, {period}{details}"


def _describe_leader_stops(intervals: Sequence[LeaderlessInterval]) -> str:
    last, longest = (
        intervals[-1],
        format_interval_length(max(intervals, key=lambda interval: interval.seconds)),
    )
    time = format_log_time(last.start)
    if len(intervals) > 1:
        return f"the leader stopped {len(intervals)} times, last at {time}; longest: {longest}"
    return f"leader {last.old_leader} stopped at {time}; no leader for {longest}"


def find_precursor(interval: LeaderlessInterval) -> WarningBurst | None:
    """Return the most severe warning that began before the interval and concerns more than single clients."""
    return next(
        (
            burst
            for burst in interval.warnings
            if burst.start <= interval.start and burst.symptom not in CLIENT_SYMPTOMS
        ),
        None,
    )


def _list_durations(intervals: Sequence[LeaderlessInterval]) -> str:
    if len(intervals) > MAX_LISTED_DURATIONS:
        return f"longest {format_interval_length(max(intervals, key=lambda interval: interval.seconds))}"
    return ", ".join(map(format_interval_length, intervals))


def format_interval_length(interval: LeaderlessInterval) -> str:
    """Return ``2.1 s`` or ``at least 3 min 5 s``."""
    if interval.precision == "at least" and interval.seconds < MIN_DOWNTIME_SECONDS:
        return "an unknown time"
    length = format_duration(interval.seconds)
    return length if interval.precision == "exact" else f"{interval.precision} {length}"


def describe_leader_change(interval: LeaderlessInterval) -> str:
    """Return ``leader 3, then leader 2 in epoch 5``, as far as the logs show either."""
    before = "startup" if interval.is_startup else f"leader {format_sid(interval.old_leader, 'unknown')}"
    if interval.is_ongoing:
        return f"{before}, then none until the logs end"
    epoch = "" if interval.epoch is None else f" in epoch {interval.epoch}"
    return f"{before}, then leader {format_sid(interval.new_leader, 'unknown')}{epoch}"


def _describe_interval(interval: LeaderlessInterval, *, verbose: bool = False) -> str:
    text = (
        f"no leader for {format_interval_length(interval)} from {format_log_time(interval.start)} "
        f"({describe_leader_change(interval)})"
    )
    if verbose:
        return f"{text}; {describe_bursts(interval.warnings)}" if interval.warnings else text
    precursor = find_precursor(interval)
    return f"{text}, after {describe_bursts([precursor])}" if precursor else text


def describe_bursts(bursts: Iterable[WarningBurst]) -> str:
    """Return one clause per symptom, such as ``3 slow fsyncs of up to 7.0 s on servers 1, 2 and 3``."""
    groups: dict[SymptomName, list[WarningBurst]] = {}
    for burst in bursts:
        groups.setdefault(burst.symptom, []).append(burst)
    return "; ".join(map(_count_occurrences, groups.values()))


# Symptoms


def _summarize_symptoms(
    timeline: IncidentTimeline, incident: Incident | None, *, is_brief: bool
) -> Iterator[tuple[str, str]]:
    """Yield lines on the known symptoms and the most frequent errors, without repeating the incident's quotes."""
    causes = (
        cause
        for item in (incident.disruptions if incident else ())
        if item.is_ongoing
        for cause in item.causes
    )
    decisive = [error for cause in causes for error in cause.errors if error.about != "warn"]
    quoted = {error.at for error in decisive}
    fatal = {error.at for error in decisive if error.about in ("start", "stop")}
    # Clients connect during every election. The lines with which a server gives up its election port add nothing.
    unbound = {error.server for error in decisive if error.about == "listen"}
    totals = [
        total
        for total in timeline.symptoms
        if total.at not in fatal
        and total.symptom not in ("not serving", *ROUTINE_SYMPTOMS)
        and not (total.symptom == "error" and total.server in unbound)
    ]
    is_stable = incident is not None and incident.leader is not None and not timeline.interruptions
    if (is_stable and all(total.is_routine for total in totals)) or (
        is_brief and all(total.symptom == "session expired" for total in totals)
    ):
        return
    known: dict[str, list[SymptomSummary]] = {}
    errors: dict[str, list[SymptomSummary]] = {}
    for total in totals:
        if total.symptom == "error":
            errors.setdefault(total.text, []).append(total)
        else:
            known.setdefault(total.symptom, []).append(total)
    ranked = sorted(errors.values(), key=lambda group: -sum(total.count for total in group))
    if is_brief and len(known) + len(errors) > 1 and known.keys() <= {*LOAD_SYMPTOMS}:
        yield "Logged", _count_symptoms([*known.values()], ranked)
        return
    if len(known) > MAX_EXPLAINED_SYMPTOMS or any(
        total.at in quoted for group in known.values() for total in group
    ):
        yield "Logged", "; ".join(map(_count_occurrences, known.values()))
    else:
        yield from (("Logged", _describe_symptom(group)) for group in known.values())
    lines = [_describe_symptom(group) for group in ranked[:MAX_QUOTED_ERRORS]]
    if omitted := sum(total.count for group in ranked[MAX_QUOTED_ERRORS:] for total in group):
        lines[-1] += f"; `--verbose` lists {format_count(omitted, 'more error')}"
    yield from (("Logged", line) for line in lines)


def _count_symptoms(
    known: Sequence[Sequence[SymptomSummary]], errors: Sequence[Sequence[SymptomSummary]]
) -> str:
    """Return the count of each symptom, and quote the first of the other ``errors``."""
    clauses = [*map(_count_with_duration, known)]
    if errors:
        count = _count_with_duration([total for group in errors for total in group])
        clauses.append(f"{count}{', such as' * (len(errors) > 1)}: {explain_symptom(errors[0][0])}")
    return "; ".join(clauses)


def _count_occurrences(group: Sequence[SymptomSummary] | Sequence[WarningBurst]) -> str:
    """Return the count, the longest duration and the servers of one symptom."""
    return f"{_count_with_duration(group)} on {format_servers({item.server for item in group})}"


def _count_with_duration(group: Sequence[SymptomSummary] | Sequence[WarningBurst]) -> str:
    count, symptom = sum(item.count for item in group), group[0].symptom
    text = format_count(count, "error" if symptom == "error" else SYMPTOMS[symptom].noun)
    if longest := max(item.max_milliseconds or 0 for item in group):
        text += f" of {'up to ' * (count > 1)}{format_duration(longest / 1000)}"
    return text


def _describe_symptom(group: Sequence[SymptomSummary], *, verbose: bool = False) -> str:
    """Describe one symptom. Times are given for a single server only, since clocks may differ."""
    first, text = group[0], _count_occurrences(group)
    if len(group) == 1 and (period := format_period(first.first, first.last)):
        text += f", {period}"
    text += f": {explain_symptom(first)}"
    return f"{text} ({first.at})" if verbose and first.at else text


def explain_symptom(total: SymptomSummary) -> str:
    """Return the meaning of a symptom, or else quote its cause."""
    return SYMPTOMS[total.symptom].explanation or quote_spaces(total.text) or "various causes"


# Shared formatting


def format_servers(sids: Iterable[int]) -> str:
    """Return ``servers 1 and 2``. The id 0 stands for a server whose id is unknown."""
    ordered = sorted(sids)
    return "the server" if ordered == [0] else f"server{'s' * (len(ordered) > 1)} {join_with_and(ordered)}"


def format_period(start: float | None, end: float | None) -> str:
    """Return ``2026-01-02 03:04:05 to 03:05:00``, or one time if both are equal. Empty without timestamps."""
    first, last = format_log_time(start), format_log_time(end)
    if first == last or not (first and last):
        return first or last
    return f"{first} to {last.removeprefix(first.rpartition(' ')[0]).lstrip()}"


def _add_article(noun: str) -> str:
    return f"{'an' if noun[0] in 'aeiou' else 'a'} {noun.removeprefix('other ')}"


def describe_clocks(timeline: IncidentTimeline, *, verbose: bool = False) -> str:
    """Name the reference clock and the offsets of the others. Empty if nothing suggests that the clocks differ."""
    clauses = [
        f"server {clock.server} logs {format_duration(abs(clock.offset))} {'later' if clock.offset > 0 else 'earlier'}"
        for clock in timeline.clocks
        if clock.offset
    ]
    unaligned = [clock.server for clock in timeline.clocks if clock.offset is None]
    is_suspect = any(clock.offset is None and not clock.overlaps_reference for clock in timeline.clocks)
    if unaligned and (clauses or is_suspect or verbose):
        clauses.append(f"times of {format_servers(unaligned)} are as logged, with an unknown offset")
    return f"times are on the clock of server {timeline.reference}; {'; '.join(clauses)}" if clauses else ""

"""The exports of CloudWatch, Grafana and Splunk give the same events as the logs that they were made from."""

import csv
import io
import json
import re
import tarfile
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

import pytest
from msgspec import structs

from tests.traces.degradations import read_entries
from zabcheck.checker import UsageError
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.ingest.redaction import Redactor
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.results.status import Status
from zabcheck.traces.validate import validate_recording

ARCHIVE = Path(__file__).parents[3] / "data" / "recordings" / "trunc-then-snap.tar.gz"


class Entry(NamedTuple):
    time: datetime
    pod: str
    text: str

    @property
    def millis(self):
        return round(self.time.timestamp() * 1000)

    @property
    def stamp(self):
        return self.time.isoformat(" ", "milliseconds")[:23]

    @property
    def iso(self):
        return self.time.isoformat("T", "milliseconds")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("logs")
    with tarfile.open(ARCHIVE) as archive:
        for member in archive:
            if member.name.endswith("/zookeeper.log"):
                (folder / f"{Path(member.name).parent.name}.log").write_bytes(
                    archive.extractfile(member).read()
                )
    return folder


@pytest.fixture(scope="module")
def entries(folder):
    entries = [
        Entry(datetime.fromisoformat(text[:23]).replace(tzinfo=UTC), f"secret-{path.stem}", text.rstrip("\n"))
        for path in sorted(folder.iterdir())
        for text in map(bytes.decode, read_entries(path))
    ]
    # As in a log store, which assigns the times in the order of arrival.
    latest = {}
    for index, entry in enumerate(entries):
        latest[entry.pod] = max(entry.time, latest.get(entry.pod, entry.time))
        entries[index] = entry._replace(time=latest[entry.pod])
    return sorted(entries, key=lambda entry: entry.time)


def split_traces(entries):
    return [entry._replace(text=line) for entry in entries for line in entry.text.split("\n")]


def table(header, rows, **options):
    stream = io.StringIO()
    csv.writer(stream, **options).writerows([header, *rows])
    return stream.getvalue()


def insights_csv(entries):
    return table(["@timestamp", "@message", "@logStream"], [(e.stamp, e.text, e.pod) for e in entries])


def insights_response(entries, **extra):
    cells = [{"@timestamp": e.stamp, "@message": e.text, "@logStream": e.pod, "@ptr": "x"} for e in entries]
    results = [[{"field": name, "value": value} for name, value in row.items()] for row in cells]
    return json.dumps({"results": results, "status": "Complete", **extra}, indent=4)


def filtered_events(entries, **extra):
    events = [{"logStreamName": e.pod, "timestamp": e.millis, "message": e.text} for e in entries]
    return json.dumps({"events": events, "searchedLogStreams": [], **extra}, indent=4)


def fluent_bit(entry):
    return {"log": entry.text + "\n", "stream": "stdout", "kubernetes": {"host": "n", "pod_name": entry.pod}}


def grafana_csv(entries, **options):
    rows = [(json.dumps({"pod": e.pod}), e.stamp[:19], e.text, f"{e.millis}000000", "id") for e in entries]
    return table(["labels", "Time", "Line", "tsNs", "id"], rows, **options)


def splunk_result(entry):
    return {"_raw": entry.text, "_time": entry.iso, "host": "node", "source": f"/var/log/{entry.pod}.log"}


def by_pod(entries):
    return {pod: [e for e in entries if e.pod == pod] for pod in sorted({e.pod for e in entries})}


# Each function returns the content of one file, or of one file per server.
EXPORTS = {
    "Insights CSV": lambda entries: insights_csv(entries[::-1]),
    "Insights CSV, a row per line": lambda entries: insights_csv(split_traces(entries)[::-1]),
    "Insights CSV, stable descending sort": lambda entries: insights_csv(
        sorted(split_traces(entries), key=lambda e: e.time, reverse=True)
    ),
    "Insights CSV of Fluent Bit": lambda entries: table(
        ["@timestamp", "@message"],
        [(e.stamp, json.dumps(fluent_bit(e))) for e in split_traces(entries)[::-1]],
    ),
    "Insights JSON of Fluent Bit": lambda entries: json.dumps(
        [{"@timestamp": e.stamp, "@message": fluent_bit(e), "@logStream": e.pod} for e in entries[::-1]],
        indent=4,
    ),
    "get-query-results": lambda entries: insights_response(entries[::-1]),
    "filter-log-events": lambda entries: filtered_events(split_traces(entries)),
    "filter-log-events in pages": lambda entries: (
        filtered_events(entries[:99], nextToken="t") + "\n" + filtered_events(entries[99:])
    ),
    "filter-log-events, pasted": lambda entries: f"```json\n{filtered_events(entries)}\n```\n",
    "indented objects": lambda entries: "\n".join(
        json.dumps({"host": e.pod, "message": e.text}, indent=2) for e in entries
    ),
    "get-log-events": lambda entries: [
        json.dumps(
            {"events": [{"timestamp": e.millis, "message": e.text} for e in own], "nextForwardToken": "f"},
            indent=4,
        )
        for own in by_pod(entries).values()
    ],
    "console download": lambda entries: table(
        ["timestamp", "message", "logStreamName"], [(e.millis, e.text + "\n", e.pod) for e in entries]
    ),
    "Grafana CSV": lambda entries: (
        "\ufeffsep=;\r\n" + grafana_csv(split_traces(entries)[::-1], delimiter=";")
    ),
    "Grafana CSV for Excel": lambda entries: grafana_csv(entries[::-1], delimiter="\t").encode("utf-8-sig"),
    "Grafana JSON": lambda entries: json.dumps(
        [{"line": e.text, "timestamp": f"{e.millis}000000", "fields": {"pod": e.pod}} for e in entries[::-1]]
    ),
    "Grafana data frame": lambda entries: json.dumps(
        [
            {
                "schema": {"fields": [{"name": name} for name in ("labels", "Time", "Line")]},
                "data": {
                    "values": list(
                        zip(*(({"pod": e.pod}, e.millis, e.text) for e in entries[::-1]), strict=True)
                    )
                },
            }
        ]
    ),
    "Grafana text": lambda entries: [
        'Common labels: {"app":"zk"}\n\n\n'
        + "".join(f"{e.millis}\t{e.iso[:23]}Z\t{e.text}\n" for e in split_traces(own)[::-1])
        for own in by_pod(entries).values()
    ],
    "older Grafana text": lambda entries: [
        "\n\n" + "".join(f"{e.stamp}\t{e.text}\n" for e in own[::-1]) for own in by_pod(entries).values()
    ],
    "Loki": lambda entries: json.dumps(
        {
            "status": "success",
            "data": {
                "resultType": "streams",
                "result": [
                    {"stream": {"pod": pod}, "values": [[f"{e.millis}000000", e.text] for e in own[::-1]]}
                    for pod, own in by_pod(entries).items()
                ],
            },
        }
    ),
    "Splunk CSV": lambda entries: table(
        list(splunk_result(entries[0])),
        [splunk_result(e).values() for e in entries[::-1]],
        quoting=csv.QUOTE_ALL,
    ),
    "Splunk JSON": lambda entries: "".join(
        json.dumps({"preview": False, "result": splunk_result(e)}) + "\n" for e in entries[::-1]
    ),
}


def save(content, folder):
    for index, part in enumerate(content if isinstance(content, list) else [content]):
        (folder / f"export-{'abc'[index]}").write_bytes(part if isinstance(part, bytes) else part.encode())
    return folder


def read_events(folder):
    return [structs.replace(event, at="") for event in open_recording([str(folder)]).read_events()]


def validate(folder, redactor=None):
    return validate_recording(open_recording([str(folder)], redaction=redactor))


@pytest.mark.slow
@pytest.mark.parametrize("name", EXPORTS)
def test_export_has_the_events_of_the_logs(name, entries, folder, tmp_path):
    assert read_events(save(EXPORTS[name](entries), tmp_path)) == read_events(folder)


@pytest.mark.slow
def test_location_is_the_line_of_the_csv_file(entries, tmp_path):
    lines = (text := insights_csv(entries[::-1])).split("\n")
    events = open_recording([str(save(text, tmp_path))]).read_events()
    numbers = [int(event.at.rpartition(":")[2]) for event in events if type(event).__name__ == "Activated"]
    assert ["Have quorum of supporters" in lines[number - 1] for number in numbers] == [True] * 3


@pytest.mark.slow
def test_follows_an_export_like_a_finished_log(entries, folder, tmp_path):
    live = LiveValidator(open_recording([str(save(insights_csv(entries), tmp_path))]))
    list(live.poll_events())
    assert live.finish().kinds == validate(folder).kinds


CUT_EXPORTS = {
    "token": lambda entries: filtered_events(entries[:345], NextToken="t"),
    "statistics": lambda entries: insights_response(entries[:345], statistics={"recordsMatched": 999.0}),
    "row count": lambda entries: insights_csv(split_traces(entries)[:1000]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CUT_EXPORTS)
def test_export_without_its_newest_rows_is_inconclusive(name, entries, tmp_path):
    outcome = validate(save(CUT_EXPORTS[name](entries), tmp_path), Redactor())
    assert (outcome.status, outcome.incident.leader) == (Status.INCONCLUSIVE, None)
    assert any("may end at its row limit" in remark for remark in outcome.remarks)
    assert "secret" not in repr(outcome)


@pytest.mark.slow
def test_export_without_its_oldest_rows_shows_the_final_state(entries, folder, tmp_path):
    outcome = validate(save(insights_csv(split_traces(entries)[::-1][:1000]), tmp_path))
    assert (outcome.status, outcome.incident.leader) == (Status.HEALTHY, validate(folder).incident.leader)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ('@timestamp,@message\n2026-01-01 00:00:00.000,"LOOK', "line 2: the CSV export is damaged"),
        ("@timestamp,@message\n1,a,b\n", "line 2: the row of the CSV export has more fields"),
        ('{\n"events": [\n{"message": "a"', "line 3: the CloudWatch export is damaged or incomplete"),
        ('{"events": [1]}', "the CloudWatch export has an unknown structure"),
        ('{"preview":false,"result":{"_time":"1","host":"a"}}', "has no message column"),
        (
            "**CloudWatch Logs Insights**\n| @timestamp | @message |\n| --- | --- |\n",
            "Markdown table of CloudWatch",
        ),
        ('{\n "hits": [{\n "message": "Starting quorum peer"}]}', "has no message column"),
        ("<?xml version='1.0'?>\n<results preview='0'>", "XML export of Splunk"),
    ],
)
def test_refuses_an_unreadable_export_by_name(content, message, tmp_path):
    with pytest.raises(UsageError, match=re.escape(message)) as error:
        validate(save(content, tmp_path))
    assert "export the result again" in error.value.hint


@pytest.mark.slow
def test_ignores_the_rows_and_tables_of_other_programs(entries, folder, tmp_path):
    other = [entries[0]._replace(pod="kafka-0", text="Created log for partition a-0")]
    assert read_events(save([insights_csv(other + entries), insights_csv(other)], tmp_path)) == read_events(
        folder
    )

"""Every row of the table of symptoms is complete: its example is recognized, classified and shown in each output."""

import html
import json
from pathlib import Path

import pytest

from tests.traces import outages
from tests.traces.symptom_examples import EXAMPLES, list_forms
from zabcheck import validate
from zabcheck.reports.text.advice import ADVICE_TEMPLATES
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.symptoms import CLIENT_SYMPTOMS, SYMPTOMS, Impact, Message, Symptom

# A serving ensemble stays healthy, unless the line shows lost transactions or a dead thread.
STATUS_BY_SYMPTOM = {"zxid out of order": 3, "client zxid ahead": 1, "out of memory": 4}


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def warn(log, logger, text):
    message, _, exception = text.partition("\n")
    index = len(log.lines)
    log.say(logger, message, exception)
    log.lines[index] = log.lines[index].replace(" - INFO ", " - WARN ")


def save_with_example(logs, name):
    """Append the symptom's first example to the log of server 1, and save the logs."""
    examples = [example for symptom, *example in EXAMPLES if symptom == name]
    assert examples, f"add a line that shows {name!r} to tests/traces/symptom_examples.py"
    logs[1].second += 60
    warn(logs[1], *examples[0])
    return outages.save(logs, Path("recording"))


def unwrap(text):
    return " ".join(text.split())


@pytest.mark.parametrize(("name", "logger", "text"), EXAMPLES)
def test_example_shows_its_symptom(name, logger, text):
    log, forms = outages.ServerLog(1), list_forms(logger, text)
    for form in forms:
        log.second += 1
        warn(log, logger, form)
    Path("zookeeper.log").write_text("".join(log.lines))
    totals = validate("zookeeper.log").timeline.symptoms
    assert [(total.symptom, total.count) for total in totals] == [(name, sum(forms.values()))], (
        f"the row {name!r} in traces/symptoms.py needs a message or an exception that matches this line"
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", SYMPTOMS)
@pytest.mark.usefixtures("follow_clock")
def test_every_output_shows_the_symptom(name, zabcheck, golden):
    logs, symptom = save_with_example(outages.healthy(), name), SYMPTOMS[name]
    verbose = zabcheck("validate", logs, "--verbose", "--json", "run.json", "--html", "run.html")
    assert verbose.err == ""
    assert verbose.status == STATUS_BY_SYMPTOM.get(name, 0)
    result = json.loads(Path("run.json").read_text())
    (total,) = result["timeline"]["symptoms"]
    assert (total["symptom"], total["server"], total["count"]) == (name, 1, 1)
    explanation = symptom.explanation or total["text"]
    assert f"1 {symptom.noun.removeprefix('other ')} " in unwrap(verbose.out)
    assert unwrap(explanation) in unwrap(verbose.out)
    page = html.unescape(Path("run.html").read_text(encoding="utf-8"))
    assert f">{symptom.noun}<" in page
    assert f">{explanation}<" in page

    summary = zabcheck("validate", logs)
    assert (summary.status, summary.err) == (verbose.status, "")
    golden(logged := list_lines(summary.out, "Logged"))

    followed = zabcheck("validate", logs, "--follow", "--max-seconds", 0.1)
    assert followed.err == ""
    assert logged in unwrap(followed.out)

    trace = zabcheck("trace", logs, "--show", "--output", "events.jsonl")
    assert trace.status == 0
    assert name in unwrap(trace.out)
    assert validate("events.jsonl").timeline.symptoms == validate(logs).timeline.symptoms


def list_lines(output, *labels):
    """Return the unwrapped lines of a summary that have these labels."""
    lines = (unwrap(line) for line in output.replace("\n   ", "").splitlines())
    return "\n".join(line for line in lines if line.partition(":")[0] in labels)


@pytest.mark.slow
@pytest.mark.parametrize("name", SYMPTOMS)
def test_line_alone_gets_the_advice_of_its_row(name, zabcheck, golden):
    logs = save_with_example({1: outages.ServerLog(1)}, name)
    run = zabcheck("validate", logs, "--json", "run.json")
    assert run.err == ""
    result = json.loads(Path("run.json").read_text())
    assert result["action"]["kind"].upper() == (SYMPTOMS[name].advice or "INSPECT_ERROR")
    golden(list_lines(run.out, "Cause", "Action"))


@pytest.mark.parametrize("name", [name for name in CLIENT_SYMPTOMS if name != "not serving"])
def test_symptom_of_clients_does_not_explain_an_outage(name):
    logs = outages.healthy()
    for log in logs.values():
        log.second += 60
        log.look()
    for log in (logs[2], logs[3]):
        log.second += 120
        log.say("FastLeaderElection", "Notification time out: 60000 ms")
    (disruption,) = validate(save_with_example(logs, name)).disruptions
    assert name in {error.symptom for error in disruption.errors}
    assert name not in {error.symptom for cause in disruption.causes for error in cause.errors}


def test_every_kind_of_advice_has_a_template():
    missing = [kind.name for kind in AdviceKind if kind not in ADVICE_TEMPLATES]
    assert missing == [], "add them to ADVICE_TEMPLATES in reports/text/advice.py"


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({}, "explanation"),
        ({"explanation": None}, "advice"),
        ({"explanation": "", "advice": None}, "empty text"),
        ({"explanation": None, "advice": None, "exceptions": "Len error"}, "comma"),
        ({"explanation": None, "advice": None, "messages": Message("Leader", "Shutting down")}, "comma"),
    ],
)
def test_incomplete_row_is_rejected(fields, error):
    with pytest.raises((TypeError, ValueError), match=error):
        Symptom("warning", Impact.SERVER, **fields)


def test_unknown_symptom_in_an_events_file_is_an_error(zabcheck):
    Path("events.jsonl").write_text('{"kind":"warned","track":"s1/log","seq":0,"symptom":"on fire"}\n')
    run = zabcheck("validate", "events.jsonl")
    assert run.status == 2
    assert "line 1" in run.err
    assert "'on fire' - at `$.symptom`" in unwrap(run.err)

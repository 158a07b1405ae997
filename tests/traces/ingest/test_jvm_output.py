"""An ``OutOfMemoryError`` that only the JVM's standard output reports. The texts are those of OpenJDK 17."""

import pytest

from tests.traces import outages
from zabcheck import validate
from zabcheck.traces.results.status import Status

ERROR = "java.lang.OutOfMemoryError: Java heap space"
KILLED = f'#\n# {ERROR}\n# -XX:OnOutOfMemoryError="kill -9 %p"\n#   Executing /bin/sh -c "kill -9 4711"...\n'


@pytest.fixture
def recording(tmp_path):
    return outages.write("healthy", tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize(
    "output",
    [KILLED, f"Terminating due to {ERROR}\r\n", f'Exception in thread "main" {ERROR}\n\tat A.b(A.java:1)\n'],
)
def test_out_of_memory_error_stops_the_server(recording, output, encoding):
    (recording / "s1" / "zookeeper.out").write_text(output, encoding=encoding)
    outcome = validate(recording)
    assert outcome.status is Status.OUTAGE
    assert list(outcome.incident.out) == [1]


def test_other_output_changes_nothing(recording):
    (recording / "s1" / "zookeeper.out").write_text(
        "Picked up JAVA_TOOL_OPTIONS: -XX:+ExitOnOutOfMemoryError\n"
    )
    assert validate(recording).status is Status.HEALTHY


def test_error_of_an_unknown_server_is_not_healthy(recording):
    (recording / "zookeeper.out").write_text(KILLED)
    outcome = validate(recording)
    assert outcome.status is Status.INCONCLUSIVE
    assert any("OutOfMemoryError" in remark for remark in outcome.remarks)

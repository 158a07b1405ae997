"""The pytest entry point. pytest loads it wherever zabcheck is installed, so all other imports are deferred."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from zabcheck.checker.result import CopyWarning
    from zabcheck.testing.check_fixture import CheckFixture
    from zabcheck.testing.recording_fixture import RecordingFixture

RECORDINGS_MARKER = "recordings"
# The user property that holds a `CopyWarning`. Python's warnings would fail a suite that runs with ``-W error``.
COPY_WARNING_PROPERTY = "copy_warning"
RESTART_RISK_PROPERTY = "restart_risk"
MERGING_WARNING_PROPERTY = "merging_warning"
NOT_COVERED_PROPERTY = "not_covered"


def pytest_configure(config: pytest.Config) -> None:
    """Register the ``recordings`` marker."""
    config.addinivalue_line(
        "markers",
        f"{RECORDINGS_MARKER}(*patterns, **options): run the test once per matching recording, "
        "passed as the 'recording' fixture. Patterns are relative to the test file; "
        "options are those of `zabcheck validate`.",
    )


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Parametrize a marked test with each recording that matches its patterns."""
    mark = metafunc.definition.get_closest_marker(RECORDINGS_MARKER)
    if mark is not None and "recording" in metafunc.fixturenames:
        from zabcheck.testing.recording_fixture import find_recordings  # noqa: PLC0415 - only where it is used

        folder = metafunc.definition.path.parent
        paths = find_recordings(folder, mark.args)
        metafunc.parametrize("recording", paths, indirect=True, ids=[path.name for path in paths])


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """List the warnings of all tests, whatever their outcome, and what the passing checks leave out."""
    warnings = _collect_tests(
        terminalreporter, COPY_WARNING_PROPERTY, MERGING_WARNING_PROPERTY, RESTART_RISK_PROPERTY
    )
    gaps = _collect_tests(terminalreporter, NOT_COVERED_PROPERTY)
    if warnings or gaps:
        from zabcheck.checker.diagnostics import abbreviate_names  # noqa: PLC0415 - only where it is used
        from zabcheck.reports.text.job_log import escape_line  # noqa: PLC0415 - as above

        terminalreporter.section("zabcheck warnings", yellow=True)
        for label, tests_by_text in (("", warnings), ("Not covered: ", gaps)):
            for text, tests in tests_by_text.items():
                terminalreporter.line(escape_line(f"{abbreviate_names(list(tests))}: {label}{text}"))


def _collect_tests(terminalreporter: pytest.TerminalReporter, *names: str) -> dict[str, dict[str, None]]:
    """Return, for each text of the user properties with these names, the ids of its tests as an ordered set."""
    tests: dict[str, dict[str, None]] = {}
    for reports in terminalreporter.stats.values():
        for report in reports:
            for name, text in getattr(report, "user_properties", ()):
                if name in names and isinstance(text, str):
                    tests.setdefault(text, {})[report.nodeid] = None
    return tests


def record_copy_warning(item: pytest.Item, warning: CopyWarning | None) -> None:
    """Attach a result's warning to the test, for the terminal summary and pytest's JUnit XML."""
    if warning and (entry := (COPY_WARNING_PROPERTY, str(warning))) not in item.user_properties:
        item.user_properties.append(entry)


@pytest.fixture
def zabcheck(request: pytest.FixtureRequest) -> CheckFixture:
    """Check a model: ``zabcheck("zab", servers=3).holds()``."""
    return _create_check(request)


@pytest.fixture
def check(request: pytest.FixtureRequest) -> object:
    """Alias of the fixture ``zabcheck``, unless pytest-check, which uses this name, is active."""
    if request.config.pluginmanager.has_plugin("check"):
        # Plugins load in directory order. Delegate, so that the order does not decide which fixture a test gets.
        return request.getfixturevalue("check")
    return _create_check(request)


def _create_check(request: pytest.FixtureRequest) -> CheckFixture:
    from zabcheck.testing.check_fixture import CheckFixture  # noqa: PLC0415 - only where it is used

    return CheckFixture(request.path.parent, request.node)


@pytest.fixture
def recording(request: pytest.FixtureRequest) -> RecordingFixture:
    """Validate a recording selected by ``@pytest.mark.recordings``: ``recording.healthy()``."""
    from zabcheck.testing.recording_fixture import RecordingFixture  # noqa: PLC0415 - only where it is used

    mark = request.node.get_closest_marker(RECORDINGS_MARKER)
    if mark is None:
        pytest.fail(
            "the 'recording' fixture requires a marker such as @pytest.mark.recordings(\"recordings/*\")",
            pytrace=False,
        )
    return RecordingFixture(request.param, mark.kwargs, request.path.parent, request.node)

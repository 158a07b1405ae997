"""Collects tests of the ``zabcheck`` fixture with their expected outcomes, and runs them in this process."""

import io
import os
import sys
from contextlib import redirect_stdout
from pathlib import Path
from unittest import mock

import pytest

from tests.checker.drawn.command_line import list_missing

ARGUMENTS = (
    *(
        "--import-mode=importlib",
        "--assert=plain",
        "--capture=no",
        "--tb=no",
        "--noconftest",
        "-c",
        "pytest.ini",
    ),
    *(f"-pno:{name}" for name in ("cacheprovider", "faulthandler", "unraisableexception", "threadexception")),
    "-pzabcheck.testing.plugin",
)


class PytestRun:
    """Each test has a file of its own, which stays beside a model with a disagreement."""

    def __init__(self, trial):
        self._trial = trial
        self._expected = {}  # (kind, whether the test passes, its caveats), by file
        self._reports = {}

    def add_file(self, kind, source, *, passes, caveats=None):
        file = f"test_{self._trial.seed}_{len(self._expected)}.py"
        Path(file).write_text(source)
        self._expected[file] = kind, passes, caveats

    def add_assertion(self, kind, query, assertion, *, passes, caveats=None):
        arguments = "".join(f", {name}={value!r}" for name, value in query.keywords.items())
        source = f"def test_model(zabcheck):\n    zabcheck({self._trial.file!r}{arguments}).{assertion}\n"
        self.add_file(kind, source, passes=passes, caveats=caveats)

    def pytest_runtest_makereport(self, item, call):
        if call.when == "call":
            self._reports[item.path.name] = call.excinfo, item.user_properties

    def compare(self):
        Path("pytest.ini").write_text("[pytest]\n")
        environment = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": "", "PYTEST_PLUGINS": ""}
        with mock.patch.dict(os.environ, environment), redirect_stdout(io.StringIO()) as screen:
            pytest.main([*ARGUMENTS, *self._expected], plugins=[self])
        expect = self._trial.expect
        for file, (kind, passes, caveats) in self._expected.items():
            sys.modules.pop(file.removesuffix(".py"), None)  # another trial may have the same seed
            error, properties = self._reports[file]
            outcome = (
                "passed" if error is None else "failed" if error.type is pytest.fail.Exception else "crashed"
            )
            subject = f"pytest {file}" + (f" ({str(error.value).splitlines()[0]})" if error else "")
            expect(kind, subject, outcome, "passed" if passes else "failed")
            if caveats is not None:
                recorded = [text for name, text in properties if name == "caveat"]
                expect(f"{kind}: caveats", subject, recorded, list(map(str, caveats)))
                missing = list_missing(map(str, caveats), screen.getvalue())
                expect(f"{kind}: caveats missing in the summary", subject, missing, [])

"""`make zookeeper-jars`, on a mock of Maven."""

import os
from hashlib import sha256

import pytest

from tests.real import jars
from tests.real.jars import __main__ as command

MAVEN = """#!/bin/sh
echo >>calls
for argument; do folder=${argument#-DoutputDirectory=}; done
cp -R repository "$folder"
[ ! -e error ] || { cat error; exit 1; }
"""
JAR = "zookeeper-3.9.6.jar"


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    for name in ("mvn", "java"):
        (tmp_path / name).write_text(MAVEN)
        (tmp_path / name).chmod(0o755)
    (tmp_path / "repository").mkdir()
    (tmp_path / "repository" / JAR).write_text("server")
    (tmp_path / "pins").write_text(f"{sha256(b'server').hexdigest()}  {JAR}\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.delenv("ZOOKEEPER_JARS", raising=False)
    monkeypatch.setitem(jars.CHECKSUMS, "3.9.6", tmp_path / "pins")
    for module in (jars, command):
        monkeypatch.setattr(module, "CACHE", tmp_path / "the cache")
    return jars.CACHE


def test_downloads_again_only_after_damage(cache, tmp_path, capsys):
    assert command.main(["3.9.6", "3.9.6"]) == 0
    assert capsys.readouterr().out.splitlines() == [str(cache / "3.9.6")] * 2
    assert (tmp_path / "calls").read_text() == "\n"
    (cache / "3.9.6" / JAR).write_text("serv")
    assert command.main(["3.9.6"]) == 0
    assert (cache / "3.9.6" / JAR).read_text() == "server"


@pytest.mark.parametrize("name", [JAR, "additional.jar"])
def test_rejects_a_jar_that_is_not_pinned(name, cache, tmp_path):
    (tmp_path / "repository" / name).write_text("other")
    assert f"pins: {name}\n" in command.main(["3.9.6"])
    assert list(cache.iterdir()) == []


def test_a_failed_download_gives_its_reason_and_leaves_no_folder(cache, tmp_path):
    (tmp_path / "error").write_text("[ERROR] Failed to execute goal: Could not find artifact a:b\n[ERROR]\n")
    assert "3.7.2: Could not find artifact a:b\nhint:" in command.main(["3.7.2"])
    assert list(cache.iterdir()) == []


def test_campaigns_draw_from_the_cache_and_tests_do_not(cache, monkeypatch):
    monkeypatch.setattr(jars, "is_installed", lambda: False)
    assert command.main(["3.10.1", "3.4.14", "3.6.3", "3.9.6"]) == 0
    builds = jars.find_builds()
    assert list(builds.items()) == [(release, cache / release) for release in ("3.6.3", "3.9.6", "3.10.1")]
    assert {jars.draw_release(builds, seed) for seed in range(0, 60, 3)} == builds.keys()
    assert jars.list_tested_builds() == ["Debian", "3.8.6", "3.9.6"]


def test_ci_does_not_skip_a_missing_release(monkeypatch):
    monkeypatch.setenv("ZABCHECK_ZOOKEEPER", "required")
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception)) as stopped:
        jars.require_build("3.9.6")
    assert stopped.type is pytest.fail.Exception

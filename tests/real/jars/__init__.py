"""The builds of ZooKeeper: Debian's, those of `make zookeeper-jars`, and those in ZOOKEEPER_JARS.

A campaign draws from all of them. A test names its releases, so that its cases do not depend on the machine.

CI's main builds synchronize a learner in three different ways: Debian's patched 3.8.0, and Apache's 3.8.6 and 3.9.6. A
few tests need 3.6.4 or 3.10.0. RELEASE.sha256 in this folder pins the jars of a release, and makes CI download it.
It is the output of `sha256sum *.jar` in the release's folder. If a mirror lacks the POM of a release, use the libraries
of the previous one: `make zookeeper-jars RELEASES=3.8.7 ARGS=--libraries=3.8.6`.
"""

import os
import shutil
from pathlib import Path
from random import Random

import pytest
from platformdirs import user_cache_path

from zabcheck.conformance.apache.ensemble import MIN_RELEASE
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, detect_release
from zabcheck.model.zookeeper.catalog.versions import version_key

# Determined at import, before the tests replace the user's cache directory.
CACHE = user_cache_path("zabcheck") / "zookeeper"
CHECKSUMS = {path.stem: path for path in Path(__file__).parent.glob("*.sha256")}
# The releases of the tests that run on every kind of build. The others with checksums serve single tests.
PINNED = ["3.8.6", "3.9.6"]
DEBIAN = "Debian"
# The class path of Debian's package.
JARS = [DEBIAN_JAR_DIR / f"{name}.jar" for name in ("zookeeper", "slf4j-log4j12", "log4j-1.2")]


def is_installed() -> bool:
    """Return whether Debian's package can run."""
    return shutil.which("java") is not None and all(jar.exists() for jar in JARS)


def find_named_builds():
    folders = filter(None, os.environ.get("ZOOKEEPER_JARS", "").split(os.pathsep))
    return {detect_release(Path(folder)): Path(folder).resolve() for folder in folders}


def find_builds():
    """Return the jar directory of each release, oldest first. Any other build of Debian's release replaces Debian's.

    Releases before `MIN_RELEASE` are left out: they also lack digests and compressed snapshots.
    """
    if not shutil.which("java"):
        return {}
    builds = {detect_release(DEBIAN_JAR_DIR): DEBIAN_JAR_DIR} if is_installed() else {}
    builds |= {folder.name: folder for folder in CACHE.glob("[0-9]*/")} | find_named_builds()
    releases = [release for release in builds if version_key(release) >= version_key(MIN_RELEASE)]
    return {release: builds[release] for release in sorted(releases, key=version_key)}


def draw_release(releases, seed):
    """Draw independently of the seed's other choices, of which some rotate and would coincide with a rotation here."""
    return Random(f"release {seed}").choice(list(releases))


def list_tested_builds():
    """Return the arguments of `require_build` for a test that runs on every kind of release."""
    return list(dict.fromkeys([DEBIAN, *PINNED, *find_named_builds()]))


def require_build(name=None):
    """Return the jar directory of a release or of `DEBIAN`. Without it, skip the test, or fail if CI installs it.

    The default is the first build in ZOOKEEPER_JARS, or else Debian's.
    """
    name = name or next(iter(find_named_builds()), DEBIAN)
    if name == DEBIAN:
        jars, command = is_installed() and DEBIAN_JAR_DIR, "apt-get install --no-install-recommends zookeeper"
    else:
        jars, command = find_builds().get(name), f"make zookeeper-jars RELEASES={name}"
    if not jars:
        is_required = "ZABCHECK_ZOOKEEPER" in os.environ and name in (DEBIAN, *CHECKSUMS)
        stop = pytest.fail if is_required else pytest.skip
        stop(f"ZooKeeper is not installed: {command}")
    return jars

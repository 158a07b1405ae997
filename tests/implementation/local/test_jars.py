"""The server jar and its dependencies are found in each layout of a build."""

from zipfile import ZipFile

import pytest

from zabcheck.implementation.local.jars import (
    MAIN_CLASS_ENTRY,
    POM_PROPERTIES_ENTRY,
    build_classpath,
    detect_release,
    verify_jars,
)

TARGET = "zookeeper-server/target"
SNAPSHOT = f"{TARGET}/zookeeper-3.10.0-SNAPSHOT"
RELEASE = ("lib/zookeeper-3.9.5.jar", "lib/slf4j-api.jar")
MAVEN = (f"{SNAPSHOT}.jar", f"{SNAPSHOT}-tests.jar", f"{SNAPSHOT}-sources.jar", f"{TARGET}/lib/slf4j-api.jar")


@pytest.mark.parametrize(
    ("files", "given", "release", "classpath"),
    [
        *((RELEASE, given, "3.9.5", ["lib/*"]) for given in ("lib", ".")),
        *(
            (MAVEN, given, "3.10.0-SNAPSHOT", [f"{SNAPSHOT}.jar", f"{TARGET}/lib/*"])
            for given in (TARGET, "zookeeper-server", ".")
        ),
        (("zookeeper.jar",), ".", "3.9.9", ["*"]),
    ],
)
def test_finds_the_build(tmp_path, files, given, release, classpath):
    for name in files:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        with ZipFile(tmp_path / name, "w") as jar:
            jar.writestr(POM_PROPERTIES_ENTRY, "artifactId=zookeeper\nversion=3.9.9\n")
            if name == files[0]:
                jar.writestr(MAIN_CLASS_ENTRY, b"")
    verify_jars(tmp_path / given)
    assert detect_release(tmp_path / given) == release
    assert build_classpath(tmp_path / given) == [tmp_path / entry for entry in classpath]

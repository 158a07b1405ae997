"""The copies of the collection script are private, hold no secret, and give zabcheck the answers of the originals."""

import ast
import re
import shutil
from pathlib import Path
from random import Random

import pytest

from tests.docs.test_collection_script import CONTAINERS, DATA_FILES, MOCKS, SCRIPT, collect, create_server
from zabcheck.checker import UsageError
from zabcheck.cli.main import main
from zabcheck.formats.config import settings
from zabcheck.formats.config.audit import read_audited_ensemble
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.model.zookeeper.catalog.unmodeled_settings import UNMODELED_SETTINGS
from zabcheck.traces.disks.real_loads import LOAD_SETTINGS
from zabcheck.traces.restart.setup import START_SETTINGS

ROOT = SCRIPT.parents[1]
KNOWN_KEYS = set(re.search(r"^KNOWN_KEYS='([^']*)'", SCRIPT.read_text(), re.MULTILINE)[1].split())
MEMBERS = "".join(f"server.{sid}=secret-host{sid}:2888:3888\n" for sid in (1, 2, 3))
SECRETS = (
    "metricsProvider.token=hunter2\n"
    "ssl.keyStore.password=hunter2\r\n"
    "  ssl.quorum.trustStore.password : hunter\\\r\n#hunter\\\n tickTime=hunter2\n"
    "# was hunter2\n"
    "\t! tickTime=hunter2\\\n"
    "ssl.trustStore.PASSWORD hunter2\r"
    "DigestAuthenticationProvider.superDigest:s:hunter2\n"
    "tickTime\\\n.token=hunter2\n"
    "tickTime\\=x=hunter2\n"
    "\\\n#hunter2\n"
    "hunter2\n"
    "hunter2== \n"
    "=hunter2\n"
    "\xa0#hunter2 hunter2\n"
)


def list_shared(folder):
    return [path for path in (folder, *folder.rglob("*")) if path.stat().st_mode & 0o077]


@pytest.mark.slow
@pytest.mark.parametrize("is_repeated", [False, True], ids=["new", "existing"])
@pytest.mark.linux("the timeout command")
def test_only_the_user_can_read_the_copies(tmp_path, is_repeated):
    create_server(tmp_path, f"secureClientPort=1\n{MEMBERS}")
    out = tmp_path / "out"
    if is_repeated:
        (out / "s2/version-2").mkdir(parents=True)
        for name in ("zoo.cfg", "myid", "srvr.txt", "peer-traffic.pcap", "version-2/log.1"):
            (out / "s2" / name).touch()
        for path in (out, *out.rglob("*")):
            path.chmod(0o755)
    # The capture takes long, so the folder must be private before it.
    mocks = {"tcpdump": "ls -ld out/s2"}
    assert collect(tmp_path, "zoo.cfg", "logs", "out", "60", mocks=mocks).returncode == 0
    assert (out / "s2/peer-traffic.pcap").read_text().startswith("drwx------")
    assert list_shared(out) == ([out] if is_repeated else [])


@pytest.mark.slow
def test_does_not_write_through_a_link(tmp_path):
    create_server(tmp_path)
    (tmp_path / "out").mkdir()
    (tmp_path / "out/s2").symlink_to("../logs")
    done = collect(tmp_path, "zoo.cfg", "logs", "out")
    assert (done.returncode, "'out/s2' is a link" in done.stderr) == (2, True)
    assert [path.name for path in (tmp_path / "logs").iterdir()] == ["zookeeper.log"]


@pytest.mark.slow
def test_a_folder_that_is_named_after_its_log_is_private(tmp_path):
    (tmp_path / "stopped").write_text("exited")
    (tmp_path / "out/s2").mkdir(parents=True)
    (tmp_path / "out/s2/zookeeper.log").touch(0o644)
    assert collect(tmp_path, *CONTAINERS[0], "zoo.cfg", "out", mocks=MOCKS).returncode == 0
    assert "[myid:2]" in (tmp_path / "out/s2/zookeeper.log").read_text()
    assert list_shared(tmp_path / "out/s2") == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [("zoo.cfg", "logs", "out"), (*CONTAINERS[0], "zoo.cfg", "out", "logs")],
    ids=["local", "remote"],
)
def test_takes_only_logs_from_the_log_directory(tmp_path, arguments):
    create_server(tmp_path)
    (tmp_path / "container").symlink_to(".")
    logs = {"zookeeper.log", "zookeeper.log.1", "zookeeper.log-20260101.gz", "zookeeper-zk.conf.example.out"}
    others = (
        "keystore.jks server.p12 jaas.conf java_pid7.hprof zookeeper.out.hprof.gz zookeeper.log.jks id_rsa"
        " zookeeper.out.hprof.tar.gz zookeeper.out.hprof-2026-01-01.xz zk.log.example.keystore zk.log.p12.bak"
    )
    for name in (*logs, *others.split()):
        (tmp_path / "logs" / name).write_text(name)
    assert collect(tmp_path, *arguments).stderr == ""
    assert {path.name for path in (tmp_path / "out/s2").iterdir()} == {"myid", "zoo.cfg", "version-2", *logs}


@pytest.mark.slow
def test_warns_if_no_file_is_named_like_a_log(tmp_path):
    create_server(tmp_path)
    (tmp_path / "logs/zookeeper.log").rename(tmp_path / "logs/output.txt")
    assert "warning: no log is in 'logs'" in collect(tmp_path, "zoo.cfg", "logs", "out").stderr
    assert {path.name for path in (tmp_path / "out/s2/version-2").iterdir()} == DATA_FILES.keys()


@pytest.mark.slow
def test_no_configuration_file_keeps_a_secret(tmp_path):
    create_server(tmp_path)
    files = {
        "zoo.cfg": "dataDir=data\ndynamicConfigFile=zoo.cfg.dynamic\n",
        "zoo.cfg.dynamic": MEMBERS,
        "zoo.cfg.dynamic.next": f"{MEMBERS}version=100000001\n",
    }
    for name, known in files.items():
        (tmp_path / name).write_text(f"\ufeff#hunter2\n{SECRETS}{known}server.token=hunter2\\")
    assert collect(tmp_path, "zoo.cfg", "logs", "out").stderr == ""
    for name, known in files.items():
        copy = (tmp_path / "out/s2" / name).read_text()
        assert "hunter" not in copy
        assert known in copy
        assert "\nmetricsProvider.token=REMOVED\n" in copy


def find_read_keys(path):
    """Yield the literal keys that a module looks up in the settings of a zoo.cfg."""
    source = path.read_text()
    has_server_settings = re.search(r"settings\.(by_path|list_for)", source)
    holder = re.compile(rf"(.*\.)?(settings|static|properties{'|each' if has_server_settings else ''})")
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(ast.Attribute(owner, method), [ast.Constant(str(key)), *_]) if "get" in method:
                pass
            case ast.Compare(ast.Constant(str(key)), [ast.In() | ast.NotIn()], [owner]):
                pass
            case ast.Subscript(owner, ast.Constant(str(key))):
                pass
            case ast.Compare(ast.Name("key"), [ast.Eq()], [ast.Constant(str(key))]) if "config" in path.parts:
                owner = ast.Name("settings")
            case ast.For(ast.Name("key"), ast.Tuple(keys)) if "settings.get(key" in ast.unparse(node):
                yield from (each.value for each in keys)
                continue
            case _:
                continue
        if holder.fullmatch(ast.unparse(owner)):
            yield key


@pytest.mark.slow
def test_the_known_keys_are_those_that_zabcheck_reads():
    folders = ("traces", "reports", "implementation", "src/zabcheck/formats", "src/zabcheck/checks")
    paths = (path for folder in folders for path in (ROOT / folder).rglob("*.py"))
    read = {
        *(key for path in paths for key in find_read_keys(path)),
        *settings.INT_KEYS | settings.LONG_KEYS | settings.BOOLEAN_KEYS,
        settings.PURGE_INTERVAL_KEY,
        *LOAD_SETTINGS,
        *(each.key for each in (*UNMODELED_SETTINGS, *START_SETTINGS)),
    }
    # Only the reference server reads this secret.
    assert read - {"DigestAuthenticationProvider.superDigest"} == KNOWN_KEYS


def draw_configuration(random):
    """Return the lines of an ensemble and some secrets, each in a drawn syntax."""
    pairs = [line.split("=") for line in MEMBERS.splitlines()]
    pairs += [("forceSync", "no"), ("group.1", "1:2:3"), ("weight.2", "2"), ("tickTime", "2000")]
    pairs += [("metricsProvider.token", "hunter2"), ("tickTimes", "hunter2\\\\"), ("#a", "hunter2")]
    random.shuffle(pairs)
    text = ""
    for key, value in pairs:
        end = random.choice(["\n", "\r\n", "\r", "\n\n", "\n\\\n"])
        spelled = random.choice([key, key, f"{key[:-1]}\\u{ord(key[-1]):04X}"])
        line = spelled + random.choice(["=", " = ", ":", " ", "\t:\f"]) + value
        cut = random.randrange(2, len(line))
        can_continue = key != "#a" and "\\" not in line and not line[cut].isspace()
        if can_continue and random.random() < 0.5:
            line = f"{line[:cut]}\\{end.removesuffix(end.strip('\r')[1:])}  {line[cut:]}"
        text += random.choice(["", " ", "\t"]) + line + end
    return text


def audit(path):
    """Return what `zabcheck quorum` learns from a file, without the values of the unknown settings."""
    try:
        ensemble = read_audited_ensemble(path)
    except UsageError as error:
        return str(error).replace(str(path), "")
    lines = {key: line.location.rpartition(":")[2] for key, line in load_properties(path).items()}
    known = {key: (value, lines[key]) for key, value in ensemble.settings.items() if key in KNOWN_KEYS}
    return ensemble.voters, ensemble.observers, ensemble.quorums, ensemble.warnings, known


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        *(pytest.param(draw_configuration(Random(seed)), id=f"seed-{seed}") for seed in range(6)),
        pytest.param(f"\ufeffinitLimit=5\n{MEMBERS}", id="mark-before-setting"),
        pytest.param(f"\ufeff# hunter2\n{MEMBERS}", id="mark-before-comment"),
        pytest.param(f"\ufeff\n{MEMBERS}", id="mark-alone"),
        pytest.param(f"{SECRETS}{MEMBERS}syncLimit=soon\n", id="bad-value"),
        pytest.param(f"{MEMBERS}ssl.keyStore.location=C:\\users\\hunter2\n", id="malformed-escape"),
        pytest.param(f"{MEMBERS}ssl.keyStore.location=C:\\\\users\\u0041hunter2\n", id="valid-escapes"),
        pytest.param(f"{MEMBERS}groups\n", id="bad-group"),
    ],
)
def test_the_copy_has_the_meaning_and_the_faults_of_the_original(tmp_path, text):
    create_server(tmp_path)
    (tmp_path / "zoo.cfg").write_text(f"{text}dataDir=data\n")
    assert collect(tmp_path, "zoo.cfg", "logs", "out").stderr == ""
    copy = tmp_path / "out/s2/zoo.cfg"
    assert "hunter" not in copy.read_text()
    assert audit(copy) == audit(tmp_path / "zoo.cfg")


@pytest.mark.slow
@pytest.mark.parametrize(
    "extra",
    ["", "db.autocreate:false\nforceSync no\n", pytest.param("DataLogDir=x\n", marks=pytest.mark.long)],
)
def test_commands_give_the_same_answers_on_the_copy(tmp_path, monkeypatch, capsys, extra):
    monkeypatch.chdir(tmp_path)
    assert main(["demo", "lost-volume", "--quiet"]) == 0
    configs = sorted(Path("lost-volume").rglob("zoo.cfg"))
    members = "".join(re.findall(r"^server\..*\n", configs[0].read_text(), re.MULTILINE))
    create_server(tmp_path)
    Path("zoo.cfg").write_text(f"{SECRETS}dataDir=data\n{extra}{members}")
    assert collect(tmp_path, "zoo.cfg", "logs", "out").stderr == ""

    def run_commands(config):
        for path in configs:
            shutil.copy(config, path)
        capsys.readouterr()
        for command in ("validate lost-volume", f"quorum {configs[0]}", "check restart --from lost-volume"):
            status = main(command.split())
            yield status, re.sub(r"[\d.]+ m?s\b", "", capsys.readouterr().out).split()

    original = list(run_commands("zoo.cfg"))
    assert list(run_commands("out/s2/zoo.cfg")) == original
    assert extra or 2 not in {status for status, _ in original}

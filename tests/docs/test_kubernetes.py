"""The commands of the Kubernetes recipe recover the example `lost-volume` on a mock of kubectl."""

import json
import re
import shutil
import socket
import subprocess
import sys
from contextlib import chdir
from pathlib import Path

import pytest

from tests.docs import mock_statefulset
from tests.docs.test_collection_script import TOOLS

pytestmark = [pytest.mark.slow, pytest.mark.linux("GNU tar and sha256sum")]

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/guides/restart-kubernetes.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
DEFINE, SAVE, STOP, TEST_CLAIMS, PLAN, KEEP, COPY, SEND, RUN, START, FINISH, RESCUE, MOUNT, PUT_BACK = BLOCKS
PODS = ("zk-0", "zk-1", "zk-2")
# A command runs in the pod's folder, with its absolute paths made relative. Mounts are links, which tar must follow.
KUBECTL = r"""
cd "$CLUSTER"
rebase() { sed -E "s:(^|[ '\"=])/(data|conf/|tmp/zoo|proc/|opt/|etc/|usr/|var/):\1./\2:g; s:^/$:.:"; }
case $1 in
logs) [ "$3" != --previous ] && exec cat "pods/$2/output" ;;
exec)
    if [ "$2" = -i ]; then shift; else exec </dev/null; fi
    cd "pods/$2" && [ ! -e crashes ] || exit 1
    shift 3
    for word; do
        case $word in */*) word=$(printf '%s\n' "$word" | rebase) ;; esac
        shift; set -- "$@" "$word"
    done
    if [ "$*" = "sh -e" ]; then rebase | sh -e; else TAR_OPTIONS=-h exec "$@"; fi ;;
*) exec "$PYTHON" -I "$CONTROLLER" "$@" ;;
esac
"""
# The page expects an incomplete archive and a harmful start order.
ZABCHECK = '"$PYTHON" -m zabcheck "$@" || case $1$? in collect3 | check[13]) ;; *) exit 2 ;; esac'


@pytest.fixture
def port(tmp_path, monkeypatch):
    """Leave only the mocks and basic tools on the PATH, and yield a port that refuses connections."""
    monkeypatch.chdir(tmp_path)
    (tools := tmp_path / "bin").mkdir()
    for tool in (*TOOLS.split(), "gzip", "sha256sum", "sleep", "sync", "tar", "touch"):
        (tools / tool).symlink_to(shutil.which(tool))
    for name, body in {"kubectl": KUBECTL, "zabcheck": ZABCHECK}.items():
        (tools / name).write_text(f"#!/bin/sh\n{body}\n")
        (tools / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tools))
    monkeypatch.setenv("CLUSTER", str(tools.with_name("cluster")))
    monkeypatch.setenv("PYTHON", sys.executable)
    monkeypatch.setenv("CONTROLLER", mock_statefulset.__file__)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


def run(*blocks, status=0):
    """Run blocks of the page, after its definitions."""
    script = "\n".join([DEFINE, *blocks])
    done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout


def create_cluster(port, claims):
    spec = mock_statefulset.create_spec(claims)
    shutil.unpack_archive(ROOT / "src/zabcheck/recordings/lost-volume.zip")
    Path("cluster").mkdir()
    with chdir("cluster"):
        mock_statefulset.SPEC.write_text(json.dumps(spec))
        mock_statefulset.create_pods(spec)
        shutil.rmtree("started")
    for sid, name in enumerate(PODS, 1):
        source, pod = Path(f"lost-volume/s{sid}"), Path("cluster/pods", name)
        for file in source.glob("version-2/*"):
            folder = pod / ("datalog" if file.name.startswith("log") else "data") / "version-2"
            folder.mkdir(exist_ok=True)
            shutil.copy(file, folder)
            shutil.copy(source / "myid", pod / "data")  # the lost volume has none
        shutil.copy(source / "zookeeper.log", pod / "output")
        config = re.sub(r"(dataDir|clientPort)=.*\n", "", (source / "zoo.cfg").read_text())
        (pod / "conf/zoo.cfg").write_text(f"{config}dataDir=/data\ndataLogDir=/datalog\nclientPort={port}\n")
    return spec


def read_files(folder, pattern="*/version-2/*"):
    return {path.name: path.read_bytes() for path in Path(folder).glob(pattern)}


def fill(block, values):
    return "".join(values.get(word, word) for word in re.split(f"({'|'.join(values)})", block))


def change_files(step):
    """Substitute a step's servers, folders and commands into the page's examples."""
    blocks = []
    for each in step["operations"]:
        if each["command"]:
            block, values = RUN, {"COMMAND": each["command"]}
        elif step["kind"] == "restore":
            block = SEND
            values = {"SOURCE": each["path"], "TARGET": each["target"], "FILES": " ".join(each["files"])}
        else:
            block = COPY
            values = {"zk-2": PODS[step["source"] - 1], "version-2.new-XXXXXX": Path(each["target"]).name}
        blocks.append(fill(block, {"zk-1": PODS[each["server"] - 1], **values}))
    run(*dict.fromkeys(blocks))


def read_plan():
    return json.loads(Path("plan.json").read_text())["plan"]


def follow(steps):
    """Carry out steps that start all servers together. Return the data files with which each has started."""
    _, *changes, start, _ = steps
    assert start["servers"] == [1, 2, 3]
    for step in changes:
        change_files(step)
    assert not Path("cluster/started").exists()
    run(START, FINISH)
    return [read_files(f"cluster/started/{pod}") for pod in PODS]


def read_all_writes():
    """Return the files of server 3, which alone has every write, without the empty log."""
    return {name: data for name, data in read_files("lost-volume/s3", "version-2/*").items() if data}


def test_the_recipe_recovers_a_lost_volume(port):
    spec = create_cluster(port, ["data", "datalog"])
    Path("cluster/pods/zk-0/crashes").touch()
    screen = run(SAVE, STOP, TEST_CLAIMS, f"{PLAN.rstrip()} --verbose")
    assert re.search(r"^ +Or\b", screen, re.MULTILINE), screen
    plan = read_plan()
    assert (plan["doubts"], plan["choices"]) == ([], [])  # the first archive has nothing that the disks lack
    assert follow(plan["alternative"]["steps"]).count(read_all_writes()) >= 2  # so every quorum has one
    assert json.loads(Path("cluster/spec.json").read_text()) == spec
    for sid, pod in enumerate(PODS, 1):
        run(f"mkdir {pod}; tar -C {pod} -xzf backup.*/{pod}.tar.gz")
        assert read_files(pod) == read_files(f"lost-volume/s{sid}", "version-2/*")
        assert read_files(".", f"stopped.*/recording/s{sid}/*.log") == read_files(
            f"lost-volume/s{sid}", "*.log"
        )


def test_the_first_archive_restores_logs_that_were_on_no_claim(port):
    create_cluster(port, ["data"])
    Path("cluster/pods/zk-0/crashes").touch()
    run(SAVE, STOP)  # the operator has overlooked the missing claim
    assert not [*Path("cluster/claims").rglob("log.*")]
    run(TEST_CLAIMS, status=1)
    run(MOUNT, STOP, TEST_CLAIMS, PLAN)
    [name] = (each["name"] for each in read_plan()["choices"])
    assert "version-2.before" in name
    run("now=$(echo stopped.??????)", fill(KEEP, {"NAME": name}))
    assert follow(read_plan()["steps"]) == [read_all_writes()] * 3


def test_a_folder_without_a_claim_survives_every_deletion(port):
    create_cluster(port, ["data"])
    run(SAVE, RESCUE, MOUNT, STOP, TEST_CLAIMS, PUT_BACK, START, FINISH)
    for sid, pod in enumerate(PODS, 1):
        assert read_files(f"cluster/started/{pod}") == read_files(f"lost-volume/s{sid}", "version-2/*")


def test_no_pod_is_deleted_without_a_saved_zoo_cfg(port):
    create_cluster(port, ["data"])
    for pod in PODS:
        Path("cluster/pods", pod, "crashes").touch()
    run(SAVE, STOP, status=1)
    assert all(Path("cluster/pods", pod, "crashes").exists() for pod in PODS)


def test_the_mock_deletes_what_kubernetes_does(port):
    create_cluster(port, ["data"])
    run("kubectl delete pod zk-0")
    assert run("kubectl logs zk-0") == ""
    assert read_files("cluster/pods/zk-0").keys() == {"acceptedEpoch", "currentEpoch", "snapshot.0"}
    run("kubectl scale statefulset zk --replicas=0")
    assert [*Path("cluster/claims").iterdir()] == []

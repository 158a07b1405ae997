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
SAVE, STOP, PLAN, COPY, RUN, START, FINISH, RESCUE, PUT_BACK = re.findall(r"```sh\n(.*?)```", PAGE, re.DOTALL)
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
    for tool in (*TOOLS.split(), "gzip", "sha256sum", "sleep", "sync", "tar"):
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


def run(*blocks):
    """Run blocks of the page, after its definition of the pods."""
    script = "\n".join([SAVE.splitlines()[0], *blocks])
    done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def create_cluster(port, claims):
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in claims]
    container = {"name": "zookeeper", "command": ["start"], "readinessProbe": {}, "volumeMounts": mounts}
    spec = {
        "replicas": 3,
        "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}},
        "template": {"spec": {"containers": [container]}},
    }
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


def change_files(step):
    """Substitute a step's servers, sibling and commands into the page's examples."""
    blocks = []
    for operation in step["operations"]:
        names = {"zk-1": PODS[operation["server"] - 1], "COMMAND": operation["command"]}
        if not operation["command"]:
            names |= {
                "zk-2": PODS[step["source"] - 1],
                "version-2.new-XXXXXX": Path(operation["target"]).name,
            }
        words = re.split(f"({'|'.join(names)})", RUN if operation["command"] else COPY)
        blocks.append("".join(names.get(word, word) for word in words))
    run(*dict.fromkeys(blocks))


def test_the_recipe_recovers_a_lost_volume(port):
    spec = create_cluster(port, ["data", "datalog"])
    Path("cluster/pods/zk-2/crashes").touch()
    screen = run(SAVE, STOP, PLAN)
    assert re.search(r"^ +Or\b", screen, re.MULTILINE), screen
    plan = json.loads(Path("plan.json").read_text())["plan"]
    assert (plan["doubts"], plan["choices"]) == ([], [])
    _, *changes, start, _ = plan["alternative"]["steps"]
    assert start["servers"] == [1, 2, 3]
    for step in changes:
        change_files(step)
    assert not Path("cluster/started").exists()
    run(START, FINISH)
    assert json.loads(Path("cluster/spec.json").read_text()) == spec

    complete = read_files("lost-volume/s3", "version-2/*")
    del complete["log.2000000ff"]  # the empty file
    started = [read_files(f"cluster/started/{pod}") for pod in PODS]
    assert started.count(complete) >= 2  # so every quorum has one
    for sid, pod in enumerate(PODS, 1):
        run(f"mkdir {pod}; tar -C {pod} -xzf backup.*/{pod}.tar.gz")
        assert read_files(pod) == read_files(f"lost-volume/s{sid}", "version-2/*")
        assert read_files(".", f"stopped.*/recording/s{sid}/*.log") == read_files(
            f"lost-volume/s{sid}", "*.log"
        )


def test_a_folder_without_a_claim_survives_both_deletions(port):
    create_cluster(port, ["data"])
    run(SAVE, RESCUE, STOP, PUT_BACK, START, FINISH)
    for sid, pod in enumerate(PODS, 1):
        assert read_files(f"cluster/started/{pod}") == read_files(f"lost-volume/s{sid}", "version-2/*")


def test_the_mock_deletes_what_kubernetes_does(port):
    create_cluster(port, ["data"])
    run("kubectl delete pod zk-0")
    assert run("kubectl logs zk-0") == ""
    assert read_files("cluster/pods/zk-0").keys() == {"acceptedEpoch", "currentEpoch", "snapshot.0"}
    run("kubectl scale statefulset zk --replicas=0")
    assert [*Path("cluster/claims").iterdir()] == []

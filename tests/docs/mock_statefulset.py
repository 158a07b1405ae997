"""The `kubectl` verbs that read and change a StatefulSet `zk`, with `OrderedReady` and `whenScaled: Delete`.

The working directory has spec.json, pods/POD as each container's root, and claims/POD/NAME. A pod that starts
ZooKeeper leaves a copy of its files in started/POD. /data and /datalog are the image's anonymous volumes, which are
deleted with the pod, unless a claim is mounted there. `kubectl exec` fails in a pod with the file /crashes.
"""

import json
import re
import shutil
import sys
from pathlib import Path

SPEC = Path("spec.json")
MERGE_KEYS = {"containers": "name", "volumeMounts": "mountPath"}


def merge(old, patch, field=""):
    """Apply a strategic merge patch."""
    if key := MERGE_KEYS.get(field):
        return [*merge(*({each[key]: each for each in items} for items in (old, patch))).values()]
    if not isinstance(patch, dict):
        return patch
    merged = old | {name: merge(old.get(name, {}), value, name) for name, value in patch.items()}
    return {name: value for name, value in merged.items() if value is not None}


def create_spec(claims):
    """Return a StatefulSet with the container's name from Kubernetes' tutorial, and claims for these folders."""
    container = {
        "name": "kubernetes-zookeeper",
        "image": "zookeeper",
        "command": ["start"],
        "readinessProbe": {},
        "volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in claims],
    }
    return {
        "replicas": 3,
        "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}},
        "template": {"spec": {"containers": [container]}},
    }


def select(value, path):
    """Return the value at a JSONPath of fields and indexes."""
    for key in re.findall(r"\w+", path):
        value = value[int(key) if key.isdecimal() else key]
    return value


def create_pods(spec):
    container, *others = spec["template"]["spec"]["containers"]
    if any("image" not in each for each in others):
        sys.exit("no pod can be created, because a container has no image")
    is_asleep = container["command"][0] == "sleep"
    for pod in (Path(f"pods/zk-{number}") for number in range(spec["replicas"])):
        if not pod.exists():
            (pod / "tmp").mkdir(parents=True)
            (pod / "output").touch()
            for mount in container["volumeMounts"]:
                claim = Path("claims", pod.name, mount["name"], mount.get("subPath", "")).absolute()
                claim.mkdir(parents=True, exist_ok=True)
                (pod / mount["mountPath"][1:]).symlink_to(claim)
            for name in ("data", "datalog", "conf"):
                (pod / name).mkdir(exist_ok=True)
            if not is_asleep:
                shutil.copytree(pod, Path("started", pod.name))
        if is_asleep and any(key.endswith("Probe") for key in container):
            sys.exit(f"{pod.name} never becomes ready")


def main(arguments):
    spec, deleted = json.loads(SPEC.read_text()), []
    template = spec["template"]
    match arguments:
        case ["get", "statefulset", "zk", "-o", path]:
            value = select({"spec": spec}, path.removeprefix("jsonpath="))
            sys.stdout.write(value if isinstance(value, str) else json.dumps(value))
        case ["describe", "pod", *_]:
            json.dump(template, sys.stdout)
        case ["patch", "statefulset", "zk", "-p", patch]:
            spec = merge(spec, json.loads(patch)["spec"])
        case ["patch", "statefulset", "zk", "--type", "json", "-p", patch]:
            spec |= {each["path"].removeprefix("/spec/"): each["value"] for each in json.loads(patch)}
        case ["delete", "pod", *names]:
            deleted = [Path("pods", name) for name in names]
        case ["scale", "statefulset", "zk", option]:
            spec["replicas"] = int(option.removeprefix("--replicas="))
            deleted = [path for path in Path().glob("[pc]*/zk-?") if int(path.name[-1]) >= spec["replicas"]]
        case _:
            sys.exit(f"not mocked: {arguments}")
    if spec["updateStrategy"]["type"] == "OnDelete":
        if "rollingUpdate" in spec["updateStrategy"]:
            sys.exit("rollingUpdate is only allowed for the strategy RollingUpdate")
    elif spec["template"] != template:
        deleted = [*Path("pods").iterdir()]
    for path in deleted:
        shutil.rmtree(path)
    SPEC.write_text(json.dumps(spec))
    create_pods(spec)


if __name__ == "__main__":
    main(sys.argv[1:])

"""One seed: asks for a plan, carries out each procedure, interrupts one of them, and asks again."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from random import Random

import zabcheck
from tests.traces.restart.drawn.generator import draw_ensemble
from tests.traces.restart.drawn.loader import RELEASE, list_disk_files, load_disks
from tests.traces.restart.drawn.oracle import Oracle, report
from zabcheck.reports.commands.plan import serialize_plan

SHIMS = {
    "sync": "",
    # Each call adds a line to $CALLS, and fails once there are more than $MOVES.
    "mv": f'echo >>"$CALLS"; [ $(wc -l <"$CALLS") -le "$MOVES" ] && exec {shutil.which("mv")} "$@"',
}


def list_operations(procedure):
    """List a command that operations share only once, because interrupting its repetition has no effect."""
    operations = {
        (step["number"], each["server"], each["command"] or index): (step, each)
        for step in procedure["steps"]
        for index, each in enumerate(step["operations"])
        if step["kind"] != "back up"
    }
    return list(operations.values())


def collect(hosts, recording):
    """Copy what `zabcheck collect` does."""
    for home in hosts.iterdir():
        (target := recording / home.name / "version-2").mkdir(parents=True)
        for name in ("zoo.cfg", "data/myid"):
            shutil.copy(home / name, target.parent)
        for path in list_disk_files(home):
            shutil.copy(path, target)
        for folder in home.glob("data*/version-2.*"):
            if ".new-z" not in folder.name:
                shutil.copytree(folder, target.with_name(folder.name), dirs_exist_ok=True)
    return recording


class Trial:
    def __init__(self, seed, folder, *, has_features=True):
        self.random, self.folder = Random(seed), folder
        self.second = Random(f"features {seed}") if has_features else None
        self.answers, self.faults, self.events = [], [], []
        for name, script in SHIMS.items():
            (shim := folder / "shims" / name / name).parent.mkdir(parents=True)
            shim.write_text(f"#!/bin/sh\n{script}\n")
            shim.chmod(0o755)

    def perform(self, hosts, step, operation, *, is_cut=False):
        """Carry out an operation, or a part of it, and return its faults."""
        home = hosts / f"s{operation['server']}"
        if operation["command"]:
            shims = [str(self.folder / "shims" / name) for name in (SHIMS if is_cut else ["sync"])]
            env = {"PATH": os.pathsep.join([*shims, os.environ["PATH"]]), "CALLS": str(self.folder / "calls")}
            renames = sum(each["server"] == operation["server"] for each in step["operations"])
            env["MOVES"] = str(self.random.randint(1, renames - 1) if renames > 1 else 0)
            command = ["sh", "-ec", operation["command"]]
            done = subprocess.run(command, cwd=home, env=env, capture_output=True, text=True, check=False)
            return [f"failed command: {step['kind']}, {done.stderr.strip()}"] * bool(done.returncode)
        source = (hosts / f"s{step['source']}" if step["source"] else Path()) / operation["path"]
        (target := home / operation["target"]).mkdir(parents=True, exist_ok=True)
        names = self.random.sample(operation["files"], len(operation["files"]))
        for name in names[: self.random.randint(1, len(names) or 1) if is_cut else None]:
            last = Path(shutil.copy(source / name, target))
        if is_cut and names:
            os.truncate(last, self.random.randint(0, last.stat().st_size))
        return [f"unfinished sibling as source: {source}"] * (".new" in source.name)

    def ask(self, name, hosts, recording, oracle, earlier=None):
        """Check and return the plan. ``earlier`` is the oracle of an interrupted plan, whose demands still hold."""
        if not any(recording.glob("**/version-2*/*")):  # not a recording
            self.answers.append(f"{name}: not asked, because no data file is left")
            return {"steps": [], "choices": []}
        plan = serialize_plan(zabcheck.check("restart", {"recording": recording, "release": RELEASE}).plan)
        (self.folder / f"{name}.json").write_text(json.dumps(plan, indent=1))
        procedures = {"plan": plan, "alternative": plan.get("alternative")}
        procedures |= {f"choice-{number}": each for number, each in enumerate(plan["choices"], 1)}
        procedures = {label: each for label, each in procedures.items() if each and each["steps"]}
        kept, found = [], []
        for label, procedure in procedures.items():
            after, faults = shutil.copytree(hosts, self.folder / f"{name}-{label}"), []
            for step, operation in list_operations(procedure):
                faults += self.perform(after, step, operation)
                if operation["command"] and self.random.random() < 0.3:
                    self.perform(after, step, operation)  # may fail, but must do no harm
            disks = load_disks(after)
            faults += oracle.check_procedure(disks, procedure, is_choice=bool(plan["choices"]))
            if earlier and plan["steps"]:
                faults += earlier.check_procedure(disks, procedure)
            kept.append(oracle.list_kept(disks, procedure["steps"]))
            found += [f"{fault} in {label}" for fault in faults]
        if doubts := ", ".join(sorted({doubt["kind"] for doubt in plan["doubts"]})):
            answer = (
                f"withheld {'with' if oracle.has_sufficient_copy else 'without'} a sufficient copy ({doubts})"
            )
            answer += ", with a fallback" * bool(procedures)
        elif plan["choices"]:
            answer = "choices"
            found += oracle.check_choices(kept)
            if earlier:
                found += report(
                    "avoidable loss in every choice", min((earlier.wanted - k for k in kept), key=len)
                )
        elif plan["steps"]:
            answer = "plan that changes " + ("files" if list_operations(plan) else "no file")
            answer += ", with an alternative" * ("alternative" in procedures)
            found += report("copy restored without a choice", set() if earlier else kept[0] - oracle.on_disks)
        else:
            answer, found = "nothing", ["no plan: and no reason"]
        self.answers.append(f"{name}: {answer}")
        self.faults += [f"{fault} ({name} answer)" for fault in dict.fromkeys(found)]
        return plan

    def interrupt(self, hosts, operations):
        count, is_cut = self.random.randint(1, len(operations)), self.random.random() < 0.75
        for each in operations[: count - 1]:
            self.perform(hosts, *each)
        step, operation = operations[count - 1]
        self.perform(hosts, step, operation, is_cut=is_cut)
        self.events.append(f"stop {'in' if is_cut else 'after'} operation {count} ({step['kind']})")
        if is_cut and not operation["command"] and self.random.random() < 0.5:
            self.events.append("the cut goes unnoticed until a command fails")
            any(self.perform(hosts, *each) for each in operations[count:])

    def run(self):
        truth = draw_ensemble(self.random, hosts := self.folder / "first", self.second)
        self.events, self.answers = truth.events, [f"{len(truth.disks)} voters", *truth.features]
        plan = self.ask("first", hosts, hosts, oracle := Oracle(truth, hosts))
        procedures = filter(None, [plan, plan.get("alternative"), *plan["choices"]])
        if not self.faults and (changes := list(filter(None, map(list_operations, procedures)))):
            again = recording = shutil.copytree(hosts, self.folder / "second")
            self.interrupt(again, self.random.choice(changes))
            if self.random.random() < 0.5:
                self.events.append("collect")
                recording = collect(again, self.folder / "second-collected")
                oracle = Oracle(truth, collect(hosts, self.folder / "first-collected"))
            self.ask(
                "second",
                again,
                recording,
                Oracle(truth, recording, is_interrupted=True),
                oracle if plan["steps"] else None,
            )
        return self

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
from tests.traces.restart.drawn.loss_lines import LossLines
from tests.traces.restart.drawn.oracle import Oracle, elect, report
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


def start_servers(truth, hosts, steps):
    """Change the files as an idle epoch does. A server that lags gets those of the leader."""
    disks = load_disks(truth, hosts)
    leader, epoch = next(elect(disks, steps))
    source = next(hosts / f"s{sid}" for sid in disks if disks[sid] is leader)
    for sid, disk in disks.items():
        home = hosts / f"s{sid}"
        if disk.head != leader.head:
            for folder in source.glob("data*/version-2"):
                shutil.rmtree(target := home / folder.relative_to(source), ignore_errors=True)
                shutil.copytree(folder, target)
        (home / "data/version-2").mkdir(exist_ok=True)
        for name in ("currentEpoch", "acceptedEpoch"):
            (home / "data/version-2" / name).write_text(str(epoch))


def has_data(recording):
    return any(recording.glob("**/version-2*/*"))


class Trial:
    def __init__(self, seed, folder, *, has_features=True, has_incidents=True, damages_snapshots=True):
        self.random, self.folder = Random(seed), folder
        self.second = Random(f"features {seed}") if has_features else None
        self.third = Random(f"incidents {seed}") if has_incidents else None
        self.fourth = Random(f"snapshots {seed}") if damages_snapshots else None
        self.fifth = Random(f"superseded {seed}") if damages_snapshots else None
        self.chooser = Random(f"choices {seed}")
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

    def carry_out(self, procedure, hosts, name):
        """Return a copy of ``hosts`` after the steps, and the faults of their commands."""
        after, faults = shutil.copytree(hosts, self.folder / name), []
        for step, operation in list_operations(procedure):
            faults += self.perform(after, step, operation)
            if operation["command"] and self.random.random() < 0.3:
                self.perform(after, step, operation)  # may fail, but must do no harm
        return after, faults

    def check_restart(self, name, recording, **options):
        """Return whether `check restart` passes, and its plan."""
        result = zabcheck.check("restart", {"recording": recording, "release": RELEASE, **options})
        (self.folder / f"{name}.json").write_text(text := json.dumps(serialize_plan(result.plan), indent=1))
        return result.verdict == "holds", json.loads(text)

    def choose(self, name, oracle, choice, kept, after):
        """Yield the faults of naming a choice, and of settling it. ``after`` has the result of its steps."""
        holds, plan = self.check_restart(f"{name}-keep", oracle.recording, keep=choice["name"])
        if (plan["steps"], plan["loss"], plan["needs_choice"]) != (choice["steps"], choice["loss"], False):
            yield "other steps: --keep does not give those of its choice"
        if plan["ignored_copies"] != choice["ignored_copies"]:
            yield "false ignored_copies: --keep does not give those of its choice"
        if holds:
            self.answers.append(f"{name}: passes with --keep")
            yield from oracle.check_pass(kept)
        settled = shutil.copytree(after, self.folder / f"{name}-settled")
        is_collected = oracle.recording.name.endswith("collected")
        for each in choice["steps"][-1]["given_up_folders"]:
            home = settled / f"s{each['server']}"
            if not each["is_copy"]:
                folders = [home / each["path"]]
            elif is_collected:  # `collect` merges dataDir and dataLogDir
                folders = list(home.glob(f"data*/{Path(each['path']).name}"))
            else:
                folders = [settled / (oracle.recording / each["path"]).relative_to(oracle.recording)]
            for folder in folders:
                if folder.exists():
                    shutil.rmtree(folder)
                else:
                    yield f"false given_up_folders: {folder.relative_to(settled)} does not exist"
        start_servers(oracle.truth, settled, choice["steps"])
        if is_collected:
            settled = collect(settled, self.folder / f"{name}-settled-collected")
        _, plan = self.check_restart(f"{name}-settled", settled)
        if plan["needs_choice"] and not plan["doubts"]:
            yield "asked again: after the steps, without the folders that they give up"

    def ask(self, name, hosts, oracle, earlier=None):
        """Check and return the plan. ``earlier`` is the oracle of an interrupted plan, whose demands still hold."""
        if not has_data(oracle.recording):
            self.answers.append(f"{name}: not asked, because no data file is left")
            return {"steps": [], "choices": []}
        holds, plan = self.check_restart(name, oracle.recording)
        procedures = {f"choice-{number}": each for number, each in enumerate(plan["choices"], 1)}
        procedures = procedures or {"plan": plan, "alternative": plan["alternative"]}
        procedures = {label: each for label, each in procedures.items() if each and each["steps"]}
        kept, results, found = {}, {}, []
        for label, procedure in procedures.items():
            results[label], faults = self.carry_out(procedure, hosts, f"{name}-{label}")
            disks, steps = load_disks(oracle.truth, results[label]), procedure["steps"]
            kept[label] = oracle.list_kept(disks, steps)
            loss = procedure["loss"]
            faults += oracle.check_service(
                disks, steps, may_be_partial=bool(loss["after"]), given_up=loss["paths"]
            )
            faults += (oracle.check_choice if plan["choices"] else oracle.check_plan)(disks, steps)
            if earlier and not plan["choices"]:
                faults += earlier.check_service(disks, steps)
                faults += earlier.check_plan(disks, steps)
            for leader, _ in elect(disks, steps):
                faults += LossLines(oracle, procedure, leader).check()
            found += [f"{fault} in {label}" for fault in faults]
        if plan["needs_choice"] and (holds or plan["steps"]):
            found.append("open choice: with a pass or with steps")
        if holds:
            self.answers.append(f"{name}: passes")
            found += oracle.check_plain_pass()
        if doubts := ", ".join(sorted({doubt["kind"] for doubt in plan["doubts"]})):
            answer = f"withheld ({doubts}), with a fallback" if procedures else f"withheld ({doubts})"
            if "rejected plan" in doubts:
                found.append("rejected plan: the last check disagrees with the planner")
        elif plan["choices"]:
            answer = "choices"
            found += oracle.check_choices(kept.values())
            if not plan["needs_choice"]:
                found.append("open choice: needs_choice is false")
            if earlier:
                lost = min((earlier.supplied - each for each in kept.values()), key=len)
                found += report("avoidable loss in every choice", lost)
            label = self.chooser.choice(sorted(procedures))
            faults = self.choose(name, oracle, procedures[label], kept[label], results[label])
            found += [f"{fault} in {label}" for fault in faults]
        elif plan["steps"]:
            answer = "plan that changes " + ("files" if list_operations(plan) else "no file")
            if "alternative" in procedures:
                answer += ", with an alternative"
            if not earlier:
                found += report(
                    "copy restored without a choice", kept["plan"] & oracle.supplied - oracle.on_disks
                )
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
        truth = draw_ensemble(
            self.random, hosts := self.folder / "first", self.second, self.third, self.fourth, self.fifth
        )
        self.events, self.answers = truth.events, [f"{len(truth.disks)} voters", *truth.features]
        plan = self.ask("first", hosts, oracle := Oracle(truth, hosts))
        procedures = filter(None, [plan, plan.get("alternative"), *plan["choices"]])
        if not self.faults and (changes := list(filter(None, map(list_operations, procedures)))):
            again = recording = shutil.copytree(hosts, self.folder / "second")
            self.interrupt(again, self.random.choice(changes))
            if self.random.random() < 0.5:
                self.events.append("collect")
                recording = collect(again, self.folder / "second-collected")
                oracle = Oracle(truth, collect(hosts, self.folder / "first-collected"))
            self.ask("second", again, Oracle(truth, recording), None if plan["choices"] else oracle)
        return self

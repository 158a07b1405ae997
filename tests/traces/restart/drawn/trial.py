"""One seed: asks for a plan, carries out each procedure, interrupts one of them, and asks again."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from random import Random

import zabcheck
from tests.traces.restart.drawn.choices import KeptFolder, check_question
from tests.traces.restart.drawn.generator import draw_ensemble
from tests.traces.restart.drawn.inventory import check_inventory
from tests.traces.restart.drawn.loader import RELEASE, list_disk_files, load_disks
from tests.traces.restart.drawn.one_history import is_one_history, must_get_steps
from tests.traces.restart.drawn.oracle import Oracle, check_files, elect, report
from zabcheck.reports.commands.plan import serialize_plan

SHIMS = {
    "sync": "",
    # Each call adds a line to $CALLS, and fails once there are more than $MOVES.
    "mv": f'echo >>"$CALLS"; [ $(wc -l <"$CALLS") -le "$MOVES" ] && exec {shutil.which("mv")} "$@"',
}


def list_procedures(plan):
    procedures = {"plan": plan, "alternative": plan["alternative"]}
    return {kind: each for kind, each in procedures.items() if each and each["steps"]}


def describe_answer(plan):
    if doubts := sorted({doubt["kind"] for doubt in plan["doubts"]}):
        return f"withheld ({', '.join(doubts)})"
    if plan["unverified"]:
        return f"asks ({plan['unverified']['kind']})"
    answer = "plan that changes files" if list_operations(plan) else "plan that changes no file"
    return f"{answer}, with an alternative" if plan["alternative"] else answer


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
            return [f"failed command: {step['kind']}, {done.stderr.strip()}"] if done.returncode else []
        source = (hosts / f"s{step['source']}" if step["source"] else Path()) / operation["path"]
        (target := home / operation["target"]).mkdir(parents=True, exist_ok=True)
        names = self.random.sample(operation["files"], len(operation["files"]))
        for name in names[: self.random.randint(1, len(names) or 1) if is_cut else None]:
            last = Path(shutil.copy(source / name, target))
        if is_cut and names:
            os.truncate(last, self.random.randint(0, last.stat().st_size))
        return [f"unfinished sibling as source: {source}"] if ".new" in source.name else []

    def carry_out(self, procedure, hosts, name):
        """Return a copy of ``hosts`` after the steps, and the faults of their commands."""
        after, faults = shutil.copytree(hosts, self.folder / name), []
        for step, operation in list_operations(procedure):
            faults += self.perform(after, step, operation)
            if operation["command"] and self.random.random() < 0.3:
                self.perform(after, step, operation)  # may fail, but must do no harm
        return after, [*faults, *check_files(hosts, after)]

    def check_restart(self, name, recording, **options):
        """Return whether `check restart` passes, and its plan."""
        result = zabcheck.check("restart", {"recording": recording, "release": RELEASE, **options})
        (self.folder / f"{name}.json").write_text(text := json.dumps(serialize_plan(result.plan), indent=1))
        return result.verdict == "holds", json.loads(text)

    def settle(self, name, oracle, steps, after):
        """Yield the faults of the next stop. ``after`` has the result of the steps of a choice."""
        settled = shutil.copytree(after, self.folder / f"{name}-settled")
        is_collected = oracle.recording.name.endswith("collected")
        for each in steps[-1]["given_up_folders"]:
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
        start_servers(oracle.truth, settled, steps)
        if is_collected:
            settled = collect(settled, self.folder / f"{name}-settled-collected")
        _, plan = self.check_restart(f"{name}-settled", settled)
        if plan["needs_choice"]:
            yield f"asked again: after the steps, without the folders that they give up, {plan['unverified']}"

    def keep(self, name, hosts, oracle, folder, *, settles):
        """Return the plan for a folder, and its faults."""
        label, kept = f"{name}-keep-{folder.replace(':', '-')}", KeptFolder(oracle, folder)
        holds, plan = self.check_restart(label, oracle.recording, keep=folder)
        faults = list(kept.check_answer(plan))
        if holds:
            self.answers.append(f"{name}: passes with --keep")
            faults += kept.check_pass()
        for kind, procedure in list_procedures(plan).items():
            after, failures = self.carry_out(procedure, hosts, f"{label}-{kind}")
            disks, steps = load_disks(oracle.truth, after), procedure["steps"]
            faults += [*failures, *oracle.check_service(disks, steps), *kept.check_steps(disks, steps)]
            if settles and not faults and kind == "plan":
                leader, _ = next(elect(disks, steps))
                remaining = [leader, kept.image] if folder in oracle.copies else [leader]
                if leader.records and is_one_history(oracle, remaining):
                    self.answers.append(f"{name}: a choice is settled")
                    faults += self.settle(label, oracle, steps, after)
        return plan, [f"{fault} with --keep {folder}" for fault in faults]

    def choose(self, name, hosts, oracle, question, earlier):
        """Return the procedures of all choices, and the faults of the question and of its answers."""
        faults = [*check_question(oracle, question), *check_inventory(oracle, question["inventory"])]
        folders = [each["name"] for each in question["choices"] if each["name"] in oracle.folders]
        if earlier:
            losses = (earlier.supplied - oracle.folders[each].history for each in folders)
            faults += report("avoidable loss in every choice", min(losses, key=len, default=earlier.supplied))
        if question["doubts"] or not folders:
            return [], faults
        procedures, settled = [], self.chooser.choice(folders)
        for folder in folders:
            plan, found = self.keep(name, hosts, oracle, folder, settles=folder == settled)
            procedures += list_procedures(plan).values()
            faults += found
        return procedures, faults

    def follow(self, name, hosts, oracle, plan, earlier):
        """Yield the faults of the steps that need no choice."""
        for kind, procedure in list_procedures(plan).items():
            after, faults = self.carry_out(procedure, hosts, f"{name}-{kind}")
            disks, steps = load_disks(oracle.truth, after), procedure["steps"]
            for each in filter(None, [oracle, earlier]):
                faults += [*each.check_service(disks, steps), *each.check_plan(disks, steps)]
            if not earlier:
                restored = (oracle.list_kept(disks, steps) & oracle.supplied) - oracle.on_disks
                faults += report("copy restored without a choice", restored)
            yield from (f"{fault} in {kind}" for fault in faults)

    def ask(self, name, hosts, oracle, earlier=None):
        """Check the answer. Return its procedures, and whether they need a choice.

        ``earlier`` is the oracle of an interrupted plan, whose demands still hold.
        """
        if not has_data(oracle.recording):
            self.answers.append(f"{name}: not asked, because no data file is left")
            return [], False
        holds, plan = self.check_restart(name, oracle.recording)
        procedures, faults = list(list_procedures(plan).values()), []
        if holds:
            self.answers.append(f"{name}: passes")
            faults += oracle.check_plain_pass()
        is_open = plan["needs_choice"] or bool(plan["choices"])
        if is_open:
            if holds:
                faults.append("open choice: with a pass")
            procedures, found = self.choose(name, hosts, oracle, plan, earlier)
            faults += found
        else:
            faults += self.follow(name, hosts, oracle, plan, earlier)
        if must_get_steps(oracle):
            self.answers.append(f"{name}: undamaged single history")
            if not plan["steps"]:
                faults.append(f"needless choice: the files are one history, but {plan['unverified']}")
        if not (is_open or plan["steps"] or plan["doubts"]):
            faults.append("no plan: and no reason")
        if any(doubt["kind"] == "rejected plan" for doubt in plan["doubts"]):
            faults.append("rejected plan: the last check disagrees with the planner")
        self.answers.append(f"{name}: {describe_answer(plan)}")
        self.faults += [f"{fault} ({name} answer)" for fault in dict.fromkeys(faults)]
        return procedures, is_open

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
        procedures, is_chosen = self.ask("first", hosts, oracle := Oracle(truth, hosts))
        if not self.faults and (changes := list(filter(None, map(list_operations, procedures)))):
            again = recording = shutil.copytree(hosts, self.folder / "second")
            self.interrupt(again, self.random.choice(changes))
            if self.random.random() < 0.5:
                self.events.append("collect")
                recording = collect(again, self.folder / "second-collected")
                oracle = Oracle(truth, collect(hosts, self.folder / "first-collected"))
            self.ask("second", again, Oracle(truth, recording), None if is_chosen else oracle)
        return self

"""Every step of the `zab` and `zookeeper` models has a short description that agrees with its state change."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker.dsl.primitives import capture_narration
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.model import zab, zookeeper
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.messages import Ack, Commit, Diff

if TYPE_CHECKING:
    from zabcheck.checker import Model

# A clause leaves room for the step number on an 80-column line. One with several effects may take a second line.
MAX_LENGTH = 76
SEVERAL = re.compile(r" and |\{|crashes (?:after|while) writing [^,]*, ")
SEED = 1
STEPS = {"zab": 1500, "zookeeper": 700}  # in each scope

FAULTS: dict[str, Any] = {
    "crashes": 2,
    "partitions": 1,
    "timeouts": 2,
    "write_failures": 2,
    "transactions": 3,
}
SERVING: dict[str, Any] = {"start": "serving", "transactions": 3, "crashes": 2}
SCOPES: dict[str, list[Any]] = {
    "zab": [
        zab.Scope(timeouts=4, restarts=2, transactions=3, epochs=3),
        zab.Scope(timeouts=40, restarts=20, transactions=3, epochs=9),
        zab.model.variants["acknowledged-before-logged"].apply(zab.Scope(transactions=3)),
    ],
    "zookeeper": [
        zookeeper.Scope(release="3.8.0", window=1, **FAULTS),
        zookeeper.Scope(release="3.8.0", window=1, observers=1, **FAULTS),
        # With few faults, the walks get as far as broadcast: an observer is informed, and a log thread is orphaned.
        zookeeper.Scope(observers=1, crashes=0, grain="coarse"),
        zookeeper.Scope(release="3.8.0", start="serving", crashes=0, timeouts=4, transactions=6),
        zookeeper.Scope(election="fine", grain="coarse", resets=2, crashes=2, partitions=1, rounds=9),
        zookeeper.Scope(election="fine", start="divergent", phases="election", reduced=False),
        zookeeper.Scope(reconfigurations=1, change="replace", grain="coarse"),
        zookeeper.Scope(reconfigurations=1, change="remove", change_by="restart", grain="coarse"),
        zookeeper.Scope(release="3.8.0", grain="coarse", discovery="coarse", **SERVING),
        zookeeper.Scope(storage="fine", **SERVING),
        zookeeper.Scope(storage="fine", snapshots=2, grain="coarse", **SERVING),
        # An election without a write since the last one overwrites the leader's snapshot.
        zookeeper.Scope(
            storage="fine", start="serving", history=1, transactions=0, crashes=9, grain="coarse"
        ),
        zookeeper.Scope(start="serving", grain="coarse", crashes=0, late_acks=3, transactions=6),
        zookeeper.model.varied(
            zookeeper.Scope(release="fixed", grain="coarse", late_acks=4, timeouts=4, crashes=2, epochs=8),
            ["ends-epoch-wait=no"],
        ),
        zookeeper.Scope(election="abstract", grain="coarse", **SERVING),
        zookeeper.Scope(grain="coarse", changed=(("logs_before_ack", False),), **SERVING),
    ],
}
# Frequent faults would keep the `zab` model from reaching broadcast.
RARITY = {"timeout": 5, "restart": 5, "update_leader": 3}
NEVER_TAKEN = {"filter_nonexistent_message"}


def walk_randomly(model: Model[Any], scope: Any, seed: int, steps: int, length: int = 140):
    """Yield the transition, description and fields before and after each step. Rare transitions are preferred."""
    evaluator = Evaluator(model, scope, build_selection(model, scope, ()))
    random, counts = Random(seed), Counter()
    labels = [field.label for field in evaluator.schema.fields]
    state = None
    for number in range(steps):
        if state is None or number % length == 0:
            state = random.choice(evaluator.initial)
        candidates = sorted(
            evaluator.selection.transitions,
            key=lambda i: (counts[i.name] + 1) * RARITY.get(i.name, 1) * random.random(),
        )
        moves = ((i, *move) for i in candidates for move in evaluator.successors(state, i))
        if (move := next(moves, None)) is None:
            state = None
            continue
        instance, choices, after = move
        counts[instance.name] += 1
        story = capture_narration(lambda: evaluator.take_step(state, PathStep(instance, choices)))  # noqa: B023
        yield (
            instance.name,
            story,
            dict(zip(labels, state, strict=True)),
            dict(zip(labels, after, strict=True)),
        )
        state = after


ZXIDS = r"(?:\d+\.\d+(?:, | and | to )?)+(?<=\d)"


def parse_zxids(text: str) -> set[Zxid]:
    zxids = [Zxid(int(epoch), int(counter)) for epoch, counter in re.findall(r"(\d+)\.(\d+)", text)]
    assert " to " not in text or len(zxids) == 2
    return (
        {Zxid(zxids[0].epoch, n) for n in range(zxids[0].counter, zxids[1].counter + 1)}
        if " to " in text
        else set(zxids)
    )


def resolve_pronouns(clause: str) -> str:
    """Replace each "it" or "them" that follows a verb with the last transactions that the clause has named."""
    while match := re.search(r"(?:writes|writing|acknowledges|applies|removes|without) (it|them)\b", clause):
        named = re.findall(ZXIDS, clause[: match.start()])[-1]
        clause = clause[: match.start(1)] + named + clause[match.end(1) :]
    return clause


class StepOracle:
    """Compares a description with the raw fields of the states before and after the step."""

    def __init__(self, story: str, before: dict[str, Any], after: dict[str, Any], seen: Counter) -> None:
        self.story, self.before, self.after, self.seen = story, before, after, seen
        self.clauses = defaultdict(str)
        for clause in map(resolve_pronouns, story.split("; ")):
            if subject := re.match(r"(?:the old log thread of )?server (\d) ", clause):
                self.clauses[subject[1]] += clause + ";"

    def expect(self, kind: str, told: object, happened: object) -> None:
        assert told == happened, f"{kind}: {self.story}"
        self.seen[kind] += bool(happened)

    def read(self, label: str) -> tuple[Any, Any]:
        return self.before[label], self.after[label]

    def find_zxids(self, pattern: str, text: str) -> set[Zxid]:
        return set().union(*map(parse_zxids, re.findall(pattern.format(f"({ZXIDS})"), text)))

    def check_zookeeper(self, transition: str, sids: list[int]) -> None:
        old, new = self.read("ghosts.established_epoch")
        if new > old:
            self.expect("established", f"epoch {new} is established" in self.story, happened=True)
        old, new = self.read("ghosts.committed")
        self.expect(
            "committed", self.find_zxids("{} (?:is|are) committed", self.story), {t.zxid for t in new - old}
        )
        for sid in sids:
            text = self.clauses[str(sid)]
            self.check_role(transition, sid, text)
            self.check_disk(sid, text)
            self.check_packets(sid, text, sids)
            if transition == "process_notification" and text:
                self.check_vote(sid, text)

    def check_role(self, transition: str, sid: int, text: str) -> None:
        old, new = (role.name for role in self.read(f"servers[{sid}].role"))
        is_elected = re.search(rf"elect server {sid}|server {sid} elects itself", self.story)
        if has_crashed := f"server {sid} crashes" in self.story:
            self.expect("crashes", told=True, happened=old != new == "DOWN")
        leads = bool(is_elected or "becomes leader" in text) and not has_crashed
        self.expect("leads", leads, old != new == "LEADING")
        self.expect("resigns", "stops leading" in text, (old, new) == ("LEADING", "LOOKING"))
        if "returns to LOOKING" in text or (old in ("FOLLOWING", "OBSERVING") and new == "LOOKING"):
            self.expect("leaves", "returns to LOOKING" in text, new == "LOOKING")
        is_election = transition == "elect" or (transition == "crash_during" and " elect " in self.story)
        if not is_election and transition not in ("join", "connect"):
            old, new = self.read(f"servers[{sid}].leader")
            told = re.findall(r"(?:follows|observes) server (\d)", text)
            if told or new not in (old, None):
                self.expect("follows", told, [str(new)])

    def check_disk(self, sid: int, text: str) -> None:
        disks = self.read(f"servers[{sid}].disk")
        old, new = (Counter(txn.zxid for txn in disk.log) for disk in disks)
        old_records, new_records = (
            Counter(t.zxid for t in d.files.records) if d.files else Counter() for d in disks
        )
        written = self.find_zxids(r"writes {}(?: and currentEpoch \d+)? to disk", text)
        self.expect("writes", written, set(new - old or new_records - old_records))
        self.expect(
            "removes",
            self.find_zxids("(?:removes|loses|with) {} (?:from disk|gone from its disk)", text),
            set(old - new),
        )
        unwritten = self.find_zxids("without writing {} to disk", text)
        acknowledged = self.find_zxids("acknowledges {}", text)
        if "its own ACK" in text:
            acknowledged = parse_zxids(re.search(ZXIDS, text)[0])
            owners = {p.txn.zxid for p in self.after[f"servers[{sid}].outstanding"] if sid in p.acks}
            self.expect("own ACK", acknowledged <= owners or "committed" in self.story, happened=True)
        self.expect("early ACK", unwritten, acknowledged - set(new + new_records))
        for zxid in self.find_zxids("crashes and loses {}", text):
            self.expect("loses", zxid not in new, happened=True)

    def check_packets(self, sid: int, text: str, sids: list[int]) -> None:
        acknowledged = set()
        for peer in set(sids) - {sid}:
            old, new = self.read(f"links[{peer}][{sid}]")
            sent = new[len(old) :] if new[: len(old)] == old else ()
            acknowledged |= {
                packet.zxid for packet in sent if isinstance(packet, Ack) and packet.zxid.counter
            }
            if any(isinstance(packet, Diff) for packet in sent):
                assert re.search(f"sends server {peer} an?( empty)? DIFF", text), self.story
                carried = {packet.zxid for packet in sent if isinstance(packet, Commit)}
                self.expect("DIFF", self.find_zxids(f"server {peer} a DIFF with {{}}", text), carried)
        self.expect("acknowledges", self.find_zxids("acknowledges {}", text), acknowledged)

    def check_vote(self, sid: int, text: str) -> None:
        old, new = self.read(f"servers[{sid}].proposal")
        was_waiting, is_waiting = self.read(f"servers[{sid}].finalizing")
        if "has a quorum" in text or is_waiting > was_waiting:
            self.expect("quorum", "has a quorum" in text, is_waiting)
        if old and new and "joins round" not in text:
            self.expect("adopts", "adopts" in text, old != new)
            if kept := re.search(r"keeps its vote.* over server (\d)", text):
                old = self.before[f"mail[{sid}][{kept[1]}]"].vote
            if old != new:
                part = "epoch" if old.epoch != new.epoch else "zxid" if old.zxid != new.zxid else "id"
                self.expect(f"higher {part}", f"for {new.leader} (higher {part})" in text, happened=True)

    def check_zab(self, sids: list[int]) -> None:
        for sid in sids:
            text = self.clauses[str(sid)]
            old, new = (role.name for role in self.read(f"servers[s{sid}].role"))
            is_selected = f"selects server {sid}" in self.story or "prospective leader" in text
            self.expect("leads", is_selected, old != new == "LEADING")
            self.expect("resigns", "stops leading" in text, new != old == "LEADING")
            self.expect("follows", " follows " in text, old != new == "FOLLOWING")
            old, new = ({entry.txn.zxid for entry in log} for log in self.read(f"servers[s{sid}].history"))
            self.expect("discards", self.find_zxids("discards {}", text), old - new)
            if "history [" in text:
                self.expect("history", self.find_zxids(r"history \[{}\]", text), new)
            else:
                self.expect("writes", self.find_zxids("(?:writes|request as) {}", text), new - old)
            for zxid in self.find_zxids("acknowledges {}", text):
                self.expect("early ACK", "without writing" in text, zxid not in new)
            old, new = self.read(f"servers[s{sid}].last_committed")
            if text and re.search(r"receives (ACK|COMMIT) ", text):
                told = self.find_zxids("{} is committed", self.story) | self.find_zxids(
                    "delivers {}", self.story
                )
                self.expect("committed", told, {new.zxid} - {old.zxid})


@pytest.mark.slow
@pytest.mark.parametrize("model", [zab.model, pytest.param(zookeeper.model, marks=pytest.mark.long)], ids=str)
def test_every_step_has_a_short_and_true_description(model: Model[Any]) -> None:
    descriptions, seen = defaultdict[str, set[str]](set), Counter()
    for scope in SCOPES[model.name]:
        for transition, story, before, after in walk_randomly(model, scope, SEED, STEPS[model.name]):
            descriptions[transition].add(story)
            sids = sorted(
                {int(match[1]) for label in before if (match := re.match(r"servers\[s?(\d)", label))}
            )
            oracle = StepOracle(story, before, after, seen)
            oracle.check_zab(sids) if model is zab.model else oracle.check_zookeeper(transition, sids)
    assert set(model.transitions) - set(descriptions) <= NEVER_TAKEN
    assert [name for name, texts in descriptions.items() if "" in texts] == []
    assert [kind for kind, count in seen.items() if not count] == []
    clauses = {clause for texts in descriptions.values() for text in texts for clause in text.split("; ")}
    assert [text for text in clauses if len(text) > MAX_LENGTH * (2 if SEVERAL.search(text) else 1)] == []

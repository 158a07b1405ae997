"""Draws the history of an ensemble, and the incidents that precede its last stop."""

from copy import deepcopy

from tests.traces.restart.drawn.ensemble import MINUTE, Disk, Ensemble
from tests.traces.restart.drawn.writer import BACKUP, DAMAGE, Writer

# By name, the share of the seeds that have it.
FEATURES = {"no digests": 0.25, "fuzzy snapshots": 0.4, "lost logs": 0.25, "spreading damage": 0.2}
INCIDENTS = {"earlier life": 0.2, "discarded tail": 0.2, "lost disk": 0.25, "restore and start": 0.2}
SUPERSEDED_SHARE = 0.15


def draw_names(shares, random):
    return {name for name, share in shares.items() if random and random.random() < share}


def run_epoch(truth, number):
    random, disks = truth.random, truth.disks
    size = len(disks) if number == 1 else random.choice([truth.quorum, truth.quorum, len(disks)])
    members = random.sample(sorted(disks), size)
    if number > 1 and random.random() < 0.08:  # a restored quorum continues without committed writes
        backup = random.choice(truth.backups)
        restore(truth, backup, members, keeping=[sid for sid in members if random.random() < 0.5])
    members = truth.elect(members, number)
    leader = disks[members[0]]
    if number > 1 and random.random() < 0.2:
        members = random.sample(members, random.randrange(truth.quorum))
    truth.join(members, leader)
    if len(members) >= truth.quorum:
        truth.broadcast(members, random.randint(3 if number == 1 else 0, 7))


def run_life(truth):
    for number in range(1, truth.random.randint(2, 5)):
        run_epoch(truth, number)


def restore(truth, backup, members, keeping):
    for sid in keeping:
        truth.copies[sid][BACKUP] = truth.disks[sid]
    truth.disks |= {sid: deepcopy(backup[sid]) for sid in members}
    truth.events.append(f"{members} are restored")


def start(truth, members):
    """Establish an epoch. As in ZooKeeper, its number follows only those that its members know."""
    members = truth.elect(members)
    truth.join(members, truth.disks[members[0]])
    return members


def write_or_idle(truth, members):
    truth.broadcast(members, truth.random.choice([0, 0, 0, 1, 4]))


def run_earlier_life(truth):
    """Run an ensemble that is then reset. Some servers keep its folder."""
    random = truth.random
    run_life(truth)
    is_purged = random.random() < 0.4
    for sid in truth.disks:
        truth.copies[sid].clear()
    for sid in random.sample(sorted(truth.disks), random.choice([1, len(truth.disks)])):
        truth.copies[sid]["version-2.old"] = disk = truth.disks[sid]
        if is_purged:
            purge_logs(disk)
    truth.disks, truth.backups = {sid: Disk() for sid in truth.disks}, []
    truth.writer.time += 30 * 24 * 60 * MINUTE
    truth.events.append("reset, with purged logs" if is_purged else "reset")


def purge_logs(disk):
    disk.take_snapshot(disk.is_wrong)
    disk.purge(1)


def discard_tail(truth):
    """A leader logs proposals alone, and the others begin an idle epoch. It may rejoin after they write."""
    random = truth.random
    former, *others = start(truth, truth.disks)
    truth.broadcast([former, *others], random.randint(0, 2))
    truth.broadcast([former], random.randint(1, 3))
    others = start(truth, others)
    if random.random() < 0.3:
        leader = truth.disks[others[0]]
        truth.broadcast(others, 1)
        if leader.last in truth.acknowledged:
            truth.send_snapshot(former, leader)


def supersede_tail(truth):
    """A SNAP supersedes the tail of a former leader, which then logs the next epoch. The others are restored."""
    random = truth.random
    former, *others = start(truth, truth.disks)
    truth.broadcast([former, *others], 1)
    backup = truth.backups[-1]
    truth.broadcast([former], random.randint(1, 3))
    others = start(truth, others)
    # Only a snapshot with a later zxid keeps a restart from replaying the tail.
    truth.broadcast(others, 1)
    others = start(truth, others)
    truth.send_snapshot(former, truth.disks[others[0]])
    truth.broadcast([*others, former], random.randint(1, 4))
    restore(truth, backup, random.sample(others, random.randint(1, len(others))), keeping=[])


def lose_disk(truth):
    """A quorum acknowledges writes. One of its servers loses its disk, and rejoins with or without the rest."""
    random = truth.random
    members = start(truth, truth.disks)
    members = members[:1] + random.sample(members[1:], truth.quorum - 1)
    truth.broadcast(members, random.randint(1, 5))
    truth.disks[lost := random.choice(members)] = Disk()
    truth.events.append(f"{lost} loses its disk")
    lagging = [sid for sid in truth.disks if sid not in members]
    others = lagging if random.random() < 0.6 else [sid for sid in truth.disks if sid != lost]
    members = start(truth, [lost, *others])
    if (leader := truth.disks[members[0]]).last:
        truth.disks[lost] = Disk()
        truth.send_snapshot(lost, leader)
    write_or_idle(truth, members)


def restore_and_start(truth):
    random, sids = truth.random, sorted(truth.disks)
    members = random.sample(sids, random.choice([truth.quorum, len(sids), len(sids)]))
    backup = random.choice(truth.backups)
    if random.random() < 0.5:  # all get the backup of one server
        backup = dict.fromkeys(sids, backup[random.choice(sids)])
    restore(truth, backup, members, keeping=random.choice([[], members[:1], members, members]))
    write_or_idle(truth, start(truth, members))


def draw_ensemble(random, hosts, second=None, third=None, fourth=None, fifth=None):
    """Write the servers' folders, and return the ground truth.

    FEATURES use the ``second`` random sequence, INCIDENTS the ``third``, the damage to snapshots the ``fourth`` and
    `supersede_tail` the ``fifth``, so that a seed keeps its history.
    """
    size = 5 if random.random() < 0.12 else 3
    truth = Ensemble(third, size, second, draw_names(FEATURES, second))
    writer, incidents = (
        Writer(truth, is_split=random.random() < 0.4, fourth=fourth),
        draw_names(INCIDENTS, third),
    )
    if "earlier life" in incidents:
        run_earlier_life(truth)
    truth.random = random
    run_life(truth)
    truth.random = third
    if "discarded tail" in incidents:
        discard_tail(truth)
    if "lost disk" in incidents:
        lose_disk(truth)
    if "restore and start" in incidents:
        restore_and_start(truth)
    if fifth and fifth.random() < SUPERSEDED_SHARE:
        truth.random = fifth
        supersede_tail(truth)
    if incidents and third.random() < 0.15:
        truth.events.append("purge")
        for disk in truth.disks.values():
            if disk.last in truth.acknowledged:
                purge_logs(disk)
    truth.random, truth.features = random, truth.features | incidents
    damaged = random.sample(sorted(truth.disks), random.choice([0, 1, 1, size // 2 + 1, size - 1, size]))
    if incidents and third.random() < 0.5:  # damage often erases the evidence of an incident
        damaged = []
    kinds = random.choices(DAMAGE, weights=(4, 5, 1, 1, 1, 1, 1), k=3)
    for sid in truth.disks:
        writer.write_server(hosts, sid, random.choice(kinds) if sid in damaged else None)
    return truth

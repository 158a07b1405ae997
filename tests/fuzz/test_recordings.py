"""`zabcheck validate` on mutated recordings, through the readers, the rules and the reports.

Checksums and sequence numbers are recomputed after a mutation, so that it is not rejected at once.
"""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import replace

import pytest
from hypothesis import strategies as st

from tests.fuzz import seeds
from tests.fuzz.harness import fuzz, validate_files
from tests.fuzz.mutations import mutate_bytes, mutate_lines, mutate_sequence, mutate_text, mutate_value
from tests.traces import captures, layouts, packets

pytestmark = pytest.mark.slow

OPTIONS = st.sampled_from([(), ("--recipe", "lock=/"), ("--redact",), ("--verbose",)])


def place_logs(logs):
    files = {f"s{sid}/zookeeper.log": log for sid, log in logs.items()}
    return files | {f"s{sid}/myid": b"%d\n" % sid for sid in logs} | {"zoo.cfg": seeds.ZOO_CFG}


def encode_json_lines(entries):
    return "".join(json.dumps(entry) + "\n" for entry in entries).encode()


@pytest.mark.usefixtures("without_blind_spots")
def test_seeds_are_accepted():
    capture = seeds.read_written_files(seeds.build_capture().save) | {"zoo.cfg": seeds.ZOO_CFG}
    events = {"events.jsonl": encode_json_lines(seeds.list_event_logs()[0]), "zoo.cfg": seeds.ZOO_CFG}
    for files in (seeds.build_data_dirs(), place_logs(seeds.list_log_sets()[0]), capture):
        assert validate_files(files) == 0
    assert validate_files(events) == 3  # the run ends during an election


@fuzz(5)
def test_transaction_log(data):
    transactions = data.draw(mutate_sequence(seeds.list_transactions(), mutate_bytes))
    logs = {
        f"s{sid}/version-2/log.100000001": seeds.encode_log(transactions)
        for sid in data.draw(st.sampled_from([(1,), (3,), (1, 2, 3)]))
    }
    validate_files(seeds.build_data_dirs() | logs, *data.draw(OPTIONS))


@fuzz(5)
def test_snapshot(data):
    content = seeds.seal(data.draw(mutate_bytes(seeds.encode_tree(seeds.ONE + 4))))
    validate_files(
        seeds.build_data_dirs() | {"s1/version-2/snapshot.100000004": content}, *data.draw(OPTIONS)
    )


@fuzz(3)
def test_epoch_files_and_file_names(data):
    files = dict(seeds.build_data_dirs())
    path = data.draw(st.sampled_from([path for path in files if path.startswith("s1/")]))
    if "." in path:
        suffix = data.draw(mutate_text(path.rpartition(".")[2].encode())).decode(errors="ignore")[:100]
        files[path.rpartition(".")[0] + "." + suffix.replace("/", "").replace("\0", "")[:50]] = files.pop(
            path
        )
    else:
        files[path] = data.draw(mutate_text(files[path]))
    validate_files(files, *data.draw(OPTIONS))


@fuzz(5)
def test_captured_messages(data):
    def mutate_message(message):
        return mutate_bytes(message.data).map(lambda content: replace(message, data=content))

    capture = seeds.build_capture()
    openings = [message for message in capture.messages if message.kind == "begin"]
    rest = [message for message in capture.messages if message.kind != "begin"]
    capture.messages = openings + data.draw(mutate_sequence(rest, mutate_message))
    validate_files(seeds.read_written_files(capture.save) | {"zoo.cfg": seeds.ZOO_CFG}, *data.draw(OPTIONS))


@fuzz(5)
def test_capture_file(data, tmp_path):
    seeds.build_capture().save(tmp_path)
    frames = [frame.raw for frame in packets.frames(tmp_path / "peers.pcap")[1]]
    if mutates_frames := data.draw(st.booleans()):
        frames = data.draw(mutate_sequence(frames, mutate_bytes))
    is_pcapng = data.draw(st.booleans())
    content = (
        captures.pcapng([(1, frame) for frame in frames], (1, 1)) if is_pcapng else captures.pcap(frames)
    )
    if not mutates_frames:
        split = data.draw(st.sampled_from([120, len(content)]))
        content = data.draw(mutate_bytes(content[:split])) + content[split:]
    validate_files({"peers.pcap": content, "zoo.cfg": seeds.ZOO_CFG}, *data.draw(OPTIONS))


@fuzz(5)
def test_zoo_cfg(data):
    files = place_logs(seeds.list_log_sets()[1])
    files |= {
        "zoo.cfg": data.draw(st.sampled_from(seeds.CONFIGS)),
        "zoo.cfg.dynamic.100000000": seeds.ZOO_CFG,
    }
    name = data.draw(st.sampled_from(["zoo.cfg"] * 3 + ["zoo.cfg.dynamic.100000000"]))
    validate_files(files | {name: data.draw(mutate_lines(files[name]))}, *data.draw(OPTIONS))


@fuzz(7)
def test_server_log(data):
    logs = dict(data.draw(st.sampled_from(seeds.list_log_sets())))
    sid = data.draw(st.sampled_from(list(logs)))
    if data.draw(st.booleans()):
        layout, front = (
            data.draw(st.sampled_from(list(names))) for names in (layouts.LAYOUTS, layouts.FRONTS)
        )
        lines = layouts.relaid(layouts.entries(logs[sid].decode()), layout, front, sid)
        logs[sid] = "".join(f"{line}\n" for line in lines).encode()
    logs[sid] = data.draw(mutate_lines(logs[sid]))
    validate_files(place_logs(logs), *data.draw(OPTIONS))


@fuzz(7)
def test_event_log(data):
    events = data.draw(mutate_sequence(data.draw(st.sampled_from(seeds.list_event_logs())), mutate_value))
    counts = Counter()
    for index, event in enumerate(events if data.draw(st.sampled_from([True, True, False])) else ()):
        if isinstance(event, dict) and isinstance(track := event.get("track"), str):
            events[index] = event | {"seq": counts[track]}
            counts[track] += 1
    validate_files({"events.jsonl": encode_json_lines(events), "zoo.cfg": seeds.ZOO_CFG}, *data.draw(OPTIONS))


@fuzz(5)
def test_client_history(data):
    entries = seeds.list_history_entries()
    content = data.draw(
        mutate_sequence(entries, mutate_value).map(encode_json_lines)
        | mutate_lines(encode_json_lines(entries))
    )
    disks = seeds.build_data_dirs() if data.draw(st.booleans()) else {}
    validate_files(disks | {"client.jsonl": content}, *data.draw(OPTIONS))

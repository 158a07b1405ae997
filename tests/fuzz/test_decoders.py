"""Each decoder returns a value or raises its own error. These tests are fast, so they try many inputs."""

from __future__ import annotations

from contextlib import suppress

import pytest
from hypothesis import strategies as st

from tests.fuzz import seeds
from tests.fuzz.harness import bounded, fuzz
from tests.fuzz.mutations import mutate_bytes, mutate_line, mutate_lines
from tests.traces import layouts
from zabcheck.formats.config.config_string import decode_configuration, encode_configuration
from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.transactions import decode_body, decode_txn, encode_body
from zabcheck.formats.wire.election_messages import ElectionDecoder
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.traces.readers.logs.json_layout import infer_json_layout
from zabcheck.traces.readers.logs.layout import DEFAULT_LAYOUT, extract_origin, infer_layout

pytestmark = pytest.mark.slow


def collect(items):
    """Return the items, or ``None`` if the input is rejected."""
    with bounded(), suppress(UnreadableError):
        return list(items)
    return None


@fuzz(40)
def test_decoded_transaction_survives_a_round_trip(data):
    payload = data.draw(st.sampled_from(seeds.list_transactions()).flatmap(mutate_bytes))
    for txn in collect(decode_txn(item, "txn") for item in [payload]) or ():
        if txn.body is not None:
            assert decode_body(txn.type, encode_body(txn.type, txn.body)) == txn.body


@fuzz(24)
def test_damaged_log_yields_only_records_that_were_written(data):
    content = data.draw(mutate_bytes(seeds.encode_log(seeds.list_transactions()[:3])))
    records = collect(TxnLogReader(source_from_bytes("log.1", content))) or ()
    assert all(content[offset + 12 :].startswith(payload) for offset, _, payload in records)


@fuzz(24)
def test_both_snapshot_readers_agree(data):
    source = source_from_bytes(
        "snapshot.1", seeds.seal(data.draw(mutate_bytes(seeds.encode_tree(seeds.ONE + 4))))
    )
    nodes = collect((node.path, node.data) for node in SnapshotReader(source))
    encoded = SnapshotReader(source).read_encoded()
    assert nodes == collect((path.decode(errors="replace"), value) for path, value, _ in encoded)


def decode_chunks(decoder, chunks):
    """Return the messages, followed by the error if there is one."""
    messages = []
    try:
        with bounded():
            for chunk in chunks:
                messages += decoder.feed(chunk)
    except DecodeError as error:
        messages += [*decoder.take_decoded(), str(error)]
    return messages


@pytest.mark.parametrize("protocol", ["election", "leader", "learner"])
@fuzz(16)
def test_messages_do_not_depend_on_segment_boundaries(protocol, data):
    keep_payloads = data.draw(st.booleans())
    if protocol == "election":
        messages, decoders = (
            seeds.list_election_messages(),
            [ElectionDecoder(from_initiator=True) for _ in "ab"],
        )
    else:
        messages = [
            item for by_leader, item in seeds.list_quorum_packets() if by_leader == (protocol == "leader")
        ]
        decoders = [QuorumDecoder(keep_payloads=keep_payloads) for _ in "ab"]
    stream, size = data.draw(mutate_bytes(b"".join(messages))), data.draw(st.integers(1, 50))
    chunks = [stream[start : start + size] for start in range(0, len(stream), size)]
    assert decode_chunks(decoders[0], chunks) == decode_chunks(decoders[1], [stream])


@fuzz(32)
def test_configuration_string_is_rejected_or_can_be_encoded(data):
    text = data.draw(st.sampled_from([seeds.CONFIG.encode(), *seeds.CONFIGS[1:3]]).flatmap(mutate_lines))
    with bounded(), suppress(DecodeError):
        configuration = decode_configuration(text.decode("latin-1"))
        assert all(f"server.{sid}=" in encode_configuration(configuration) for sid in configuration.voters)


@fuzz(40)
def test_inferred_layout_splits_any_line(data):
    entry = data.draw(st.sampled_from(list(layouts.entries(seeds.list_log_sets()[0][3].decode()))[:16]))
    layout, front = (
        data.draw(st.sampled_from(list(layouts.LAYOUTS))),
        data.draw(st.sampled_from(list(layouts.FRONTS))),
    )
    original = layouts.relaid([entry], layout, front)[0].encode()
    # Without repeats, because the loops below pair every line with every other.
    lines = list(dict.fromkeys([original, *data.draw(mutate_line(original)).split(b"\n")]))
    with bounded():
        inferred = [infer_json_layout(line) or infer_layout(line) or DEFAULT_LAYOUT for line in lines]
        for candidate in inferred:
            for line in lines:
                if match := candidate.match(line):
                    assert len(match.group(*candidate.groups)) == len(candidate.groups)
                prefix, _ = candidate.strip_prefix(line)
                assert isinstance(extract_origin(prefix or b""), str)

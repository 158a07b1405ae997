"""The text of stop reasons and search notes, which results and their JSON contain."""

from zabcheck.checker.diagnostics import LimitAdvice, NoteKind, RemedyKind, SearchNote, StopCause, StopReason
from zabcheck.checker.exploration.problem import StopSearch

STOP_REASONS = [
    StopReason(StopCause.INTERRUPTED),
    StopReason(StopCause.DEPTH_LIMIT, 1200),
    StopReason(StopCause.STATE_LIMIT, 1500),
    StopReason(StopCause.TIME_LIMIT, 10.0),
    StopReason(StopCause.TIME_LIMIT, 0.1, walks=1200, steps=34_000),
    StopReason(StopCause.MEMORY_LIMIT, 120 << 20),
    StopReason(StopCause.MEMORY_LIMIT),
    StopReason(StopCause.GRAPH_TOO_LARGE, 120 << 20),
    StopReason(StopCause.GRAPH_TOO_LARGE),
    StopReason(StopCause.WALKS_FINISHED, walks=500, steps=9500),
    StopReason(StopCause.CONSTRAINT, properties=("Done",), constraints=("few", "short")),
    StopReason(StopCause.VACUOUS, properties=("Mutex",), detail="Mutex is vacuous because nobody enters"),
    StopReason(StopCause.SYMMETRY, properties=("Shown",)),
    StopReason(StopCause.SYMMETRY, properties=tuple("ABCDEF")),
    StopReason(StopCause.OTHER, detail="a caller's own reason"),
    StopReason(StopCause.IGNORED_FIELD, properties=("Done",), detail="error"),
    StopReason(StopCause.PREMISE, detail="vote reads Server.round, which a reduction has erased"),
    StopReason(StopCause.NOTHING_CHECKED, detail="the walks took no step", walks=5),
    StopReason(StopCause.UNDECLARED_END, detail="a state has no successor"),
    StopReason(StopCause.DISCARDED_ASSERTION, properties=("Fresh",), detail="Fresh fails in a disabled step"),
    StopReason(StopCause.SHARED_OBJECT, detail="a shared object may change the verdict"),
    StopReason(StopCause.BOUND, properties=("Done",)),
    StopReason(StopCause.BOUND, properties=("Done",), detail="the bound --rounds disables retry(1)"),
]
NOTES = [
    SearchNote(NoteKind.NO_NATIVE_CORE),
    SearchNote(NoteKind.FELL_BACK),
    SearchNote(NoteKind.FREQUENT_MISSES, "counter.py:12", "reads x", function="small"),
    SearchNote(NoteKind.CHECKPOINT_WRITTEN, path="run.ckpt"),
    SearchNote(NoteKind.CHECKPOINT_RESUMED, path="run.ckpt", states=12_000),
    SearchNote(NoteKind.CHECKPOINT_RENAMED, path="run.ckpt.old"),
    SearchNote(NoteKind.CHECKPOINT_STALE, path="run.ckpt", detail="tick behaves differently"),
    SearchNote(NoteKind.CHECKPOINT_FAILED, path="run.ckpt", detail="cannot write 'run.ckpt': disk full"),
    SearchNote(NoteKind.CHECKPOINT_NOT_LOADED, "search"),
    SearchNote(NoteKind.RESTARTED, detail="sent has outgrown its representation", states=3_432),
    SearchNote(NoteKind.RESUMABLE),
    SearchNote(NoteKind.REMEDIES, remedies=tuple(LimitAdvice(kind, 6) for kind in RemedyKind)),
    SearchNote(NoteKind.DISTRIBUTED, ranks=4, peak_memory_bytes=1500 << 20),
    SearchNote(
        NoteKind.CHECKPOINT_NOT_WRITTEN, "run.ckpt", "the search stopped before it had anything to save"
    ),
    SearchNote(NoteKind.WHOLE_SET_READ, "paxos.py:40", "reads all of sent", function="accept"),
]


def test_every_stop_cause_has_a_text(golden):
    assert {reason.cause for reason in STOP_REASONS} == set(StopCause)
    golden("\n".join(map(str, STOP_REASONS)))


def test_every_note_kind_has_a_text(golden):
    assert {note.kind for note in NOTES} == set(NoteKind)
    golden("\n".join(map(str, NOTES)))


def test_stop_search_defaults_to_an_interrupt_and_accepts_free_text():
    assert StopSearch().stop_reason.cause is StopCause.INTERRUPTED
    assert StopSearch("custom").stop_reason == StopReason(StopCause.OTHER, detail="custom")
    assert StopSearch("custom").reason == "custom"

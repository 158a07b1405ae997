"""The stage that decides what a recording shows. Rules only append findings, and explanations only describe them.

`findings.decide` keeps the findings of one view that the evidence supports, and derives the verdicts from them.
`recording.decide_recording` combines the views with the evidence that is not events, and `guarantees` derives the
verdict on each guarantee from those at the leader changes. `Outcome.status` reads only the fields that they set.

May import `coverage`, `ingest`, `readers`, `results` and `rules` of `zabcheck.traces`.
"""

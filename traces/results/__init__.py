"""The results of trace validation, as immutable data for reports and for callers of `zabcheck.validate`.

An *outcome* is the verdict on a recording. A *finding* is a failed check of a property; it is a *violation* unless it
has a *doubt*, a gap in the evidence that could explain it. An *anomaly* is worth an operator's attention but violates
no property. An *incident* is the state of the ensemble at the end of the logs.

May import `zabcheck.traces.event`, `zabcheck.traces.symptoms`, `zabcheck.traces.track`, the model, and result types of
the checker; never the rules.
"""

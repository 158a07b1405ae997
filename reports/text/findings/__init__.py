"""The sentences that describe the findings, anomalies and doubts of trace validation.

Each module renders the classes in the module of the same name in `zabcheck.traces.results.details`, and registers its
functions with the single-dispatch functions in `base`. `inconclusive` renders the reasons for an inconclusive
verdict. Callers import `render`, which loads all of them.

May import `zabcheck.traces.results`, `zabcheck.model.formatting` and `zabcheck.reports.text.humanize`. No
third-party libraries: programs that only read ``finding.observed`` load this package.
"""

"""Trace validation: checks evidence from real ensembles against the model.

Terms:

- A *recording* is the evidence from one ensemble: server logs, data directories, packet captures and client
  histories.
- An *event* is one observation from a recording (`event`). `jsonl` stores events.
- A *symptom* is an operational problem that a server logs. Their table, `symptoms`, is part of the event schema.
- A *track* is the ordered event stream of one source, such as one server's log.
- A *view* is a recording with one log selected for each server, since a server may have several.
- A *finding* is a property violation, with the events that show it.

`ingest` finds the files of a recording and `readers` parse them into events. `rule_engine` passes the events to
`history`, which reconstructs each server's states, and to `rules`, which append findings. `disks` predicts each
server's next start and compares the data trees. `decide` and `incidents` derive the verdicts and the status.
`disruptions` and `diagnosis` explain them, and `restart` plans a recovery. docs/development/architecture.md has the
order of these stages. The entry points are `validate` and, for logs that are still being written, `live`.
`step_matching` validates recordings of a model's own steps, and `linearizability` checks histories against a
consistency model.

May import `checker`, `model`, `formats` and msgspec.
"""

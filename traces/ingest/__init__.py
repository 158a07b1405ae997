"""Turns the paths that a user gives into one recording.

`inputs` expands folders, archives and pipes to files, and `archive_marker` reads the marker of a collected
archive. `file_types` classifies the files, and `discovery` assigns them to servers in `discovered_files`.
`duplicate_ids` detects servers that share an id, and `deduplication` selects one source for each track.
`config_files`, `server_lists` and `member_inference` determine the ensemble.

`disk_images` tells each server's disk from its copies, by its `settings` and `archive_paths`, and returns a
`disk_layout`. `disk_guesses` lists the alternatives if it must guess. `log_events` parses a rotated log, and
`cut_lines` finds a last line that is cut off. `opening` combines these into a `recording`, and `redaction` replaces
identifying data in it. An *event file* is a recording that is stored as events (JSON Lines).

May import `checker`, `model`, `formats`, msgspec and, within `traces`, the event schema, `membership`,
`readers`, `history` and `results`.
"""

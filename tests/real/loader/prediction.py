"""zabcheck's prediction for one snapshot and its logs, without the other servers' disks."""

from functools import partial

from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces.disks.loader import Replay, get_loader, may_load_wrongly
from zabcheck.traces.readers.disks.data_dir import scan_snapshot
from zabcheck.traces.readers.disks.log_index import select_segments
from zabcheck.traces.results.recovery import LoadFaults


def predict_load(snapshot, logs, release):
    """Return the faults of the tree that a release builds from a valid snapshot and the logs."""
    select = partial(select_segments, logs, parse_zxid_from_name(snapshot.basename, "snapshot") or 0)
    if (loader := get_loader(release)) and may_load_wrongly(scan_snapshot(snapshot), select):
        return Replay(snapshot, select()).predict(loader)
    return LoadFaults()

import pytest

from zabcheck.model.deliveries import Deliveries
from zabcheck.model.zookeeper.state.epoch_history import EpochHistory


@pytest.fixture
def forget_history(monkeypatch):
    """Return a function that limits the properties to the latest epoch and the servers' current deliveries.

    The oracle must refute such properties.
    """

    def forget():
        monkeypatch.setattr(Deliveries, "add", lambda *_: None)
        monkeypatch.setattr(EpochHistory, "must_list", lambda *_: False)
        monkeypatch.setattr(EpochHistory, "with_misnumbered", lambda history, *_: history)

    return forget

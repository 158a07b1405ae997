"""Pauses, faults, threads and exclusive() blocks in checked kazoo code."""

from __future__ import annotations

import json
import logging
import random
import threading
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.exceptions import KazooException, NodeExistsError, NoNodeError, SessionExpiredError
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import ForceRetryError, KazooRetry

import zabcheck
from zabcheck import ContractError, Options
from zabcheck.cli.main import main
from zabcheck.model.recipes.service import Bounds
from zabcheck.testing import exclusive
from zabcheck.testing.kazoo.model import build_kazoo_model

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.result import CheckResult

NO_FAULTS = {"clients": 1, "losses": 0, "expiries": 0}


def check(work: Any, *properties: str, after: Any = None, **scope: int) -> CheckResult:
    model = build_kazoo_model(work, after=after)
    return zabcheck.check(model, NO_FAULTS | scope, Options(properties=properties))


def get_outcome(result: CheckResult) -> str:
    return result.counterexample.property if result.counterexample else result.verdict


def start_thread(target: Any, *, daemon: bool = False) -> threading.Thread:
    thread = threading.Thread(target=target, daemon=daemon)
    thread.start()
    return thread


def reads_own_ephemeral_node(client: Any, me: str) -> None:
    client.create("/mine", ephemeral=True)
    assert client.exists("/mine")


def checks_listener_flag_before_request(client: Any, me: str) -> None:
    disconnected = threading.Event()
    client.add_listener(lambda _: disconnected.set())
    client.create("/mine", ephemeral=True)
    if not disconnected.is_set():
        assert client.exists("/mine")


def expects_connection_after_response(client: Any, me: str) -> None:
    client.exists("/x")
    assert client.connected


def expects_no_lost_state(client: Any, me: str) -> None:
    time.sleep(1)
    assert client.state != "LOST"


def expects_no_session_expired_error(client: Any, me: str) -> None:
    time.sleep(1)
    try:
        client.exists("/x")
    except SessionExpiredError:
        raise AssertionError from None


def expects_retries_without_backoff_to_succeed(client: Any, me: str) -> None:
    """Fail if kazoo rejects every attempt at once, as it does just after an expiry."""
    for _ in range(5):
        with suppress(KazooException):
            client.exists("/x")
            return
    raise AssertionError


def expects_one_retry_to_succeed(client: Any, me: str) -> None:
    """Fail if the retry is queued while kazoo is still failing the requests of the lost connection."""
    for _ in range(2):
        with suppress(KazooException):
            client.exists("/x")
            return
    raise AssertionError


def expects_same_session_inside_block(client: Any, me: str) -> None:
    session = client.client_id
    with exclusive("it"):
        assert client.client_id in (None, session)


def expects_prompt_response(client: Any, me: str) -> None:
    assert client.create_async("/x").wait(5)


def expects_second_write_to_wait_for_first_response(client: Any, me: str) -> None:
    """Fail if both writes are applied, and then the session expires before either response arrives."""
    first, _ = client.create_async("/a"), client.create_async("/b")
    first.wait()
    assert first.successful() or not client.exists("/b")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "fault"),
    [
        (reads_own_ephemeral_node, "expiries"),
        (checks_listener_flag_before_request, "expiries"),
        (expects_connection_after_response, "losses"),
        (expects_connection_after_response, "resets"),
        (expects_no_lost_state, "expiries"),
        (expects_no_session_expired_error, "expiries"),
        (expects_retries_without_backoff_to_succeed, "expiries"),
        (expects_one_retry_to_succeed, "losses"),
        (expects_same_session_inside_block, "expiries"),
        (expects_prompt_response, "request_timeouts"),
        (expects_second_write_to_wait_for_first_response, "expiries"),
    ],
)
def test_code_fails_with_the_fault_and_only_then(work: Any, fault: str) -> None:
    assert [get_outcome(check(work, **{fault: budget})) for budget in (0, 1)] == ["holds", "NoFailure"]


@pytest.mark.slow
def test_connection_loss_keeps_the_session() -> None:
    assert check(reads_own_ephemeral_node, losses=1).verdict == "holds"
    assert check(expects_no_lost_state, losses=1).verdict == "holds"


def expects_callback_before_next_response(client: Any, me: str) -> None:
    seen: list[object] = []
    client.exists("/x", watch=seen.append)
    client.create("/x")
    client.exists("/x")
    assert seen


def expects_no_response_during_sleep(client: Any, me: str) -> None:
    result = client.exists_async("/x")
    time.sleep(0.001)
    assert not result.ready()


def raises_in_watch_after_return(client: Any, me: str) -> None:
    client.exists("/x", watch=lambda event: event.data)
    client.create_async("/x")


def raises_in_completion_callback(client: Any, me: str) -> None:
    client.get_async("/missing").rawlink(lambda result: result.get())


def raises_in_handler_thread(client: Any, me: str) -> None:
    client.handler.spawn(client.get, "/missing").join()


def raises_in_listener(client: Any, me: str) -> None:
    client.add_listener(lambda state: state.name)
    client.exists("/x")


def raises_in_daemon_after_sleep(client: Any, me: str) -> None:
    start_thread(lambda: (time.sleep(9), client.get("/missing")), daemon=True)  # type: ignore[func-returns-value]


def wraps_missing_node(client: Any, me: str) -> None:
    try:
        client.get("/missing")
    except KazooException as error:
        raise RuntimeError from error


def has_bug_in_error_handler(client: Any, me: str) -> None:
    try:
        client.exists("/x")
    except KazooException:
        client.reconnect()


def leaves_thread_waiting(client: Any, me: str) -> None:
    client.exists("/x")
    start_thread(threading.Event().wait)


def polls_flag_that_nothing_sets(client: Any, me: str) -> None:
    seen: list[object] = []
    client.exists("/x", watch=seen.append)
    while not seen:
        time.sleep(1)


def enters_block_from_two_threads(client: Any, me: str) -> None:
    def use() -> None:
        with exclusive("it"):
            pass

    start_thread(use)
    use()


def initializes_after_starting_thread(client: Any, me: str) -> None:
    paths: list[str] = []
    start_thread(lambda: client.exists(paths[0]))
    paths.append("/x")


def signals_before_publishing(client: Any, me: str) -> None:
    paths: list[str] = []
    ready = threading.Event()
    start_thread(lambda: ready.wait() and client.exists(paths[0]))
    ready.set()
    paths.append("/x")


def releases_lock_between_read_and_write(client: Any, me: str) -> None:
    counts, lock = [0], threading.Lock()

    def add() -> None:
        with lock:
            count = counts[0]
        with lock:
            counts[0] = count + 1

    client.exists("/x")
    thread = start_thread(add)
    add()
    thread.join()
    assert counts == [2]


def continues_block_in_new_session(client: Any, me: str) -> None:
    with suppress(NodeExistsError):
        client.create("/lock", ephemeral=True)
        with exclusive("it"):
            client.exists("/x")


def unlocks_after_inner_block(client: Any, me: str) -> None:
    with suppress(NodeExistsError):
        client.create("/lock")
        with exclusive("it"):
            with exclusive("it"):
                pass
            client.delete("/lock")


def expect_false(value: bool) -> None:  # noqa: FBT001
    assert not value


def make_spawner(spawn: Any) -> Any:
    """Return a client that keeps a response only in the arguments of a thread that has not started."""

    def work(client: Any, me: str) -> None:
        if me == "c2":
            client.create("/x")
        else:
            spawn(client, bool(client.exists("/x")))
            client.exists("/y")

    return work


@pytest.mark.slow
@pytest.mark.parametrize(
    "spawn",
    [
        lambda client, found: client.handler.spawn(expect_false, found),
        lambda client, found: client.handler.spawn(expect_false, value=found),
        lambda _, found: start_thread(lambda: expect_false(found)),
    ],
)
def test_arguments_of_an_unstarted_thread_are_state(spawn: Any) -> None:
    assert get_outcome(check(make_spawner(spawn), clients=2)) == "NoFailure"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "scope", "violated"),
    [
        (expects_callback_before_next_response, {}, "NoFailure"),
        (expects_no_response_during_sleep, {}, "NoFailure"),
        (raises_in_watch_after_return, {}, "NoFailure"),
        (raises_in_completion_callback, {}, "NoFailure"),
        (raises_in_handler_thread, {}, "NoFailure"),
        (raises_in_listener, {"losses": 1}, "NoFailure"),
        (raises_in_daemon_after_sleep, {}, "NoFailure"),
        (wraps_missing_node, {}, "NoFailure"),
        (has_bug_in_error_handler, {"losses": 1}, "NoFailure"),
        (leaves_thread_waiting, {}, "Deadlock"),
        (polls_flag_that_nothing_sets, {}, "EverybodyDone"),
        (enters_block_from_two_threads, {}, "MutualExclusion"),
        (initializes_after_starting_thread, {}, "NoFailure"),
        (signals_before_publishing, {}, "NoFailure"),
        (releases_lock_between_read_and_write, {}, "NoFailure"),
        (continues_block_in_new_session, {"clients": 2, "expiries": 1}, "MutualExclusion"),
        (unlocks_after_inner_block, {"clients": 2}, "MutualExclusion"),
    ],
)
def test_incorrect_code_has_its_violation(work: Any, scope: dict[str, int], violated: str) -> None:
    assert get_outcome(check(work, **scope)) == violated


def wraps_errors_twice_in_thread(client: Any, me: str) -> None:
    def store() -> None:
        try:
            try:
                client.create("/x")
            except KazooException as error:
                raise OSError from error
        except OSError as error:
            raise RuntimeError from error

    start_thread(store).join()


def logs_handled_error(client: Any, me: str) -> None:
    try:
        client.get("/missing")
    except NoNodeError:
        logging.getLogger("app").exception("no configuration")


def polls_from_two_threads(client: Any, me: str) -> None:
    seen: list[object] = []
    relayed: list[object] = []

    def relay() -> None:
        while not seen:
            time.sleep(0)
        relayed.append(me)

    start_thread(relay)
    client.exists("/x", watch=seen.append)
    client.create("/x")
    while not relayed:
        time.sleep(1)


def polls_two_nodes(client: Any, me: str) -> None:
    client.create(f"/{me}")
    while not (client.exists("/c1") and client.exists("/c2")):
        time.sleep(1)


def polls_with_retry(client: Any, me: str) -> None:
    result = client.exists_async("/x")

    def require_result() -> None:
        if not result.ready():
            raise ForceRetryError

    KazooRetry(max_tries=-1, max_delay=0.2)(require_result)


def waits_until_connected(client: Any, me: str) -> None:
    client.exists("/x")
    while not client.connected:
        time.sleep(1)


def retries_without_sleeping(client: Any, me: str) -> None:
    while True:
        with suppress(KazooException, KazooTimeoutError):
            client.exists_async("/x").get(timeout=1)
            return


def leaves_polling_daemon(client: Any, me: str) -> None:
    def poll() -> None:
        while True:
            client.exists("/x")
            time.sleep(1)

    start_thread(poll, daemon=True)


def pulses_event(client: Any, me: str) -> None:
    waiting: list[str] = []
    pulse = threading.Event()
    start_thread(lambda: (waiting.append(me), pulse.wait()))  # type: ignore[func-returns-value]
    while not waiting:
        time.sleep(1)
    pulse.set()
    pulse.clear()
    client.exists("/x")


def reads_between_pipelined_writes(client: Any, me: str) -> None:
    client.create_async("/x", b"1")
    read = client.get_async("/x")
    client.set("/x", b"2")
    assert read.get()[0] == b"1"


def enters_block_under_thread_lock(client: Any, me: str) -> None:
    lock = threading.Lock()

    def use() -> None:
        with lock, exclusive("it"), exclusive("it"):
            pass

    start_thread(use)
    use()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "scope"),
    [
        (wraps_errors_twice_in_thread, {"losses": 1, "expiries": 1}),
        (logs_handled_error, {}),
        (polls_from_two_threads, {}),
        (polls_two_nodes, {"clients": 2}),
        (polls_with_retry, {}),
        (waits_until_connected, {"losses": 1, "expiries": 1}),
        (retries_without_sleeping, {"expiries": 1}),
        (leaves_polling_daemon, {"losses": 1}),
        (pulses_event, {}),
        (reads_between_pipelined_writes, {}),
        (enters_block_under_thread_lock, {}),
    ],
)
def test_correct_code_holds(work: Any, scope: dict[str, int]) -> None:
    result = check(work, **scope)
    assert (get_outcome(result), result.properties["AllReturn"].verdict) == ("holds", "reached")


@pytest.mark.slow
@pytest.mark.parametrize("limit", [0, 1, 8])
def test_assuming_first_options_loses_no_outcome(limit: int, monkeypatch: pytest.MonkeyPatch) -> None:
    def work(client: Any, me: str) -> None:
        client.exists("/x")
        client.create("/" + "".join(random.choice("ab") for _ in range(3)))

    monkeypatch.setattr("zabcheck.testing.kazoo.process.MAX_ASSUMED_CHOICES", limit)
    assert check(work).terminal_states == 2**3


@pytest.mark.slow
def test_after_waits_for_threads_and_may_sleep() -> None:
    def work(client: Any, me: str) -> None:
        start_thread(lambda: (time.sleep(1), client.create("/x")))  # type: ignore[func-returns-value]

    def after(client: Any, results: Any) -> None:
        time.sleep(1)
        assert client.exists("/x")

    assert check(work, after=after).verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(("value", "outcome"), [(False, "AsExpected"), (True, "holds"), (0, "holds")])
def test_after_fails_if_it_returns_false(value: Any, outcome: str) -> None:
    assert get_outcome(check(reads_own_ephemeral_node, after=lambda client, results: value)) == outcome


def test_after_with_wrong_parameters_is_an_error() -> None:
    with pytest.raises(ContractError, match="wrong parameters"):
        check(reads_own_ephemeral_node, after=lambda client: None)


def make_holder(get_token: Any) -> Any:
    """Return a client that enters a block if its sequential node is the first."""

    def work(client: Any, me: str) -> None:
        node = client.create("/", ephemeral=True, sequence=True)[1:]
        if node == min(client.get_children("/"), default=None):
            with exclusive("it", token=get_token(int(node))):
                pass

    return work


@pytest.mark.slow
def test_expired_holder_violates_only_the_opt_in_property() -> None:
    work = make_holder(lambda _: None)
    result = check(work, clients=2, expiries=1)
    assert (result.verdict, "ExclusionAcrossExpiry" in result.properties) == ("holds", False)
    assert get_outcome(check(work, "ExclusionAcrossExpiry", clients=2, expiries=1)) == "ExclusionAcrossExpiry"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("get_token", "verdict"),
    [
        pytest.param(lambda n: n, "holds", marks=pytest.mark.long),
        pytest.param(lambda n: -n, "violated", marks=pytest.mark.long),
        (lambda _: 7, "violated"),
    ],
)
def test_fencing_needs_increasing_tokens(get_token: Any, verdict: str) -> None:
    assert check(make_holder(get_token), "ExclusionAcrossExpiry", clients=2, expiries=1).verdict == verdict


@pytest.mark.slow
def test_tokens_do_not_replace_a_lock() -> None:
    def work(client: Any, me: str) -> None:
        with exclusive("it", token=int(me[1])):
            pass

    assert get_outcome(check(work, clients=2)) == "MutualExclusion"


def test_token_must_be_an_integer() -> None:
    with pytest.raises(ContractError, match="fencing token '0' is not an integer"):
        check(make_holder(str))


@pytest.mark.slow
def test_client_that_ignores_an_expiry_counts_for_mutual_exclusion() -> None:
    def work(client: Any, me: str) -> None:
        try:
            client.create("/lock", ephemeral=True)
        except NodeExistsError:
            return
        except KazooException:
            pass
        with exclusive("it"):
            pass

    assert get_outcome(check(work, clients=2, expiries=1)) == "MutualExclusion"


@pytest.mark.parametrize(
    ("name", "source"),
    [
        ("app_a", "import app_a\ndef work(client, me):\n    app_a.run(client)"),
        ("app_b", "from app_b import Job\ndef work(client, me):\n    Job()(client)"),
        ("app_c", "def work(client, me):\n    import app_c\n    app_c.run(client)"),
        ("app_d", "from app_d import JOBS\ndef work(client, me):\n    JOBS['it'](client)"),
    ],
)
def test_unreached_block_in_imported_module_is_undecided(name: str, source: str, tmp_path: Path) -> None:
    (tmp_path / f"{name}.py").write_text(
        "from zabcheck import testing\ndef run(client):\n    if client.exists('/never'):\n"
        "        with testing.exclusive('it'):\n            pass\n"
        "class Base:\n    def __call__(self, client):\n        run(client)\n"
        "class Job(Base):\n    pass\nJOBS = {'it': Job()}\n"
    )
    (tmp_path / "mine.py").write_text(source)
    result = zabcheck.check(tmp_path / "mine.py", NO_FAULTS)
    assert (result.verdict, result.stop_reason.properties) == ("incomplete", ("MutualExclusion",))


@pytest.mark.slow
def test_pass_lists_its_assumptions(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file, report = tmp_path / "mine.py", tmp_path / "result.json"
    file.write_text("def work(client, me):\n    client.exists('/x')\n")
    command = ["check", str(file), "--clients", "1", "--crashes", "1", "--no-cache", "--json", str(report)]
    assert main([*command, "--verbose"]) == 0
    verbose = " ".join(capsys.readouterr().out.split())
    assert main(command) == 0
    summary = " ".join(capsys.readouterr().out.split())
    assumptions = json.loads(report.read_text())["assumptions"]
    assert all(text in verbose for text in assumptions)
    assert any("UUIDs" in text for text in assumptions)
    topics = "sessions are open", "connection loss", "crashed client", "threads switch", "keeps its session"
    shown = [text for text in assumptions if text in summary]
    assert all(topic in text for topic, text in zip(topics, shown, strict=True))
    assert "--verbose" in summary
    # The function has no exclusive() block, so a pass must not demand MutualExclusion.
    assert json.loads(report.read_text())["vacuous"] == []


@pytest.mark.slow
def test_summary_has_the_faults_requests_and_lines(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "mine.py"
    file.write_text(
        "from kazoo.exceptions import ConnectionLoss\ndef work(client, me):\n    try:\n"
        "        client.create('/job')\n    except ConnectionLoss:\n        client.create('/job')\n"
    )
    assert main(["check", str(file), "--clients", "1", "--expiries", "0", "--no-cache"]) == 1
    output = " ".join(capsys.readouterr().out.split())
    for text in (
        "c1 creates /job (mine.py:4)",
        "c1 loses its connection and gets no response to its request to create /job (mine.py:4)",
        "c1 fails to create /job (NodeExists) (mine.py:6)",
        "NodeExistsError for /job: client.create('/job') (mine.py:6)",
    ):
        assert text in output


@pytest.mark.slow
def test_accepts_the_service_bounds_as_scope() -> None:
    assert zabcheck.check(reads_own_ephemeral_node, Bounds(clients=1, expiries=0)).verdict == "holds"

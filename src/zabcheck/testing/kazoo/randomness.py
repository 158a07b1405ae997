"""Replacements for `uuid` and `random`, whose results are explored."""

import os
import random
import sys
import uuid
from hashlib import blake2b
from math import inf
from pathlib import Path
from typing import Any, NoReturn

from zabcheck.testing.kazoo.environment import get_environment
from zabcheck.testing.kazoo.hashes import ProcessDependentInt
from zabcheck.testing.kazoo.scheduler import UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.source_lines import locate_user_line
from zabcheck.testing.kazoo.stamps import Stamped
from zabcheck.testing.kazoo.symbolic import MAX_OUTCOMES, SymbolicFloat, draw_integer, draw_number


def _is_called_by_kazoo() -> bool:
    return str(sys._getframe(2).f_globals.get("__name__")).startswith("kazoo.")  # noqa: SLF001 - documented


def _choose(subject: str, options: tuple[str, ...]) -> int:
    where = Path(locate_user_line(sys._getframe(1))).name  # noqa: SLF001 - documented
    return options.index(get_scheduler().choose(options, f"{subject} at {where}"))


def _generate_uuid(version: int) -> uuid.UUID:
    """Return a UUID whose first four hex digits are unique, and determine its order.

    A client's UUIDs either ascend or descend from the middle of the range, interleaved with those of the other
    clients, so every pair occurs in both orders. The third may take any position relative to the first two. The first
    UUID of c1 is the middle itself, which needs no choice.
    """
    ranks, client = get_environment().uuid_ranks, get_scheduler().client_number
    distance = (2 * (client > 1), 4)[len(ranks)] if len(ranks) < 2 else len(ranks) + 3
    if len(ranks) == 2:
        options = ("keeps the order", "sorts between the first two", "sorts on the other side of the first")
        distance = (5, 3, abs(ranks[0]) - 1)[_choose("the third UUID", options)]
    direction = next((1 if rank > 0 else -1 for rank in ranks if rank), 0)
    if distance and not direction:
        direction = (1, -1)[
            _choose("the UUID", ("is high, and later ones ascend", "is low, and later ones descend"))
        ]
    ranks.append(rank := distance * direction)
    prefix = 0x8000 + rank * 16 + (client if rank > 0 else -client)
    suffix = blake2b(f"{client} {len(ranks)}".encode(), digest_size=14).digest()
    return uuid.UUID(bytes=(prefix % 0x10000).to_bytes(2) + suffix, version=version)


def _uuid4() -> uuid.UUID:
    # kazoo's recipes need only unique names, and short ones make counterexamples readable.
    return get_scheduler().generate_uuid() if _is_called_by_kazoo() else _generate_uuid(4)


def _draw_fraction() -> Any:
    return draw_number(0, 1)


def _draw_uniform(a: float, b: float) -> Any:
    # In kazoo, this is the jitter of a retry's delay.
    return (a + b) / 2 if _is_called_by_kazoo() else a + (b - a) * _draw_fraction()


def _reject_many_outcomes() -> NoReturn:
    raise UnexplorableCode(
        f"a random draw has more than {MAX_OUTCOMES} outcomes",
        "draw from fewer elements, or call random.randint()",
    )


def _draw_element(seq: Any) -> Any:
    if len(seq[:1] if isinstance(seq, range) else seq) == 0:
        raise IndexError("Cannot choose from an empty sequence")
    if isinstance(seq, range) and seq[MAX_OUTCOMES:]:
        return draw_integer(seq)
    if len(seq) > MAX_OUTCOMES:
        _reject_many_outcomes()
    # An element's text may contain its address, which differs between replays.
    options = tuple(f"is {x!r}" if type(x) in (int, str) else f"is element {n}" for n, x in enumerate(seq))
    return seq[_choose("the random draw", options)]


def _draw_from_range(start: int, stop: int | None = None, step: int = 1) -> Any:
    values = range(start) if stop is None else range(start, stop, step)
    if not values:
        raise ValueError("empty range for randrange()")
    return _draw_element(values)


def _draw_sample(population: Any, k: int) -> list[Any]:
    if not 0 <= k <= len(population):
        raise ValueError("Sample larger than population or is negative")
    if len(population) > MAX_OUTCOMES:
        _reject_many_outcomes()
    remaining = list(population)
    return [remaining.pop(_draw_from_range(len(remaining))) for _ in range(k)]


def _shuffle(x: list[Any]) -> None:
    x[:] = _draw_sample(x, len(x))


def _draw_choices(population: Any, weights: Any = None, *, k: int = 1) -> list[Any]:
    if weights is not None:
        population = [element for element, weight in zip(population, weights, strict=True) if weight]
    return [_draw_element(population) for _ in range(k)]


def _make_unsupported(name: str) -> Any:
    def reject(*_: object, **__: object) -> None:
        get_scheduler().raise_if_shut_down()
        raise UnexplorableCode(
            f"{name} is a source of random numbers that cannot be explored",
            "use random.choice(), random.uniform(), uuid.uuid4() or a seeded random.Random",
        )

    return reject


def _seed_generator(generator: Any, a: Any = None, version: int = 2, _seed: Any = random.Random.seed) -> None:
    if a is None or isinstance(a, SymbolicFloat | ProcessDependentInt | Stamped):
        _make_unsupported("random.Random() without a fixed seed")()
    _seed(generator, a, version)


_SUPPORTED = {
    "random": _draw_fraction,
    "uniform": _draw_uniform,
    "triangular": lambda low=0.0, high=1.0, mode=None: _draw_uniform(low, high),  # noqa: ARG005 - as Python's
    "expovariate": lambda lambd=1.0: draw_number(0, inf) / lambd,
    **dict.fromkeys(
        ("gauss", "normalvariate"), lambda mu=0.0, sigma=1.0: mu + sigma * draw_number(-inf, inf)
    ),
    "choice": _draw_element,
    "choices": _draw_choices,
    "randrange": _draw_from_range,
    "randint": lambda a, b: _draw_from_range(a, b + 1),
    "getrandbits": lambda k: _draw_from_range(2**k),
    "sample": _draw_sample,
    "shuffle": _shuffle,
}

PATCHES: list[tuple[Any, str, Any]] = [
    (uuid, "uuid4", _uuid4),
    (uuid, "uuid1", lambda *_, **__: _generate_uuid(1)),
    *(
        (random, name, _SUPPORTED.get(name) or _make_unsupported(f"random.{name}()"))
        for name in random.__all__
        if name.islower()
    ),
    (random.Random, "seed", _seed_generator),
    (random.SystemRandom, "random", _make_unsupported("random.SystemRandom")),
    (random, "_urandom", _make_unsupported("secrets or random.SystemRandom")),
    (os, "urandom", _make_unsupported("os.urandom()")),
]

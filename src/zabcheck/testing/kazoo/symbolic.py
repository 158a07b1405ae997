"""Symbolic numbers: clock readings and random numbers, whose comparisons are explored in both directions.

A `SymbolicFloat` is a linear expression over the variables of the replay's zone. A comparison that the zone does not
decide is a nondeterministic choice, and its outcome becomes a new constraint. Any other use of the value is rejected,
except formatting: that yields a `PLACEHOLDER`, which may be logged or written to a znode (see `stamps`).
"""

import builtins
import math
import operator
import re
import struct
import sys
from collections.abc import Callable
from fractions import Fraction
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from greenlet import getcurrent

from zabcheck.model.recipes.znodes import START_TIME
from zabcheck.testing.kazoo.conversions import REDIRECTED_NAMES, is_only_formatted
from zabcheck.testing.kazoo.environment import Visit, get_environment
from zabcheck.testing.kazoo.scheduler import StateHashable, UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.source_lines import locate_user_line
from zabcheck.testing.kazoo.state_hash import hash_running_state

if TYPE_CHECKING:
    from zabcheck.testing.kazoo.zone import Bound, Variable

CLOCK, RANDOM = "a clock reading", "a random number"
# Nothing is known about such a number, so it may not even be compared.
STORED = "a clock reading or random number from a znode"

# The most outcomes of one random draw that are explored one by one.
MAX_OUTCOMES = 16

# Seconds since the epoch: 11 June 2216. The pattern matches it as text, as a date and as a packed double.
PLACEHOLDER = 7_777_000_000
PLACEHOLDER_PATTERN = re.compile(
    r"(?<!\d)(7777000000|2216[-/.]?06[-/.]?1)|Jun.{0,16}2216|"
    + "|".join(re.escape(struct.pack(layout, PLACEHOLDER).decode("latin-1")) for layout in ("<d", ">d"))
)

# The range, in seconds, of a znode's ctime or mtime plus or minus a duration.
_SERVER_TIMES = START_TIME // 1000 - 5 * 10**7, START_TIME // 1000 + 5 * 10**7


def reject_use(source: str, use: str) -> NoReturn:
    """Reject a use of a symbolic number whose result would depend on its exact value."""
    get_scheduler().raise_if_shut_down()
    raise UnexplorableCode(
        f"{source} is {use}, which cannot be explored",
        "use an ephemeral znode or a version instead of a timestamp, or store a fixed value"
        if source == STORED
        else "only add, subtract, scale, compare or log the value, or replace it with a fixed one",
    )


def is_placeholder_duration(seconds: float) -> bool:
    """Return whether C code, such as that of `timedelta`, has computed a duration from a symbolic number."""
    return any(abs(seconds) == PLACEHOLDER / units for units in (1, 10**3, 10**6))


def draw_number(least: Bound, most: Bound, source: str = RANDOM) -> Any:
    """Return an unknown real number between two bounds."""
    variable = get_environment().zone.add_bounded_variable(least, most)
    return SymbolicFloat({variable: Fraction(1)}, Fraction(0), source)


def draw_integer(values: range, *, is_approximate: bool = False) -> Any:
    """Return an unknown member of a range of several values. Each comparison narrows the range."""
    values = values if values.step > 0 else values[::-1]
    number = draw_number(values[0], values[-1])
    (variable,) = number.terms
    variable.integers, variable.is_approximate = values, is_approximate
    return number


def record_visit(event: str) -> tuple[Visit | None, Visit]:
    """Return the records of the previous and of this occurrence of ``event`` in the client's current state.

    There is a previous one only if no znode was changed since. The steps in between were then an iteration of a
    polling loop, which has the same effect as a pause.
    """
    environment = get_environment()
    environment.forget_loop_states_after_write()
    state, visit = hash_running_state(event), Visit()
    if state is None or environment.pending_writes:
        return None, visit
    visit.run_count = next(one.run_count for one in get_scheduler().threads if one.greenlet is getcurrent())
    previous = environment.loop_states.get(state)
    environment.loop_states[state] = visit
    return previous, visit


def finish_visit(previous: Visit | None, visit: Visit) -> None:
    """Forget the duration of a repeated iteration. That only adds behaviours, and keeps a loop's states finite."""
    environment = get_environment()
    visit.now = environment.now
    if previous and previous.now:
        environment.zone.widen(previous.now)


class SymbolicFloat(float, StateHashable):
    """The number ``constant + sum(coefficient * variable)``. C code that reads the float sees the placeholder."""

    terms: dict[Variable, Fraction]
    constant: Fraction
    source: str
    # After rounding to an integer, the number differs from the expression by less than this.
    error: Fraction

    def __new__(
        cls, terms: dict[Variable, Fraction], constant: Fraction, source: str, error: Fraction = Fraction(0)
    ) -> Any:
        terms = {variable: coefficient for variable, coefficient in terms.items() if coefficient}
        if not terms:
            return float(constant)
        self = super().__new__(cls, PLACEHOLDER)
        self.terms, self.constant, self.source, self.error = terms, constant, source, error
        return self

    def list_state(self) -> list[Any]:
        ranges = [f"{x.integers} {x.is_approximate}" for x in self.terms if x.integers]
        return [*self.terms, *map(str, (*self.terms.values(), self.constant, self.error)), *ranges]

    def __add__(self, other: Any) -> Any:
        if isinstance(other, SymbolicFloat):
            terms = {
                x: self.terms.get(x, 0) + other.terms.get(x, Fraction(0)) for x in self.terms | other.terms
            }
            source = max(self.source, other.source, key=(RANDOM, CLOCK, STORED).index)
            if self.error != other.error and not any(terms.values()):
                reject_use(source, "split into its whole and fractional parts")
            return SymbolicFloat(terms, self.constant + other.constant, source, self.error + other.error)
        if not isinstance(other, (int, float)):
            return NotImplemented
        if not math.isfinite(other):
            return other
        if abs(abs(other) - PLACEHOLDER) < 10**7 or is_placeholder_duration(other):
            reject_use(self.source, "combined with one that was converted to a plain number")
        return SymbolicFloat(self.terms, self.constant + Fraction(other), self.source, self.error)

    def __mul__(self, other: Any) -> Any:
        if not isinstance(other, (int, float, Fraction)):
            return NotImplemented
        if isinstance(other, SymbolicFloat) or not math.isfinite(other):
            reject_use(self.source, "multiplied by an unknown or infinite number")
        factor = Fraction(other)
        terms = {variable: coefficient * factor for variable, coefficient in self.terms.items()}
        return SymbolicFloat(terms, self.constant * factor, self.source, self.error * abs(factor))

    __radd__, __rmul__ = __add__, __mul__

    def __neg__(self) -> Any:
        return self * -1

    def __pos__(self) -> Any:
        return self

    def __abs__(self) -> Any:
        return self if self > 0 else -self

    def __sub__(self, other: Any) -> Any:
        return self + -other if isinstance(other, (int, float)) else NotImplemented

    def __rsub__(self, other: Any) -> Any:
        return (-self).__add__(other)

    def __truediv__(self, other: Any) -> Any:
        if isinstance(other, SymbolicFloat):
            reject_use(self.source, "used as a divisor")
        return self * (1 / Fraction(other)) if isinstance(other, (int, float)) else NotImplemented

    def _compare(self, other: Any, relation: Callable[[Any, Any], bool]) -> Any:
        if not isinstance(other, (int, float)):
            return NotImplemented
        difference = self - other
        if not isinstance(difference, SymbolicFloat):
            return relation(difference, 0)
        if difference.source == STORED:
            reject_use(STORED, "compared")
        if difference.is_discrete:
            return difference.compare_draws(relation)
        if difference.error:
            return difference.compare_rounded(relation)
        if relation in (operator.eq, operator.ne):
            return relation is operator.ne
        return relation(difference.choose_sign(relation), 0)

    @property
    def is_discrete(self) -> bool:
        """True if all variables are random integers."""
        return all(variable.integers for variable in self.terms)

    def compare_draws(self, relation: Callable[[Any, Any], bool]) -> bool:
        """Compare a discrete number with zero, exploring the draws below, at and above the one that makes it zero."""
        ends = [sorted((scale * x.integers[0], scale * x.integers[-1])) for x, scale in self.terms.items()]
        least, most = (self.constant + sum(side) for side in zip(*ends, strict=True))
        if len({relation(value, 0) for value in (least, most, min(max(least, 0), most))}) == 1:
            return relation(least, 0)
        (x, scale), *others = self.terms.items()
        if others or x.is_approximate:
            use = "compared with another" if others else "rounded and compared"
            reject_use(f"{RANDOM} with more than {MAX_OUTCOMES} outcomes", use)
        root = (-self.constant / scale).limit_denominator()  # undoes the error of a float such as 0.1
        position = (root - x.integers.start) / x.integers.step
        start, stop = math.ceil(position), math.floor(position) + 1
        parts = {
            f"is {part[0]}" if part[0] == part[-1] else f"is between {part[0]} and {part[-1]}": part
            for part in (x.integers[:start], x.integers[start:stop], x.integers[stop:])
            if part
        }
        where = Path(locate_user_line(sys._getframe(1))).name  # noqa: SLF001 - documented
        x.integers = parts[get_scheduler().choose(list(parts), f"the random integer at {where}")]
        return relation(scale * (x.integers[0] - root), 0)

    def compare_rounded(self, relation: Callable[[Any, Any], bool]) -> bool:
        """Compare a rounded number with zero. Within the rounding error, both outcomes are explored."""
        sign = self._get_eventual_sign()
        exact = SymbolicFloat(self.terms, self.constant, self.source) * sign
        if exact.shift(-self.error).choose_sign(operator.gt, "margin") > 0:
            return relation(sign, 0)
        if exact.shift(self.error).choose_sign(operator.gt, "opposite margin") < 0:
            return relation(-sign, 0)
        signs = [-1, 0, 1]
        if self.error == 1 and self.constant.denominator == 1 and set(self.terms.values()) == {1, -1}:
            # The difference of two integers is 0 or has the sign of the exact difference.
            signs = [0, sign * exact.choose_sign(operator.gt, "unrounded")]
        outcomes = sorted({f"is {relation(one, 0)}".lower() for one in signs})
        return get_scheduler().choose(outcomes, self._describe_comparison()) == "is true"

    def _get_eventual_sign(self) -> int:
        """Return the sign that the number has once enough time has passed."""
        return 1 if self.terms[max(self.terms, key=operator.attrgetter("number"))] > 0 else -1

    def _describe_comparison(self) -> str:
        where = Path(locate_user_line(sys._getframe(1))).name  # noqa: SLF001 - documented
        return f"the comparison of {self.source} at {where}"

    def __lt__(self, other: Any) -> Any:
        return self._compare(other, operator.lt)

    def __le__(self, other: Any) -> Any:
        return self._compare(other, operator.le)

    def __gt__(self, other: Any) -> Any:
        return self._compare(other, operator.gt)

    def __ge__(self, other: Any) -> Any:
        return self._compare(other, operator.ge)

    def __eq__(self, other: object) -> Any:
        return self._compare(other, operator.eq)

    def __ne__(self, other: object) -> Any:
        return self._compare(other, operator.ne)

    def __bool__(self) -> bool:
        return not self.is_discrete or bool(self != 0)

    def __hash__(self) -> int:
        if self.is_discrete or self.source == STORED:
            reject_use(self.source, "used as a key")
        return PLACEHOLDER

    def as_difference(self) -> tuple[Variable, Variable, Fraction] | None:
        """Return ``(x, y, scale)`` if the number is ``scale * (x - y) + constant`` with a positive scale."""
        terms = sorted(self.terms.items(), key=operator.itemgetter(1))
        if len(terms) == 1:
            terms.insert(terms[0][1] < 0, (get_environment().zone.zero, -terms[0][1]))
        if len(terms) == 2 and terms[0][1] == -terms[1][1]:
            return terms[1][0], terms[0][0], terms[1][1]
        return None

    def compute_lower_bound(self) -> Bound:
        """Return a number that is less than every possible value."""
        zone = get_environment().zone
        if difference := self.as_difference():
            x, y, scale = difference
            return self.constant - self.error - scale * zone.get_bound(y, x)
        return (
            self.constant
            - self.error
            - sum(
                abs(scale) * (zone.get_bound(zone.zero, x) if scale > 0 else zone.get_bound(x, zone.zero))
                for x, scale in self.terms.items()
            )
        )

    def shift(self, offset: Fraction) -> Any:
        """Return the number plus an exact ``offset``."""
        return SymbolicFloat(self.terms, self.constant + offset, self.source, self.error)

    def choose_sign(self, relation: Callable[[Any, Any], bool], step: str = "") -> int:
        """Return 1 or -1, exploring both if both are possible.

        Traces show the outcome of ``relation`` to zero, unless this is only one ``step`` of a comparison.
        """
        if self.compute_lower_bound() >= 0:
            return 1
        if (-self).compute_lower_bound() >= 0:
            return -1
        sign = self._get_eventual_sign()
        previous, visit = record_visit(f"comparison {step}") if self.source == CLOCK else (None, Visit())
        # Variable 0 is the origin, which stands for a constant deadline.
        visit.deadline = min(variable.number for variable in self.terms) if len(self.terms) > 1 else 0
        if previous and previous.deadline == visit.deadline and not previous.has_passed:
            visit.has_passed = True  # time does not stop, so a loop without progress reaches its deadline
        elif previous and previous.has_passed and previous.run_count == visit.run_count:
            visit.has_passed = False  # missing the deadline again would lead back here, without ever blocking
        else:
            options = tuple(f"is {relation(one, 0)}".lower() for one in (sign, -sign))
            subject = "" if step else self._describe_comparison()
            visit.has_passed = get_scheduler().choose(options, subject) == options[0]
        if not visit.has_passed:
            sign = -sign
        positive = self * sign
        if difference := positive.as_difference():
            x, y, scale = difference
            bound = positive.constant / scale
            # The servers' clock is not the client's, so one comparison with a znode's time says nothing about the next.
            if not _SERVER_TIMES[0] < abs(bound) < _SERVER_TIMES[1]:
                get_environment().zone.constrain(y, x, bound)
        finish_visit(previous, visit)
        return sign

    def _convert(self, kind: Callable[[int], Any]) -> Any:
        if not is_only_formatted(sys._getframe(2)):  # noqa: SLF001 - the frame that converts
            reject_use(self.source, "converted to a plain number")
        return kind(PLACEHOLDER)

    def __int__(self) -> Any:
        return self._convert(int)

    def __float__(self) -> Any:
        return self._convert(float)

    def __round__(self, digits: Any = None) -> Any:
        if digits is None:
            return math.floor(self + 0.5)
        return math.floor(self * 10**digits + 0.5) / 10**digits

    def __floor__(self) -> Any:
        least, most = self.compute_lower_bound(), -(-self).compute_lower_bound()
        if self.source != RANDOM:
            half = Fraction(1, 2)
            return SymbolicFloat(self.terms, self.constant - half, self.source, self.error + half)
        if self.is_discrete and all(part.denominator == 1 for part in (*self.terms.values(), self.constant)):
            return self
        if most - least == math.inf:
            reject_use(self.source, "rounded, although it has no bound")
        if most - least > MAX_OUTCOMES:
            stop = math.floor(most) + 1 if self.is_discrete else math.ceil(most)
            return draw_integer(range(math.floor(least), stop), is_approximate=True)
        return next(n for n in count(math.floor(least)) if self < n + 1)

    def __ceil__(self) -> Any:
        return -math.floor(-self)

    def __trunc__(self) -> Any:
        return math.floor(self) if self.source == STORED or self >= 0 else math.ceil(self)

    def __index__(self) -> NoReturn:  # noqa: PLE0305 - always raises
        reject_use(self.source, "used as an index or a count")

    def _reject_arithmetic(self, *_: object) -> NoReturn:
        reject_use(self.source, "used in nonlinear arithmetic")

    def __floordiv__(self, other: Any) -> Any:
        return math.floor(self / other) if self.source == RANDOM else self._reject_arithmetic()

    __rfloordiv__ = __rtruediv__ = __mod__ = __rmod__ = _reject_arithmetic
    __divmod__ = __rdivmod__ = __pow__ = __rpow__ = is_integer = as_integer_ratio = _reject_arithmetic

    __and__ = __rand__ = __or__ = __ror__ = __xor__ = __rxor__ = __lshift__ = __rshift__ = _reject_arithmetic
    to_bytes = bit_length = hex = _reject_arithmetic

    def __format__(self, spec: str) -> str:
        # A separator or a short precision would make the placeholder unrecognizable.
        return repr(self)

    def __copy__(self) -> Any:
        return self

    def __deepcopy__(self, _memo: object) -> Any:
        return self

    def __reduce_ex__(self, _protocol: object) -> NoReturn:
        reject_use(self.source, "returned or pickled")


def _guard_math_function(original: Callable[..., Any]) -> Callable[..., Any]:
    def call(*arguments: Any, **keywords: Any) -> Any:
        for argument in arguments:
            if isinstance(argument, SymbolicFloat):
                reject_use(argument.source, f"passed to math.{original.__name__}()")
        return original(*arguments, **keywords)

    return call


def _convert_to_int(*arguments: Any, **keywords: Any) -> Any:
    is_symbolic = len(arguments) == 1 and isinstance(arguments[0], SymbolicFloat)
    return math.trunc(arguments[0]) if is_symbolic else int(*arguments, **keywords)


def _convert_to_str(*arguments: Any, **keywords: Any) -> Any:
    if arguments and isinstance(arguments[0], bytes) and (arguments[1:] or keywords):
        return arguments[0].decode(*arguments[1:], **keywords)  # which a subclass may override
    return str(*arguments, **keywords)


PATCHES: list[tuple[Any, str, Any]] = [
    (builtins, REDIRECTED_NAMES["int"], _convert_to_int),
    (builtins, REDIRECTED_NAMES["float"], lambda x=0: x if isinstance(x, SymbolicFloat) else float(x)),
    (builtins, REDIRECTED_NAMES["str"], _convert_to_str),
    # These would read the placeholder without calling __float__.
    *(
        (math, name, _guard_math_function(getattr(math, name)))
        for name in ("exp", "fabs", "fmod", "isclose", "log", "log2", "log10", "modf", "pow", "sqrt")
    ),
]

"""A zone: difference constraints between real variables, as in the model checking of timed automata.

The variables are clock readings and random numbers. All bounds are strict, since two of them are almost never equal.
"""

import weakref
from fractions import Fraction
from itertools import count
from math import inf

Bound = Fraction | float  # the float is always infinite


class Variable:
    """An unknown real number, or an unknown member of ``integers``, which ascend."""

    integers = range(0)
    # True if the variable stands for the rounded value of others, to which the zone does not relate it.
    is_approximate = False

    def __init__(self, number: int) -> None:
        self.number = number


class Zone:
    """A difference bound matrix. It is kept transitively closed, so dropping an unused variable loses nothing."""

    def __init__(self) -> None:
        self._numbers = count()
        self._variables: weakref.WeakValueDictionary[int, Variable] = weakref.WeakValueDictionary()
        # x - y < _bounds[x][y]
        self._bounds: dict[int, dict[int, Bound]] = {}
        self.zero = self.add_variable()

    def add_variable(self) -> Variable:
        """Return a new, unconstrained variable."""
        variable = Variable(next(self._numbers))
        live = set(self._variables)
        self._bounds = {
            x: {y: bound for y, bound in row.items() if y in live}
            for x, row in self._bounds.items()
            if x in live
        }
        self._bounds[variable.number] = {variable.number: Fraction(0)}
        self._variables[variable.number] = variable
        return variable

    def add_bounded_variable(self, least: Bound, most: Bound) -> Variable:
        """Return a new variable between two bounds, which may be infinite."""
        variable = self.add_variable()
        if least > -inf:
            self.constrain(self.zero, variable, -Fraction(least))
        if most < inf:
            self.constrain(variable, self.zero, Fraction(most))
        return variable

    def get_bound(self, x: Variable, y: Variable) -> Bound:
        """Return the least upper bound of ``x - y``."""
        return self._bounds[x.number].get(y.number, inf)

    def constrain(self, x: Variable, y: Variable, bound: Fraction) -> None:
        """Add the constraint ``x - y < bound``, which must be satisfiable."""
        from_y = list(self._bounds[y.number].items())
        for row in self._bounds.values():
            if x.number in row:
                to_y = row[x.number] + bound
                for z, rest in from_y:
                    row[z] = min(row.get(z, inf), to_y + rest)

    def widen(self, mark: Variable) -> None:
        """Forget how much time has passed between ``mark`` and later variables, as seen from earlier variables."""
        for x, row in self._bounds.items():
            if x < mark.number and mark.number in row:
                row.update({y: max(bound, row[mark.number]) for y, bound in row.items() if y > mark.number})

    def project(self, variables: list[Variable]) -> str:
        """Return a canonical form of the constraints between ``variables``."""
        variables = [self.zero, *variables]
        return " ".join(str(self.get_bound(x, y)) for x in variables for y in variables)

"""Creates presets of the model `zookeeper` in which every bug and mutant is still caught."""

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from zabcheck.checker import Model


def make_preset[S: Scope](
    name: str, sentence: str, scope: type[S], caught: Mapping[str, Mapping[str, int | str]]
) -> Model[S]:
    """Create a preset. ``caught`` maps the variants that it catches to any extra options that they need.

    Other bugs and mutants revert to the defaults of `zookeeper`, to which their required bounds are relative.
    """
    preset = model.make_preset(name, f"{sentence} (based on {model.name})", scope)
    base, preset_defaults = Scope(), scope()
    defaults = {
        f.name: value
        for f in fields(Scope)
        if (value := getattr(base, f.name)) != getattr(preset_defaults, f.name)
    }
    for variant in model.variants.values():
        if variant.caught_by:
            needs = {**caught.get(variant.name, defaults), **variant.needs}
            preset.variants[variant.name] = replace(variant, needs=needs)
    return preset

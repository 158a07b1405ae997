"""Hashes a field's value under every permutation of the symmetry group."""

from hashlib import blake2b
from operator import add
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import Exact, Id, encode_canonical, permute
from zabcheck.checker.evaluation.symmetry import LazyMap

if TYPE_CHECKING:
    from zabcheck.checker.native_engine.set_partitioning import PartitionedSchema


def _compute_digest(data: bytes) -> bytes:
    return blake2b(data, digest_size=16).digest()


class _IdCollector(dict[Id, Id]):
    """The identity permutation, which records the ids that it is applied to."""

    def get(self, key: Id, _default: object = None) -> Id:
        return self.setdefault(key, key)


class ValueHasher:
    """Computes the same hashes as `hash_field`, but encodes each image of a value only once for all fields."""

    def __init__(self, schema: PartitionedSchema, mappings: list[dict[Id, Id]]) -> None:
        self._schema, self._mappings = schema, mappings
        # By field and permutation: the key of the field's image.
        self._keys = list(
            zip(*([schema.fields[i].key for i in schema.permute_fields(m)] for m in mappings), strict=True)
        )
        self._encodings: dict[Exact, list[bytes]] = {}
        # An image of one field's value is a value of another field, so with symmetry every input recurs.
        self._digests = LazyMap(_compute_digest)

    def share_caches(self, other: ValueHasher) -> None:
        """Use the caches of a hasher for the same group."""
        self._encodings, self._digests = other._encodings, other._digests

    def hash_images(self, slot: int, value: Any) -> int:
        """Return the 128-bit hashes of a field's value under all permutations, concatenated from the low end.

        A part of a set hashes to the XOR of its members, so a fingerprint does not depend on which part holds a member.
        """
        is_part = len(self._schema.slots.get(self._schema.owner[slot], ())) > 1
        digest = self._digests.__getitem__ if len(self._mappings) > 1 else _compute_digest
        result = 0
        for item in value if is_part else (value,):
            images = map(add, self._keys[slot], self._encode_images(item))
            result ^= int.from_bytes(b"".join(map(digest, images)), "little")
        return result

    def _encode_images(self, value: Any) -> list[bytes]:
        """Return the canonical encoding of a value under each permutation."""
        if len(self._mappings) == 1:
            return [encode_canonical(value)]
        key = Exact((value,))
        if key not in self._encodings:
            permute(value, ids := _IdCollector())
            # Permutations that agree on the value's ids yield the same image.
            targets = [tuple(map(mapping.get, ids)) for mapping in self._mappings]
            distinct = dict(zip(targets, self._mappings, strict=True))
            encodings = {t: encode_canonical(permute(value, mapping)) for t, mapping in distinct.items()}
            self._encodings[key] = [encodings[target] for target in targets]
        return self._encodings[key]

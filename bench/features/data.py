"""Values in the encoding of the binary protocol, and the data that the cases store."""

import functools
import itertools
import random
import struct
from collections.abc import Iterable, Sequence

Value = int | bytes  # an int of CQL, or any value in its encoding

int32, bigint, double, short = (struct.Struct(form).pack for form in (">i", ">q", ">d", ">H"))
STOP_WORDS = "the of and to a in is that it for with as on be by not this are or at".split()


def sized(value: Value) -> bytes:
    return b"\0\0\0\4" + int32(value) if isinstance(value, int) else int32(len(value)) + value


def fields(values: Iterable[Value]) -> bytes:
    """A tuple, or a value of a user-defined type."""
    return b"".join(map(sized, values))


def elements(values: Iterable[Value]) -> bytes:
    """A list or a set."""
    encoded = list(map(sized, values))
    return int32(len(encoded)) + b"".join(encoded)


def map_key(i: int) -> bytes:
    return b"key%07d" % i


def text_map(entries: int) -> bytes:
    return int32(entries) + b"".join(fields((map_key(i), text(i, 20))) for i in range(entries))


def scatter(i: int, limit: int) -> int:
    """A number below the limit that looks random, and is the same for the same i."""
    return i * 2654435761 % 4294967291 % limit


@functools.cache
def vocabulary() -> list[str]:
    """Invented words with English endings. They have no c, h or p, so no word with one of these letters occurs by chance."""
    chance = random.Random(1)
    syllables = [a + b + c for a in "bdfgklmnrstvw" for b in "aeiou" for c in ("", "", "n", "r", "l", "s")]
    endings = ("", "", "", "", "s", "ed", "ing", "er", "ation", "ly", "ness", "able")
    made = ("".join(chance.choices(syllables, k=chance.randint(1, 3))) + chance.choice(endings) for _ in range(20_000))
    return list(dict.fromkeys(made))


@functools.cache
def prose() -> bytes:
    """Sentences whose words follow Zipf's law, with stop words as the most frequent ones."""
    chance, words = random.Random(2), STOP_WORDS + vocabulary()
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))

    def clause() -> str:
        return " ".join(chance.choices(words, cum_weights=weights, k=chance.randint(4, 12)))

    return " ".join(", ".join(clause() for _ in range(chance.randint(1, 2))).capitalize() + "." for _ in range(30_000)).encode()


def text(i: int, size: int = 100) -> bytes:
    start = i * 104_729 % (len(prose()) - size)
    return prose()[start:start + size]


def text_with(words: Sequence[str], i: int, size: int) -> bytes:
    """A text that has these words at scattered places."""
    parts = text(i, size).split()
    for k, word in enumerate(words):
        parts.insert(scatter(i + 1000 * k, len(parts)), word.encode())
    return b" ".join(parts)

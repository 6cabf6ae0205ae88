"""The key-value store."""

import math
from collections.abc import Callable, Iterator

from . import _native


class KeyValues:
    """The keys and values of a connection. Strings are stored as UTF-8, and bytes are returned."""

    def __init__(self, keys: Callable[[], _native.Keys], check: Callable[[], None] = lambda: None) -> None:
        self._keys, self._check = keys, check

    def _writable(self) -> _native.Keys:
        self._check()
        return self._keys()

    def get(self, key: str | bytes) -> bytes | None:
        """Returns the value of a key."""
        return self._keys().get(_bytes(key))

    def put(
        self, key: str | bytes, value: str | bytes, *, ttl: float | None = None, if_absent: bool = False
    ) -> bool:
        """Stores a value, for `ttl` seconds. Returns false if `if_absent` is set and the key has a value."""
        if ttl is not None and ttl <= 0:
            raise ValueError("`ttl` must be positive")
        return self._writable().put(
            _bytes(key), _bytes(value), None if ttl is None else math.ceil(ttl * 1000), if_absent
        )

    def delete(self, key: str | bytes) -> None:
        """Removes the value and the deque of a key."""
        self._writable().delete(_bytes(key))

    def items(self, prefix: str | bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        """Yields the keys with a prefix in order, with their values."""
        start = None
        while True:
            entries, start = self._keys().scan(_bytes(prefix), start)
            yield from entries
            if start is None:
                return

    def add(self, key: str | bytes, delta: int = 1) -> int:
        """Adds a number to a counter, and returns the sum."""
        return self._writable().add(_bytes(key), delta)

    def push(self, key: str | bytes, element: str | bytes, *, front: bool = False) -> int:
        """Adds an element at the back of a deque, and returns its length."""
        return self._writable().push(_bytes(key), _bytes(element), front)

    def pop(self, key: str | bytes, *, back: bool = False) -> bytes | None:
        """Removes the element at the front of a deque, and returns it."""
        return self._writable().pop(_bytes(key), not back)


def _bytes(value: str | bytes) -> bytes:
    if not isinstance(value, str | bytes):
        raise TypeError(f"keys and values are str or bytes, not {type(value).__name__}")
    return value.encode() if isinstance(value, str) else value

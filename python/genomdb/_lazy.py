"""NumPy and pyarrow, imported at their first use, so that the commands start without them."""

from importlib import import_module
from typing import TYPE_CHECKING

__all__ = ["np", "pa"]


class _Module:
    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, attribute: str) -> object:
        value = self.__dict__[attribute] = getattr(import_module(self._name), attribute)
        return value


if TYPE_CHECKING:
    import numpy as np
    import pyarrow as pa
else:
    np, pa = _Module("numpy"), _Module("pyarrow")

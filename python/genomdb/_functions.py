"""Python functions as the native module calls them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ._frames import widened
from ._lazy import pa
from .errors import ProgrammingError


class Function:
    """Gives a function plain arrays, converts its result, and keeps its last exception."""

    def __init__(self, function: Callable[..., Any], returns: pa.DataType | type, is_volatile: bool) -> None:
        types: dict[object, pa.DataType] = {
            int: pa.int64(),
            float: pa.float64(),
            str: pa.string(),
            bool: pa.bool_(),
            bytes: pa.binary(),
        }
        known = returns if isinstance(returns, pa.DataType) else types.get(returns)
        if known is None:
            raise ProgrammingError("`returns` must be int, float, str, bool, bytes or a pyarrow type")
        self.returns, self.is_volatile = known, is_volatile
        self.exception: BaseException | None = None
        self._function = function

    def __call__(self, arguments: list[Any]) -> object:
        try:
            values = self._function(
                *(a.dictionary_decode() if pa.types.is_dictionary(a.type) else widened(a) for a in arguments)
            )
            if isinstance(values, pa.ChunkedArray):
                values = values.combine_chunks()
            if isinstance(values, str | bytes):
                raise TypeError("it must return a value for each row, not one string")
            if not isinstance(values, pa.Array):
                # The type of nested values cannot always be inferred; a number must not be cut to fit.
                values = pa.array(
                    values, self.returns if pa.types.is_nested(self.returns) else None, from_pandas=True
                )
            return values.cast(self.returns)
        except BaseException as exception:
            self.exception = exception
            raise

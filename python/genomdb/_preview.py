"""The first rows of a result, as text and as HTML."""

from __future__ import annotations

import re
from html import escape
from numbers import Number

from ._lazy import pa
from ._library import native
from ._run import tuples

ROWS = 20
_CELL_LENGTH_MAX = 60


class Preview:
    """Takes more than `rows_max` rows if the result has more."""

    def __init__(self, table: pa.Table, rows_max: int) -> None:
        self.rows_max = rows_max
        self._names = [_cell(native.heading(name)) for name in table.column_names]
        self._is_number = [
            pa.types.is_integer(kind) or pa.types.is_floating(kind) or pa.types.is_decimal(kind)
            for kind in table.schema.types
        ]
        self._lines = [[_cell(value) for value in row] for row in tuples(table.slice(0, rows_max))]
        count = len(table)
        self._footer = (
            f"the first {rows_max} rows" if count > rows_max else f"{count} row{'s' * (count != 1)}"
        )

    def text(self) -> str:
        widths = [max(map(len, column)) for column in zip(self._names, *self._lines, strict=True)]
        lines = (
            "  ".join(
                cell.rjust(width) if is_number else cell.ljust(width)
                for cell, width, is_number in zip(line, widths, self._is_number, strict=True)
            ).rstrip()
            for line in [self._names, ["─" * width for width in widths], *self._lines]
        )
        return "\n".join([*lines, f"({self._footer})"])

    def html(self) -> str:
        def line(tag: str, cells: list[str]) -> str:
            sides = ("right" if is_number else "left" for is_number in self._is_number)
            # Notebooks read text between two dollar signs as a formula, unless an element parts them.
            texts = (escape(cell).replace("$", "<span>$</span>") for cell in cells)
            parts = (
                f'<{tag} style="text-align:{side}">{text}</{tag}>'
                for side, text in zip(sides, texts, strict=True)
            )
            return f"<tr>{''.join(parts)}</tr>"

        head, body = line("th", self._names), "".join(line("td", cells) for cells in self._lines)
        return f'<table class="dataframe"><thead>{head}</thead><tbody>{body}</tbody></table><small>{self._footer}</small>'


def _cell(value: object) -> str:
    text = "NULL" if value is None else str(value)
    if len(text) > _CELL_LENGTH_MAX and not isinstance(value, Number):
        # The beginning of a number would pass for a smaller one.
        text = re.sub(r"(?<![\w.])[\d.]+$", "", text[: _CELL_LENGTH_MAX - 1]) + "…"
    return "".join(character if character.isprintable() else "·" for character in text)

"""Reads the formats of results with pyarrow, pandas and polars."""

import json
import math
from collections.abc import Callable
from io import BytesIO
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
from pyarrow import csv, ipc, parquet
from pyarrow import json as arrow_json

from results import Rows, normalized

Reader = Callable[[BytesIO], Any]
TYPED_FORMATS = ("arrow", "feather", "parquet")


def _delimited(separator: str) -> dict[str, Reader]:
    """All cells are read as text. Only for TSV, whose lines may be empty, are the readers told to keep such lines."""
    is_csv = separator == ","

    def arrow(file: BytesIO) -> pa.Table:
        texts = csv.ConvertOptions(column_types={f"f{index}": pa.string() for index in range(200)})
        syntax = csv.ParseOptions(
            delimiter=separator, quote_char='"' if is_csv else False, ignore_empty_lines=is_csv
        )
        return csv.read_csv(file, csv.ReadOptions(autogenerate_column_names=True), syntax, texts).slice(1)

    return {
        "pyarrow": arrow,
        "pandas": lambda file: pd.read_csv(
            file,
            sep=separator,
            dtype=str,
            na_filter=False,
            quoting=0 if is_csv else 3,
            skip_blank_lines=is_csv,
        ),
        "polars": lambda file: pl.read_csv(
            file, separator=separator, infer_schema=False, quote_char='"' if is_csv else None
        ),
    }


def _pandas_json(file: BytesIO, lines: bool = False) -> pd.DataFrame:
    return pd.read_json(file, lines=lines, dtype=False, convert_dates=False, precise_float=True)


def _arrow_json(file: BytesIO) -> pa.Table:
    """Without a type, pyarrow would take some strings for times."""
    times = [field.name for field in arrow_json.read_json(file).schema if pa.types.is_timestamp(field.type)]
    texts = arrow_json.ParseOptions(explicit_schema=pa.schema([(name, pa.string()) for name in times]))
    names = list(json.loads(file.getvalue().partition(b"\n")[0]))
    return arrow_json.read_json(BytesIO(file.getvalue()), parse_options=texts).select(names)


_JSON: dict[str, Reader] = {
    "pandas": _pandas_json,
    "polars": lambda file: pl.read_json(file, infer_schema_length=None),
}
_NDJSON: dict[str, Reader] = {
    "pyarrow": _arrow_json,
    "pandas": lambda file: _pandas_json(file, lines=True),
    "polars": lambda file: pl.read_ndjson(file, infer_schema_length=None),
}
READERS: dict[str, dict[str, Reader]] = {
    "arrow": {
        "pyarrow": lambda file: ipc.open_stream(file).read_all(),
        "pandas": lambda file: ipc.open_stream(file).read_pandas(),
        "polars": pl.read_ipc_stream,
    },
    "feather": {
        "pyarrow": lambda file: ipc.open_file(file).read_all(),
        "pandas": pd.read_feather,
        "polars": pl.read_ipc,
    },
    "parquet": {"pyarrow": parquet.read_table, "pandas": pd.read_parquet, "polars": pl.read_parquet},
    "csv": _delimited(","),
    "csv-quoted": _delimited(","),
    "spreadsheet": _delimited(","),
    "tsv": _delimited("\t"),
    "json": _JSON,
    "json-quoted": _JSON,
    "ndjson": _NDJSON,
    "ndjson-quoted": _NDJSON,
    "xlsx": {"pandas": lambda file: pd.read_excel(file, dtype=object, na_filter=False)},
}


def comparable(frame: Any, schema: pa.Schema, format_: str, reader: str) -> Rows:
    """Returns the rows of a frame with the types of a schema, without what the format or its reader cannot tell apart."""
    has_null = format_ in TYPED_FORMATS or "json" in format_

    def cell(value: Any, type_: Any) -> Any:
        if value is None or value is pd.NA or (isinstance(value, str) and not value and not has_null):
            return None
        if isinstance(value, float) and math.isnan(value) and reader == "pandas":
            return None
        if format_ == "spreadsheet" and isinstance(value, str):
            value = value.lstrip("'")
        if pa.types.is_dictionary(type_):
            return cell(value, type_.value_type)
        if pa.types.is_nested(type_):
            value = json.loads(value) if isinstance(value, str) else value
            if pa.types.is_struct(type_):
                return [cell(value[field.name], field.type) for field in type_]
            return [cell(item, type_.value_type) for item in value]
        if pa.types.is_boolean(type_):
            return {"true": True, "false": False}.get(value, value)
        if pa.types.is_integer(type_):
            # Beside a missing value, pandas makes floats of integers.
            return float(value) if reader == "pandas" else int(value)
        if pa.types.is_floating(type_) or pa.types.is_decimal(type_):
            number = float(np.float32(value) if pa.types.is_float32(type_) else value)
            is_lost = (
                not math.isfinite(number) if "json" in format_ else math.isnan(number) and reader == "pandas"
            )
            return None if is_lost else number
        return value

    rows = normalized([cell(*pair) for pair in zip(row, schema.types, strict=True)] for row in _rows(frame))
    # pandas leaves out the empty rows at the end of a worksheet.
    return [row for row in rows if format_ != "xlsx" or any(value is not None for value in row)]


def _rows(frame: Any) -> list[tuple[Any, ...]]:
    if isinstance(frame, pd.DataFrame):
        return list(frame.astype(object).itertuples(index=False, name=None))
    if isinstance(frame, pl.DataFrame):
        return frame.rows()
    return list(zip(*(column.to_pylist() for column in frame.columns), strict=True))

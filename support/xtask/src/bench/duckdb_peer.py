"""The DuckDB side of the benchmark, in an open process. Reads a JSON object and prints one.

`convert` writes the rows of the Parquet file `source` to `parquet`, with zstd.
`query` times `query` on that file `runs` times, and returns the cells of `check`.
"""

import json
import sys
import time

import duckdb


def main() -> None:
    request = json.load(sys.stdin)
    if sys.argv[1] == "convert":
        duckdb.read_parquet(request["source"]).write_parquet(request["parquet"], compression="zstd")
        print("{}")
        return
    duckdb.read_parquet(request["parquet"]).create_view("reads")
    cells = [[str(cell) for cell in row] for row in duckdb.execute(request["check"]).fetchall()]
    seconds = []
    for _ in range(request["runs"] + 1):
        began = time.perf_counter()
        duckdb.execute(request["query"]).fetchall()
        seconds.append(time.perf_counter() - began)
    json.dump({"seconds": seconds[1:], "cells": cells}, sys.stdout)


main()

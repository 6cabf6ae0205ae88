"""DuckDB, with the generated rows and with GQL's genomic functions as plain SQL."""

import json

import duckdb

import macros
from dialect import to_oracle
from differences import ORACLE_SETTINGS
from records import Row
from results import QueryError, Rows, normalized
from tables import Table

_MACROS = {
    "contig(name)": "replace(replace(name, 'chr', ''), 'MT', 'M')",
    "is_missing(gt)": "coalesce(contains(gt, '.'), true)",
    "is_het(gt)": "NOT contains(gt, '.') AND gt[1] <> gt[3]",
    "is_hom_ref(gt)": "gt[1] = '0' AND gt[3] = '0'",
    "is_hom_alt(gt)": "gt[1] = gt[3] AND gt[1] NOT IN ('0', '.')",
    "alleles(calls, pattern)": (
        "list_sum([len(regexp_extract_all(c.GT, pattern)) FOR c IN map_values(calls)])::BIGINT"
    ),
    "allele_count(calls)": "alleles(calls, '[1-9]')",
    "allele_number(calls)": "alleles(calls, '[0-9]')",
    "lengths(alt)": "[len(a) FOR a IN alt IF a NOT IN ('<NON_REF>', '<*>', '*')]",
    "all_true(items)": "len(items) > 0 AND NOT list_contains(items, false)",
    "is_snv(ref, alt)": "all_true([n = 1 AND len(ref) = 1 FOR n IN lengths(alt)])",
    "is_indel(ref, alt)": "all_true([n <> len(ref) FOR n IN lengths(alt)])",
}


class Oracle:
    def __init__(self) -> None:
        self._connection = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
        for setting in ORACLE_SETTINGS:
            self._connection.execute(setting)
        for signature, body in _MACROS.items():
            self._connection.execute(f"CREATE MACRO {signature} AS {body}")
        for definition in macros.DEFINITIONS:
            self._connection.execute(f"CREATE MACRO {definition}")

    def create(self, table: Table, rows: list[Row]) -> None:
        self._connection.execute(f"CREATE TABLE {table.name} ({to_oracle(table.schema)})")
        empty = self._connection.table(table.name)
        structure = [dict(zip(empty.columns, map(str, empty.types), strict=True))]
        self._connection.execute(
            f"INSERT INTO {table.name} SELECT r.* FROM (SELECT unnest(from_json(?, ?)) AS r)",
            [json.dumps(rows), json.dumps(structure)],
        )

    def query(self, sql: str) -> Rows:
        try:
            return normalized(self._connection.execute(sql).fetchall())
        except duckdb.Error as error:
            raise QueryError(str(error)) from error

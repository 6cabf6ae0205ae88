"""Genotypes and depth as NumPy arrays."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from ._lazy import np, pa
from ._text import Source, literal, plain, relation
from .errors import DataError, ProgrammingError

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from .result import Result

# The first allocation of a matrix. NumPy gives it huge pages, and those that stay untouched cost nothing.
_RESERVED_BYTES = 256 << 20
_SITE = ["chrom", "pos", "id", "ref", "alt"]


class GenotypeMatrix(NamedTuple):
    """The genotypes of variants."""

    dosages: NDArray[np.int8]
    """A row for each variant, a column for each sample: the number of ALT alleles, or -1 without a call."""
    variants: pa.Table
    """`chrom`, `pos`, `id`, `ref` and `alt` of each row."""
    samples: list[str]
    """The name of each column."""


def genotype_matrix(
    sql: Callable[[str], Result], source: Source, region: str | None, samples: Sequence[str] | None
) -> GenotypeMatrix:
    """Queries genotypes, and gives each sample a column."""
    query = f"SELECT {', '.join(_SITE)}, sample_names(genotypes), dosages(genotypes) FROM {relation(source)}"
    names: Any = [] if samples is None else plain(samples)
    if samples is not None:
        if not isinstance(names, list) or not 0 < len(names) == len(set(names)):
            raise ProgrammingError("`samples` must be a list of one or more different names")
        query += f" SAMPLES ({', '.join(map(literal, names))})"
    matrix = _matrix(
        sql(query if region is None else f"{query} WHERE interval INTERSECTS {literal(region)}"), names
    )
    if matrix.samples or matrix.variants.num_rows or region is None:
        return matrix
    # A region without variants has the samples of the others, so that their matrices can be stacked.
    names = _matrix(sql(f"{query} LIMIT 1"), []).samples
    return GenotypeMatrix(np.empty((0, len(names)), np.int8), matrix.variants, names)


def _matrix(result: Result, samples: list[str]) -> GenotypeMatrix:
    index = {name: column for column, name in enumerate(samples)}
    columns: dict[str, list[int]] = {}
    matrix, sites, end = np.empty((0, len(index)), np.int8), [], 0
    for batch in result.batches():
        names: Any = batch.column(len(_SITE))
        dosages: Any = batch.column(len(_SITE) + 1)
        # Rows from different files have different samples.
        groups = {
            key: names.dictionary[key].as_py() for key in names.indices.unique().drop_null().to_pylist()
        }
        for joined in groups.values():
            if joined not in columns:
                columns[joined] = [
                    index.setdefault(name, len(index)) for name in joined.split("\t") if joined
                ]
        first, end, width = end, end + len(batch), matrix.shape[1]
        if not first:
            matrix = np.empty((_RESERVED_BYTES // max(len(index), 1), len(index)), np.int8)
        elif width < len(index):
            matrix = np.pad(matrix[:first], ((0, 0), (0, len(index) - width)), constant_values=-1)
        # The memory grows in place, so that the matrix is never held twice.
        matrix.resize((max(end, len(matrix)), len(index)), refcheck=False)
        if not names.null_count and [columns[joined] for joined in groups.values()] == [list(index.values())]:
            matrix[first:end] = _numbers(dosages, len(index))
        else:
            matrix[first:end] = -1
            for key, joined in groups.items():
                rows = np.flatnonzero(names.indices.to_numpy(zero_copy_only=False) == key)
                own = np.array(columns[joined], np.intp)
                matrix[np.ix_(first + rows, own)] = _numbers(dosages.take(rows), len(own))
        sites.append(batch.select(_SITE))
    matrix.resize((end, len(index)), refcheck=False)
    # A process has few memory maps, so a small matrix does not keep its own.
    matrix = matrix.copy() if matrix.nbytes < 1 << 20 else matrix
    schema = pa.schema([result.schema.field(name) for name in _SITE])
    return GenotypeMatrix(matrix, pa.Table.from_batches(sites, schema), list(index))


def _numbers(dosages: Any, samples: int) -> Any:
    values = dosages.flatten()
    return (values.fill_null(-1) if values.null_count else values).to_numpy().reshape(len(dosages), samples)


def depth_query(source: Source, region: str, options: dict[str, object]) -> str:
    if fixed := {"by", "zeros", "per_base"} & options.keys():
        raise ProgrammingError(
            f"the array has one value for each base; for `{min(fixed)}`, query depth(…) with sql()"
        )
    named = "".join(f", {name} => {literal(value)}" for name, value in options.items())
    return f'SELECT start, "end", depth FROM depth({relation(source)}, region => {literal(region)}, zeros => true{named})'


def depth(result: Result) -> NDArray[np.int32]:
    """Reads the result of `depth_query`."""
    start, end, depths = (column.to_numpy() for column in result.arrow().columns)
    if not np.array_equal(start[1:], end[:-1]):
        raise DataError("the region is not one stretch of one contig")
    return np.repeat(depths.astype(np.int32), end - start)

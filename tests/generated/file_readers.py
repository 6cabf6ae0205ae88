"""Reads exported files with samtools, bcftools and DuckDB."""

import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import duckdb
import pyarrow.feather

from results import Rows, normalized


@dataclass(frozen=True)
class Reader:
    """A way to read a file, and the `columns` of a query that its rows must equal."""

    columns: str
    read: Callable[[Path], Rows]


def _fields(*command: str | Path) -> list[list[str]]:
    text = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout
    return [line.split("\t") for line in text.splitlines()]


def _value(text: str | None, missing: str = ".") -> object:
    if text is None or text == missing:
        return None
    try:
        return float(text)
    except ValueError:
        return text


def _reads(path: Path) -> Rows:
    lines = _fields("samtools", "view", "-h", "--input-fmt-option=decode_md=0", path)
    groups = [dict(field.split(":", 1) for field in line[1:]) for line in lines if line[0] == "@RG"]
    samples = {group["ID"]: group["SM"] for group in groups}
    rows = []
    for line in (line for line in lines if not line[0].startswith("@")):
        tags = {field[:2]: field[5:] for field in line[11:]}
        fields = [*line[:6], *line[7:10], tags.get("NM"), tags.get("XW"), samples[tags["RG"]]]
        rows.append([_value(field, "*") for field in fields])
    return normalized(rows)


def _variants(path: Path) -> Rows:
    samples = [name for (name,) in _fields("bcftools", "query", "--list-samples", path)]
    site = "%CHROM %POS %ID %REF %ALT %QUAL %FILTER %INFO/DP %INFO/CSQ".replace(" ", "\t")
    rows = []
    for line in _fields("bcftools", "query", "--format", site + "[\t%GT:%DP:%AD]\n", path):
        calls = dict(zip(samples, line[9:], strict=True))
        parts = [part for sample in "ABC" for part in calls.get(sample, "./.:.:.").split(":")]
        rows.append([_value(field) for field in line[:9]] + [_call(part) for part in parts])
    return normalized(rows)


def _call(text: str) -> str | None:
    return None if text in (".", "./.") else text


def _duckdb(query: str) -> Callable[[Path], Rows]:
    def read(path: Path) -> Rows:
        with duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False}) as connection:
            if path.suffix == ".feather":
                connection.register("file", pyarrow.feather.read_table(path))
            return normalized(connection.execute(query.replace("FILE", f"'{path}'")).fetchall())

    return read


def _tabbed(columns: str, types: str) -> Callable[[Path], Rows]:
    named = ", ".join(f"c{number}: '{type_}'" for number, type_ in enumerate(types.split(), 1))
    options = "delim='\t', header=false, nullstr='.', comment='#', null_padding=true, auto_detect=false"
    return _duckdb(f"SELECT {columns} FROM read_csv(FILE, {options}, columns={{{named}}})")


_READ = Reader(
    "qname, flag, chrom, coalesce(pos, 0) + 0, mapq, cigar, coalesce(mate_pos, 0), tlen, seq, "
    "tags.NM, tags.XW, sample",
    _reads,
)
READS = dict.fromkeys(["sam", "sam.gz", "bam", "cram"], _READ)

_CALLS = [
    f"nullif({call}.GT, './.'), {call}.DP::TEXT, nullif(array_to_string({call}.AD, ',', '.'), '.')"
    for call in (f"genotypes['{sample}']" for sample in "ABC")
]
_VARIANT = Reader(
    "chrom, pos, id, ref, array_to_string(alt, ','), qual, filter, info.DP, array_to_string(info.CSQ, ','), "
    + ", ".join(_CALLS),
    _variants,
)
VARIANTS = dict.fromkeys(["vcf", "vcf.gz", "bcf"], _VARIANT)

_BED = Reader("chrom, start, end, name, score, strand", _tabbed("*", "TEXT INT INT TEXT DOUBLE TEXT"))
_GFF3 = Reader(
    _BED.columns,
    _tabbed(
        "c1, c4 - 1, c5, nullif(regexp_extract(c9, 'Name=([^;]*)', 1), ''), c6, c7",
        "TEXT TEXT TEXT INT INT DOUBLE TEXT TEXT TEXT",
    ),
)
FEATURES = {"bed": _BED, "bed.gz": _BED, "gff3": _GFF3}

_NUMBERS = "id, tiny, small, medium, ratio, nullif(word, ''), ok"
ROWS = {
    extension: Reader(_NUMBERS, _duckdb(f"SELECT {_NUMBERS} FROM {source}"))
    for extension, source in [
        ("csv", "FILE"),
        ("tsv", "FILE"),
        ("ndjson", "FILE"),
        ("parquet", "FILE"),
        ("feather", "file"),
    ]
}

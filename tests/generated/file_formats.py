"""Writes rows as BAM, VCF, BED, GFF3 and CSV files, and indexes the files."""

import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from records import CONTIG_LENGTH, Row


@dataclass(frozen=True)
class FileFormat:
    extension: str
    lines: Callable[[list[Row], tuple[str, ...]], list[str]]
    encode_command: tuple[str, ...]
    index_command: tuple[str, ...] = ()

    def encode(self, rows: list[Row], contigs: tuple[str, ...]) -> bytes:
        text = "".join(line + "\n" for line in self.lines(rows, contigs))
        return subprocess.check_output(self.encode_command, input=text.encode())

    def index(self, path: Path) -> None:
        if self.index_command:
            subprocess.run([*self.index_command, path], check=True)


_VCF_HEADER = """##fileformat=VCFv4.2
##FILTER=<ID=low,Description="Low quality">
##INFO=<ID=DP,Number=1,Type=Integer,Description="Depth">
##INFO=<ID=AF,Number=A,Type=Float,Description="Allele frequency">
##INFO=<ID=CSQ,Number=.,Type=String,Description="Consequences">
##INFO=<ID=DB,Number=0,Type=Flag,Description="Known">
##FORMAT=<ID=GT,Number=1,Type=String,Description="Genotype">
##FORMAT=<ID=DP,Number=1,Type=Integer,Description="Depth">
##FORMAT=<ID=AD,Number=R,Type=Integer,Description="Allelic depths">"""


def _sam(rows: list[Row], contigs: tuple[str, ...]) -> list[str]:
    lines = ["@HD\tVN:1.6\tSO:coordinate", *(f"@SQ\tSN:{name}\tLN:{CONTIG_LENGTH}" for name in contigs)]
    lines.append(f"@RG\tID:group\tSM:{rows[0]['sample']}")
    for row in rows:
        positions = {"pos": row["pos"] or 0, "mate_pos": row["mate_pos"] or 0}
        line = _line(
            row | positions, "qname flag chrom pos mapq cigar mate_chrom mate_pos tlen seq qual", "*"
        )
        for tag, value in (row["tags"] | {"RG": "group"}).items():
            if value is not None:
                line += f"\t{tag}:{'i' if isinstance(value, int) else 'Z'}:{value}"
        lines.append(line)
    return lines


def _vcf(rows: list[Row], contigs: tuple[str, ...]) -> list[str]:
    lines = [_VCF_HEADER, *(f"##contig=<ID={name},length={CONTIG_LENGTH}>" for name in contigs)]
    lines.append("#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t" + "\t".join(rows[0]["genotypes"]))
    for row in rows:
        site = _line(row, "chrom pos id ref alt qual filter")
        calls = [":".join(map(_field, call.values())) for call in row["genotypes"].values()]
        lines.append("\t".join([site, _pairs(row["info"]), "GT:DP:AD", *calls]))
    return lines


def _bed(rows: list[Row], _contigs: tuple[str, ...]) -> list[str]:
    return [_line(row, "chrom start end name score strand") for row in rows]


def _gff3(rows: list[Row], _contigs: tuple[str, ...]) -> list[str]:
    lines = ["##gff-version 3"]
    for row in rows:
        fields = row | {"program": None, "pos": row["start"] + 1, "attributes": _pairs(row["attributes"])}
        lines.append(_line(fields, "chrom program type pos end score strand phase attributes"))
    return lines


def _csv(rows: list[Row], _contigs: tuple[str, ...]) -> list[str]:
    return [",".join(rows[0]), *(",".join(_field(value, "") for value in row.values()) for row in rows)]


def _line(row: Row, columns: str, missing: str = ".") -> str:
    return "\t".join(_field(row[column], missing) for column in columns.split())


def _pairs(fields: Row) -> str:
    present = {key: value for key, value in fields.items() if value is not None and value is not False}
    return (
        ";".join(key if value is True else f"{key}={_field(value)}" for key, value in present.items()) or "."
    )


def _field(value: object, missing: str = ".") -> str:
    if isinstance(value, list):
        return ",".join(map(_field, value))
    return missing if value is None else str(value)


BAM = FileFormat("bam", _sam, ("samtools", "view", "-b", "-"), ("samtools", "index"))
VCF = FileFormat("vcf.gz", _vcf, ("bgzip",), ("tabix", "-p", "vcf"))
BED = FileFormat("bed.gz", _bed, ("bgzip",), ("tabix", "-p", "bed"))
GFF3 = FileFormat("gff3.gz", _gff3, ("bgzip",), ("tabix", "-p", "gff"))
CSV = FileFormat("csv", _csv, ("cat",))

"""Makes inputs of the size of a genome or a biobank, without keeping them in memory."""

import gzip
import struct
import subprocess
import zlib
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

DEPTH = 30
# The chromosomes of GRCh38.
MEGABASES = [248, 242, 198, 190, 182, 171, 159, 145, 138, 134, 135, 133]
MEGABASES += [114, 107, 102, 90, 83, 80, 59, 64, 47, 51, 156, 57]
BGZF_HEADER = b"\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0"
BGZF_END = BGZF_HEADER + b"\x1b\0\x03" + bytes(9)
BGZF_DATA_BYTES = 65_280
# The offsets of the fields of a BAM record.
CONTIG, POSITION, BASES, MATE_CONTIG, MATE_POSITION, NAME = 4, 8, 20, 24, 28, 36
NAME_LENGTH, MAPQ, FLAG, TLEN = 12, 13, 18, 32


def bgzf(data: bytes | memoryview) -> bytes:
    """Returns blocks without compression, as `samtools view -u` writes them."""
    parts: list[bytes | memoryview] = []
    for start in range(0, len(data), BGZF_DATA_BYTES):
        block = data[start : start + BGZF_DATA_BYTES]
        size = len(block)
        parts += [BGZF_HEADER, struct.pack("<HBHH", size + 30, 1, size, size ^ 0xFFFF), block]
        parts.append(struct.pack("<II", zlib.crc32(block), size))
    return b"".join(parts)


def header(sample: str) -> bytes:
    contigs = [(f"chr{number}", length * 10**6) for number, length in enumerate(MEGABASES, 1)]
    text = "@HD\tVN:1.6\tSO:coordinate\n" + "".join(f"@SQ\tSN:{name}\tLN:{n}\n" for name, n in contigs)
    text += f"@RG\tID:g\tSM:{sample}\n"
    parts = [b"BAM\1", struct.pack("<i", len(text)), text.encode(), struct.pack("<i", len(contigs))]
    parts += [struct.pack(f"<i{len(name) + 1}si", len(name) + 1, name.encode(), n) for name, n in contigs]
    return bgzf(b"".join(parts))


def field(record: bytes, offset: int) -> int:
    return int.from_bytes(record[offset : offset + 4], "little", signed=True)


def mapped_records(bam: Path) -> list[bytes]:
    """Returns the mapped reads, without read groups and without the copies of qualities that old pipelines kept."""
    command = ["samtools", "view", "-u", "-F", "4", "-x", "RG,OQ,BQ", str(bam)]
    data = gzip.decompress(subprocess.run(command, check=True, capture_output=True).stdout)
    offset = 8 + field(data, 4)
    count, offset, records = field(data, offset), offset + 4, []
    for _ in range(count):
        offset += 8 + field(data, offset)
    while offset < len(data):
        records.append(data[offset : offset + 4 + field(data, offset)])
        offset += len(records[-1])
    return records


class Genome:
    """The real reads of one region, repeated along the contigs at a depth of 30."""

    def __init__(self, bam: Path) -> None:
        records = mapped_records(bam)
        first, bases = field(records[0], POSITION), sum(field(record, BASES) for record in records)
        span = field(records[-1], POSITION) - first + 1
        # A deeper region is divided by the names of its reads, and the parts are laid side by side.
        parts = max(1, round(bases / span / DEPTH))
        self.period = max(parts * span, bases // DEPTH)
        part = [zlib.crc32(record[NAME : NAME + record[NAME_LENGTH]]) % parts for record in records]
        order = sorted(range(len(records)), key=part.__getitem__)
        shifts = np.array([part[index] * span - first for index in order])
        self._records = records = [records[index] for index in order]
        self._bytes = np.frombuffer(b"".join(records), np.uint8).copy()
        self._starts = np.cumsum([0, *map(len, records[:-1])])
        self._positions = {
            offset: np.maximum(0, shifts + [field(record, offset) for record in records]) % (2 * self.period)
            for offset in [POSITION, MATE_POSITION]
        }
        self.reads_per_copy = len(records)
        self.copies = sum(self._copies_on(length) for length in MEGABASES)

    def _copies_on(self, megabases: int) -> int:
        return megabases * 10**6 // self.period - 2

    def _set(self, offset: int, values: int | np.ndarray[tuple[int], np.dtype[np.int64]]) -> None:
        encoded = np.broadcast_to(values, self._starts.shape).astype("<i4").view(np.uint8)
        self._bytes[(self._starts[:, None] + offset + np.arange(4)).ravel()] = encoded

    def _locations(self, sample: str, copies: int) -> Iterator[tuple[int, int, bytes]]:
        """Yields the contig of each copy, its distance from the contig's start, and the first four bytes of its names."""
        for contig, length in enumerate(MEGABASES):
            for copy in range(min(copies, self._copies_on(length))):
                copies -= 1
                # Each copy and each sample have their own names of reads; a backup would store equal data once.
                tag = copies + zlib.crc32(sample.encode())
                yield contig, copy * self.period, bytes(65 + tag // 26**n % 26 for n in range(4))

    def bam(self, sample: str, copies: int) -> Iterator[bytes]:
        """Yields the header of a sorted BAM, the first copies of the reads one by one, and the end of the file."""
        yield header(sample)
        for contig, shift, prefix in self._locations(sample, copies):
            if shift == 0:
                self._set(CONTIG, contig)
                self._set(MATE_CONTIG, contig)
            for offset, positions in self._positions.items():
                self._set(offset, positions + shift)
            self._set(NAME, int.from_bytes(prefix, "little"))
            yield bgzf(self._bytes.data)
        yield BGZF_END

    def batches(self, sample: str, copies: int) -> Iterator[pa.RecordBatch]:
        """Yields six columns of each copy of the reads that `bam` yields."""
        records = self._records
        names = pa.array([record[NAME + 4 : NAME + record[NAME_LENGTH] - 1].decode() for record in records])
        flags = pa.array([field(record, FLAG) & 0xFFFF for record in records], pa.uint16())
        qualities = pa.array([record[MAPQ] for record in records], pa.uint8())
        lengths = pa.array([field(record, TLEN) for record in records], pa.int32())
        for contig, shift, prefix in self._locations(sample, copies):
            yield pa.RecordBatch.from_pydict(
                {
                    "qname": pc.binary_replace_slice(names, 0, 0, prefix),
                    "flag": flags,
                    "chrom": pa.repeat(f"chr{contig + 1}", len(records)),
                    "pos": (self._positions[POSITION] + shift + 1).astype(np.int32),
                    "mapq": qualities,
                    "tlen": lengths,
                }
            )

    def small_bam(self, sample: str) -> bytes:
        """Returns a BAM of 100 reads."""
        return header(sample) + bgzf(self._bytes.data[: self._starts[100]]) + BGZF_END


def write_genotypes(prefix: str, samples: int, sites: int) -> None:
    """Writes PLINK files with frequencies from 0.1 % to 50 %, evenly spread on a log scale, and 0.5 % of missing calls."""
    random = np.random.default_rng(1)
    with open(f"{prefix}.bed", "wb") as bed:
        bed.write(b"\x6c\x1b\x01")
        for frequency in np.exp(random.uniform(np.log(0.001), np.log(0.5), sites)):
            # PLINK's codes: two ALT alleles, missing, one ALT allele, none.
            limits = np.cumsum([frequency**2, 0.005, 2 * frequency * (1 - frequency)]) * 2**16
            draws = random.integers(0, 2**16, samples, np.uint16)
            codes = np.zeros(samples, np.uint8)
            for limit in limits:
                codes += draws >= int(limit)
            bed.write((codes[::4] | codes[1::4] << 2 | codes[2::4] << 4 | codes[3::4] << 6).tobytes())
    Path(f"{prefix}.bim").write_text("".join(f"1\tv{n}\t0\t{1000 * n}\tA\tG\n" for n in range(1, sites + 1)))
    Path(f"{prefix}.fam").write_text("".join(f"0\tS{n}\t0\t0\t0\t-9\n" for n in range(samples)))


def write_sequence(path: str, bases: int) -> None:
    """Writes a FASTA file with one sequence of random bases, on a single line."""
    random, letters = np.random.default_rng(1), np.frombuffer(b"ACGT", np.uint8)
    with open(path, "wb") as file:
        file.write(b">long\n")
        lengths = (min(1 << 24, bases - start) for start in range(0, bases, 1 << 24))
        file.writelines(letters[random.integers(0, 4, length, np.uint8)].tobytes() for length in lengths)
        file.write(b"\n")

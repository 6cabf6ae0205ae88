"""Loads, exports, NumPy arrays, and keys and values, on a directory and on a server."""

import functools
import os
import re

import numpy as np
import pandas as pd
import pytest
from conftest import BAM, DATA, VCF, run

import genomdb


@functools.cache
def bcftools_dosages(*arguments):
    @functools.cache
    def dosage(call):
        return -1 if "." in call else sum(allele != "0" for allele in re.split("[/|]", call))

    lines = run("bcftools", "query", "-f", "[%GT ]\n", *arguments).splitlines()
    return [[dosage(call) for call in line.split()] for line in lines]


def test_the_matrix_is_that_of_bcftools(db):
    matrix = db.genotype_matrix()
    assert matrix.samples == run("bcftools", "query", "-l", VCF).split()
    assert matrix.dosages.tolist() == bcftools_dosages(VCF)
    assert matrix.variants["id"].to_pylist() == run("bcftools", "query", "-f", "%ID\n", VCF).split()
    samples, region = ["NA12878", "HG00096", "HG00112"], "22:42524000-42526000"
    expected = bcftools_dosages("-s", ",".join(samples), "-t", region, VCF)
    for source in ("variants", "FROM variants WHERE pos > 0", "cohort(variants)"):
        assert db.genotype_matrix(source, region, samples).dosages.tolist() == expected
    assert db.genotype_matrix("variants", "22:1-2", samples).dosages.shape == (0, 3)
    assert db.genotype_matrix("variants", "22:1-2").dosages.shape == (0, 2504)
    with pytest.raises(genomdb.ProgrammingError, match="nobody"):
        db.genotype_matrix(samples=["HG00096", "nobody"])


def test_the_matrix_grows_beyond_its_first_allocation(local, monkeypatch):
    expected = local.genotype_matrix().dosages
    monkeypatch.setattr("genomdb.arrays._RESERVED_BYTES", expected.nbytes // 3)
    assert np.array_equal(local.genotype_matrix().dosages, expected)


def test_the_matrix_of_files_with_other_samples(db, tmp_path):
    header = '##fileformat=VCFv4.2\n##contig=<ID=c>\n##FORMAT=<ID=GT,Number=1,Type=String,Description="">\n#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT'
    files = {"x": ("a b", {1: "0/1 ./1", 3: "1 0/2/2"}), "y": ("c a", {2: "1|1 0|0", 4: ". 2/1"})}
    for name, (samples, calls) in files.items():
        lines = "".join(f"c {pos} . A C,G . . . GT {own}\n" for pos, own in calls.items())
        (tmp_path / name).write_text(f"{header} {samples}\n{lines}".replace(" ", "\t"))
        db.load(tmp_path / name, "mixed")
    with pytest.warns(genomdb.QueryWarning, match="separate_sources"):
        matrix = db.genotype_matrix("mixed")
    assert matrix.samples == ["a", "b", "c"]
    assert matrix.dosages.tolist() == [[1, -1, -1], [0, -1, 2], [1, 2, -1], [2, -1, -1]]
    assert db.genotype_matrix("mixed", samples=["c"]).dosages.tolist() == [[2], [-1]]


def test_depth_is_that_of_samtools(db, tmp_path):
    run("samtools", "view", "--write-index", "-o", tmp_path / "x.bam", BAM)
    lines = run("samtools", "depth", "-aQ20", "-r", "11:5011001-5017000", tmp_path / "x.bam").splitlines()
    assert db.depth("reads", "11:5,011,001-5,017,000", min_mapq=20).tolist() == [
        int(line.split()[2]) for line in lines
    ]
    assert [len(db.depth("reads", region)) for region in ("MT", "MT:16000-20000")] == [16569, 570]
    assert db.depth("reads", "1:1-10").tolist() == [0] * 10


def test_files_are_sources(local):
    assert np.array_equal(local.depth(BAM, "20:6028001-6029000"), local.depth("reads", "20:6028001-6029000"))
    assert local.genotype_matrix(str(DATA / "calls.vcf")).dosages.tolist() == bcftools_dosages(
        DATA / "calls.vcf"
    )


def test_exports(db, tmp_path):
    assert db.export("FROM reads WHERE mapq >= 30;", tmp_path / "it's.bam") > 0
    assert run("samtools", "view", tmp_path / "it's.bam") == run("samtools", "view", "-q30", BAM)
    assert db.export("variants", tmp_path / "two.vcf.gz", samples=["HG00096", "HG00097"]) == 643
    assert bcftools_dosages(tmp_path / "two.vcf.gz") == bcftools_dosages("-s", "HG00096,HG00097", VCF)
    with pytest.raises(genomdb.Error):
        db.export("SELECT 1 // (value - 900000) FROM range(1000000)", tmp_path / "failed.csv")
    assert not list(tmp_path.glob("*failed*"))


def test_loads(db, tmp_path):
    file = tmp_path / "bad.sam"
    file.write_text(
        "@SQ\tSN:c\tLN:99\n" + "".join(f"r\t0\tc\t{pos}\t0\t1M\t*\t0\t0\tA\t*\n" for pos in (1, "x"))
    )
    with pytest.raises(genomdb.LoadError, match="record 2"):
        db.load(file, "bad")
    with pytest.warns(genomdb.QueryWarning, match="rejected"):
        assert db.load(file, "bad", on_bad_record="skip", sample="me") == ("bad", "bad.sam", 1)
    assert db.sql("SELECT sample, pos FROM bad").fetchall() == [("me", 1)]
    with pytest.raises(genomdb.NotFoundError):
        db.load(tmp_path / "none.bam")
    # A server refuses this long before the upload has ended.
    os.truncate(file, 1 << 28)
    with pytest.raises(genomdb.ProgrammingError, match="smaple"):
        db.load(file, smaple="me")
    with pytest.raises(genomdb.LoadError):
        db.load(BAM)


def test_a_frame_is_loaded(db):
    frame = pd.DataFrame({"id": ["007", None], "n": pd.array([2**60 + 1, None], "Int64")})
    assert db.load(frame, "Loaded").records == 2
    db.load(frame[:1], "loaded")
    assert db.sql("FROM loaded").fetchall() == [("007", 2**60 + 1), (None, None), ("007", 2**60 + 1)]


def test_keys_and_values(db):
    key = b"k/\xff/batch"
    assert (db.kv.get(key), db.kv.put(key, b"\0\xfe"), db.kv.put(key, "x", if_absent=True)) == (
        None,
        True,
        False,
    )
    assert db.kv.put("k/empty", "", ttl=3600)
    assert list(db.kv.items("k/")) == [(b"k/empty", b""), (key, b"\0\xfe")]
    db.kv.delete(key)
    assert (db.kv.get(key), db.kv.get("k/empty")) == (None, b"")
    assert (db.kv.add("n"), db.kv.add("n", -5)) == (1, -4)
    assert (db.kv.push("q", "a"), db.kv.push("q", ""), db.kv.push("q", "c", front=True)) == (1, 2, 3)
    assert [db.kv.pop("q"), db.kv.pop("q", back=True), db.kv.pop("q"), db.kv.pop("q")] == [
        b"c",
        b"",
        b"a",
        None,
    ]
    with pytest.raises(genomdb.ProgrammingError):
        db.kv.get("")


def test_a_scan_has_several_pages(db):
    entries = [(b"large/%d" % number, b"%d" % number * 2_200_000) for number in range(3)]
    for key, value in entries:
        db.kv.put(key, value)
    assert list(db.kv.items("large/")) == entries

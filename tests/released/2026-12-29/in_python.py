"""A program written for this release's Python package."""

import tempfile
import unittest
from pathlib import Path

import numpy as np
import pandas as pd

import genomdb

BAM = Path(__file__).parents[3] / "examples/data/NA12878.chr11_chr20.bam"
VCF = Path(__file__).parents[1] / "2026-12-25/input.vcf"


class Package(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.db = self.enterContext(genomdb.connect(self.directory / "data"))
        self.report = self.db.load(BAM)

    def test_queries(self):
        self.assertEqual((self.report.table, self.report.records), ("reads", 3278))
        query = "SELECT chrom, count(*) AS n FROM reads WHERE chrom IN ? GROUP BY 1 ORDER BY 1"
        result = self.db.sql(query, [["11", "20"]])
        self.assertEqual(result.fetchall(), [("11", 2249), ("20", 829)])
        self.assertEqual(result.df()["n"].tolist(), [2249, 829])
        self.assertEqual(result.arrow().column_names, ["chrom", "n"])
        good = self.db.sql("SELECT count(*) FROM reads WHERE mapq >= $least", {"least": 30})
        self.assertEqual(good.fetchone(), (2910,))
        with self.assertRaises(genomdb.NotFoundError):
            self.db.sql("FROM absent").fetchall()

    def test_data_frames_and_functions(self):
        self.db.register("targets", pd.DataFrame({"chrom": ["20"], "start": [6028000], "end": [6030000]}))
        self.assertEqual(self.db.sql("SELECT count FROM coverage(targets, reads)").fetchall(), [(106,)])
        self.db.create_function("error_rate", lambda mapq: 10 ** (np.asarray(mapq, float) / -10), float)
        good = self.db.sql("SELECT count(*) FROM reads WHERE error_rate(mapq) < 0.0011")
        self.assertEqual(good.fetchone(), (2910,))

    def test_arrays_and_exports(self):
        self.db.load(VCF, "calls")
        matrix = self.db.genotype_matrix("calls")
        self.assertEqual(matrix.samples, ["NA12878", "NA12891"])
        self.assertEqual(matrix.dosages.tolist(), [[1, 0], [2, 1], [2, -1]])
        self.assertEqual(self.db.depth("reads", "20:6,028,000-6,028,002", min_mapq=20).tolist(), [4, 4, 4])
        self.assertEqual(self.db.export("FROM reads WHERE mapq >= 30", self.directory / "good.bam"), 2910)

    def test_cursors_and_keys(self):
        cursor = self.db.cursor()
        cursor.execute("CREATE TABLE qc (sample TEXT, depth DOUBLE)")
        cursor.executemany("INSERT INTO qc VALUES (?, ?)", [("a", 0.5), ("b", None)])
        cursor.execute("FROM qc ORDER BY sample")
        self.assertEqual(cursor.fetchall(), [("a", 0.5), ("b", None)])
        self.db.kv.put("run/7", "done", ttl=3600)
        self.assertEqual((self.db.kv.get("run/7"), self.db.kv.add("visits", 5)), (b"done", 5))


unittest.main()

"""An HTTP client written for this release: variants, exports, htsget and refget. Needs only the standard library."""

import base64
import gzip
import hashlib
import json
import os
import struct
import unittest
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

SERVER = "http://" + os.environ["GENOMDB_ADDRESS"]
VCF = Path(__file__).with_name("input.vcf").read_bytes()
BASES = b"ACGTACGTGGCC"


def fetch(url, body=None, headers=None):
    """Returns the body of a successful response."""
    request = urllib.request.Request(urllib.parse.urljoin(SERVER, url), data=body, headers=headers or {})
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.read()


def htsget(path, request=None):
    """Requests a ticket, and returns the concatenation of its blocks."""
    if request is None:
        ticket = fetch(path)
    else:
        ticket = fetch(path, json.dumps(request).encode(), {"Content-Type": "application/json"})
    data = b""
    for block in json.loads(ticket)["htsget"]["urls"]:
        if block["url"].startswith("data:"):
            data += base64.b64decode(block["url"].partition(",")[2])
        else:
            data += fetch(block["url"], headers=block.get("headers"))
    return data


def count_bam_records(bam):
    """Walks the length fields of a BAM (SAM v1, section 4.2)."""
    data = gzip.decompress(bam)
    assert data.startswith(b"BAM\1")

    def integer(offset):
        return struct.unpack_from("<I", data, offset)[0]

    offset = 8 + integer(4)
    contigs = integer(offset)
    offset += 4
    for _ in range(contigs):
        offset += 8 + integer(offset)
    count = 0
    while offset < len(data):
        offset += 4 + integer(offset)
        count += 1
    return count


def vcf_records(vcf):
    """Returns the data lines of a VCF, compressed or not."""
    text = gzip.decompress(vcf) if vcf.startswith(b"\x1f\x8b") else vcf
    return [line for line in text.splitlines() if not line.startswith(b"#")]


class Http(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        fetch("/v1/load?table=cohort&name=input.vcf", VCF)
        fetch("/v1/load?table=tiny&name=tiny.fa&as_reference=true", b">one\n" + BASES + b"\n")

    def test_variants(self):
        query = b"SELECT alt, genotypes['NA12878'].GT AS gt FROM cohort WHERE pos = 6029000"
        self.assertEqual(json.loads(fetch("/v1/query", query))["rows"], [{"alt": ["A", "T"], "gt": "1|2"}])

    def test_exports(self):
        self.assertEqual(fetch("/v1/query", b"COPY cohort TO STDOUT (FORMAT 'vcf')"), VCF)
        bam = fetch("/v1/query?format=bam", b"SELECT * FROM reads WHERE chrom = '20'")
        self.assertEqual(count_bam_records(bam), 829)

    def test_htsget_reads(self):
        bam = htsget("/htsget/reads/reads?referenceName=20&start=6027999&end=6028040")
        self.assertEqual(count_bam_records(bam), 8)
        self.assertEqual(count_bam_records(htsget("/htsget/reads/reads?referenceName=*")), 200)
        self.assertTrue(htsget("/htsget/reads/reads?referenceName=20&format=CRAM").startswith(b"CRAM"))

    def test_htsget_overlapping_regions(self):
        regions = [{"referenceName": "20"}, {"referenceName": "20", "start": 6027999, "end": 6028040}]
        self.assertEqual(count_bam_records(htsget("/htsget/reads/reads", {"regions": regions})), 829)

    def test_htsget_query(self):
        query = urllib.parse.quote("(FROM reads WHERE mapq >= 50)")
        self.assertEqual(count_bam_records(htsget(f"/htsget/reads/{query}?referenceName=20")), 752)

    def test_htsget_variants(self):
        vcf = htsget("/htsget/variants/cohort?referenceName=chr11")
        self.assertEqual(vcf_records(vcf), vcf_records(VCF)[:2])

    def test_htsget_unknown_table(self):
        with self.assertRaises(urllib.error.HTTPError) as raised:
            fetch("/htsget/reads/missing")
        with raised.exception as error:
            self.assertEqual((error.code, json.load(error)["htsget"]["error"]), (404, "NotFound"))

    def test_refget(self):
        path = "/refget/sequence/" + hashlib.md5(BASES).hexdigest()
        self.assertEqual(fetch(path), BASES)
        self.assertEqual(fetch(path + "?start=2&end=10"), BASES[2:10])


if __name__ == "__main__":
    unittest.main()

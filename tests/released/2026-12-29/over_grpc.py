"""A gRPC client written for this release: grpcurl with the release's own `kv.proto`, without reflection."""

import base64
import json
import os
import subprocess
import unittest
from pathlib import Path

GRPCURL = ["grpcurl", "-plaintext", "-import-path", Path(__file__).parent, "-proto", "kv.proto"]


def b(text):
    return base64.b64encode(text.encode()).decode()


def call(method, **message):
    """Returns the response, or the text of the error."""
    place = [os.environ["GENOMDB_ADDRESS"], f"genomdb.kv.v1.KeyValue/{method}"]
    command = [*GRPCURL, "-d", json.dumps(message), *place]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    return done.stderr if done.returncode else json.loads(done.stdout)


class KeyValue(unittest.TestCase):
    def test_values(self):
        entries = [{"key": b("run/1"), "value": b("done")}, {"key": b("run/2"), "value": b("new")}]
        self.assertEqual([call("Put", **entry, ttl_ms=3_600_000) for entry in entries], [{}, {}])
        self.assertEqual(call("Get", key=b("run/1"), freshness={"nearby": True}), entries[0])
        self.assertEqual(call("BatchGet", keys=[b("run/1"), b("run/2")]), {"entries": entries})
        self.assertLessEqual(int(call("Ttl", key=b("run/1"))["ttlMs"]), 3_600_000)
        first = call("Scan", span={"prefix": b("run/")}, limit=1)
        rest = call("Scan", span={"prefix": b("run/")}, next=first["next"])
        self.assertEqual(first["entries"] + rest["entries"], entries)
        self.assertEqual(call("Delete", key=b("run/1")), {})
        self.assertIn("NotFound", call("Get", key=b("run/1")))

    def test_counters_and_deques(self):
        self.assertEqual(call("Add", key=b("visits"), delta=-5), {"value": "-5"})
        self.assertEqual(call("Push", key=b("jobs"), value=b("b"), side="SIDE_BACK"), {"length": "1"})
        self.assertEqual(call("Push", key=b("jobs"), value=b("a"), side="SIDE_FRONT"), {"length": "2"})
        self.assertEqual(call("Peek", key=b("jobs")), {"length": "2", "elements": [b("a"), b("b")]})
        self.assertEqual(call("Pop", key=b("jobs"), side="SIDE_BACK"), {"value": b("b")})

    def test_transactions(self):
        claim = {
            "conditions": [{"key": b("owner"), "exists": False}],
            "writes": [{"put": {"key": b("owner"), "value": b("me")}}],
        }
        self.assertEqual(call("Transact", **claim), {})
        self.assertIn("FailedPrecondition", call("Transact", **claim))


unittest.main()

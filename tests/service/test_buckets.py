"""Credentials, HTTP caches and versions of objects, against a store on loopback that is also the metadata service."""

import hashlib
import json
import os
import re
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, unquote

import pytest
from node import BAM, GENOMDB, PATIENCE_S

KEYS = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "made-up"}
MODIFIED, LISTED = "Tue, 01 Dec 2026 00:00:00 GMT", "2026-12-01T00:00:00Z"


class Handler(BaseHTTPRequestHandler):
    """Takes only signed writes. Below `/cache`, it is a cache that keeps an object until a request revalidates it."""

    def respond(self):
        store, (path, _, query) = self.server, unquote(self.path).partition("?")
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        store.requests.append((self.command, path, self.headers))
        if path.startswith("/computeMetadata"):
            return self.send(200, json.dumps({"access_token": "made-up", "expires_in": 3600}).encode())
        if "list-type" in query:
            return self.send_listing(parse_qs(query)["prefix"][0])
        if "comp=list" in query:
            return self.send(200, b"<EnumerationResults><Blobs></Blobs></EnumerationResults>")
        if self.command in ("GET", "HEAD"):
            return self.send_object(path)
        if "authorization" not in self.headers:
            return self.send(403, b"")
        if self.command == "PUT":
            store.objects[path] = body
        for name in (
            [path] if self.command == "DELETE" else re.findall("<Key>(.*?)</Key>", body.decode("latin-1"))
        ):
            store.objects.pop("/lab/" + name.removeprefix("/lab/"), None)
        return self.send(200, b"<DeleteResult></DeleteResult>" if self.command == "POST" else b"")

    def send_listing(self, prefix):
        entries = [
            f"<Contents><Key>{name[5:]}</Key><Size>{len(body)}</Size><LastModified>{LISTED}</LastModified></Contents>"
            for name, body in self.server.objects.items()
            if name.startswith(f"/lab/{prefix}")
        ]
        self.send(200, f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode())

    def send_object(self, path):
        store, name = self.server, path.removeprefix("/cache")
        if name == path or path not in store.objects or "no-cache" in self.headers.get("cache-control", ""):
            if name not in store.objects:
                return self.send(404, b"")
            store.objects[path] = store.objects[name]
        whole = store.objects[path]
        if not (wanted := re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("range", ""))):
            return self.send(200, whole, whole)
        first, last = int(wanted[1]), min(int(wanted[2]), len(whole) - 1)
        return self.send(206, whole[first : last + 1], whole, f"bytes {first}-{last}/{len(whole)}")

    def send(self, status, body, whole=b"", part=None):
        self.send_response(status)
        headers = {"Content-Length": len(body), "ETag": f'"{hashlib.md5(whole).hexdigest()}"'}
        for name, value in (headers | {"Last-Modified": MODIFIED, "Content-Range": part}).items():
            if value is not None:
                self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass


@pytest.fixture
def store():
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.objects, server.requests, server.host = {}, [], f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def genomdb(store, tmp_path):
    """Runs the program, whose only endpoint is the store; returns its output, or else its error."""
    urls = "AWS_ENDPOINT AWS_METADATA_ENDPOINT GOOGLE_BASE_URL AZURE_STORAGE_ENDPOINT AZURE_MSI_ENDPOINT"
    environment = dict.fromkeys(urls.split(), f"http://{store.host}")
    environment |= dict.fromkeys(["GCE_METADATA_HOST", "GCE_METADATA_ROOT", "GCE_METADATA_IP"], store.host)
    environment |= dict.fromkeys(["AWS_ALLOW_HTTP", "GOOGLE_ALLOW_HTTP", "AZURE_ALLOW_HTTP"], "true")
    environment |= {"AZURE_STORAGE_ACCOUNT_NAME": "lab", "HOME": str(tmp_path), "GENOMDB_DATA": "owner"}

    def genomdb(*arguments, **more):
        options = {"cwd": tmp_path, "env": environment | more, "timeout": PATIENCE_S, "text": True}
        done = subprocess.run(
            [os.path.abspath(GENOMDB), *arguments], capture_output=True, check=False, **options
        )
        return done.stderr if done.returncode else done.stdout

    genomdb("query", "CREATE TABLE consent AS FROM (VALUES ('S1'), ('S2')) AS v (sample)")
    return genomdb


@pytest.mark.parametrize("scheme", ["gs", "s3", "az"])
def test_no_write_has_credentials_that_were_not_chosen(store, genomdb, scheme):
    for command in [
        ("publish", f"{scheme}://lab/study", "--table", "consent"),
        ("backup", f"{scheme}://lab/backups"),
        ("query", f"ARCHIVE TABLE consent TO '{scheme}://lab/cold'"),
        ("query", f"COPY consent TO '{scheme}://lab/consent.csv'"),
    ]:
        assert "GENOMDB_FILES_CREDENTIALS" in genomdb(*command), command
    assert not store.objects
    assert all(path.startswith("/lab") and "authorization" not in own for _, path, own in store.requests)


def test_google_gets_the_chosen_credentials(store, genomdb, tmp_path):
    for name, chosen in ("GOOGLE_BEARER_TOKEN", "made-up"), ("GENOMDB_FILES_CREDENTIALS", "machine"):
        assert "published" in genomdb("publish", f"gs://lab/{name}", "--table", "consent", **{name: chosen})
    # This login is not even read.
    (tmp_path / ".config/gcloud").mkdir(parents=True)
    (tmp_path / ".config/gcloud/application_default_credentials.json").write_text("{}")
    assert "access is denied" in genomdb("publish", "gs://lab/study", "--table", "consent")


def test_a_cache_does_not_serve_a_replaced_publication(store, genomdb):
    query = f"ATTACH 'http://{store.host}/cache/lab/study' AS study; SELECT count(*) AS n FROM study.consent"
    for rows in 2, 1:
        assert "published" in genomdb("publish", "s3://lab/study", "--table", "consent", **KEYS)
        assert genomdb("query", "--data", "reader", query) == f"n\n{rows}\n"
        genomdb("query", "DELETE FROM consent WHERE sample = 'S2'")
    genomdb("query", "COPY consent TO 's3://lab/consent.csv'", **KEYS)
    seen = {
        (method, re.split("[./]", path)[-1], own["cache-control"]) for method, path, own in store.requests
    }
    assert {own for own in seen if own[1] in ("publication", "pack", "csv")} == {
        ("PUT", "publication", "no-cache"),
        ("GET", "publication", "no-cache"),
        ("POST", "csv", "no-cache"),
        ("PUT", "pack", None),
        ("GET", "pack", None),
    }


def test_a_version_of_an_object_is_refused_as_a_link(store, genomdb, tmp_path):
    genomdb("query", f"COPY (FROM '{BAM}') TO 'a.bam'")
    store.objects |= {f"/lab/{name}": (tmp_path / name).read_bytes() for name in ("a.bam", "a.bam.bai")}
    assert "linked 1 file" in genomdb("load", "--link", "s3://lab/a.bam", **KEYS)
    refusal = genomdb("load", "--link", "s3://lab/a.bam?versionId=v0", "--into", "pinned", **KEYS)
    assert "a version of an object cannot be linked" in refusal

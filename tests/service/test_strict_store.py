"""Backups, archives, publications and links in a strict store, and the credentials that machines really have."""

import json
import os
import ssl
import subprocess
import threading
from contextlib import contextmanager
from itertools import count

import pytest
from node import BAM, GENOMDB, PATIENCE_S, run
from strict_store import AGENT_TOKEN, StrictStore, refusal

COUNT = "SELECT count(*) AS n FROM "
KEYS = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "made-up"}
NO_AGENT = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": ""}
SIGNATURE = "?sig=a%2Fb%20c"
CSV = b"name,n\na,1\nb,2\n"


@contextmanager
def serving(store):
    with store:
        threading.Thread(target=store.serve_forever, args=[0.05], daemon=True).start()
        yield store
        store.shutdown()


@pytest.fixture
def store():
    with serving(StrictStore()) as store:
        yield store


@pytest.fixture
def genomdb(store, tmp_path):
    """Runs the program, whose only endpoint is the store; returns its output, or its error if it has to fail."""
    urls = "AWS_ENDPOINT AWS_METADATA_ENDPOINT GOOGLE_BASE_URL AZURE_MSI_ENDPOINT"
    environment = dict.fromkeys(urls.split(), store.url)
    environment |= dict.fromkeys(["GCE_METADATA_HOST", "GCE_METADATA_ROOT", "GCE_METADATA_IP"], store.url[7:])
    environment |= dict.fromkeys(["AWS_ALLOW_HTTP", "GOOGLE_ALLOW_HTTP", "AZURE_ALLOW_HTTP"], "true")
    environment |= {"HOME": str(tmp_path), "GENOMDB_DATA": "owner", "PATH": f"{tmp_path}"}
    environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = f"{store.url}/credentials"
    environment["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = AGENT_TOKEN

    def genomdb(*arguments, fails=False, **more):
        options = {"cwd": tmp_path, "env": environment | more, "timeout": PATIENCE_S, "text": True}
        done = subprocess.run(
            [os.path.abspath(GENOMDB), *arguments], capture_output=True, check=False, **options
        )
        assert bool(done.returncode) == fails, done.stdout + done.stderr
        return done.stderr if fails else done.stdout

    return genomdb


def rows(genomdb, table, *options, **more):
    return int(genomdb("query", *options, COUNT + table, **more).split()[-1])


def test_backups(store, genomdb):
    genomdb("load", BAM)
    for n in range(3):
        genomdb("query", f"CREATE OR REPLACE TABLE t AS FROM range({n + 1})")
        genomdb("backup", "s3://lab/my backups")
    genomdb("backup", "prune", "s3://lab/my backups", "--keep", "1")
    genomdb("backup", "check", "s3://lab/my backups")
    assert len(store.files("lab/my backups/backups/")) == 1 and not store.files("lab/my backups/locks/")
    genomdb("restore", "s3://lab/my backups", "--data", "new")
    assert [rows(genomdb, table, "--data", "new") for table in ("reads", "t")] == [3278, 3]


def test_archives(store, genomdb):
    genomdb("load", BAM)
    expected = genomdb("query", "SELECT sum(tlen), max(seq) FROM reads")
    genomdb("query", "ARCHIVE TABLE reads TO 's3://lab/cold'")
    assert any(name.endswith(".pack") for name in store.files("lab/cold/"))
    assert genomdb("query", "SELECT sum(tlen), max(seq) FROM reads") == expected
    genomdb(
        "query", "UNARCHIVE TABLE reads; ARCHIVE TABLE reads TO 's3://lab/cold'; DROP TABLE reads; VACUUM"
    )
    assert not any(name.endswith(".pack") for name in store.files("lab/cold/"))


@pytest.mark.parametrize("bucket, reader", [("lab", {}), ("lab", None), ("open", KEYS)])
def test_publications(store, genomdb, bucket, reader):
    """The reader has credentials, a signed URL, or keys that the public bucket refuses."""
    address = f"{store.url}/lab/study/{SIGNATURE}" if reader is None else f"s3://{bucket}/study"
    genomdb("query", "CREATE TABLE consent AS FROM range(3)")
    for expected in 3, 2, 1:
        genomdb("publish", "s3://lab/study", "--table", "consent")
        store.objects |= {
            name.replace("lab/", "open/"): own
            for name, own in store.objects.items()
            if name.startswith("lab")
        }
        query = f"ATTACH '{address}' AS study; {COUNT} study.consent"
        assert genomdb("query", "--data", "reader", query, **reader or {}) == f"n\n{expected}\n"
        genomdb("query", f"DELETE FROM consent WHERE value = {expected - 1}")
    assert "sig=" not in genomdb("query", "--data", "reader", "SHOW DATASETS", **reader or {})


def test_links(store, genomdb):
    names = ["a%2Fb", "run 1", "what?"]
    for n, name in enumerate(names):
        url = f"s3://lab/runs/{name.replace('%', '%25').replace('?', '%3F')}/{n}.bam"
        genomdb("query", f"COPY (FROM '{BAM}' ORDER BY chrom, pos LIMIT {10**n}) TO '{url}'")
    genomdb("load", "--link", "s3://lab/runs/**/*.bam")
    genomdb("load", "--link", f"{store.url}/lab/runs/run%201/1.bam{SIGNATURE}", "--into", "signed")
    assert rows(genomdb, "reads WHERE seq <> ''") == 111
    assert rows(genomdb, "signed WHERE seq <> ''", **NO_AGENT) == 10


def test_the_marker_of_a_directory_is_no_file(store, genomdb):
    for name in "one/a.csv", "one/two/b.csv", "c.csv":
        store.put(f"lab/runs/{name}", CSV)
    assert rows(genomdb, "'s3://lab/runs/**/*'") == 6


def test_a_public_file_is_read_whatever_the_credentials(store, genomdb, tmp_path):
    store.put("open/a.csv", CSV)
    (tmp_path / "federated.json").write_text('{"type": "external_account"}')
    for scheme, variables in [
        ("s3", {}),
        ("s3", KEYS),
        ("s3", dict.fromkeys(KEYS, "") | NO_AGENT),
        ("s3", {"AWS_ACCESS_KEY_ID": "without-its-secret"}),
        ("s3", {"AWS_CONTAINER_AUTHORIZATION_TOKEN": "wrong"}),
        ("s3", {"GENOMDB_FILES_CREDENTIALS": "aws-cli"} | NO_AGENT),
        ("gs", {"GCS_OAUTH_TOKEN": "expired"}),
        ("gs", {"GOOGLE_APPLICATION_CREDENTIALS": "federated.json"}),
        ("gs", {"GOOGLE_SERVICE_ACCOUNT": "missing.json"}),
    ]:
        for name in "a.csv", "*.csv":
            assert rows(genomdb, f"'{scheme}://open/{name}'", **variables) == 2, variables
    error = genomdb(
        "query", "FROM 'gs://lab/a.csv'", fails=True, GOOGLE_APPLICATION_CREDENTIALS="federated.json"
    )
    assert "GOOGLE_APPLICATION_CREDENTIALS cannot be used" in error and "GCS_OAUTH_TOKEN" in error


def test_an_error_has_the_reason_of_the_store(store, genomdb):
    query = ("query", "FROM 's3://lab/a.csv'")
    for command in query, ("backup", "list", "s3://lab/b"), ("query", "COPY (SELECT 1) TO 's3://lab/a.csv'"):
        error = genomdb(*command, fails=True, **KEYS, AWS_SESSION_TOKEN="old")
        assert "ExpiredToken: The provided token has expired." in error and "secret" not in error
    assert "AWS_ACCESS_KEY_ID" in genomdb(*query, fails=True, **NO_AGENT)
    assert "AWS_" not in genomdb("query", f"FROM '{store.url}/lab/a.csv'", fails=True)
    assert "AZURE_STORAGE_ACCOUNT" in genomdb("query", "FROM 'az://lab/a.csv'", fails=True)
    store.before = lambda request: request.name != "credentials" and refusal(403, "RequestTimeTooSkewed")
    error = genomdb(*query, fails=True)
    assert "RequestTimeTooSkewed" in error and "AWS_ACCESS_KEY_ID" not in error


def test_the_variables_of_google_and_azure(store, genomdb):
    store.put("lab/a.csv", CSV)
    store.before = store.get
    assert rows(genomdb, "'gs://lab/a.csv'", GCS_OAUTH_TOKEN="t\n", GCS_REQUESTER_PAYS_PROJECT="mine") == 2
    sent = {(own.headers["authorization"], own.headers["x-goog-user-project"]) for own in store.requests}
    assert sent == {("Bearer t", "mine")}
    for variables in [
        {"AZURE_STORAGE_CONNECTION_STRING": f"AccountName=me;AccountKey=a2V5;BlobEndpoint={store.url}/"},
        {"AZURE_STORAGE_ACCOUNT": "me", "AZURE_STORAGE_KEY": "a2V5", "AZURE_STORAGE_ENDPOINT": store.url},
    ]:
        assert rows(genomdb, "'az://lab/a.csv'", **variables) == 2
        assert store.requests[-1].headers["authorization"].startswith("SharedKey me:")


def test_a_profile_gives_its_endpoint_with_a_private_authority(genomdb, tmp_path):
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    run(*new, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=authority", cwd=tmp_path)
    signed = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE"]
    names = ["-subj", "/CN=store", "-addext", "subjectAltName=IP:127.0.0.1"]
    run(*new, "-keyout", "store.key", "-out", "store.pem", *signed, *names, cwd=tmp_path)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "store.pem", tmp_path / "store.key")
    with serving(StrictStore(tls)) as own:
        own.put("lab/a.csv", CSV)
        own.before = lambda request: "authorization" in request.headers and own.get(request)
        keys = json.dumps({"AccessKeyId": "id", "SecretAccessKey": "made-up"})
        (tmp_path / "aws").write_text(f"#!/bin/sh\n[ $2 = get ] && echo {own.url} || echo '{keys}'\n")
        (tmp_path / "aws").chmod(0o755)
        variables = {"GENOMDB_FILES_CREDENTIALS": "aws-cli", "AWS_ENDPOINT": "", "AWS_CA_BUNDLE": "ca.pem"}
        # If the profile were ignored, the request would end at this proxy and not at Amazon.
        variables |= {"HTTPS_PROXY": "http://" + own.url[8:], "NO_PROXY": "127.0.0.1"}
        assert rows(genomdb, "'s3://lab/a.csv'", **variables, **NO_AGENT) == 2


def test_mirrors_may_give_an_old_file_different_etags(store, genomdb):
    tags = count()

    def mirror(request):
        store.objects["a.csv"] = CSV, changed, {"ETag": f'"{next(tags)}"'}
        return store.get(request)

    store.before, changed = mirror, 1e9
    assert rows(genomdb, f"'{store.url}/a.csv'") == 2
    changed = 4e9
    assert "was replaced" in genomdb("query", f"FROM '{store.url}/a.csv'", fails=True)

//! Names, versions, regions, listings and credentials of S3, against mocks. These come from the environment, so each
//! test starts a process, whose only endpoints are its mocks.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    process::{Command, Stdio},
    sync::atomic::{AtomicUsize, Ordering},
};

use genomdb_test_support::only_test;

use super::{
    example,
    faults::{MODULE, STATEMENTS, answers_of},
    mock_server::{MockServer, Request, Response},
    object_store::ObjectStore,
};

const KEYS: [(&str, &str); 3] =
    [("AWS_ALLOW_HTTP", "true"), ("AWS_ACCESS_KEY_ID", "reader"), ("AWS_SECRET_ACCESS_KEY", "secret")];

fn run(endpoint: &str, environment: &[(&str, &str)], statements: &[&str]) -> Vec<String> {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(only_test(MODULE, "child")).env_clear().env(STATEMENTS, statements.join("\n"));
    command
        .env("AWS_ENDPOINT", endpoint)
        .env("AWS_METADATA_ENDPOINT", endpoint)
        .env("GENOMDB_FILES_TIMEOUT", "2s");
    let child =
        command.envs(environment.iter().copied()).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    answers_of(child.unwrap())
}

/// Responds with a BED whose one feature starts at `start`.
fn object(request: &Request, start: usize) -> Response {
    if !request.path.ends_with(".bed") {
        return Response::new(404, "");
    }
    let bed = format!("chr1\t{start}\t99\n");
    Response::range(request, bed.as_bytes()).with("ETag", "\"a\"").modified("01", "00:00:00")
}

const START: &str = "SELECT start FROM 's3://b/x.bed'";

#[test]
fn hash_and_question_marks_are_part_of_a_name() {
    let store = ObjectStore::start();
    let reads = format!("COPY (SELECT * FROM '{}') TO 's3://b/1234_5#7.bam'", example().display());
    let parts =
        "COPY (VALUES ('run#1'), ('run#2'), ('what?'), ('%41')) TO 's3://b/x.csv' PARTITION BY column1";
    let count = "SELECT count(*) FROM 's3://b/1234_5#7.bam'";
    let results = run(&format!("http://{}", store.address), &KEYS, &[&reads, parts, count]);
    assert_eq!(results, ["rows ", "rows ", "rows 3278"]);
    let mut names: Vec<_> = store.contents().files.keys().cloned().collect();
    names.sort();
    let expected = [
        "1234_5%237.bam",
        "1234_5%237.bam.bai",
        "x.%2541.csv",
        "x.run%231.csv",
        "x.run%232.csv",
        "x.what%3F.csv",
    ];
    assert_eq!(names, expected.map(|name| format!("/b/{name}")));
}

#[test]
fn a_version_is_read() {
    let server =
        MockServer::start(|request| object(request, if request.query == "versionId=v1" { 1 } else { 2 }));
    let old = "SELECT start FROM 's3://b/x.bed?versionId=v1'";
    assert_eq!(run(&server.url, &KEYS, &[old, START]), ["rows 1", "rows 2"]);
}

#[test]
fn a_bucket_is_followed_to_its_region() {
    let server =
        MockServer::start(|request| match request.headers["authorization"].contains("/eu-north-1/") {
            true => object(request, 5),
            false => Response::new(301, "").with("x-amz-bucket-region", "eu-north-1"),
        });
    let by_host = "SELECT start FROM 'https://my.bucket.s3.amazonaws.com/x.bed'";
    assert_eq!(run(&server.url, &KEYS, &[START, by_host]), ["rows 5", "rows 5"]);
    assert_eq!(server.take_log().last().unwrap().0.path.split('/').nth(1), Some("my.bucket"));
}

#[test]
fn a_busy_store_is_retried_until_the_time_is_up() {
    let requests = AtomicUsize::new(0);
    let server = MockServer::start(move |request| match requests.fetch_add(1, Ordering::Relaxed) {
        0..12 => Response::new(503, ""),
        _ => object(request, 5),
    });
    assert_eq!(run(&server.url, &KEYS, &[START]), ["rows 5"]);
}

#[test]
fn errors_name_their_cause() {
    let server = MockServer::start(|request| match request.method.as_str() {
        "HEAD" => object(request, 5),
        _ => Response::new(403, "<Error><Code>InvalidObjectState</Code></Error>"),
    });
    assert_eq!(
        run(&server.url, &KEYS, &[START]),
        ["error s3://b/x.bed: the object is archived; restore it first"]
    );
    let refused = run(&server.url, &KEYS[1..], &[START]).concat();
    assert!(refused.ends_with("set AWS_ALLOW_HTTP=true to use it"), "{refused}");
}

#[test]
fn plain_http_needs_no_certificates() {
    let server = MockServer::start(|request| object(request, 5));
    let empty = tempfile::tempdir().unwrap();
    fs::write(empty.path().join("none.pem"), "").unwrap();
    let file = empty.path().join("none.pem");
    let trust = [("SSL_CERT_FILE", file.to_str().unwrap()), ("SSL_CERT_DIR", empty.path().to_str().unwrap())];
    let web = format!("SELECT start FROM '{}/x.bed'", server.url);
    assert_eq!(run(&server.url, &[&KEYS[..], &trust].concat(), &[START, &web]), ["rows 5", "rows 5"]);
}

#[test]
fn a_pattern_lists_only_directories_that_can_match() {
    let server = MockServer::start(|request| {
        let Some(prefix) = request.query.split('&').find_map(|pair| pair.strip_prefix("prefix=")) else {
            return object(request, 5);
        };
        let file = |key: &str| {
            let facts = "<Size>10</Size><LastModified>2026-12-01T00:00:00Z</LastModified><ETag>a</ETag>";
            format!("<Contents><Key>{key}</Key>{facts}</Contents>")
        };
        let directory = |name: &str| format!("<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>");
        let entries = match prefix.replace("%2F", "/").as_str() {
            "runs/" => [file("runs/a.bed"), directory("runs//"), directory("runs/s1/"), directory("runs/t/")]
                .concat(),
            other => [file(&format!("{other}b.bed")), file(&format!("{other}c.bed"))].concat(),
        };
        Response::new(200, format!("<ListBucketResult>{entries}</ListBucketResult>"))
    });
    for (pattern, files, listings) in [("*.bed", 1, 1), ("s*/*.bed", 2, 2), ("**/*.bed", 5, 3)] {
        let count = format!("SELECT count(*) FROM 's3://b/runs/{pattern}'");
        assert_eq!(run(&server.url, &KEYS, &[&count]), [format!("rows {files}")], "{pattern}");
        let mut listed: Vec<_> = server.take_log().into_iter().map(|(request, _)| request.query).collect();
        listed.retain(|query| !query.is_empty());
        listed.sort();
        listed.dedup();
        assert!(
            listed.len() == listings && listed.iter().all(|query| query.contains("delimiter=")),
            "{listed:?}"
        );
    }
}

#[test]
fn other_credentials_are_used_on_request() {
    let server = MockServer::start(|request| match request.path.strip_prefix("/latest/") {
        Some("api/token" | "meta-data/iam/security-credentials/") => Response::new(200, "role"),
        Some(_) => Response::new(
            200,
            r#"{"AccessKeyId": "K2", "SecretAccessKey": "s", "Token": "t", "Expiration": "2999-01-01T00:00:00Z"}"#,
        ),
        None => {
            let key =
                request.headers.get("authorization").and_then(|header| header.split_once("Credential=K"));
            object(request, key.map_or(0, |(_, rest)| rest[..1].parse().unwrap()))
        }
    });
    let programs = tempfile::tempdir().unwrap();
    let aws = programs.path().join("aws");
    fs::write(&aws, "#!/bin/sh\necho '{\"AccessKeyId\": \"K1\", \"SecretAccessKey\": \"s\"}'\n").unwrap();
    fs::set_permissions(&aws, fs::Permissions::from_mode(0o755)).unwrap();
    for (source, key) in [("environment", 0), ("aws-cli", 1), ("machine", 2)] {
        let environment =
            [KEYS[0], ("PATH", programs.path().to_str().unwrap()), ("GENOMDB_FILES_CREDENTIALS", source)];
        assert_eq!(run(&server.url, &environment, &[START]), [format!("rows {key}")], "{source}");
    }
}

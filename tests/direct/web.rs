//! Files of web servers, however they are set up: the results of local files, with few requests.

use std::{
    collections::HashMap,
    fs,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use super::{
    Lab, example,
    mock_server::{MockServer, Request, Response},
};

/// The response of a server to a request, with the file if it has it.
type SetUp = fn(&Request, Option<&[u8]>) -> Response;

const REGION: &str = "interval INTERSECTS '20:6,028,000-6,028,100'";

/// Returns the example as a BAM and its index.
async fn indexed(lab: &Lab) -> [Vec<u8>; 2] {
    lab.write(&format!("(SELECT * FROM '{}')", example().display()), "x.bam").await;
    ["x.bam", "x.bam.bai"].map(|name| fs::read(lab.path(name)).unwrap())
}

fn serve(files: HashMap<&'static str, Vec<u8>>, respond: SetUp) -> MockServer {
    MockServer::start(move |request| respond(request, files.get(request.path.as_str()).map(Vec::as_slice)))
}

fn ordinary(request: &Request, file: Option<&[u8]>) -> Response {
    file.map_or_else(|| Response::new(404, ""), |file| Response::range(request, file).with("ETag", "\"a\""))
}

async fn access(lab: &Lab, url: &str) -> String {
    let plan = lab.ask(&format!("EXPLAIN SELECT pos FROM '{url}' WHERE {REGION}")).await.concat();
    plan.split("read=").nth(1).unwrap().split(", regions").next().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn results_are_those_of_the_local_file() {
    let lab = Lab::new();
    let [bam, index] = indexed(&lab).await;
    let size = bam.len();
    let files = HashMap::from([("/runs/x.bam", bam), ("/runs/x.bam.bai", index)]);
    let set_ups: [SetUp; 4] = [
        ordinary,
        |_, file| file.map_or_else(|| Response::new(400, ""), |file| Response::new(200, file)),
        |_, file| {
            let mut response = file.map_or_else(|| Response::new(401, ""), |file| Response::new(200, file));
            response.has_length = false;
            response
        },
        |request, file| {
            if request.method == "HEAD" { Response::new(405, "") } else { ordinary(request, file) }
        },
    ];
    let local = format!("FROM '{}'", lab.path("x.bam").display());
    for (number, set_up) in set_ups.into_iter().enumerate() {
        let server = serve(files.clone(), set_up);
        let url = format!("{}/runs/x.bam", server.url);
        for query in [
            "SELECT count(*), sum(mapq), avg(tags.NM) FROM t".to_owned(),
            format!("SELECT * EXCLUDE (tags), tags.NM FROM t WHERE {REGION}"),
            "SELECT count(*) FROM t WHERE interval INTERSECTS '*'".to_owned(),
        ] {
            let expected = lab.ask(&query.replace("FROM t", &local)).await;
            let found = lab.ask(&query.replace("FROM t", &format!("FROM '{url}'"))).await;
            assert_eq!(found, expected, "{number}: {query}");
        }
        lab.ask(&format!("COPY t{number} FROM '{url}'")).await;
        assert_eq!(lab.ask(&format!("SELECT count(*) FROM t{number}")).await, ["3278"]);
        let unindexed = serve(HashMap::from([("/x.bam", files["/runs/x.bam"].clone())]), set_up);
        assert_eq!(access(&lab, &format!("{}/x.bam", unindexed.url)).await, "whole file, as it has no index");
    }
    let server = serve(files, ordinary);
    lab.ask(&format!("SELECT count(*) FROM '{}/runs/x.bam'", server.url)).await;
    server.take_log();
    lab.ask(&format!("SELECT count(*) FROM '{}/runs/x.bam' WHERE mapq > 3", server.url)).await;
    let read: usize = server.take_log().iter().map(|(_, bytes)| bytes).sum();
    assert!(read <= size + size / 10, "{read} bytes were read of {size}");
    let absent = lab.try_ask(&format!("SELECT * FROM '{}/none.bam'", server.url)).await.unwrap_err();
    assert!(absent.to_string().ends_with("/none.bam: there is no such file"), "{absent}");
}

/// A program may have one thread for all of its tasks.
#[tokio::test]
async fn one_thread_is_enough() {
    let server = serve(HashMap::from([("/a.bed", b"chr1\t1\t5\nchr1\t7\t9\n".to_vec())]), ordinary);
    assert_eq!(Lab::new().ask(&format!("SELECT sum(start) FROM '{}/a.bed'", server.url)).await, ["8"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn signatures_and_passwords_are_sent_and_never_shown() {
    let lab = Lab::new();
    let [bam, index] = indexed(&lab).await;
    let files = HashMap::from([("/a%2Bb/my%20r%231.bam", bam), ("/a%2Bb/my%20r%231.bai", index)]);
    let server = serve(files, |request, file| {
        let has_password =
            request.headers.get("authorization").is_some_and(|basic| basic == "Basic bWU6c2VjcmV0");
        if request.query == "sig=secret" || has_password {
            ordinary(request, file)
        } else {
            Response::new(403, "")
        }
    });
    let with_password = server.url.replace("//", "//me:secret@");
    for (origin, query) in [(&server.url, "?sig=secret"), (&with_password, "")] {
        let url = format!("{origin}/a%2Bb/my%20r#1.bam{query}");
        assert_eq!(access(&lab, &url).await, "index my r#1.bai");
        assert_eq!(lab.ask(&format!("SELECT DISTINCT source FROM '{url}'")).await, ["my r#1.bam"]);
        for statement in ["SELECT * FROM", "COPY t FROM", "COPY (SELECT 1) TO"] {
            let error = lab.try_ask(&format!("{statement} '{origin}/none.csv{query}' ")).await.unwrap_err();
            let error = error.to_string();
            assert!(error.contains("/none.csv") && !error.contains("secret"), "{statement}: {error}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_file_is_never_mixed_with_its_successor() {
    let lab = Lab::new();
    let version = Arc::new(AtomicUsize::new(1));
    let current = Arc::clone(&version);
    let server = MockServer::start(move |request| {
        let is_later = request.headers.get("range").is_some_and(|range| !range.starts_with("bytes=0-"));
        let version =
            current.load(Ordering::Relaxed) + usize::from(is_later && request.path == "/moving.csv");
        let file = format!("name,n\n{}", format!("a,{version}\n").repeat(100_000));
        match request.path.as_str() {
            "/bare.csv" => Response::range(request, file.as_bytes()),
            _ => Response::range(request, file.as_bytes()).with("ETag", format!("\"{version}\"")),
        }
    });
    let error = lab.try_ask(&format!("COPY t FROM '{}/moving.csv'", server.url)).await.unwrap_err();
    assert!(error.to_string().ends_with("the file was replaced while it was read"), "{error}");
    for expected in ["1", "2"] {
        for name in ["tagged.csv", "bare.csv"] {
            assert_eq!(lab.ask(&format!("SELECT DISTINCT n FROM '{}/{name}'", server.url)).await, [expected]);
        }
        version.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_may_be_uploaded_before_its_file() {
    let lab = Lab::new();
    let [bam, index] = indexed(&lab).await;
    lab.write(&format!("(SELECT * FROM '{}' WHERE mapq > 50)", example().display()), "old.bam").await;
    let old_index = fs::read(lab.path("old.bam.bai")).unwrap();
    for (index, day, expected) in [
        (&index, "03", "index x.bam.bai"),
        (&old_index, "03", "whole file, as x.bam.bai does not help"),
        (&index, "01", "whole file, as it is newer than x.bam.bai"),
    ] {
        let (bam, index) = (bam.clone(), index.clone());
        let server = MockServer::start(move |request| match request.path.as_str() {
            "/x.bam" => Response::range(request, &bam).modified("03", "12:00:02"),
            "/x.bam.bai" => Response::range(request, &index).modified(day, "12:00:00"),
            _ => Response::new(404, ""),
        });
        assert_eq!(access(&lab, &format!("{}/x.bam", server.url)).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_index_is_found_when_it_appears() {
    let lab = Lab::new();
    let [bam, index] = indexed(&lab).await;
    let path = lab.path("later.bam");
    fs::write(&path, bam).unwrap();
    assert_eq!(access(&lab, path.to_str().unwrap()).await, "whole file, as it has no index");
    fs::write(lab.path("later.bam.bai"), index).unwrap();
    assert_eq!(access(&lab, path.to_str().unwrap()).await, "index later.bam.bai");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_truncated_file_with_an_intact_index_is_an_error() {
    let lab = Lab::new();
    let [bam, index] = indexed(&lab).await;
    fs::write(lab.path("cut.bam"), &bam[..bam.len() / 2]).unwrap();
    fs::write(lab.path("cut.bam.bai"), index).unwrap();
    let query = format!("SELECT count(*) FROM '{}' WHERE {REGION}", lab.path("cut.bam").display());
    let error = lab.try_ask(&query).await.unwrap_err().to_string();
    assert!(error.ends_with("it is truncated: its index cut.bam.bai points after its end"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_named_columns_of_a_parquet_file_are_fetched() {
    let lab = Lab::new();
    lab.write("(SELECT n % 7 AS n, md5(n::TEXT) AS digest FROM range(100000) AS numbers (n))", "t.parquet")
        .await;
    let file = fs::read(lab.path("t.parquet")).unwrap();
    let (size, files) = (file.len(), HashMap::from([("/t.parquet", file)]));
    let ranged = serve(files.clone(), ordinary);
    let whole = serve(files, |_, file| Response::new(200, file.unwrap_or_default()));
    for server in [&ranged, &whole] {
        assert_eq!(lab.ask(&format!("SELECT sum(n) FROM '{}/t.parquet'", server.url)).await, ["299995"]);
    }
    let read: usize = ranged.take_log().iter().map(|(_, bytes)| bytes).sum();
    assert!(read < size / 4, "{read} bytes were read of {size}");
    assert_eq!(
        lab.ask(&format!("SELECT count(DISTINCT digest) FROM '{}/t.parquet'", ranged.url)).await,
        ["100000"]
    );
}

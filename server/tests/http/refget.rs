//! refget: sequences by their digests. Those of the specification's examples are the digests of `ACGT`.

use super::{Served, client::call};

const MD5: &str = "f1f8f4bf413b16ad135722aa4591043e";
const GA4GH: &str = "SQ.aKF498dAxcJAqme6QYQ7EZ07-fiw8Kw2";

#[test]
fn sequences_are_found_by_their_digests() {
    let served = Served::start();
    let directory = tempfile::tempdir().unwrap();
    let fasta = directory.path().join("x.fa");
    let long = "acgtnACGTNR".repeat(300_000);
    std::fs::write(&fasta, format!(">it's {{1}}\n{long}\n>b\nACGT\n")).unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let session = served.node.session(genomdb_engine::Principal::local());
    let made = format!("CREATE REFERENCE x FROM '{}'", fasta.display());
    let statement = genomdb_engine::Statement::parse(&made).unwrap();
    let observer: std::sync::Arc<dyn genomdb_engine::Observer> = std::sync::Arc::new(genomdb_engine::Silent);
    runtime.block_on(served.node.query(&session, &statement, &observer)).unwrap();
    let get = |path: &str| call(served.address(), "GET", &format!("/refget/sequence/{path}"), &[], "");
    for id in [MD5, GA4GH, &format!("md5:{}", MD5.to_uppercase()), &format!("ga4gh:{GA4GH}")] {
        let found = get(id);
        assert_eq!((found.status, found.text()), (200, "ACGT"), "{id}");
        assert!(found.header("content-type").unwrap().starts_with("text/vnd.ga4gh.refget.v2.0.0+plain"));
        assert_eq!(get(&format!("{id}?start=1&end=3")).text(), "CG");
        assert_eq!(get(&format!("{id}?start=2&end=2")).text(), "");
    }
    for (path, status) in [
        ("nothing".to_owned(), 404),
        (format!("{MD5}?start=4"), 416),
        (format!("{MD5}?start=5"), 400),
        (format!("{MD5}?end=5"), 416),
        (format!("{MD5}?start=3&end=2"), 501),
        (format!("{MD5}?start=-1"), 400),
    ] {
        assert_eq!(get(&path).status, status, "{path}");
    }
    for (header, status, letters) in [
        ("Range: bytes=1-2", 206, Some("CG")),
        ("Range: bytes=2-99", 206, Some("GT")),
        ("Range: bytes=3-", 206, Some("T")),
        ("Range: bytes=4-5", 416, None),
        ("Range: bytes=2-1", 416, None),
        ("Range: letters=1-2", 400, None),
        ("Accept: text/vnd.ga4gh.refget.v2.0.0+plain", 200, Some("ACGT")),
        ("Accept: text/x-fasta", 406, None),
    ] {
        let reply = call(served.address(), "GET", &format!("/refget/sequence/{MD5}"), &[header], "");
        assert_eq!((reply.status, (status < 300).then(|| reply.text())), (status, letters), "{header}");
    }
    let metadata = get(&format!("{MD5}/metadata"));
    assert_eq!(metadata.header("content-type"), Some("application/vnd.ga4gh.refget.v2.0.0+json"));
    let metadata = metadata.json();
    let metadata = &metadata["metadata"];
    assert_eq!((&metadata["ga4gh"], &metadata["length"]), (&GA4GH.into(), &4.into()), "{metadata}");
    assert_eq!(get("service-info").json()["type"]["artifact"], "refget");
    // A long sequence comes in pieces, and in any part of it.
    let contigs = served.post("SHOW CONTIGS FROM x", &["Accept: text/csv"]);
    let md5 = contigs.text().lines().nth(1).unwrap().rsplit(',').next().unwrap().to_owned();
    let upper = long.to_uppercase();
    let whole =
        call(served.address(), "GET", &format!("/refget/sequence/{md5}"), &["Accept-Encoding: gzip"], "");
    assert!(whole.header("content-length") == Some("3300000") && whole.text() == upper);
    for (start, end) in [(0, 1), (999_999, 2_100_003), (3_299_998, 3_300_000)] {
        assert!(get(&format!("{md5}?start={start}&end={end}")).text() == &upper[start..end], "{start}-{end}");
    }
}

#[test]
fn an_upload_becomes_a_new_reference() {
    let served = Served::start();
    for (table, status) in [("", 400), ("&table=x", 200), ("&table=x&force=true", 409)] {
        let loaded =
            call(served.address(), "POST", &format!("/v1/load?as_reference=true{table}"), &[], ">b\nACGT\n");
        assert_eq!(loaded.status, status, "{}", loaded.text());
    }
    assert_eq!(call(served.address(), "GET", &format!("/refget/sequence/{MD5}"), &[], "").text(), "ACGT");
}

//! Rows as SAM lines: loaded records come out unchanged.

use super::{Served, client::call};

const HEADER: &str = "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:chr1\tLN:100000\n@RG\tID:g\tSM:s\n";

/// Records of many tools: tags of every type, in no order, and MAPQ 255.
const RECORDS: [&str; 5] = [
    "r1\t0\tchr1\t10\t255\t4M\t*\t0\t0\tACGT\tIIII\tXS:A:+\tNM:i:0\tTS:A:-\tAS:i:-7\tRG:Z:g",
    "r2\t99\tchr1\t11\t60\t4M\t=\t40\t33\tACGC\tIIII\tML:B:C,200,10\tMM:Z:C+m,0,0;\tXB:B:s,-1\tXF:B:f,0.1,2",
    "r3\t0\tchr1\t12\t0\t4M\t*\t0\t0\tACGC\t*\tXH:H:1AFF\tXS:i:118\tde:f:0.0121\tCB:Z:AAAC-1 b",
    "r4\t16\tchr1\t13\t254\t2S2M\t*\t0\t0\tACGC\tIIII",
    "r5\t4\t*\t0\t0\t*\t*\t0\t0\tAC\tII\tXB:B:I,4294967295",
];

#[test]
fn tags_keep_their_order_and_types() {
    let served = Served::start();
    let to = served.address();
    let file = RECORDS.iter().fold(HEADER.to_owned(), |file, record| file + record + "\n");
    let reply = call(to, "POST", "/v1/load?table=reads&name=a.sam", &[], &file);
    assert_eq!(reply.status, 200, "{}", reply.text());
    let lines = RECORDS.map(|record| record.to_owned() + "\n");
    for prefer in [&[][..], &["Prefer: respond-async, wait=60"]] {
        let headers = [&["Accept: text/x-sam"], prefer].concat();
        assert_eq!(served.post("SELECT * FROM reads", &headers).text(), lines.concat());
        let some = served.post("SELECT * FROM reads WHERE tags.XS >= 40 OR tags.XS = '+'", &headers);
        assert_eq!(some.text(), [&*lines[0], &lines[2]].concat());
    }
    let described = served.post("DESCRIBE reads", &["Accept: text/csv"]);
    assert!(
        described.text().contains("\ntags.XS,Int64,true\ntags['XS:A'],Utf8,true\n"),
        "{}",
        described.text()
    );
    // The rows of a plain table have lost the order of their tags, and some of the types.
    let made =
        served.post("CREATE TABLE made AS SELECT * FROM reads WHERE qname IN ('r1', 'r3') ORDER BY pos", &[]);
    assert_eq!(made.status, 200, "{}", made.text());
    let made = served.post("SELECT * FROM made ORDER BY pos", &["Accept: text/x-sam"]);
    let expected = [
        "r1\t0\tchr1\t10\t255\t4M\t*\t0\t0\tACGT\tIIII\tAS:i:-7\tNM:i:0\tRG:Z:g\tTS:Z:-\tXS:A:+\n",
        "r3\t0\tchr1\t12\t0\t4M\t*\t0\t0\tACGC\t*\tCB:Z:AAAC-1 b\tXH:Z:1AFF\tXS:i:118\tde:f:0.0121\n",
    ];
    assert_eq!(made.text(), expected.concat());
}

#[test]
fn whole_files_come_with_their_header() {
    let served = Served::start();
    let to = served.address();
    let file = RECORDS.iter().fold(HEADER.to_owned(), |file, record| file + record + "\n");
    assert_eq!(call(to, "POST", "/v1/load?table=reads&name=a.sam", &[], &file).status, 200);
    let sam = served.post("COPY reads TO STDOUT (FORMAT sam)", &[]);
    assert_eq!((sam.status, sam.text()), (200, file.as_str()));
    let some = "SELECT * FROM reads WHERE pos < 12";
    let chosen = served.post(&format!("COPY ({some}) TO STDOUT (FORMAT sam, PROGRAM FALSE)"), &[]);
    assert_eq!(chosen.text(), HEADER.to_owned() + RECORDS[0] + "\n" + RECORDS[1] + "\n");
    for (headers, name) in [(&["Accept: application/x-bam"][..], ""), (&[], "?format=bam")] {
        let bam = call(to, "POST", &format!("/v1/query{name}"), headers, some);
        assert_eq!((bam.status, bam.header("content-type")), (200, Some("application/x-bam")));
        assert!(bam.body.starts_with(&[0x1f, 0x8b, 8, 4]), "{:?}", bam.body);
    }
    assert_eq!(served.post("SHOW TABLES", &["Accept: application/x-bam"]).status, 406);
    assert_eq!(served.post("SELECT mapp FROM reads", &["Accept: application/x-bam"]).status, 400);
    assert_eq!(served.post("COPY reads TO STDOUT PARTITION BY sample", &[]).status, 400);
    assert_eq!(served.post("COPY reads TO '/tmp/x.sam'", &[]).status, 403);
}

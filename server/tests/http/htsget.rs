//! htsget: samtools reads regions of a table as those of the file.

use std::process::Command;

use genomdb_test_support::has_program;

use super::{Served, client::call};

const READS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/NA12878.chr11_chr20.bam");

/// Runs samtools; `None` without it.
fn samtools(args: &[&str]) -> Option<String> {
    if !has_program("samtools") {
        return None;
    }
    let output = Command::new("samtools").args(args).output().unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    Some(String::from_utf8(output.stdout).unwrap())
}

#[test]
fn samtools_reads_regions_as_those_of_the_file() {
    let served = Served::start();
    let address = served.address();
    let Some(text) = samtools(&["view", "-h", "--no-PG", READS]) else { return };
    let loaded = call(address, "POST", "/v1/load?table=reads&name=x.sam", &[], &text);
    assert_eq!(loaded.status, 200, "{}", loaded.text());
    let header = samtools(&["view", "-H", "--no-PG", READS]).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let copy = directory.path().join("x.bam").display().to_string();
    std::fs::copy(READS, &copy).unwrap();
    samtools(&["index", &copy]).unwrap();
    let ticket = |query: &str| format!("http://{address}/htsget/reads/reads{query}");
    for (query, region) in [
        ("?referenceName=11&start=5012000&end=5012600", "11:5012001-5012600"),
        ("?referenceName=20&format=BAM", "20"),
        ("?referenceName=11&start=5013900", "11:5013901"),
        ("?referenceName=*", "*"),
    ] {
        let expected = samtools(&["view", &copy, region]).unwrap();
        assert_eq!(samtools(&["view", &ticket(query)]).unwrap(), expected, "{query}");
        assert!(region == "*" || !expected.is_empty(), "{region}");
    }
    assert_eq!(samtools(&["view", "-h", "--no-PG", &ticket("")]).unwrap(), text);
    assert_eq!(samtools(&["view", "-h", "--no-PG", &ticket("?class=header")]).unwrap(), header);
}

#[test]
fn tickets_follow_the_specification() {
    let served = Served::start();
    let sam = "@SQ\tSN:c'1\tLN:1000\na\t0\tc'1\t10\t60\t4M\t*\t0\t0\tACGT\tIIII\nb\t0\tc'1\t90\t60\t4M\t*\t0\t0\tACGT\tIIII\n";
    let loaded = call(served.address(), "POST", "/v1/load?table=reads&name=x.sam", &[], sam);
    assert_eq!(loaded.status, 200, "{}", loaded.text());
    let ask = |method: &str, path: &str, body: &str| {
        let headers: &[&str] = if body.is_empty() { &[] } else { &["Content-Type: application/json"] };
        call(served.address(), method, &format!("/htsget/{path}"), headers, body)
    };
    for (path, status, error) in [
        ("reads/nothing", 404, "NotFound"),
        ("variants/reads", 404, "NotFound"),
        ("features/reads", 404, "NotFound"),
        ("reads/reads?referenceName=chr2", 404, "NotFound"),
        ("reads/reads?format=VCF", 400, "UnsupportedFormat"),
        ("reads/reads?start=5", 400, "InvalidInput"),
        ("reads/reads?referenceName=*&start=5", 400, "InvalidInput"),
        ("reads/reads?referenceName=c'1&start=x", 400, "InvalidInput"),
        ("reads/reads?class=body", 400, "InvalidInput"),
        ("reads/reads?tags=NM,MD&notags=MD", 400, "InvalidInput"),
        ("reads/reads?referenceName=c'1&start=9&end=8", 400, "InvalidRange"),
    ] {
        let refused = ask("GET", path, "");
        assert_eq!(
            (refused.status, refused.json()["htsget"]["error"].as_str()),
            (status, Some(error)),
            "{path}"
        );
    }
    let wish = r#"{"regions": [{"referenceName": "c'1", "start": 0, "end": 20}, {"referenceName": "c'1", "end": 30}]}"#;
    let ticket = ask("POST", "reads/main.reads", wish);
    let media_type = ticket.header("content-type").unwrap();
    assert_eq!((ticket.status, media_type), (200, "application/vnd.ga4gh.htsget.v1.3.0+json; charset=utf-8"));
    let ticket = ticket.json();
    assert_eq!(ticket["htsget"]["format"], "BAM");
    assert!(ticket["htsget"]["urls"][0]["headers"].is_object(), "{ticket}");
    let url = ticket["htsget"]["urls"][0]["url"].as_str().unwrap().to_owned();
    let path = &url[url.find("/v1/").unwrap()..];
    let file = call(served.address(), "GET", path, &[], "");
    assert_eq!((file.status, file.header("content-type")), (200, Some("application/x-bam")));
    assert!(file.body.starts_with(&[0x1f, 0x8b]) && file.whole);
    let info = ask("GET", "reads/service-info", "").json();
    assert_eq!(
        (&info["type"]["artifact"], &info["htsget"]["formats"][1]),
        (&"htsget".into(), &"CRAM".into())
    );
}

#[test]
fn an_id_is_a_table_a_view_or_a_query() {
    let served = Served::start();
    let get = |path: &str| call(served.address(), "GET", path, &[], "");
    for (table, sample, places) in [("v4.3", "a", [5, 50]), ("two", "a", [5, 50]), ("two", "b", [7, 70])] {
        let header =
            "##fileformat=VCFv4.3\n##contig=<ID=1>\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT";
        let lines = places.map(|pos| format!("1\t{pos}\t.\tA\tC\t.\t.\t.\tGT\t0/1\n")).concat();
        let path = format!("/v1/load?table={table}&name={sample}.vcf");
        assert_eq!(
            call(served.address(), "POST", &path, &[], &format!("{header}\t{sample}\n{lines}")).status,
            200
        );
    }
    assert_eq!(served.post("CREATE VIEW late AS SELECT * FROM \"v4.3\" WHERE pos > 9", &[]).status, 200);
    for statement in [
        "CREATE TABLE gone AS FROM two WHERE pos < 9",
        "CREATE SNAPSHOT s",
        "DROP TABLE gone",
        "CREATE VIEW earlier AS FROM gone AS OF SNAPSHOT s",
    ] {
        assert_eq!(served.post(statement, &[]).status, 200, "{statement}");
    }
    for (id, expected) in [
        ("v4.3", Ok("5 50")),
        ("late?referenceName=1", Ok("50")),
        ("late?referenceName=1&start=49&end=49", Ok("")),
        ("two?source=b.vcf&referenceName=1&end=20", Ok("7")),
        ("two?source=b.vcf&class=header", Ok("")),
        ("(FROM%20two%20WHERE%20pos=70)?referenceName=1", Ok("70")),
        ("(FROM%20gone%20AS%20OF%20SNAPSHOT%20s)", Ok("5 7")),
        ("earlier?referenceName=1&start=6", Ok("7")),
        ("(FROM%20two%20AS%20OF%20SNAPSHOT%20s)?source=b.vcf", Ok("7 70")),
        ("(FROM%20two%20AS%20OF%20SNAPSHOT%20s)?source=c.vcf", Err(404)),
        ("(FROM%20two%20AS%20OF%20SNAPSHOT%20s)?referenceName=2", Err(404)),
        ("(SELECT%20nothing%20FROM%20earlier)", Err(400)),
        ("(FROM%20two%20AS%20OF%20SNAPSHOT%20nothing)", Err(404)),
        ("two?source=c.vcf", Err(404)),
        ("late?referenceName=2", Err(404)),
        ("(SELECT%201)", Err(404)),
        ("(SELECT%20nothing%20FROM%20two)", Err(400)),
        ("(FROM%20two);DROP%20TABLE%20two", Err(400)),
    ] {
        let ticket = get(&format!("/htsget/variants/{id}"));
        let found = ticket.json()["htsget"]["urls"][0]["url"].as_str().map(|url| {
            let file = get(&url[url.find("/v1/").unwrap()..]);
            assert!(file.status == 200 && file.whole, "{id}: {}", file.text());
            let records = file.text().lines().filter(|line| !line.starts_with('#'));
            records.map(|line| line.split('\t').nth(1).unwrap()).collect::<Vec<_>>().join(" ")
        });
        assert_eq!(found.as_deref().ok_or(ticket.status), expected, "{id}: {}", ticket.text());
    }
}

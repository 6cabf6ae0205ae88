//! The options of a load, and files that come back byte for byte.

use std::{fs, os::unix::fs::FileExt as _, sync::Arc};

use genomdb_engine::{ErrorClass, Principal, Silent, Statement};
use parquet::{arrow::ArrowWriter, file::properties::WriterProperties};

use crate::node::{TestNode, samples};

const VCF: &str = "##fileformat=VCFv4.2\n##contig=<ID=c>\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\n\
    c\t9\t.\tA\tG\t.\t.\t.\nc\t5\t.\tC\tT\t.\t.\t.\n";
const INTERVALS: &str =
    "@HD\tVN:1.6\n@SQ\tSN:c\tLN:99\tUR:x\n@SQ\tSN:b\tLN:7\nc\t11\t20\t-\tone\nb\t1\t1\t+\t.\n";
const PAF: &str = "q\t90\t1\t80\t+\tc\t99\t10\t89\t70\t79\t60\ttp:A:P\nu\t50\t0\t0\t*\t*\t0\t0\t0\t0\t0\t0\n";

struct Files(TestNode);

impl Files {
    fn new() -> Self {
        let mut test = TestNode::new();
        test.session = test.node.session(Principal::local());
        Self(test)
    }

    fn path(&self, name: &str) -> String {
        self.0.folder.path().join(name).display().to_string()
    }

    /// Writes a file and loads it; returns the message of the statement.
    async fn load(&self, table: &str, (name, text): (&str, &str), options: &str) -> String {
        fs::write(self.path(name), text).unwrap();
        let statement = format!("COPY {table} FROM '{}' {options}", self.path(name));
        self.0.query(&statement).await.unwrap_or_else(|error| format!("error: {error}"))
    }

    async fn export(&self, subject: &str, name: &str) -> String {
        match self.0.query(&format!("COPY {subject} TO '{}'", self.path(name))).await {
            Ok(_) => fs::read_to_string(self.path(name)).unwrap(),
            Err(error) => format!("error: {error}"),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_text_comes_back_with_its_line_endings() {
    let files = Files::new();
    let header = VCF.split_inclusive('\n').take(3).collect::<String>();
    let texts = [
        ("a.vcf", VCF),
        ("b.vcf", &header),
        ("c.bed", "#c\nc\t1\t5\n#between\nc\t7\t9\n"),
        ("d.gff3", "##gff-version 3\nc\tx\tgene\t1\t9\t.\t+\t.\tID=a\n##FASTA\n>c\nAC\n"),
        ("e.interval_list", INTERVALS),
        ("f.paf", PAF),
    ];
    let mut tables = (0..).map(|number| format!("t{number}"));
    for (name, text) in texts {
        let crlf = text.replace('\n', "\r\n");
        let saved = [
            text.to_owned(),
            text.trim_end().to_owned(),
            format!("{text}\n\n"),
            format!("{crlf}\r\n"),
            text.replace('\n', "\r"),
            crlf,
        ];
        for (text, table) in saved.iter().zip(&mut tables) {
            // Only a first line that ends in LF can be told from an interval list or a VCF.
            if !text.contains('\n') && !name.ends_with(".bed") {
                continue;
            }
            assert!(files.load(&table, (name, text), "").await.starts_with("COPY"), "{text:?}");
            assert_eq!(&files.export(&table, &format!("out.{name}")).await, text);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_become_an_interval_list_or_a_paf() {
    let files = Files::new();
    files.load("i", ("a.interval_list", INTERVALS), "").await;
    files.load("p", ("a.paf", PAF), "").await;
    files.load("b", ("a.bed", "c\t3\t5\n"), "").await;
    for (query, name, expected) in [
        ("(FROM i WHERE chrom = 'c')", "o.interval_list", INTERVALS.replace("b\t1\t1\t+\t.\n", "").as_str()),
        ("(FROM p WHERE score > 0)", "o.interval_list", "@HD\tVN:1.6\n@SQ\tSN:c\tLN:99\nc\t11\t89\t+\tq\n"),
        ("(SELECT chrom, start, \"end\", name FROM i)", "o.bed", "c\t10\t20\tone\nb\t0\t1\t.\n"),
        ("(FROM p)", "o.paf", PAF),
        (
            "(SELECT * REPLACE (upper(name) AS name) FROM p)",
            "o.paf",
            &PAF.replace("q\t", "Q\t").replace("u\t", "U\t"),
        ),
        ("b", "o.interval_list", "error: an interval list needs the length of contig `c`"),
    ] {
        assert_eq!(files.export(query, name).await, expected, "{query}");
    }
    assert!(files.export("b", "o.paf").await.contains("PAF needs the unchanged attributes"));
}

#[tokio::test(flavor = "multi_thread")]
async fn bigwig_and_bigbed_hold_the_rows_of_their_query() {
    let files = Files::new();
    files.load("i", ("a.interval_list", INTERVALS), "").await;
    files.load("b", ("a.bed", "c\t30\t50\ty\t7\t-\nc\t3\t5\tx\t1\t+\n"), "").await;
    fs::write(files.path("sizes"), "c\t99\n").unwrap();
    let sizes = format!("(REFERENCE '{}')", files.path("sizes"));
    let unsorted = format!("FROM '{}'", files.path("a.bed"));
    for (query, name, options, columns) in [
        ("SELECT chrom, start, end, depth AS score FROM depth(i)", "o.bw", "", "score::INT"),
        ("SELECT chrom, start, end, length(chrom) AS score FROM i", "o.bw", "", "score::INT"),
        ("FROM b ORDER BY start DESC", "o.bigWig", &sizes, "score"),
        (&unsorted, "o.bb", &sizes, "name, score, strand"),
        ("SELECT chrom, start, end, name FROM i", "o.bb", "", "name"),
    ] {
        let path = files.path(name);
        files.0.query(&format!("COPY ({query}) TO '{path}' {options}")).await.unwrap();
        let rows = |from| format!("SELECT chrom, start, end, {columns} FROM {from} ORDER BY 1, 2");
        let expected = files.0.rows(&rows(format!("({query})"))).await;
        assert_eq!(
            (files.0.rows(&rows(format!("'{path}'"))).await, expected.len()),
            (expected, 2),
            "{query}"
        );
    }
    for (subject, name, cause) in [
        ("b", "o.bw", "the length of contig `c`"),
        ("(SELECT chrom, start, end, name FROM i)", "o.bw", "one column of numbers"),
        ("i", "o.bb.gz", "their own compression"),
    ] {
        let error = files.export(subject, name).await;
        assert!(error.contains(cause), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_of_the_system_keeps_its_class() {
    let files = Files::new();
    files.load("v", ("a.vcf", VCF), "").await;
    fs::create_dir(files.path("directory.vcf")).unwrap();
    for subject in ["v", "(FROM v)"] {
        for (name, class) in [("directory.vcf", ErrorClass::Storage), ("none/a.vcf", ErrorClass::NotFound)] {
            let error =
                files.0.query(&format!("COPY {subject} TO '{}'", files.path(name))).await.unwrap_err();
            assert!(error.class() == class && error.to_string().contains(name), "{error:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn row_groups_that_a_filter_excludes_are_not_read() {
    let files = Files::new();
    let path = files.path("a.parquet");
    let batch = samples(&[
        ("a", Some(1)),
        ("b", Some(2)),
        ("c", None),
        ("d", Some(4)),
        ("e", Some(5)),
        ("f", Some(6)),
    ]);
    let properties = WriterProperties::builder().set_max_row_group_row_count(Some(2)).build();
    let mut writer =
        ArrowWriter::try_new(fs::File::create(&path).unwrap(), batch.schema(), Some(properties)).unwrap();
    writer.write(&batch).unwrap();
    let (offset, length) = writer.close().unwrap().row_group(0).column(0).byte_range();
    let file = fs::OpenOptions::new().write(true).open(&path).unwrap();
    file.write_all_at(&vec![0xff; length as usize], offset).unwrap();
    let names = |filter| format!("SELECT name FROM '{path}' WHERE {filter}");
    for (filter, expected) in
        [("age > 2 AND age < 6", "d e"), ("age IS NULL", "c"), ("name IN ('c', 'f')", "c f")]
    {
        assert_eq!(files.0.rows(&names(filter)).await.join(" "), expected);
    }
    assert!(files.0.error(&names("age >= 2")).await.contains("Parquet"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_file_warns_or_replaces_its_source() {
    let files = Files::new();
    for (table, name, [old, new, bad]) in [
        ("b", "a.bed", ["c\t1\t5\n", "c\t1\t5\nc\t6\t9\n", "c\t1\t5\nc\t2\t4\nc\t3\t4\nc\t9\tx\n"]),
        ("s", "a.csv", ["n,m\n1,2\n", "n,m\n1,2\n3,4\n", "n,m\n1,2\n3,4\n5,6\n7,8,9\n"]),
    ] {
        let count = async || files.0.rows(&format!("SELECT count(*) FROM {table}")).await.concat();
        assert_eq!(files.load(table, (name, old), "(REPLACE)").await, "COPY 1");
        assert_eq!(files.load(table, (name, new), "(REPLACE)").await, "COPY 2");
        assert_eq!(files.load(table, (name, new), "(REPLACE)").await, "COPY 2");
        assert!(files.load(table, (name, bad), "(REPLACE)").await.starts_with("error"));
        assert_eq!(count().await, "2");
        files.load(table, (name, bad), "(REPLACE, ON_BAD_RECORD 'skip')").await;
        assert_eq!(count().await, "3");
        let warned = files.load(table, (name, old), "").await;
        assert!(warned.contains(&format!("{name}#2: the table keeps its other source '{name}'")), "{warned}");
        assert!(
            files.load(table, (name, new), "(REPLACE)").await.contains("several sources come from files")
        );
        assert_eq!(count().await, "4");
        files.load(table, (name, new), &format!("(REPLACE, NAME '{name}#2')")).await;
        assert_eq!(count().await, "5");
        let twice = format!("COPY {table} FROM 'a/{name}', 'b/{name}' (REPLACE)");
        assert!(files.0.error(&twice).await.starts_with("several files are called"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn options_override_the_detection() {
    let files = Files::new();
    let pairs = "c\t1\t5\tc\t7\t9\n";
    for (table, text, options, columns, expected) in [
        ("a", pairs, "", "attributes['start2']", "7"),
        ("b", pairs, "(FORMAT bed)", "name, score", "c|7.0"),
        ("c", pairs, "(FORMAT tsv, HEADER FALSE)", "column6", "9"),
        ("d", "x:y\n1,5:2\n", "(DELIMITER ':')", "y", "2"),
        ("e", VCF, "(FORMAT bam)", "count(*)", "2"),
    ] {
        assert!(files.load(table, ("file.txt", text), options).await.starts_with("COPY"), "{options}");
        assert_eq!(files.0.rows(&format!("SELECT {columns} FROM {table}")).await, [expected]);
    }
    let book = files.path("book.xlsx");
    files.0.query(&format!("COPY (SELECT 7 AS n) TO '{book}'")).await.unwrap();
    assert_eq!(files.0.rows(&format!("FROM read_xlsx('{book}', sheet => 'Sheet1')")).await, ["7"]);
    let error = files.0.error(&format!("COPY f FROM '{book}' (SHEET 'Other')")).await;
    assert!(error.contains("no sheet `Other`; its sheets are Sheet1"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_needed_columns_of_parquet_are_read() {
    let files = Files::new();
    let path = files.path("wide.parquet");
    let query =
        "SELECT md5(value::TEXT) AS hash, value AS a, {'x': value * 2} AS s, -value AS b FROM range(3000)";
    files.0.query(&format!("COPY ({query}) TO '{path}'")).await.unwrap();
    // The pages of the first column no longer inflate.
    let mut bytes = fs::read(&path).unwrap();
    bytes[4..400].fill(0xff);
    fs::write(&path, bytes).unwrap();
    assert_eq!(files.0.rows(&format!("SELECT b, s.x FROM '{path}' WHERE a = 2999")).await, ["-2999|5998"]);
    assert_eq!(files.0.rows(&format!("SELECT count(*) FROM '{path}'")).await, ["3000"]);
    assert!(files.0.error(&format!("SELECT max(hash) FROM '{path}'")).await.contains("Parquet"));
}

#[tokio::test(flavor = "multi_thread")]
async fn feather_is_an_arrow_file_whatever_the_dictionaries_of_its_batches() {
    let files = Files::new();
    files.load("a", ("a.bed", "c\t3\t5\n"), "").await;
    files.load("b", ("b.bed", "b\t1\t2\n"), "").await;
    let path = files.path("o.feather");
    files.0.query(&format!("COPY (FROM a UNION ALL FROM b) TO '{path}'")).await.unwrap();
    assert!(fs::read(&path).unwrap().starts_with(b"ARROW1"));
    assert_eq!(files.0.rows(&format!("SELECT chrom, start FROM '{path}' ORDER BY 1")).await, ["b|1", "c|3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_types_of_several_sheets_hold_all_their_values() {
    let files = Files::new();
    for (name, text) in [("z1.csv", "id,v,w\n1,,NA\n2,NA,\n"), ("z2.csv", "id,v,w\n007,9,\n8,10,\n")] {
        fs::write(files.path(name), text).unwrap();
    }
    let query =
        format!("SELECT min(id), max(v), max(w) FROM read_csv('{}', header => true)", files.path("z*.csv"));
    assert_eq!(files.0.rows(&query).await, ["007|10|NA"]);
    files.load("t", ("a.csv", "id,v\n1,2\n"), "").await;
    let warned = files.load("t", ("b.csv", "id,v\n007,4\n"), "").await;
    assert!(warned.contains("id: `007` loses its leading zeros"), "{warned}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_does_not_keep_the_index_of_the_one_that_it_replaces() {
    let files = Files::new();
    files.load("v", ("a.vcf", VCF), "").await;
    for (options, has_index) in [("", true), ("(INDEX FALSE)", false), ("", true)] {
        files.0.query(&format!("COPY (FROM v) TO '{}' {options}", files.path("o.vcf.gz"))).await.unwrap();
        assert_eq!(fs::exists(files.path("o.vcf.gz.tbi")).unwrap(), has_index);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_early_bad_value_fails_the_statement_that_sends_a_file() {
    let files = Files::new();
    files.load("v", ("a.vcf", VCF), "").await;
    let text = "COPY (SELECT * REPLACE (E'a\\tb' AS id) FROM v) TO STDOUT (FORMAT vcf)";
    let (statement, observer) = (Statement::parse(text).unwrap(), Arc::new(Silent) as _);
    let started = files.0.node.query_with(&files.0.session, &statement, (Vec::new(), None), &observer).await;
    assert!(started.is_err_and(|error| error.to_string().contains("record 1")));
}

//! A file of records holds the rows of its query, however the query has combined and changed them (EXPORT-1).

use std::fs;

use genomdb_engine::{Principal, QueryErrorKind};

use crate::node::TestNode;

const DEFINITIONS: &str = "##fileformat=VCFv4.2\n##contig=<ID=c,length=99>\n##contig=<ID=b,length=99>\n\
    ##INFO=<ID=AF,Number=A,Type=Float,Description=\"f\">\n##INFO=<ID=DB,Number=0,Type=Flag,Description=\"d\">\n\
    ##INFO=<ID=DP,Number=1,Type=Integer,Description=\"d\">\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
    ##FORMAT=<ID=AD,Number=R,Type=Integer,Description=\"a\">\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT";
const VARIANTS: &str = "c 7 rs7 A T,G 1e3 . DP=05;AF=0.50,.25;DB GT:AD 0|1:3,4,0 2/2\nc 9 . AC A . PASS DP=. GT . 0/1\n\
    b 2 . G C 7 PASS . GT:AD 1/1:0,9 ./.:.\n";
const READS: &str = "@SQ SN:c LN:99\n@SQ SN:b LN:99\n@RG ID:1 SM:SAMPLE\n@PG ID:bwa CL:SAMPLE\n\
    SAMPLE1 99 c 5 9 2M = 9 6 AC II RG:Z:1 NM:i:0 PG:Z:bwa\nSAMPLE2 16 b 3 0 1S2M * 0 0 GTA * XB:B:c,1,-2 RG:Z:1\n\
    SAMPLE3 4 * 0 0 * * 0 0 T # XS:A:+\n";
const GTF: &str = "c\tx\tgene\t5\t40\t.\t+\t.\tgene_id \"g\"; level 2;\n\
    c\tx\ttranscript\t5\t40\t1.50\t+\t.\tgene_id \"g\"; transcript_id \"t\"; tag \"a\"; tag \"b;c\";\n\
    c\tx\tCDS\t7\t20\t.\t+\t0\tgene_id \"g\"; transcript_id \"t\";\n";

/// A node with variants `v` and `w`, reads `r` of two files, and features `p` (BED) and `g` (GTF).
pub(crate) struct Tables(pub(crate) TestNode);

impl Tables {
    pub(crate) async fn new() -> Self {
        let mut test = TestNode::new();
        test.session = test.node.session(Principal::local());
        let tables = Self(test);
        let tabs = |text: &str| text.replace(' ', "\t");
        for (table, name, text) in [
            ("v", "v.vcf", format!("{DEFINITIONS}\tA\tB\n{}", tabs(VARIANTS))),
            ("w", "w1.vcf", format!("{DEFINITIONS}\tX\n{}", tabs("c 7 x A T . . DP=1 GT 0/1\n"))),
            ("w", "w2.vcf", format!("{DEFINITIONS}\tY\n{}", tabs("c 3 y A T . . DP=2 GT 1/1\n"))),
            ("r", "s.sam", tabs(&READS.replace("SAMPLE", "s"))),
            ("r", "t.sam", tabs(&READS.replace("SAMPLE", "t"))),
            ("p", "p.bed", tabs("c 10 20 one 5.0 +\nb 30 60 two 0 -\nc 6 8 . . .\n")),
            ("g", "g.gtf", GTF.to_owned()),
        ] {
            fs::write(tables.path(name), text).unwrap();
            tables.0.query(&format!("COPY {table} FROM '{}'", tables.path(name))).await.unwrap();
        }
        tables
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.0.folder.path().join(name).display().to_string()
    }

    /// Writes a query; returns the lines of the file that begin with `start`, with spaces for tabs.
    pub(crate) async fn lines(&self, query: &str, name: &str, start: &str) -> Vec<String> {
        let statement = format!("COPY ({query}) TO '{}'", self.path(name));
        self.0.query(&statement).await.unwrap_or_else(|error| panic!("{statement}: {error}"));
        self.read(name, start)
    }

    fn read(&self, name: &str, start: &str) -> Vec<String> {
        let text = fs::read_to_string(self.path(name)).unwrap().replace('\t', " ");
        text.lines().filter(|line| line.starts_with(start)).map(str::to_owned).collect()
    }

    /// Compares the `columns` of each query with those of its file. `{}` in a change stands for each relation.
    async fn compare(&self, (relations, changes): (&[&str], &[&str]), extensions: &[&str], columns: &str) {
        let queries =
            relations.iter().flat_map(|relation| changes.iter().map(|change| change.replace("{}", relation)));
        for (query, extension) in queries.zip(extensions.iter().cycle()) {
            let path = self.path(&format!("out.{extension}"));
            self.0
                .query(&format!("COPY ({query}) TO '{path}'"))
                .await
                .unwrap_or_else(|error| panic!("{query}: {error}"));
            let mut rows = [format!("({query})"), format!("'{path}'")]
                .map(|from| format!("SELECT {columns} FROM {from}"));
            for query in &mut rows {
                let mut found = self.0.rows(query).await;
                found.sort();
                *query = found.join("\n");
            }
            assert!(!rows[0].is_empty(), "{query}");
            assert_eq!(rows[0], rows[1], "{query} as {extension}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn variants_are_read_back_as_the_rows_of_their_query() {
    let tables = Tables::new().await;
    tables.0.query("CREATE TABLE copied AS FROM v UNION ALL FROM v WHERE FALSE").await.unwrap();
    tables.0.query("CREATE VIEW viewed AS FROM v WHERE pos > 2").await.unwrap();
    let relations = [
        "v",
        "viewed",
        "copied",
        &format!("'{}'", tables.path("v.vcf")),
        "(FROM v UNION ALL FROM v WHERE pos = 7)",
        "(SELECT DISTINCT ON (chrom, pos) * FROM v)",
        "split_multiallelic(v)",
    ];
    let changes = [
        "FROM {}",
        "SELECT * EXCLUDE (start, \"end\") REPLACE (pos + 1 AS pos, qual / 4 AS qual, 'low' AS filter) FROM {}",
        "SELECT a.* EXCLUDE (id), w.id FROM {} a LEFT JOIN w ON a.pos = w.pos",
        "SELECT * REPLACE ('chr' || chrom AS chrom) FROM {} ORDER BY pos DESC LIMIT 2",
    ];
    let columns = "chrom, pos, id, ref, alt, qual, filter, info.DP::DOUBLE, info.AF, info.DB, genotypes['A'].GT, \
        genotypes['B'].GT, genotypes['A'].AD[2]";
    tables.compare((&relations, &changes), &["vcf", "bcf", "vcf.gz"], columns).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_are_read_back_as_the_rows_of_their_query() {
    let tables = Tables::new().await;
    tables
        .0
        .query("CREATE TABLE copied AS FROM r WHERE source = 's.sam' UNION ALL FROM r WHERE FALSE")
        .await
        .unwrap();
    tables.0.query("CREATE TABLE merged AS FROM r UNION ALL FROM r WHERE FALSE").await.unwrap();
    let relations = ["r", "copied", "merged", "(FROM r WHERE flag > 16 UNION ALL FROM r WHERE flag <= 16)"];
    let changes = [
        "FROM {}",
        "SELECT * REPLACE (mapq + 1 AS mapq, upper(qname) AS qname, 'P' || upper(sample) AS sample) FROM {}",
        "SELECT a.* FROM {} a JOIN p ON a.chrom = p.chrom",
        "SELECT * EXCLUDE (pos) REPLACE (start + 2 AS start) FROM {} WHERE chrom IS NOT NULL",
    ];
    let columns = "qname, flag, chrom, start, mapq, cigar, mate_chrom, mate_pos, tlen, seq, qual, tags.NM, tags.XB, CASE WHEN read_group IS NOT NULL THEN sample END";
    tables.compare((&relations, &changes), &["bam", "sam", "sam.gz"], columns).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn features_are_read_back_as_the_rows_of_their_query() {
    let tables = Tables::new().await;
    let changes = [
        "SELECT * REPLACE (start - 2 AS start, score * 2 AS score, '-' AS strand) FROM {}",
        "FROM tile({}, 16)",
        "FROM {} a SEMI JOIN v ON a.interval INTERSECTS v.interval",
        "SELECT DISTINCT * FROM {}",
    ];
    let columns = "chrom, start, \"end\", name, score, strand, type, feature_source, phase, \
        attributes['gene_id'], attribute_values(attributes, 'tag')";
    tables.0.query("CREATE TABLE p2 AS FROM p UNION ALL FROM p WHERE FALSE").await.unwrap();
    tables.0.query("CREATE TABLE g2 AS FROM g UNION ALL FROM g WHERE FALSE").await.unwrap();
    tables.compare((&["p", "p2"], &changes), &["bed"], columns).await;
    tables.compare((&["g", "g2"], &changes), &["gtf", "gff3", "gtf.gz"], columns).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn values_keep_their_spelling_and_added_columns_get_a_field() {
    let tables = Tables::new().await;
    let query = "SELECT * REPLACE ('new' AS id), pos = 7 AS \"OK\", [pos, 1] AS \"DP\" FROM v";
    assert_eq!(
        tables.lines(query, "a.vcf", "c ").await,
        [
            "c 7 new A T,G 1e3 . DP=7,1;AF=0.50,.25;DB;OK GT:AD 0|1:3,4,0 2/2",
            "c 9 new AC A . PASS DP=9,1 GT . 0/1"
        ]
    );
    assert!(tables.read("a.vcf", "##INFO=<ID=DP,Number=.,Type=Integer").len() == 1);
    assert!(tables.read("a.vcf", "##INFO=<ID=OK,Number=0,Type=Flag").len() == 1);
    assert_eq!(
        tables.lines("FROM split_multiallelic(v) WHERE pos = 7", "b.vcf", "c ").await,
        [
            "c 7 rs7 A T 1e3 . DP=05;AF=0.5;DB GT:AD 0|1:3,4 0/0",
            "c 7 rs7 A G 1e3 . DP=05;AF=0.25;DB GT:AD 0|0:3,0 1/1"
        ]
    );
    // Nothing that the rows lack comes from their lines.
    let query = "SELECT * EXCLUDE (genotypes, id) REPLACE ({'DP': info.DP} AS info) FROM v WHERE pos = 7";
    assert_eq!(tables.lines(query, "c.vcf", "c ").await, ["c 7 . A T,G 1e3 . DP=05"]);
    assert_eq!(tables.read("c.vcf", "#CHROM"), ["#CHROM POS ID REF ALT QUAL FILTER INFO"]);
    assert_eq!(
        tables.lines("FROM v SAMPLES ('B') WHERE pos = 9", "d.vcf", "c ").await,
        ["c 9 . AC A . PASS DP=. GT 0/1"]
    );
    let query = "SELECT *, length(seq) AS \"XL\", 1 AS \"NM\" FROM r WHERE qname = 's1'";
    assert_eq!(
        tables.lines(query, "a.sam", "s1").await,
        ["s1 99 c 5 9 2M = 9 6 AC II RG:Z:1 PG:Z:bwa XL:i:2 NM:i:1"]
    );
    let query = "SELECT * REPLACE (start - 5 AS start), \"end\" - start AS size FROM p WHERE name = 'one'";
    assert_eq!(tables.lines(query, "a.bed", "").await, ["c 5 20 one 5.0 + 10"]);
    let query = "SELECT *, 3 AS n FROM g WHERE type = 'gene'";
    assert_eq!(
        tables.lines(query, "a.gtf", "").await,
        ["c x gene 5 40 . + . gene_id \"g\"; level 2; n \"3\";"]
    );
    assert_eq!(
        tables.lines("FROM g", "a.gff3", "").await[..3],
        [
            "##gff-version 3",
            "c x gene 5 40 . + . ID=g;gene_id=g;level=2",
            "c x transcript 5 40 1.50 + . ID=t;Parent=g;gene_id=g;transcript_id=t;tag=a,b%3Bc"
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn several_sources_share_a_header() {
    let tables = Tables::new().await;
    assert_eq!(
        tables.lines("FROM w", "w.vcf", "c ").await,
        ["c 3 y A T . . DP=2 GT ./. 1/1", "c 7 x A T . . DP=1 GT 0/1 ./."]
    );
    for _ in 0..8 {
        let line = tables.lines("FROM w ORDER BY random() LIMIT 1", "one.vcf", "c ").await.concat();
        let sample = tables
            .read("one.vcf", "#CHROM")
            .concat()
            .split_off("#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT ".len());
        assert!(line.contains(&format!(" {} ", sample.to_lowercase())), "{sample}: {line}");
    }
    tables.0.query(&format!("COPY w TO '{}' PARTITION BY sample", tables.path("of.vcf"))).await.unwrap();
    assert_eq!(tables.read("of.Y.vcf", "c "), ["c 3 y A T . . DP=2 GT 1/1"]);
    let groups = tables.lines("FROM r", "r.sam", "@RG").await;
    assert_eq!(groups, ["@RG ID:1 SM:s", "@RG ID:1-2 SM:t"]);
    assert_eq!(tables.read("r.sam", "t1"), ["t1 99 c 5 9 2M = 9 6 AC II NM:i:0 RG:Z:1-2 PG:Z:bwa-2"]);
    assert_eq!(tables.lines("FROM r WHERE qname LIKE 't%'", "t.out.sam", "@RG").await, ["@RG ID:1 SM:t"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn definitions_and_read_groups_follow_their_columns() {
    let tables = Tables::new().await;
    tables
        .lines("SELECT a.*, b.info.AF AS \"KNOWN\" FROM v a JOIN v b USING (chrom, pos)", "a.vcf", "")
        .await;
    assert_eq!(
        tables.read("a.vcf", "##INFO=<ID=KNOWN"),
        ["##INFO=<ID=KNOWN,Number=A,Type=Float,Description=\"f\">"]
    );
    let reads = tables.lines("SELECT * EXCLUDE (tags) FROM r", "a.sam", "t1").await;
    assert_eq!(reads, ["t1 99 c 5 9 2M = 9 6 AC II RG:Z:1-2"]);
    tables.0.query("CREATE TABLE copied AS FROM w UNION ALL FROM w WHERE FALSE").await.unwrap();
    assert_eq!(
        tables.0.query(&format!("COPY copied TO '{}'", tables.path("b.vcf"))).await.unwrap(),
        "COPY 2"
    );
    tables.0.query("SET query.warnings = 'error'").await.unwrap();
    let query = "SELECT * REPLACE ('P' AS sample) FROM r WHERE read_group IS NULL";
    let error = tables.0.error(&format!("COPY ({query}) TO '{}'", tables.path("b.sam"))).await;
    assert!(error.contains("cannot name sample `P`"), "{error}");
    // A client gets an early error instead of a broken file.
    let error = tables.0.query("COPY (FROM v) TO STDOUT (FORMAT vcf, SAMPLES 'Z')").await.unwrap_err();
    assert!(matches!(error.kind(), QueryErrorKind::Invalid { .. }), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_runs_once_for_any_number_of_files() {
    let tables = Tables::new().await;
    let query = "SELECT value % 300 AS k FROM generate_series(1, 5000) TABLESAMPLE (2000 ROWS)";
    let done =
        tables.0.query(&format!("COPY ({query}) TO '{}' (PARTITION_BY k)", tables.path("part.csv"))).await;
    assert_eq!(done.unwrap(), "COPY 2000");
    assert_eq!(
        tables.0.rows(&format!("SELECT count(*) FROM '{}'", tables.path("part.*.csv"))).await,
        ["2000"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_does_not_fit_is_named_with_its_record() {
    let tables = Tables::new().await;
    for (query, name, expected) in [
        ("SELECT * REPLACE (start - 7 AS start) FROM p", "x.bed", "record 1: start: -1 is negative"),
        (
            "SELECT chrom, start - 7 AS start, \"end\" FROM p",
            "x.bed",
            "row 1: start: BED cannot hold a negative",
        ),
        ("SELECT * REPLACE (chr(9) AS name) FROM p", "x.bed", "name: `\\t` has a `\\t`"),
        ("SELECT *, 'a;b' AS \"N\" FROM v", "x.vcf", "record 1: INFO/N: `a;b` has a `;`"),
        ("SELECT * REPLACE (pos + 1 AS pos, start + 2 AS start) FROM v", "x.vcf", "leave one of them out"),
        ("SELECT *, 0.5 AS \"AF\" FROM v", "x.vcf", "INFO/AF: 1 values do not fit Number=A with 2 alternate"),
        ("SELECT * REPLACE (pos + 50 AS pos), 20 AS \"END\" FROM v", "x.vcf", "INFO/END: it is before"),
        ("SELECT *, 'x' AS \"RG\" FROM r", "x.bam", "the column `read_group`"),
        ("SELECT pos FROM v", "x.vcf", "no `chrom`"),
        ("SELECT * REPLACE ('I' AS qual) FROM r", "x.bam", "QUAL"),
        ("SELECT * REPLACE (mapq + 300 AS mapq) FROM r", "x.bam", "mapq: 309 is not from 0 to 255"),
        ("SELECT 'r' AS name, 'AC' AS seq, 'I' AS qual", "x.fq", "row 1: qual: it has 1 scores for 2 bases"),
        ("FROM p", "x.gtf", "GTF needs the attribute `gene_id`"),
    ] {
        let error = tables.0.error(&format!("COPY ({query}) TO '{}'", tables.path(name))).await;
        assert!(error.contains(expected), "{query}: {error}");
        assert!(!fs::exists(tables.path(name)).unwrap(), "{query}");
    }
    tables.0.query("SET query.warnings = 'error'").await.unwrap();
    for query in ["SELECT *, pos + 1 FROM v", "SELECT v.* FROM p LEFT JOIN v ON p.start = v.start"] {
        let error = tables.0.error(&format!("COPY ({query}) TO '{}'", tables.path("x.vcf"))).await;
        assert!(error.contains("[not_written]"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn other_programs_read_nested_values_and_sequences() {
    let tables = Tables::new().await;
    let query = "SELECT attributes FROM g WHERE type = 'transcript'";
    let expected = r#"{"attributes":{"gene_id":"g","transcript_id":"t","tag":"a,b;c"}}"#;
    assert_eq!(tables.lines(query, "a.ndjson", "").await, [expected]);
    fs::write(
        tables.path("bare.sam"),
        "@SQ\tSN:c\tLN:9\nq\t0\tc\t1\t0\t2M\t*\t0\t0\tAC\tII\nq\t2048\tc\t5\t0\t1H1M\t*\t0\t0\tC\tI\n",
    )
    .unwrap();
    let (reads, parquet) = (format!("FROM '{}'", tables.path("bare.sam")), tables.path("a.parquet"));
    tables.0.query(&format!("COPY ({reads}) TO '{parquet}'")).await.unwrap();
    assert_eq!(
        tables.0.rows(&format!("SELECT pos, tags IS NULL FROM '{parquet}'")).await,
        ["1|true", "5|true"]
    );
    assert_eq!(
        tables.0.query(&format!("COPY ({reads}) TO '{}'", tables.path("a.fq"))).await.unwrap(),
        "COPY 1"
    );
    assert_eq!(tables.read("a.fq", ""), ["@q", "AC", "+", "II"]);
    fs::write(tables.path("gap.fa"), ">a\nACGT\n\n>b\nA\n").unwrap();
    let query =
        format!("SELECT * REPLACE (seq || 'NN' AS seq) FROM '{}' WHERE name = 'a'", tables.path("gap.fa"));
    assert_eq!(tables.lines(&query, "a.fa", "").await, [">a", "ACGT", "NN"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_view_may_name_a_tag_of_a_file() {
    let tables = Tables::new().await;
    let view = format!("CREATE VIEW exact AS FROM '{}' WHERE tags.NM = 0", tables.path("s.sam"));
    tables.0.query(&view).await.unwrap();
    assert_eq!(tables.lines("FROM exact", "o.sam", "s").await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_join_does_not_decide_the_format_of_copied_features() {
    let tables = Tables::new().await;
    tables.0.query("CREATE TABLE plain AS FROM p ORDER BY name").await.unwrap();
    let query = "SELECT plain.* FROM plain JOIN g ON g.start = plain.start";
    assert_eq!(tables.lines(query, "o.bed", "").await, ["c 6 8"]);
}

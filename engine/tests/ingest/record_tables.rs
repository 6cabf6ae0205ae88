//! `CREATE TABLE … AS` and `INSERT` of whole records make tables of alignments, variants and features.

use futures::TryStreamExt as _;
use genomdb_engine::{IngestMode, Statement};

use crate::{exported_rows::Tables, node::samples};

impl Tables {
    async fn run(&self, statement: &str) -> String {
        self.0.query(statement).await.unwrap_or_else(|error| panic!("{statement}: {error}"))
    }

    async fn kind(&self, table: &str) -> String {
        let tables = self.0.rows("SHOW TABLES").await;
        let own = tables.iter().find(|row| row.split('|').any(|cell| cell == table)).unwrap();
        let kinds = ["alignments", "variants", "features", "rows"];
        kinds.into_iter().find(|kind| own.contains(kind)).unwrap().to_owned()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_has_the_rows_of_its_query_in_their_order() {
    let tables = Tables::new().await;
    std::fs::write(tables.path("bare.sam"), "@SQ\tSN:c\tLN:99\nq\t0\tc\t5\t9\t1M\t*\t0\t0\tA\t*\n").unwrap();
    tables.run(&format!("COPY named FROM '{}' (SAMPLE 'x')", tables.path("bare.sam"))).await;
    for (query, kind) in [
        ("FROM r", "alignments"),
        ("FROM r WHERE source = 't.sam' AND mapq > 0", "alignments"),
        ("FROM r WHERE FALSE", "alignments"),
        ("FROM named", "alignments"),
        ("FROM v", "variants"),
        ("FROM w", "variants"),
        ("FROM p WHERE chrom = 'b'", "features"),
        ("FROM p WHERE FALSE", "features"),
        ("FROM g", "features"),
        (&format!("FROM '{}'", tables.path("v.vcf")), "variants"),
        // The file is not sorted.
        (&format!("FROM '{}'", tables.path("p.bed")), "rows"),
        ("FROM r ORDER BY qname DESC", "rows"),
        ("SELECT * REPLACE (-1::BIGINT AS start) FROM p", "rows"),
        ("SELECT p.* FROM (VALUES ('none')) AS n (name) LEFT JOIN p ON p.name = n.name", "rows"),
        ("FROM v", "variants"),
    ] {
        tables.run(&format!("CREATE OR REPLACE TABLE copy AS {query}")).await;
        assert_eq!(tables.kind("copy").await, kind, "{query}");
        // The rows of several sources have no order of their own.
        let order = if query == "FROM r" { " ORDER BY chrom, start, qname" } else { "" };
        let expected = tables.run(&format!("{query}{order}")).await;
        assert_eq!(tables.run(&format!("FROM copy{order}")).await, expected, "{query}");
    }
    assert!(tables.0.error("CREATE OR REPLACE TABLE v AS FROM copy").await.contains("from loaded files"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_has_the_header_the_calls_and_the_spellings() {
    let tables = Tables::new().await;
    for (table, file) in [("r", "o.sam"), ("v", "o.vcf"), ("w", "o.vcf"), ("g", "o.gtf")] {
        tables.run(&format!("CREATE TABLE {table}2 AS FROM {table}")).await;
        let expected = tables.lines(&format!("FROM {table}"), file, "").await;
        assert_eq!(tables.lines(&format!("FROM {table}2"), file, "").await, expected);
    }
    assert_eq!(tables.0.rows("SELECT sample, format.GT FROM w2_calls ORDER BY 1").await, ["X|0/1", "Y|1/1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_records_are_inserted() {
    let tables = Tables::new().await;
    tables.run("CREATE TABLE n TYPE VARIANTS").await;
    let insert = "INSERT INTO n SELECT *, allele_count(genotypes) AS \"AC\" FROM split_multiallelic(v)";
    assert_eq!(tables.run(insert).await, "INSERT 4");
    tables.run("INSERT INTO n (pos, chrom, ref, alt) VALUES (1, 'b', 'A', ['C'])").await;
    tables.run("INSERT INTO n FROM v WHERE pos = 2").await;
    assert_eq!(tables.run("INSERT INTO n FROM v WHERE FALSE").await, "INSERT 0");
    let query = "SELECT pos, alt[1], info.AC, regexp_replace(source, '[0-9]+$', '') FROM n \
        WHERE interval INTERSECTS 'b:1-5' ORDER BY pos, source";
    assert_eq!(tables.0.rows(query).await, ["1|C||ingest-", "2|C|2|v.vcf", "2|C||v.vcf#"]);
    tables.run("INSERT INTO p (chrom, start, \"end\", name) VALUES ('new', 1, 2, 'x')").await;
    assert_eq!(tables.0.rows("SELECT name, start FROM p WHERE chrom = 'new'").await, ["x|1"]);
    tables
        .run("INSERT INTO r SELECT * REPLACE ('new' AS qname, 'mine' AS source) FROM r WHERE mapq = 9")
        .await;
    assert_eq!(
        tables.0.rows("SELECT qname, sample FROM r WHERE source = 'mine' ORDER BY 2").await,
        ["new|s", "new|t"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_insert_adds_all_of_its_sources_or_none() {
    let tables = Tables::new().await;
    let before = tables.run("SHOW SOURCES FROM p").await;
    // The second source calls a contig otherwise than the first.
    let rows = "('chr1', 1, 2, 'a'), ('1', 1, 2, 'b')";
    let error = tables.0.error(&format!("INSERT INTO p (chrom, start, \"end\", source) VALUES {rows}")).await;
    assert!(error.contains("what the table calls"), "{error}");
    let error = tables.0.error("INSERT INTO p SELECT * REPLACE (start - 7 AS start) FROM p").await;
    assert!(error.contains("start: -1 is negative"), "{error}");
    assert_eq!(tables.run("SHOW SOURCES FROM p").await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_takes_any_rows_of_its_columns_as_a_plain_table_does() {
    let tables = Tables::new().await;
    for (file, line) in [("a.bed", "chr1\t1\t5\ta\n"), ("b.bed", "1\t11\t15\tb\n")] {
        std::fs::write(tables.path(file), line).unwrap();
    }
    let [first, second] = ["a.bed", "b.bed"].map(|file| format!("FROM '{}'", tables.path(file)));
    tables.run(&format!("CREATE TABLE panel AS {first}")).await;
    let done = tables.run(&format!("INSERT INTO panel {first}")).await;
    assert!(done.contains("warning: the table has a source 'a.bed'"), "{done}");
    tables.0.error("INSERT INTO panel VALUES (1)").await;
    tables.0.error(&format!("INSERT INTO panel SELECT * REPLACE (start // 0 AS start) {second}")).await;
    assert_eq!(tables.kind("panel").await, "features");
    let done = tables.run(&format!("INSERT INTO panel {second}")).await;
    assert!(done.starts_with("INSERT 1\nwarning: `panel` is now a plain table"), "{done}");
    assert_eq!(tables.0.rows("SELECT chrom, name FROM panel").await, ["chr1|a", "chr1|a", "1|b"]);

    tables.run("CREATE TABLE copy AS FROM r WHERE mapq = 9").await;
    let prepared =
        tables.0.node.prepare(&tables.0.session, &Statement::parse("FROM r WHERE mapq <> 9").unwrap()).await;
    let others = prepared.unwrap().run(&tables.0.node, &tables.0.session, Vec::new()).await.unwrap();
    let others: Vec<_> = others.try_collect().await.unwrap();
    assert!(tables.0.ingest("copy", IngestMode::Append, [samples(&[("x", None)])]).await.is_err());
    assert_eq!(tables.kind("copy").await, "alignments");
    tables.0.ingest("copy", IngestMode::Append, others).await.unwrap();
    let all = |table: &str| format!("FROM {table} ORDER BY source, qname, flag");
    assert_eq!(tables.0.rows(&all("copy")).await, tables.0.rows(&all("r")).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn inserted_features_keep_what_their_source_cannot_hold() {
    let tables = Tables::new().await;
    for (number, (columns, found, expected)) in [
        ("* REPLACE (upper(name) AS name)", "name", "ONE"),
        ("*, 7 AS n", "attributes['Name'], attributes['n']", "one|7"),
        ("* REPLACE (MAP {'gene': 'x'} AS attributes)", "attributes['gene']", "x"),
        ("* REPLACE (MAP {'thickStart': '11'} AS attributes)", "name, attributes['thickStart']", "one|11"),
        ("* REPLACE ('exon' AS type)", "type, attributes['Name']", "exon|one"),
    ]
    .into_iter()
    .enumerate()
    {
        tables.run(&format!("CREATE TABLE f{number} TYPE FEATURES")).await;
        tables.run(&format!("INSERT INTO f{number} SELECT {columns} FROM p WHERE start = 10")).await;
        assert_eq!(tables.0.rows(&format!("SELECT {found} FROM f{number}")).await, [expected]);
    }
    let error = tables.0.error("INSERT INTO p (chrom, start, \"end\") VALUES ('track', 1, 2)").await;
    assert!(error.contains("is read as a comment"), "{error}");
    tables.run("SET query.warnings = 'error'").await;
    assert!(tables.0.error("INSERT INTO p SELECT *, 7 AS n FROM p").await.contains("the attribute `Name`"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sources_of_a_plain_table_stay_apart() {
    let tables = Tables::new().await;
    for (table, kind, columns) in [("w", "VARIANTS", "genotypes"), ("r", "ALIGNMENTS", "qname, read_group")] {
        tables.run(&format!("CREATE TABLE {table}1 AS FROM {table} ORDER BY pos")).await;
        tables.run(&format!("CREATE TABLE {table}2 TYPE {kind}")).await;
        tables.run(&format!("INSERT INTO {table}2 FROM {table}1")).await;
        let rows = |table: &str| format!("SELECT source, pos, {columns} FROM {table} ORDER BY 1, 2");
        assert_eq!(tables.0.rows(&rows(&format!("{table}2"))).await, tables.0.rows(&rows(table)).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outer_join_invents_no_read() {
    let tables = Tables::new().await;
    let query = "SELECT r.* FROM (VALUES ('s1'), ('none')) AS n (name) LEFT JOIN r ON r.qname = n.name";
    assert_eq!(tables.lines(query, "o.sam", "*").await, [""; 0]);
    tables.run(&format!("CREATE TABLE joined AS {query}")).await;
    assert_eq!(tables.0.rows("SELECT count(*), count(flag) FROM joined").await, ["2|1"]);
}

//! Texts that parse, with their canonical text, and texts that do not, with their errors.

#![allow(deprecated, reason = "the released tree has a canonical text, which these tests compare")]
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::print_stdout, reason = "helpers of a test")]

use genomdb_grammar::{parse, parse_script};

/// Parses a text, prints the tree and parses it again: the tree and the text stay the same.
fn check(text: &str, canonical: &str) {
    let statement = match parse(text) {
        Ok(statement) => statement,
        Err(error) => panic!("{}", error.render(text)),
    };
    let printed = statement.to_string();
    assert_eq!(printed, if canonical.is_empty() { text } else { canonical });
    match parse(&printed) {
        Ok(again) => assert_eq!(again, statement, "{printed}"),
        Err(error) => panic!("{}", error.render(&printed)),
    }
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn queries() {
    check("select 1", "SELECT 1");
    check("SELECT a, b AS c, t.*, * FROM t WHERE a = 1 AND NOT b < 2 OR c IS NOT NULL", "");
    check("SELECT qname, end, start FROM main.reads r WHERE interval INTERSECTS 'chr1:1-100'", "");
    check("SELECT * FROM a JOIN b ON a.interval INTERSECTS b.interval", "");
    check("SELECT * FROM a WHERE interval NOT INTERSECTS ANY ('chr1', 'chr2')", "");
    check("SELECT pos FROM v SAMPLES ('a', 'b''s') AS c", "");
    check("SELECT samples FROM v samples", "");
    check("SELECT 1 WHERE ANY SAMPLE (GT = 'x')", "SELECT 1 WHERE any_sample(GT = 'x')");
    check("SELECT 1 WHERE ALL SAMPLES OF v (DP > 1)", "SELECT 1 WHERE all_samples(v.genotypes, DP > 1)");
    check(
        "SELECT 1 WHERE a.variant NOT MATCHES b.variant",
        "SELECT 1 WHERE NOT matches(a.variant, b.variant)",
    );
    check("SELECT a matches, b FROM t", "SELECT a AS matches, b FROM t");
    check("SELECT * FROM a WHERE interval INTERSECTS ANY (SELECT region FROM r) AND mapq > 3", "");
    check(
        "SELECT * FROM a JOIN b ON a.interval WITHIN 10000 OF b.interval AND a.interval CONTAINS b.interval",
        "",
    );
    check("SELECT tags.NM, tags['nM'], t.tags.AS FROM reads AS t", "");
    let inside = "SELECT first_value(a IGNORE NULLS) OVER (ORDER BY b) FROM r";
    check(inside, "");
    check(&inside.replace("NULLS)", "NULLS -- )\n /* a /* b */ c */ )"), inside);
    check(
        "SELECT first_value(a) /* a */ RESPECT NULLS OVER (ORDER BY b) FROM r",
        "SELECT first_value(a) RESPECT NULLS OVER (ORDER BY b) FROM r",
    );
    check("SELECT CASE WHEN end > 5 THEN end ELSE start END AS end FROM r", "");
    check("SELECT CASE x WHEN 1 THEN 'a' END, CAST(x AS DECIMAL(10, 2)), x::INT[]::TEXT FROM r", "");
    check(
        "SELECT count(*) FILTER (WHERE filter = 'PASS'), count(DISTINCT a), array_agg(a ORDER BY b DESC NULLS LAST) FROM r",
        "",
    );
    check(
        "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY mapq) FROM r GROUP BY ROLLUP (a, b), GROUPING SETS ((a), (), (a, b))",
        "",
    );
    check(
        "SELECT sum(a) OVER (PARTITION BY b ORDER BY c ROWS BETWEEN UNBOUNDED PRECEDING AND 1 FOLLOWING), rank() OVER w FROM r WINDOW w AS (ORDER BY a) QUALIFY rank() OVER w = 1",
        "",
    );
    check(
        "WITH RECURSIVE a (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM a WHERE n < 10) SELECT * FROM a ORDER BY n LIMIT 3 OFFSET 1",
        "",
    );
    check("SELECT 1 UNION SELECT 2 INTERSECT SELECT 3 EXCEPT SELECT 4", "");
    check("((SELECT 1) UNION (SELECT 2)) ORDER BY 1", "");
    check("SELECT ((SELECT 1) UNION (SELECT 2) LIMIT 1) + 1, ((SELECT 2))", "");
    check(
        "SELECT * FROM ((SELECT 1) UNION (SELECT 2)) AS t (a), (a JOIN b USING (x)), LATERAL (SELECT a.x) AS l",
        "",
    );
    check(
        "SELECT * FROM a LEFT SEMI JOIN b ON TRUE NATURAL JOIN c CROSS JOIN d, UNNEST([1, 2]) WITH ORDINALITY AS u (x, n)",
        "",
    );
    check("VALUES (1, 'a'), (2, 'it''s')", "");
    check(
        "SELECT INTERVAL '1' DAY, INTERVAL '1 day', DATE '2020-01-01', TIMESTAMP WITH TIME ZONE '2020-01-01', interval FROM t",
        "",
    );
    check(
        "SELECT EXTRACT(year FROM x), SUBSTRING(a FROM 1 FOR 2), SUBSTR(a, 1), TRIM(BOTH 'x' FROM y), POSITION('a' IN b), OVERLAY(a PLACING b FROM 1), CEIL(x), FLOOR(x TO DAY)",
        "",
    );
    check(
        "SELECT a BETWEEN 1 AND 2 AND b NOT LIKE 'x!%' ESCAPE '!' AND c SIMILAR TO 'x' AND d ~ 'x' AND e !~* 'y'",
        "",
    );
    check(
        "SELECT a IS DISTINCT FROM b, a IS NOT DISTINCT FROM 1 + 2, a AT TIME ZONE 'UTC' - b, -a * - -b",
        "",
    );
    check(
        "SELECT a = ANY ([1, 2]), a <= ALL (SELECT 1), EXISTS (SELECT 1), a IN (1, 2), a NOT IN (SELECT 1), a IN ()",
        "",
    );
    check(
        "SELECT [1, 2][1], a[1:2].b[:], ARRAY[1], STRUCT(1 AS a, 2), {a: 1, 'b c': 2}, MAP {'a': 1}, f(x)[1].y",
        "",
    );
    check("SELECT array_transform(a, x -> x + 1), f((x, y) -> x), g(a => 1, b := 2), $1, $name", "");
    // Each `?` gets the next number.
    check(
        "SELECT ?, a FROM t WHERE b = ? AND c IN (SELECT ?)",
        "SELECT $1, a FROM t WHERE b = $2 AND c IN (SELECT $3)",
    );
    check(
        "SELECT E'a\\nb', $$it's$$, $x$ $$ $x$, X'0A', U&'\\0061', 0x1F, 1e5, .5, 1., 'a\"b', \"a\"\"b\", `c`",
        "SELECT E'a\nb', $$it's$$, $x$ $$ $x$, X'0A', U&'a', 0x1F, 1e5, .5, 1., 'a\"b', \"a\"\"b\", `c`",
    );
    check("SELECT /* a /* b */ c */ 1 -- d", "SELECT 1");
}

#[test]
fn statements() {
    check("create table reads type alignments", "CREATE TABLE reads TYPE alignments");
    check(
        "CREATE OR REPLACE TABLE IF NOT EXISTS a.b TYPE READS REFERENCE grch38 (naming 'ucsc', x.y 2, z TRUE, q)",
        "",
    );
    check("CREATE VIEW v (a, b) AS SELECT 1, 2", "");
    check("SELECT a.pos FROM 'it''s.bam' AS a JOIN 'b.bed' ON a.pos = b.start", "");
    check("CREATE EXTERNAL TABLE r LOCATION 'x.bam'", "CREATE VIEW r AS FROM 'x.bam'");
    check(
        "CREATE EXTERNAL TABLE IF NOT EXISTS r STORED AS bam LOCATION 'x.bam'",
        "CREATE VIEW IF NOT EXISTS r AS FROM 'x.bam'",
    );
    check("CREATE TABLE t AS SELECT 1", "");
    check(
        "create table d.t (a int not null, \"B c\" decimal(9, 2) null, c text[])",
        "CREATE TABLE d.t (a INT NOT NULL, \"B c\" DECIMAL(9, 2), c TEXT[])",
    );
    check("CREATE DATASET IF NOT EXISTS d", "");
    check("CREATE REFERENCE r FROM 'r.fa' (naming ucsc)", "");
    check("INSERT INTO d.t SELECT 1", "");
    check("INSERT INTO t (a, \"B c\") VALUES (1, 'x'), (2, NULL)", "");
    check("insert into t (select 1)", "INSERT INTO t (SELECT 1)");
    check("INSERT INTO t (a) (SELECT 1)", "");
    check("INSERT INTO t WITH x AS (SELECT 1) SELECT * FROM x", "");
    check("INSERT INTO into SELECT 1", "");
    check("DROP TABLE IF EXISTS t CASCADE", "");
    check("DROP SOURCE 'a.bam' FROM t", "");
    check("DROP DATASET d", "");
    check("COPY t FROM 'a.bam', 'b.bam' (FORMAT BAM, SAMPLE 'NA12878', threads 4, regions ('a', 'b'))", "");
    check(
        "copy t from 'a.bam' with (format = 'bam', force => true)",
        "COPY t FROM 'a.bam' (format 'bam', force TRUE)",
    );
    check("COPY (SELECT * FROM t WHERE mapq > 3) TO 'x.parquet' (FORMAT PARQUET)", "");
    check("COPY t TO 'x.sam'", "");
    check("SHOW TABLES", "");
    check("SHOW SOURCES FROM t LIKE 'a%'", "");
    check("SHOW SAMPLES", "");
    check("SHOW HEADER FROM t", "");
    check("SHOW ALL", "");
    check("SHOW datafusion.execution.batch_size", "");
    check("SHOW TABLES.x", "SHOW tables.x");
    check("DESCRIBE t", "");
    check("DESCRIBE SELECT 1", "");
    check("EXPLAIN SELECT 1", "");
    check("EXPLAIN ANALYZE VERBOSE FORMAT tree SELECT 1", "");
    check(
        "EXPLAIN (ANALYZE, FORMAT JSON, costs FALSE) SELECT 1",
        "EXPLAIN ANALYZE FORMAT JSON (costs FALSE) SELECT 1",
    );
    check("EXPLAIN (SELECT 1)", "");
    check("SET gql.coordinates = 'native'", "");
    check("set time zone 'UTC'", "SET datafusion.execution.time_zone = 'UTC'");
    check("RESET gql.coordinates", "");
    check("RESET ALL", "");
    check("KILL QUERY 'abc'", "");
}

#[test]
fn scripts() {
    let script = parse_script("select 1; ; -- x\n select ';' ;;").unwrap();
    assert_eq!(script.iter().map(ToString::to_string).collect::<Vec<_>>(), ["SELECT 1", "SELECT ';'"]);
    let error = parse_script("select 1;\nselect from from").unwrap_err();
    assert_eq!((error.line, error.column), (2, 13));
}

#[test]
fn changes_macros_and_reshaping() {
    for text in [
        "UPDATE t AS s SET a = a + 1, b = 'x' WHERE s.c > 1",
        "DELETE FROM d.t WHERE a IS NULL",
        "ALTER TABLE t ADD COLUMN IF NOT EXISTS a INT DEFAULT 0",
        "ALTER TABLE t DROP COLUMN IF EXISTS a",
        "ALTER TABLE t RENAME COLUMN a TO b",
        "ALTER TABLE t ALTER COLUMN a TYPE TEXT USING upper(a)",
        "ALTER TABLE t RENAME TO u",
        "CREATE TABLE t (a INT, b TEXT, PRIMARY KEY (a), UNIQUE (a, b))",
        "CREATE OR REPLACE MACRO m(a, b := 1) AS a + b",
        "CREATE MACRO m(t) AS TABLE SELECT * FROM t",
        "DROP MACRO IF EXISTS m",
        "PIVOT t ON a IN (1, 2), b USING sum(x) AS s GROUP BY g ORDER BY 1",
        "UNPIVOT t ON a, b INTO NAME k VALUE v",
        "SELECT * FROM (SUMMARIZE t)",
        "SELECT pivot, update, key FROM summarize",
    ] {
        check(text, "");
    }
}

#[test]
fn access_control() {
    check("create user \"Ann\" in tenant lab", "CREATE USER 'Ann' IN TENANT 'lab'");
    check("REVOKE WRITE ON KEYS 'it''s/' FROM PUBLIC", "");
    check("GRANT SELECT ON DATASET \"study\" TO TENANT 'lab'", "");
    check("ALTER TENANT 'lab' SET \"bytes_stored\" = '2TB', \"requests\" = NULL", "");
    check("SELECT grant, tenant, user FROM quotas", "");
}

#[test]
fn an_extension_keeps_its_text_and_its_places() {
    use genomdb_grammar::ast::{Expiry, Extension};
    let strings = [
        "ERASE SAMPLE 'a', 'b' DRY RUN",
        "ATTACH DATABASE IF NOT EXISTS 's3://lab/cohort' AS cohort (READ_ONLY)",
        "DETACH IF EXISTS cohort",
        "CREATE GROUP IF NOT EXISTS g",
        "DROP GROUP g",
        "ALTER GROUP g ADD USER a, 'B'",
        "ALTER GROUP g DROP USER a",
        "ALTER GROUP g SET claim = 'x', role = NULL",
        "GRANT SELECT ON t TO a UNTIL '2030-01-01'",
        "REVOKE ALL ON DATASET d FROM GROUP g, PUBLIC",
        "SHOW GROUPS",
        "SHOW ENCRYPTION KEYS",
    ];
    for text in strings {
        check(text, "");
        assert!(parse(text).unwrap().extension().is_some(), "{text}");
    }
    assert_eq!(parse("GRANT SELECT ON t TO a").unwrap().extension(), None);
    let script = "SELECT 1; GRANT WRITE ON t TO a, GROUP Lab FOR '7d'";
    let Some(Extension::Grant(grant, groups, Some(Expiry::For(time)))) =
        parse_script(script).unwrap()[1].extension()
    else {
        panic!("not a grant that expires")
    };
    assert_eq!((grant.grantees.len(), &*groups[0].value, time.at.0.text(script)), (1, "lab", "'7d'"));
}

#[test]
fn the_first_word_of_an_unsupported_join_is_no_alias() {
    for text in ["FROM a ASOF LEFT JOIN b ON x >= y", "FROM a CROSS JOIN b POSITIONAL JOIN c"] {
        assert!(parse(text).unwrap_err().message().contains("JOIN is not supported"), "{text}");
    }
    check("SELECT * FROM a AS asof JOIN b ON x >= y", "");
}

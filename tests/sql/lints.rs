//! The examples in the comments of the planner's lints, alone and within each kind of statement.

use std::{path::Path, sync::Arc};

use futures::TryStreamExt as _;
use genomdb_engine::{Context, Principal, Statement, StatementResult};

use crate::sql::{Connection, open};

const TABLES: [&str; 10] = [
    "COPY sheet FROM 'sql/data/samples.csv'",
    "COPY trio FROM 'sql/data/trio.vcf'",
    "COPY genes FROM 'sql/data/gencode.gtf'",
    "COPY peaks FROM 'sql/data/peaks.narrowPeak'",
    "COPY plasmid FROM 'sql/data/plasmid.gff3'",
    "COPY singles FROM 'sql/data/gatk.vcf'",
    "COPY singles FROM 'sql/data/other.vcf'",
    "COPY counts FROM 'sql/data/counts_a.vcf'",
    "COPY counts FROM 'sql/data/counts_as_text.vcf'",
    "CREATE TABLE numbers AS SELECT 7 AS n, 0.5 AS x",
];

/// Statements that compute every value of the query in their braces.
const STATEMENTS: [&str; 6] = [
    "WITH outside AS ({}) FROM outside",
    "CREATE OR REPLACE TEMP TABLE copied AS {}",
    "INSERT INTO numbers (n) SELECT count(*) FROM (SELECT DISTINCT * FROM ({}), range(2))",
    "UPDATE numbers SET n = (SELECT count(*) FROM (SELECT DISTINCT * FROM ({}), range(2)))",
    "DELETE FROM numbers WHERE n < -(SELECT count(*) FROM (SELECT DISTINCT * FROM ({}), range(2)))",
    "SET VARIABLE counted = (SELECT count(*) FROM (SELECT DISTINCT * FROM ({}), range(2)))",
];

/// Runs a statement, and returns the text that each warning of a code underlines.
async fn causes(Connection { node, session }: &Connection, text: &str, code: &str) -> Vec<String> {
    let statement = Statement::parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    let registration = node.queries().begin(Arc::clone(statement.script()), session.principal());
    let query = Arc::clone(registration.query());
    let result = Context::new(node, session, &statement, registration).run().await;
    if let StatementResult::Rows(rows) = result.unwrap_or_else(|error| panic!("{text}: {error}")) {
        let _: Vec<_> = rows.try_collect().await.unwrap();
    }
    let warnings = query.warnings().into_iter().filter(|warning| warning.code.name() == code);
    warnings.map(|warning| warning.span.map_or("", |span| span.text(text)).to_owned()).collect()
}

/// Returns the statements in the comment of a lint, each with the causes of its warnings.
fn examples(source: &str) -> Vec<(&str, Vec<&str>)> {
    let lines = source.lines().filter_map(|line| line.strip_prefix("//! "));
    let lines = lines.skip_while(|line| *line != "```sql").skip(1).take_while(|line| *line != "```");
    let examples = lines.map(|line| {
        let mut parts = line.split(" -- at").map(str::trim);
        (parts.next().unwrap(), parts.collect())
    });
    examples.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_lint_underlines_the_causes_in_its_examples() {
    let directory = tempfile::tempdir().unwrap();
    let node = open(directory.path()).await;
    let connection = Connection { session: node.session(Principal::local()), node };
    for table in TABLES {
        connection.output(table).await.unwrap();
    }
    let (lints, mut wrong) = (Path::new(env!("CARGO_MANIFEST_DIR")).join("../planner/src/lints"), Vec::new());
    for path in std::fs::read_dir(lints).unwrap().map(|entry| entry.unwrap().path()) {
        let (code, source) =
            (path.file_stem().unwrap().to_str().unwrap(), std::fs::read_to_string(&path).unwrap());
        if !source.contains("WarningCode::") {
            continue;
        }
        let examples = examples(&source);
        for is_silent in [false, true] {
            assert!(examples.iter().any(|(_, at)| at.is_empty() == is_silent), "{code} lacks an example");
        }
        let (query, at) = examples.first().unwrap();
        let within = STATEMENTS.map(|statement| (statement.replace("{}", query), at));
        for (text, expected) in examples.iter().map(|(text, at)| ((*text).to_owned(), at)).chain(within) {
            let found = causes(&connection, &text, code).await;
            wrong
                .extend((found != *expected).then(|| format!("{code}: {text}: {found:?}, not {expected:?}")));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

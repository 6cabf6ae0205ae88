//! A Rust program written for this release: it reads syntax trees, and runs loads and a transaction in the `engine` crate.

use std::{error::Error, path::Path, sync::Arc};

use futures::TryStreamExt as _;
use genomdb_engine::{
    Answer, CancelToken, Config, LoadOptions, LoadRequest, NoToken, Node, Observer, Principal, Session,
    Silent, Statement, Token,
    grammar::{self, Limits, ast},
    is_of_records,
    output::{Format, writer},
};

/// Checks the trees of the statements that have no variant or field of their own.
fn read_trees() -> Result<(), Box<dyn Error>> {
    let begin = Statement::parse("START TRANSACTION")?;
    assert_eq!(begin.ast().transaction_control(), Some(ast::TransactionControl::Begin));

    let erase = grammar::parse("erase sample 'a', 'b' dry run")?;
    assert!(matches!(erase.extension(), Some(ast::Extension::Erase(names, true)) if names.len() == 2));
    assert_eq!(erase.to_string(), "erase sample 'a', 'b' dry run");

    let upsert = "INSERT INTO t BY NAME SELECT 1 AS a ON CONFLICT DO NOTHING";
    let (insert, clauses) = grammar::parse_with_clauses(upsert, &Limits::default())?;
    assert!(matches!(insert, ast::Statement::Insert(_)) && clauses.by_name && clauses.on_conflict.is_some());
    assert!(grammar::parse(upsert).is_err());

    let (describe, clauses) = grammar::parse_with_clauses("SHOW CREATE TABLE t", &Limits::default())?;
    assert!(matches!(describe, ast::Statement::Describe(_)) && clauses.shows_definition);
    Ok(())
}

/// Loads a VCF, replaces it, and loads it into another table in a transaction that is rolled back.
pub(crate) async fn run(directory: &Path, vcf: &Path) -> Result<(), Box<dyn Error>> {
    read_trees()?;
    assert!(is_of_records(vcf));
    assert!(matches!(Token::parse("no token"), Err(NoToken)));

    let node = Node::open(&directory.join("data"), &Config::default())?;
    let (observer, cancel): (Arc<dyn Observer>, _) = (Arc::new(Silent), CancelToken::new());
    let request = |table: &str| LoadRequest {
        path: Some(vcf.to_owned()),
        table: table.to_owned(),
        ..LoadRequest::default()
    };
    node.load(&request("cohort"), &observer, &cancel).await?;
    let mut replace = LoadOptions::default();
    replace.replace = true;
    node.load_with((&request("cohort"), replace), None, &observer, &cancel).await?;

    let session = node.session(Principal::local());
    csv(&node, &session, "BEGIN").await?;
    node.load_in(&session, (&request("draft"), LoadOptions::default()), None, &observer, &cancel).await?;
    let counts = "SELECT (SELECT count(*) FROM cohort) AS cohort, (SELECT count(*) FROM draft) AS draft";
    assert_eq!(csv(&node, &session, counts).await?, "cohort,draft\n3,3\n");
    csv(&node, &session, "ROLLBACK").await?;
    assert!(csv(&node, &session, counts).await.is_err());
    node.close().await?;
    Ok(())
}

/// Runs a statement, and returns its rows as CSV; empty for a statement without a result.
async fn csv(node: &Node, session: &Session, text: &str) -> Result<String, Box<dyn Error>> {
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    let Answer::Rows(rows) = node.query(session, &Statement::parse(text)?, &observer).await? else {
        return Ok(String::new());
    };
    let schema = rows.schema();
    let batches: Vec<_> = rows.try_collect().await?;
    let mut bytes = Vec::new();
    let mut output = writer("csv".parse::<Format>()?, schema, &mut bytes)?;
    for batch in &batches {
        output.write(batch)?;
    }
    output.finish()?;
    Ok(String::from_utf8(bytes)?)
}

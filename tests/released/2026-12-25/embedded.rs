//! A Rust program written for this release: it embeds the `engine` crate.

use std::{error::Error, fs, path::Path, sync::Arc};

use futures::TryStreamExt as _;
use genomdb_engine::{
    Answer, CancelToken, Config, LoadRequest, Node, Observer, Principal, Session, Silent, Statement,
    output::{Format, writer},
};

/// Loads a VCF, queries it, exports it into `directory`, and queries the exported file directly.
pub(crate) async fn run(directory: &Path, vcf: &Path) -> Result<(), Box<dyn Error>> {
    let node = Node::open(&directory.join("data"), &Config::default())?;
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    let request =
        LoadRequest { path: Some(vcf.to_owned()), table: "cohort".to_owned(), ..LoadRequest::default() };
    let report = node.load(&request, &observer, &CancelToken::new()).await?;
    assert_eq!((report.records, report.name.as_str()), (3, "input.vcf"));

    let session = node.session(Principal::local());
    let depths = "SELECT sample, sum(format.DP) AS dp FROM cohort_calls GROUP BY sample ORDER BY sample";
    assert_eq!(csv(&node, &session, depths).await?, "sample,dp\nNA12878,50\nNA12891,23\n");

    let exported = directory.join("again.vcf");
    csv(&node, &session, &format!("COPY cohort TO '{}'", exported.display())).await?;
    assert_eq!(fs::read_to_string(&exported)?, fs::read_to_string(vcf)?);

    let count = format!("SELECT count(*) AS n FROM '{}' WHERE chrom = 'chr11'", exported.display());
    assert_eq!(csv(&node, &session, &count).await?, "n\n2\n");
    node.close().await?;
    Ok(())
}

/// Runs a statement, and returns its rows as CSV; empty for a statement without a result.
async fn csv(node: &Node, session: &Session, text: &str) -> Result<String, Box<dyn Error>> {
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    let statement = Statement::parse(text)?;
    let Answer::Rows(rows) = node.query(session, &statement, &observer).await? else {
        return Ok(String::new());
    };
    let schema = rows.schema();
    let batches: Vec<_> = rows.try_collect().await?;
    let mut bytes = Vec::new();
    let mut output = writer(Format::Csv, schema, &mut bytes)?;
    for batch in &batches {
        output.write(batch)?;
    }
    output.finish()?;
    Ok(String::from_utf8(bytes)?)
}

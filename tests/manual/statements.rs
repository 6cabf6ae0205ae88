//! Runs statements of GQL, and compares each result with the page.

use std::sync::Arc;

use futures::TryStreamExt as _;
use genomdb_engine::{
    Config, LoadRequest, Node, Observer, Principal, QueryError, Session, Silent, Statement, StatementResult,
    output::ResultFormat,
};
use tokio::runtime::Runtime;

use super::{directory::PageDirectory, page::Block, shown::shows};

/// The mark before the rows of a statement, in a comment after it.
const MARK: &str = "→";

/// The statements of a page: they share a session, as those of a shell do.
pub(crate) struct Statements<'f> {
    folder: &'f PageDirectory,
    runtime: Runtime,
    open: Option<(Node, Session)>,
}

impl<'f> Statements<'f> {
    pub(crate) fn new(folder: &'f PageDirectory) -> Self {
        Self { folder, runtime: Runtime::new().unwrap(), open: None }
    }

    /// Closes the data directory, so that another process can open it.
    pub(crate) fn close(&mut self) {
        if let Some((node, session)) = self.open.take() {
            drop(session);
            self.runtime.block_on(node.close()).unwrap();
        }
    }

    /// Runs a block, and returns its differences from the page.
    pub(crate) fn run(&mut self, block: &Block) -> Vec<String> {
        let (node, session) = self.open.get_or_insert_with(|| open(self.folder, &self.runtime));
        let script = match Statement::parse_script(&block.text) {
            Ok(script) => script,
            // A page may show the message for a text that is no GQL.
            Err(error) => {
                let is_shown = block.shown.as_ref().is_some_and(|shown| shows(shown, &error.render()));
                return if is_shown {
                    Vec::new()
                } else {
                    vec![format!("{}: {}", block.line, error.render())]
                };
            }
        };
        let mut wrong = Vec::new();
        let mut last = String::new();
        for statement in &script {
            let (line, said) = said_behind(statement, block);
            let told = self.runtime.block_on(answer(node, session, statement));
            let text = statement.span().text(&block.text);
            let mistake = match (&told, said.and_then(|said| said.strip_prefix("error:"))) {
                (Ok(_), Some(_)) => Some("is not refused".to_owned()),
                (Err(error), Some(refusal)) if shows(&format!("…{refusal}…"), error) => None,
                (Err(error), _) => Some(error.clone()),
                (Ok(printed), None) => said
                    .filter(|said| !shows(said, &rows(printed)))
                    .map(|said| format!("shown is `{said}`, it gives\n{printed}")),
            };
            wrong.extend(mistake.map(|mistake| format!("{line}: {text}\n{mistake}")));
            last = told.unwrap_or_default();
        }
        if let Some(shown) = block.shown.as_ref().filter(|shown| !shows(shown, &last)) {
            wrong.push(format!("{}: shown is\n{shown}\nit gives\n{last}", block.line));
        }
        wrong
    }
}

/// Opens the data directory of a page, and loads the example into `reads` unless the table exists.
fn open(folder: &PageDirectory, runtime: &Runtime) -> (Node, Session) {
    let node = Node::open(&folder.data(), &Config::default()).unwrap();
    let session = node.session(Principal::local());
    // No query of the manual has a warning, unless its page shows that.
    session.set("query.warnings", "error").unwrap();
    let reads = Statement::parse("DESCRIBE reads").unwrap();
    if runtime.block_on(answer(&node, &session, &reads)).is_err() {
        let path = Some(folder.path().join("NA12878.bam"));
        let request = LoadRequest { path, table: "reads".to_owned(), ..LoadRequest::default() };
        let cancel = genomdb_engine::CancelToken::new();
        runtime.block_on(node.load(&request, &observer(), &cancel)).unwrap();
    }
    (node, session)
}

fn observer() -> Arc<dyn Observer> {
    Arc::new(Silent)
}

/// Returns the output of a statement, or its error.
async fn answer(node: &Node, session: &Session, statement: &Statement) -> Result<String, String> {
    // The message comes without the line of the text, which holds the expected result.
    let said = |error: QueryError| format!("{error}; {}", error.hint().unwrap_or_default());
    match node.query(session, statement, &observer()).await.map_err(said)? {
        StatementResult::Done(message) => Ok(message),
        StatementResult::Rows(stream) => {
            let mut printed = Vec::new();
            let mut table = ResultFormat::Table.writer(stream.schema(), &mut printed).unwrap();
            let batches: Vec<_> = stream.try_collect().await.map_err(|error| error.to_string())?;
            batches.iter().for_each(|batch| table.write(batch).unwrap());
            table.finish().unwrap();
            Ok(String::from_utf8(printed).unwrap())
        }
    }
}

/// Returns the rows of a printed table, without the names of its columns and the number of rows; `; ` between
/// them.
fn rows(printed: &str) -> String {
    let lines: Vec<_> = printed.lines().skip_while(|line| !line.starts_with('─')).collect();
    match lines.as_slice() {
        [_, rows @ .., _] => rows.join("; "),
        _ => printed.to_owned(),
    }
}

/// Returns the line of the page on which a statement ends, and the expected rows in the comment there.
fn said_behind<'b>(statement: &Statement, block: &'b Block) -> (usize, Option<&'b str>) {
    let end = statement.span().range().end;
    let (before, behind) = block.text.split_at(end);
    let comment =
        behind.lines().next().and_then(|rest| rest.trim_start_matches(';').trim().strip_prefix("--"));
    let said = comment.and_then(|comment| comment.trim().strip_prefix(MARK)).map(str::trim);
    (block.line + before.matches('\n').count(), said)
}

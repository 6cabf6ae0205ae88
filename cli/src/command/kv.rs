//! `genomdb kv`: the key-value store.

use std::{
    io::{self, Read as _, Write as _},
    process::ExitCode,
};

use genomdb_engine::kv::{
    Condition, End, KeyValues, KvError, OperationResult, Outcome, ScanLimit, Span, Timestamp, Transaction,
    WriteBatch,
};
use genomdb_server::cluster::{StorageError, key_text};

use crate::{
    args::kv::{Action, Kv, Put, Scan},
    exit,
};

/// The most entries of a page.
const PAGE_ENTRIES: usize = 1_000;
/// The bytes at which a page ends; the entry that reaches them is its last.
const PAGE_BYTES: usize = 4 << 20;

/// The failure of a command.
#[derive(Debug, thiserror::Error)]
enum CommandError {
    #[error(transparent)]
    Kv(#[from] KvError),
    #[error(transparent)]
    Key(#[from] key_text::BadKey),
    #[error("cannot read the value, or write the result")]
    Io(#[from] io::Error),
    #[error("unexpected response from the store")]
    UnexpectedResponse,
}

impl CommandError {
    fn report(&self) -> ExitCode {
        let code = match self {
            Self::Key(_) | Self::Kv(KvError::KeyLength { .. }) => exit::USAGE,
            Self::Kv(KvError::Storage(StorageError::Unavailable { .. })) => exit::UNREACHABLE,
            Self::Kv(KvError::Storage(error)) if error.is_unreachable() => exit::UNREACHABLE,
            _ => exit::FAILED,
        };
        exit::fail(code, self)
    }
}

/// The outcome of a command.
enum CommandOutcome {
    Done,
    /// No such value, or a condition that does not hold.
    Nothing,
}

/// Runs `genomdb kv`.
pub fn run(arguments: &Kv) -> ExitCode {
    let (runtime, node) = match super::open(&arguments.data) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    if let (Action::Get(_) | Action::Scan(_) | Action::Deque(_), Err(absent)) =
        (&arguments.action, node.storage().expect_directory())
    {
        return exit::fail(exit::UNREACHABLE, &absent);
    }
    let kv = KeyValues::in_database(node.database().clone());
    let done = runtime.block_on(act(&kv, &arguments.action));
    let closed = runtime.block_on(node.close());
    match (done, closed) {
        (Err(error), _) => error.report(),
        (Ok(_), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(CommandOutcome::Done), Ok(())) => ExitCode::from(exit::DONE),
        (Ok(CommandOutcome::Nothing), Ok(())) => ExitCode::from(exit::FAILED),
    }
}

async fn act(kv: &KeyValues, action: &Action) -> Result<CommandOutcome, CommandError> {
    let mut batch = WriteBatch::new();
    match action {
        Action::Get(options) => {
            let value = kv.get(&key_text::parse(&options.key)?).await?;
            return write(value.as_deref());
        }
        Action::Put(options) => return put(kv, options).await,
        Action::Delete(options) => {
            batch.delete(stored(kv, &options.key)?);
        }
        Action::Scan(options) => return scan(kv, options).await,
        Action::Add(options) => {
            batch.add(stored(kv, &options.key)?, options.delta);
        }
        Action::Push(options) => {
            let end = if options.front { End::Front } else { End::Back };
            batch.push(stored(kv, &options.key)?, end, value(options.value.as_deref())?);
        }
        Action::Pop(options) => {
            let end = if options.back { End::Back } else { End::Front };
            batch.pop(stored(kv, &options.key)?, end);
        }
        Action::Deque(options) => return deque(kv, &key_text::parse(&options.key)?).await,
    }
    let transaction = Transaction { conditions: Vec::new(), batch };
    let (_, mut results) = kv.change(transaction, None).await?;
    match results.pop() {
        None => {}
        Some(OperationResult::Counter(value)) => println!("{value}"),
        Some(OperationResult::Length(length)) => println!("{length}"),
        Some(OperationResult::Element(element)) => return write(element.as_deref()),
    }
    Ok(CommandOutcome::Done)
}

/// Returns the key of the store for a typed one.
fn stored(kv: &KeyValues, key: &str) -> Result<genomdb_server::cluster::Key, CommandError> {
    Ok(kv.key(&key_text::parse(key)?)?)
}

/// Returns the typed value, or reads one from standard input.
fn value(typed: Option<&str>) -> io::Result<Vec<u8>> {
    match typed {
        Some(typed) => Ok(typed.as_bytes().to_vec()),
        None => {
            let mut bytes = Vec::new();
            io::stdin().lock().read_to_end(&mut bytes)?;
            Ok(bytes)
        }
    }
}

fn write(value: Option<&[u8]>) -> Result<CommandOutcome, CommandError> {
    let Some(value) = value else { return Ok(CommandOutcome::Nothing) };
    let mut out = io::stdout().lock();
    out.write_all(value)?;
    out.flush()?;
    Ok(CommandOutcome::Done)
}

async fn put(kv: &KeyValues, options: &Put) -> Result<CommandOutcome, CommandError> {
    let key = stored(kv, &options.key)?;
    let conditions = match options.if_absent {
        true => vec![Condition::Absent(key.clone())],
        false => Vec::new(),
    };
    let mut batch = WriteBatch::new();
    let value = value(options.value.as_deref())?;
    match options.ttl {
        Some(seconds) => {
            let until = kv.now().0.saturating_add(seconds.saturating_mul(1000));
            batch.put_until(key, value, Timestamp(until))
        }
        None => batch.put(key, value),
    };
    match kv.change(Transaction { conditions, batch }, None).await? {
        (Outcome::Committed, _) => Ok(CommandOutcome::Done),
        (Outcome::ConditionFailed { .. }, _) => Ok(CommandOutcome::Nothing),
    }
}

async fn scan(kv: &KeyValues, options: &Scan) -> Result<CommandOutcome, CommandError> {
    let span = Span::Prefix(key_text::parse(&options.prefix)?.to_vec());
    let mut left = options.limit.unwrap_or(usize::MAX);
    let mut after: Option<Vec<u8>> = None;
    let mut out = io::stdout().lock();
    while left > 0 {
        let limit = ScanLimit { entries: left.min(PAGE_ENTRIES), bytes: PAGE_BYTES };
        let page = kv.scan(&span, after.as_deref(), limit).await?;
        for (key, value) in &page.entries {
            let key = key_text::write(key);
            match options.keys_only {
                true => writeln!(out, "{key}")?,
                false => writeln!(out, "{key}\t{}", key_text::write(value))?,
            }
        }
        left -= page.entries.len().min(left);
        match page.next {
            Some(next) => after = Some(next),
            None => break,
        }
    }
    out.flush()?;
    Ok(CommandOutcome::Done)
}

async fn deque(kv: &KeyValues, key: &[u8]) -> Result<CommandOutcome, CommandError> {
    let mut from = 0;
    let mut out = io::stdout().lock();
    loop {
        let limit = ScanLimit { entries: PAGE_ENTRIES, bytes: PAGE_BYTES };
        let (length, elements) = kv.deque(key, from, limit).await?;
        for element in &elements {
            writeln!(out, "{}", key_text::write(element))?;
        }
        from += elements.len() as u64;
        if from >= length {
            break;
        }
        if elements.is_empty() {
            return Err(CommandError::UnexpectedResponse);
        }
    }
    out.flush()?;
    Ok(CommandOutcome::Done)
}

//! The command line of `genomdb kv`.

use clap::{Args, Subcommand};

use super::Data;

/// `genomdb kv`.
#[derive(Args, Debug)]
pub struct Kv {
    /// The command to run.
    #[command(subcommand)]
    pub action: Action,
    /// The data directory.
    #[command(flatten)]
    pub data: Data,
}

/// The commands of `genomdb kv`. Keys are typed as they are shown: printable bytes as they are, others as
/// `\x1F`.
#[derive(Debug, Subcommand)]
pub enum Action {
    /// Writes the value of a key to standard output; exits with code 1 if the key has none.
    Get(Key),
    /// Stores a value under a key.
    Put(Put),
    /// Removes a key, its value and its deque.
    Delete(Key),
    /// Lists keys and values in order, one key per line.
    Scan(Scan),
    /// Adds a number to a counter, and prints the sum.
    Add(Add),
    /// Adds an element at an end of a deque, and prints the length of the deque.
    Push(Push),
    /// Removes an element from a deque and writes it to standard output; exits with code 1 if there is none.
    Pop(Pop),
    /// Lists the elements of a deque from front to back, one per line, without removing them.
    Deque(Key),
}

/// A command about one key.
#[derive(Args, Debug)]
pub struct Key {
    /// The key.
    pub key: String,
}

/// `genomdb kv put`.
#[derive(Args, Debug)]
pub struct Put {
    /// The key.
    pub key: String,
    /// The value; read from standard input if omitted.
    pub value: Option<String>,
    /// Time until the value expires, in seconds.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    pub ttl: Option<u64>,
    /// Store the value only if the key has none; exit with code 1 otherwise.
    #[arg(long)]
    pub if_absent: bool,
}

/// `genomdb kv scan`.
#[derive(Args, Debug)]
pub struct Scan {
    /// The prefix of the keys to list; all keys by default.
    #[arg(default_value = "")]
    pub prefix: String,
    /// Maximum number of keys to list.
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
    /// List the keys without their values.
    #[arg(long)]
    pub keys_only: bool,
}

/// `genomdb kv add`.
#[derive(Args, Debug)]
pub struct Add {
    /// The key.
    pub key: String,
    /// The number to add.
    #[arg(allow_negative_numbers = true)]
    pub delta: i64,
}

/// `genomdb kv push`.
#[derive(Args, Debug)]
pub struct Push {
    /// The key.
    pub key: String,
    /// The element; read from standard input if omitted.
    pub value: Option<String>,
    /// Add the element at the front instead of the back.
    #[arg(long)]
    pub front: bool,
}

/// `genomdb kv pop`.
#[derive(Args, Debug)]
pub struct Pop {
    /// The key.
    pub key: String,
    /// Take the element from the back instead of the front.
    #[arg(long)]
    pub back: bool,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb kv put config/owner me
  genomdb kv get config/owner
  genomdb kv put lock mine --ttl 60 --if-absent && echo mine
  genomdb kv scan config/
  genomdb kv add visits 1
  genomdb kv push jobs 'first job' && genomdb kv pop jobs
  genomdb kv get config/owner --connect 127.0.0.1:7400

Exit codes: 0 done, 1 there is no such value, or a condition does not hold, 2 wrong usage, 3 the directory cannot
be opened or the cluster does not respond.";

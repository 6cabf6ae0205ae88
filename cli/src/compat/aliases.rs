//! The released names of renamed items.

use std::sync::Arc;

use genomdb_engine::Session;

pub use crate::connection::{ConnectionTarget as Place, ConnectionTargetError as PlaceError};
use crate::{
    args::StatementArgs,
    connection::{
        Connection, ConnectionArgs, ConnectionTarget, ConnectionTargetError, Embedded, Failure, QueryRequest,
        Running, Settings,
    },
    script::{self, Context},
};

/// The former name of [`StatementArgs`].
#[deprecated(note = "renamed to `StatementArgs`")]
pub type Asking = StatementArgs;

/// The former name of [`QueryRequest`].
#[deprecated(note = "renamed to `QueryRequest`")]
pub type Question = QueryRequest;

/// The former name of [`ConnectionArgs`].
#[deprecated(note = "renamed to `ConnectionArgs`")]
pub type Reach = ConnectionArgs;

/// The former name of [`script::requests`].
#[deprecated(note = "renamed to `requests`")]
pub fn questions(text: &str, context: &Context) -> Result<Vec<QueryRequest>, Failure> {
    script::requests(text, context)
}

impl ConnectionArgs {
    /// The former name of [`Self::target`].
    #[deprecated(note = "renamed to `target`")]
    pub fn place(&self, settings: &Settings) -> Result<ConnectionTarget, ConnectionTargetError> {
        self.target(settings)
    }
}

impl Connection {
    /// The former name of [`Self::execute`].
    #[deprecated(note = "renamed to `execute`")]
    pub fn ask(&self, request: QueryRequest) -> Running {
        self.execute(request)
    }
}

impl Embedded {
    /// The former name of [`Self::execute_in`].
    #[deprecated(note = "renamed to `execute_in`")]
    pub fn ask_in(&self, session: Arc<Session>, request: QueryRequest) -> Running {
        self.execute_in(session, request)
    }
}

impl Running {
    /// The former name of [`Self::warning_messages`].
    #[deprecated(note = "renamed to `warning_messages`")]
    pub fn warning_texts(&self) -> Vec<String> {
        self.warning_messages()
    }
}

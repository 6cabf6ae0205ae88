//! `\put`, `\get`, `\delete` and `\scan`.

use genomdb_engine::{
    grammar::ast::Expr,
    kv::{KvError, Transaction},
};

use super::{Shell, Stop};
use crate::{
    connection::{Connection, Failure},
    printer::RunError,
    shell::meta::KeyCommand,
};

/// A value as text; one that is not UTF-8 is hexadecimal, as in psql.
const VALUE: &str = r"coalesce(value, '\x' || encode(value_bytes, 'hex')) AS value";

impl Shell<'_> {
    pub(super) fn run_key_command(&mut self, command: KeyCommand) -> Result<(), Stop> {
        match command {
            KeyCommand::Scan(prefix) => self.run_own(&format!(
                "SELECT key, {VALUE} FROM system.keys WHERE starts_with(key, {}) ORDER BY key_bytes",
                Expr::string(prefix)
            )),
            KeyCommand::Get(key) => {
                let value = self.wait_for(get(&self.connection, key.as_bytes()))?;
                if self.printer.print_plain(
                    &value.ok_or_else(|| Failure::new(format_args!("there is no key `{key}`")))?,
                )? {
                    return Ok(());
                }
                self.run_own(&format!("SELECT {VALUE} FROM system.keys WHERE key = {}", Expr::string(key)))
            }
            KeyCommand::Change(..) if self.connection.in_transaction() => Err(Failure::new(
                "keys are no part of a transaction; change them before BEGIN or after COMMIT",
            )
            .into()),
            KeyCommand::Change(key, value) => {
                let report = if value.is_some() { "PUT" } else { "DELETE" };
                self.wait_for(change(&self.connection, key.as_bytes(), value.map(String::into_bytes)))?;
                Ok(self.printer.print_status(report)?)
            }
        }
    }

    /// Runs a request to its end; Ctrl-C drops it.
    pub(super) fn wait_for<T>(
        &self,
        request: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, RunError> {
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                _ = tokio::signal::ctrl_c() => Err(RunError::Interrupted),
                done = request => Ok(done?),
            }
        })
    }
}

async fn get(connection: &Connection, key: &[u8]) -> Result<Option<Vec<u8>>, Failure> {
    let value = match connection {
        Connection::Embedded(own) => {
            own.node().key_values(own.session().principal()).get(key).await.map_err(failed)
        }
        Connection::Remote(remote) => {
            remote.client().key_values().get(key).await.map_err(|error| Failure::of_server(&error, "", 0))
        }
    };
    Ok(value?.map(Vec::from))
}

async fn change(connection: &Connection, key: &[u8], value: Option<Vec<u8>>) -> Result<(), Failure> {
    match connection {
        Connection::Embedded(own) => {
            let (keys, mut writes) =
                (own.node().key_values(own.session().principal()), Transaction::default());
            match (keys.key(key).map_err(failed)?, value) {
                (key, Some(value)) => writes.batch.put(key, value),
                (key, None) => writes.batch.delete(key),
            };
            keys.change(writes, None).await.map(drop).map_err(failed)
        }
        Connection::Remote(remote) => {
            let changed = match (remote.client().key_values(), value) {
                (keys, Some(value)) => keys.put(key, value, None, false).await.map(drop),
                (keys, None) => keys.delete(key).await,
            };
            changed.map_err(|error| Failure::of_server(&error, "", 0))
        }
    }
}

fn failed(error: KvError) -> Failure {
    match error {
        KvError::Storage(error) => Failure::of_statement(&error.into()),
        other => Failure::new(other),
    }
}

//! Sends one query to a server, and prints how many rows each batch of the result has:
//! `cargo run -p genomdb-client --example query -- http://127.0.0.1:7480 'SELECT * FROM reads'`

#![allow(clippy::print_stdout, reason = "an example talks")]

use futures_util::TryStreamExt as _;
use genomdb_client::{Client, Config, Error, Request, StatementResult};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let mut arguments = std::env::args().skip(1);
    let (Some(address), Some(statement)) = (arguments.next(), arguments.next()) else {
        println!("usage: query ADDRESS STATEMENT");
        return Ok(());
    };
    let client = Client::new(&Config::new(address))?;
    match client.query(&Request::new(statement)).await? {
        StatementResult::Done(message) => println!("{message}"),
        StatementResult::Rows(mut rows) => {
            while let Some(batch) = rows.try_next().await? {
                println!("{} rows", batch.num_rows());
            }
            println!("{:?}", rows.totals());
        }
    }
    Ok(())
}

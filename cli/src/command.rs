//! The commands, one file each.

pub mod backup;
pub mod cluster;
pub(crate) mod encrypt;
pub mod export;
pub mod kv;
pub mod load;
pub(crate) mod login;
pub(crate) mod publication;
pub mod query;
pub mod serve;
pub(crate) mod session;
pub mod token;
pub mod view;

use std::{path::Path, process::ExitCode};

use genomdb_engine::{Config, Node};
use genomdb_server::cluster::{ClusterTls, StorageError};
use tokio::runtime::Runtime;

use crate::{
    args::{Data, encryption::add_keys},
    exit,
};

/// Builds the runtime, and opens the data directory or connects to the cluster.
///
/// # Errors
///
/// With the exit code, when the system refuses threads or the directory cannot be opened; the reason has been
/// printed.
pub fn open(data: &Data) -> Result<(Runtime, Node), ExitCode> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(exit::failing(exit::FAILED))?;
    let entered = runtime.enter();
    let mut config = Config::default();
    add_keys(&mut config.storage).map_err(exit::failing(exit::UNREACHABLE))?;
    let addresses = present(&data.connect);
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let is_implied =
        data.data.as_os_str() == variable("GENOMDB_DATA").unwrap_or_else(|| "./genomdb-data".into());
    if addresses.is_empty() && is_implied && variable("GENOMDB_HOST").is_some() {
        eprintln!(
            "warning: this command uses the data directory {}, not the server of GENOMDB_HOST",
            data.data.display()
        );
    }
    let node = match addresses.is_empty() {
        true => Node::share(&data.data, &config),
        false => {
            let tls = cluster_tls(data.cluster_tls.as_deref()).map_err(exit::failing(exit::USAGE))?;
            Node::connect_with(&addresses, &config, tls)
        }
    };
    let node = node.map_err(exit::failing(exit::UNREACHABLE))?;
    // Later arguments may be values or secrets.
    let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    let words = words
        .take_while(|word| !word.starts_with('-') && !word.contains("://") && !word.starts_with("gdb_"))
        .take(3);
    node.audit_command(format!("genomdb {}", Vec::from_iter(words).join(" ")));
    drop(entered);
    Ok((runtime, node))
}

/// Reads the certificates of `--cluster-tls`, unless it is absent or empty.
pub(crate) fn cluster_tls(directory: Option<&Path>) -> Result<Option<ClusterTls>, StorageError> {
    directory.filter(|directory| !directory.as_os_str().is_empty()).map(ClusterTls::load).transpose()
}

/// Returns the addresses that are not empty, as those of an empty environment variable are.
fn present(addresses: &[String]) -> Vec<String> {
    addresses.iter().map(|address| address.trim().to_owned()).filter(|address| !address.is_empty()).collect()
}

//! The location of the data: flags win over the environment, and the environment over the file of settings.

use std::path::{Path, PathBuf};

use clap::Args;
use genomdb_client::{Config, Token};
use genomdb_formats::text::decode;
use genomdb_server::cluster::{ClusterTls, StorageError};

use crate::{args::node_address, command::cluster_tls};

/// The data directory if no location is given.
const DEFAULT_DIRECTORY: &str = "./genomdb-data";

/// The location of the data, as given by flags.
#[derive(Args, Clone, Debug, Default)]
pub struct ConnectionArgs {
    /// The data directory; created by the first load. [env: GENOMDB_DATA] [default: ./genomdb-data]
    #[arg(long, value_name = "DIR", group = "target")]
    pub data: Option<PathBuf>,
    /// Addresses of one or more nodes of a cluster, to use instead of a data directory. [env:
    /// GENOMDB_CONNECT]
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', value_parser = node_address, group = "target")]
    pub connect: Vec<String>,
    /// Directory with the certificate that the nodes require; `genomdb cluster certs` creates it. [env:
    /// GENOMDB_CLUSTER_TLS]
    #[arg(long, value_name = "DIR")]
    pub cluster_tls: Option<PathBuf>,
    /// HTTP address of a server, such as http://127.0.0.1:7480, to use instead of a data directory. [env:
    /// GENOMDB_HOST]
    #[arg(long, value_name = "URL", group = "target")]
    pub host: Option<String>,
    /// PEM file with the certificates to trust for https, instead of those of the machine. [env:
    /// GENOMDB_CA_FILE]
    #[arg(long, value_name = "FILE")]
    pub ca_file: Option<PathBuf>,
    /// Token for the server. Other users of the machine can see it in the list of processes; use a file or
    /// the environment to hide it. [env: GENOMDB_TOKEN]
    #[arg(long, value_name = "TOKEN", conflicts_with = "token_file")]
    pub token: Option<String>,
    /// A file with the token. [env: GENOMDB_TOKEN_FILE]
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
}

/// The location of the data, as the file of settings gives it.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// As `--data`.
    pub data: Option<PathBuf>,
    /// As `--connect`.
    pub connect: Vec<String>,
    /// As `--host`.
    pub host: Option<String>,
    /// As `--ca-file`.
    pub ca_file: Option<PathBuf>,
    /// As `--token-file`.
    pub token_file: Option<PathBuf>,
}

/// The location of the data.
#[derive(Clone, Debug)]
pub enum ConnectionTarget {
    /// In a directory.
    Folder(PathBuf),
    /// In a cluster, of which some nodes are named.
    Cluster(Vec<String>),
    /// In a cluster whose nodes require a certificate.
    ClusterWithTls(Vec<String>, ClusterTls),
    /// On a server.
    Server(Config),
}

/// The target cannot be used as it was given.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionTargetError {
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] StorageError),
    /// The file with the token cannot be read.
    #[error("cannot read the token from {}", path.display())]
    Token {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: std::io::Error,
    },
}

impl ConnectionArgs {
    /// Returns the location of the data.
    ///
    /// # Errors
    ///
    /// If the file with the token, or a certificate, cannot be read.
    pub fn target(&self, settings: &Settings) -> Result<ConnectionTarget, ConnectionTargetError> {
        self.target_in(settings, &|name| std::env::var(name).ok())
    }

    fn target_in(
        &self,
        settings: &Settings,
        environment: &dyn Fn(&str) -> Option<String>,
    ) -> Result<ConnectionTarget, ConnectionTargetError> {
        // An empty variable is as good as none.
        let variable = |name: &str| environment(name).filter(|value| !value.trim().is_empty());
        let environment = Self {
            data: variable("GENOMDB_DATA").map(PathBuf::from),
            connect: variable("GENOMDB_CONNECT")
                .iter()
                .flat_map(|text| text.split(','))
                .map(str::to_owned)
                .collect(),
            cluster_tls: variable("GENOMDB_CLUSTER_TLS").map(PathBuf::from),
            host: variable("GENOMDB_HOST"),
            ca_file: variable("GENOMDB_CA_FILE").map(PathBuf::from),
            token: variable("GENOMDB_TOKEN"),
            token_file: variable("GENOMDB_TOKEN_FILE").map(PathBuf::from),
        };
        let file = Self {
            data: settings.data.clone(),
            connect: settings.connect.clone(),
            host: settings.host.clone(),
            ca_file: settings.ca_file.clone(),
            token: None,
            cluster_tls: None,
            token_file: settings.token_file.clone(),
        };
        let sources = [self, &environment, &file];
        for source in sources {
            if let Some(host) = &source.host {
                let mut config = Config::new(host);
                config.ca_file = sources.iter().find_map(|source| source.ca_file.clone());
                config.token = sources.iter().find_map(|source| source.token()).transpose()?;
                return Ok(ConnectionTarget::Server(config));
            }
            let nodes = source.connect.iter().map(|node| node.trim().to_owned());
            let nodes: Vec<_> = nodes.filter(|node| !node.is_empty()).collect();
            if !nodes.is_empty() {
                return Ok(
                    match cluster_tls(sources.iter().find_map(|source| source.cluster_tls.as_deref()))? {
                        Some(tls) => ConnectionTarget::ClusterWithTls(nodes, tls),
                        None => ConnectionTarget::Cluster(nodes),
                    },
                );
            }
            if let Some(directory) = &source.data {
                return Ok(ConnectionTarget::Folder(directory.clone()));
            }
        }
        Ok(ConnectionTarget::Folder(PathBuf::from(DEFAULT_DIRECTORY)))
    }

    fn token(&self) -> Option<Result<Token, ConnectionTargetError>> {
        let read = |path: &Path| {
            read_token(path).map_err(|source| ConnectionTargetError::Token { path: path.to_owned(), source })
        };
        match (&self.token, &self.token_file) {
            (Some(token), _) => Some(Ok(Token::new(token))),
            (None, Some(path)) => Some(read(path)),
            (None, None) => None,
        }
    }
}

fn read_token(path: &Path) -> std::io::Result<Token> {
    Ok(Token::new(&decode(&std::fs::read(path)?)?))
}

impl std::fmt::Display for ConnectionTarget {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Folder(directory) => write!(formatter, "the data directory {}", directory.display()),
            Self::Cluster(nodes) | Self::ClusterWithTls(nodes, _) => {
                write!(formatter, "the cluster of {}", nodes.join(", "))
            }
            Self::Server(config) => write!(formatter, "the server {}", config.address),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(flags: &ConnectionArgs, settings: &Settings, environment: &[(&str, &str)]) -> String {
        let variable = |name: &str| {
            environment.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        };
        flags.target_in(settings, &variable).unwrap().to_string()
    }

    #[test]
    fn flags_win_over_the_environment_and_that_over_the_file() {
        let none = ConnectionArgs::default();
        let file = Settings { host: Some("http://file".to_owned()), ..Settings::default() };
        assert_eq!(target(&none, &Settings::default(), &[]), "the data directory ./genomdb-data");
        assert_eq!(target(&none, &file, &[]), "the server http://file");
        assert_eq!(target(&none, &file, &[("GENOMDB_DATA", "d")]), "the data directory d");
        let both = [("GENOMDB_HOST", "http://variable"), ("GENOMDB_DATA", "d"), ("GENOMDB_CONNECT", " ")];
        assert_eq!(target(&none, &file, &both), "the server http://variable");
        let directory = ConnectionArgs { data: Some("flag".into()), ..ConnectionArgs::default() };
        assert_eq!(target(&directory, &file, &both), "the data directory flag");
        assert_eq!(target(&none, &file, &[("GENOMDB_CONNECT", "a:1, b:2,")]), "the cluster of a:1, b:2");
    }

    #[test]
    fn a_token_comes_from_the_first_source_that_has_one() {
        let token = |flags: &ConnectionArgs, environment: &[(&str, &str)]| {
            let variable = |name: &str| {
                environment.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
            };
            match flags.target_in(&Settings::default(), &variable) {
                Ok(ConnectionTarget::Server(config)) => config.token,
                other => panic!("{other:?}"),
            }
        };
        let flags = ConnectionArgs { host: Some("h".to_owned()), ..ConnectionArgs::default() };
        assert_eq!(token(&flags, &[]), None);
        assert_eq!(token(&flags, &[("GENOMDB_TOKEN", "secret\n")]), Some(Token::new("secret")));
        let named = ConnectionArgs { token: Some("flag".to_owned()), ..flags.clone() };
        assert_eq!(token(&named, &[("GENOMDB_TOKEN", "secret")]), Some(Token::new("flag")));
        let missing = ConnectionArgs { token_file: Some("/no/such/file".into()), ..flags };
        assert!(missing.target_in(&Settings::default(), &|_| None).is_err());
    }
}

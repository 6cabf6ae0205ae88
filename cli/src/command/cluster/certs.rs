//! `genomdb cluster certs`: the certificates for mutual TLS between nodes.

use std::{
    fs::{self, DirBuilder},
    io::{self, Write as _},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process::ExitCode,
};

use chrono::{Datelike as _, Days, Utc};
use genomdb_server::cluster::ClusterTls;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};

use super::Output;
use crate::{args::cluster::Certs, exit};

/// The private key of the authority, which stays with the operator.
const AUTHORITY_KEY_FILE: &str = "ca-key.pem";
const AUTHORITY_DAYS: u64 = 7305;

#[derive(Debug, thiserror::Error)]
enum CertsError {
    #[error("cannot use `{}`", .0.display())]
    File(PathBuf, #[source] io::Error),
    #[error("`{0}` cannot be the name of a directory")]
    Name(String),
    #[error("`{}` has only one of ca.pem and {AUTHORITY_KEY_FILE}; give the directory in which they were created", .0.display())]
    HalfAuthority(PathBuf),
    #[error("cannot create a certificate")]
    Certificate(#[from] rcgen::Error),
}

pub(super) fn run(options: &Certs, output: Output) -> ExitCode {
    if let Err(error) = create(options) {
        return exit::fail(
            if matches!(error, CertsError::Name(_)) { exit::USAGE } else { exit::FAILED },
            &error,
        );
    }
    let directories: Vec<_> =
        options.names.iter().map(|name| format!("`{}`", options.out.join(name).display())).collect();
    output.done(&format!(
        "wrote {}, valid for {} days; give each to --cluster-tls on its machine, and keep `{}` off the nodes",
        directories.join(", "),
        options.days,
        options.out.join(AUTHORITY_KEY_FILE).display(),
    ));
    ExitCode::from(exit::DONE)
}

fn create(Certs { out, names, days }: &Certs) -> Result<(), CertsError> {
    if let Some(name) =
        names.iter().find(|name| Path::new(name).file_name().is_none_or(|plain| plain != name.as_str()))
    {
        return Err(CertsError::Name(name.clone()));
    }
    let (certificate, key) =
        match (read(&out.join(ClusterTls::AUTHORITY_FILE))?, read(&out.join(AUTHORITY_KEY_FILE))?) {
            (Some(certificate), Some(key)) => (certificate, KeyPair::from_pem(&key)?),
            (None, None) => {
                let key = KeyPair::generate()?;
                let certificate = authority(&key)?.self_signed(&key)?.pem();
                write(out, AUTHORITY_KEY_FILE, &key.serialize_pem())?;
                write(out, ClusterTls::AUTHORITY_FILE, &certificate)?;
                (certificate, key)
            }
            _ => return Err(CertsError::HalfAuthority(out.clone())),
        };
    let issuer = Issuer::new(authority(&key)?, key);
    for name in names {
        let (mut own, key, directory) =
            (parameters(name, u64::from(*days))?, KeyPair::generate()?, out.join(name));
        own.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        write(&directory, ClusterTls::AUTHORITY_FILE, &certificate)?;
        write(&directory, ClusterTls::KEY_FILE, &key.serialize_pem())?;
        write(&directory, ClusterTls::CERTIFICATE_FILE, &own.signed_by(&key, &issuer)?.pem())?;
    }
    Ok(())
}

/// An authority is named after its key, so that a certificate of another one is refused as unknown, not as forged.
fn authority(key: &KeyPair) -> Result<CertificateParams, rcgen::Error> {
    let id = key.public_key_raw().iter().fold(0_u32, |id, byte| id << 8 | u32::from(*byte));
    let mut authority = parameters(&format!("GenomDB cluster authority {id:08x}"), AUTHORITY_DAYS)?;
    authority.subject_alt_names.clear();
    authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    authority.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    Ok(authority)
}

fn parameters(name: &str, days: u64) -> Result<CertificateParams, rcgen::Error> {
    let mut parameters = CertificateParams::new([ClusterTls::NAME.to_owned()])?;
    parameters.distinguished_name.push(DnType::CommonName, name);
    // The clocks of the nodes may be behind.
    let today = Utc::now().date_naive();
    [parameters.not_before, parameters.not_after] = [today - Days::new(1), today + Days::new(days + 1)]
        .map(|day| rcgen::date_time_ymd(day.year(), day.month() as u8, day.day() as u8));
    Ok(parameters)
}

fn read(path: &Path) -> Result<Option<String>, CertsError> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(|error| CertsError::File(path.to_owned(), error)),
    }
}

/// Replaces a file at once; only its owner may read it.
fn write(directory: &Path, name: &str, text: &str) -> Result<(), CertsError> {
    let path = directory.join(name);
    let written = || {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        let mut file = tempfile::NamedTempFile::new_in(directory)?;
        file.write_all(text.as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(&path).map(drop).map_err(|error| error.error)
    };
    written().map_err(|error| CertsError::File(path.clone(), error))
}

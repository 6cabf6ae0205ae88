//! A Debian package: an `ar` archive of a version, a control file and the files themselves (deb(5)).

use super::archive::{Content, Files, packing};
use crate::TaskError;

/// The directory of documents, as Debian's policy has it (§ 12.3).
const DOCUMENTS: &str = "usr/share/doc/genomdb";
/// The settings of the service; dpkg keeps the changes of an administrator.
const SETTINGS: &str = "etc/genomdb/genomdb.yaml";

/// Returns the name that Debian gives this architecture, and the package.
pub(super) fn package(
    version: &str,
    program: &[u8],
    documents: &Files,
) -> Result<(&'static str, Vec<u8>), TaskError> {
    let architecture = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    let mut data = Content::new("");
    data.program("usr/bin/genomdb", program)?;
    data.link("usr/bin/gql", "genomdb")?;
    data.file(
        "usr/lib/systemd/system/genomdb.service",
        include_bytes!("../../../../deploy/debian/genomdb.service"),
    )?;
    data.file(SETTINGS, include_bytes!("../../../../deploy/debian/genomdb.yaml"))?;
    let mut bytes = program.len();
    for (path, content) in documents {
        let path = if path.as_os_str() == "LICENSE" { "copyright".into() } else { path.to_string_lossy() };
        data.file(&format!("{DOCUMENTS}/{path}"), content)?;
        bytes += content.len();
    }
    let mut control = Content::new("");
    control.file("control", control_text(version, architecture, program, bytes).as_bytes())?;
    control.file("conffiles", format!("/{SETTINGS}\n").as_bytes())?;
    control.program("postinst", include_bytes!("../../../../deploy/debian/postinst"))?;
    control.program("prerm", include_bytes!("../../../../deploy/debian/prerm"))?;

    let mut archive = ar::Builder::new(Vec::new());
    let members = [
        ("debian-binary", b"2.0\n".to_vec()),
        ("control.tar.gz", control.finish()?),
        ("data.tar.gz", data.finish()?),
    ];
    for (name, content) in members {
        let header = ar::Header::new(name.into(), content.len() as u64);
        archive.append(&header, content.as_slice()).map_err(packing)?;
    }
    Ok((architecture, archive.into_inner().map_err(packing)?))
}

fn control_text(version: &str, architecture: &str, program: &[u8], bytes: usize) -> String {
    let (major, minor) = newest_glibc(program);
    format!(
        "Package: genomdb
Version: {version}
Architecture: {architecture}
Maintainer: GenomDB developers
Installed-Size: {}
Depends: libc6 (>= {major}.{minor}), libgcc-s1, passwd
Recommends: ca-certificates
Section: science
Priority: optional
Description: genomic database
 Loads SAM, BAM and CRAM once and answers questions in GQL, which is SQL with
 regions, flags, tags and CIGARs: from a prompt, over HTTP and Arrow Flight SQL.
",
        bytes.div_ceil(1024)
    )
}

/// Returns the newest version of the C library whose symbols a program requests.
fn newest_glibc(program: &[u8]) -> (u32, u32) {
    const MARK: &[u8] = b"GLIBC_";
    let versions = program.windows(MARK.len()).enumerate().filter(|(_, bytes)| *bytes == MARK);
    let versions = versions.filter_map(|(at, _)| {
        let rest = program.get(at + MARK.len()..)?;
        let text = rest.split(|byte| !byte.is_ascii_digit() && *byte != b'.').next()?;
        let (major, minor) = std::str::from_utf8(text).ok()?.split_once('.')?;
        Some((major.parse().ok()?, minor.split('.').next()?.parse().ok()?))
    });
    // 2.17 is the oldest version that Rust itself supports.
    versions.max().unwrap_or((2, 17))
}

//! `cargo xtask package`: a `.tar.gz` for any Linux of this architecture and a `.deb`, of one optimised program.
//!
//! The program has two names: `gql` is a link to `genomdb`.

mod archive;
mod deb;
mod notices;

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::Args;

use self::archive::Content;
use crate::{TaskError, say, verify::workspace_root};

/// The arguments of `cargo xtask package`.
#[derive(Debug, Args)]
pub(crate) struct PackageArgs {
    /// Directory for the packages.
    #[arg(long, value_name = "DIR", default_value = "target/packages")]
    out: PathBuf,
    /// Package this program instead of building one.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
}

/// The version of every crate, and so of the packages.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Files that go along with the program, from the top of the repository.
const DOCUMENTS: [&str; 9] = [
    "README.md",
    "LICENSE",
    "CHANGELOG.md",
    "SECURITY.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "server/proto",
    "docs",
    "examples",
];

/// Builds the program and packs it.
pub(crate) fn run(args: &PackageArgs) -> Result<(), TaskError> {
    let root = workspace_root()?;
    let binary = match &args.binary {
        Some(binary) => binary.clone(),
        None => build(&root)?,
    };
    fs::create_dir_all(&args.out).map_err(TaskError::file(&args.out))?;
    for package in write(&root, &binary, &args.out)? {
        let bytes = fs::metadata(&package).map_err(TaskError::file(&package))?.len();
        say(&format!("{} ({} MB)", package.display(), bytes.div_ceil(1_000_000)))?;
    }
    Ok(())
}

/// Builds a release of `genomdb` with its page, and returns its path.
fn build(root: &Path) -> Result<PathBuf, TaskError> {
    let messages = crate::output_of(
        crate::cargo()
            .args(["build", "--locked", "--release", "--package", "genomdb-cli", "--bin", "genomdb"])
            .args(["--message-format", "json-render-diagnostics"])
            .env("GENOMDB_PAGE", std::env::var_os("GENOMDB_PAGE").unwrap_or_else(|| "required".into()))
            .current_dir(root),
    )?;
    let mut executables = messages.lines().filter_map(|line| {
        let message: serde_json::Value = serde_json::from_str(line).ok()?;
        message.get("executable")?.as_str().map(PathBuf::from)
    });
    executables.next_back().ok_or_else(|| TaskError::Input("cargo named no program that it built".to_owned()))
}

/// Writes both packages, and returns their paths.
fn write(root: &Path, binary: &Path, out: &Path) -> Result<[PathBuf; 2], TaskError> {
    let program = fs::read(binary).map_err(TaskError::file(binary))?;
    let mut documents = Vec::new();
    for name in DOCUMENTS {
        archive::gather(&root.join(name), Path::new(name), &mut documents)?;
    }
    // Sources of example programs need the repository; a package has only data and statements to try.
    documents.retain(|(path, _)| !path.starts_with("examples/src") && !path.ends_with("examples/Cargo.toml"));
    // The wheel takes the file beside the packages.
    let (notices, path) = (notices::text(root)?, out.join(notices::FILE));
    fs::write(&path, &notices).map_err(TaskError::file(&path))?;
    documents.push((notices::FILE.into(), notices.into_bytes()));

    let name = format!("genomdb-{VERSION}");
    let tarball = out.join(format!("{name}-{}-linux.tar.gz", std::env::consts::ARCH));
    let mut content = Content::new(&name);
    content.program("bin/genomdb", &program)?;
    content.link("bin/gql", "genomdb")?;
    for (path, bytes) in &documents {
        content.file(&path.to_string_lossy(), bytes)?;
    }
    fs::write(&tarball, content.finish()?).map_err(TaskError::file(&tarball))?;

    let (architecture, package) = deb::package(VERSION, &program, &documents)?;
    let debian = out.join(format!("genomdb_{VERSION}_{architecture}.deb"));
    fs::write(&debian, package).map_err(TaskError::file(&debian))?;
    Ok([tarball, debian])
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, io::Read as _};

    use super::*;

    fn unpacked(gzip: &[u8]) -> BTreeMap<String, (u32, Vec<u8>)> {
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(gzip));
        let entries = archive.entries().unwrap().map(|entry| {
            let mut entry = entry.unwrap();
            let mode = entry.header().mode().unwrap();
            let path = entry.path().unwrap().to_string_lossy().into_owned();
            let mut bytes = Vec::new();
            match entry.link_name().unwrap() {
                Some(target) => bytes.extend_from_slice(target.to_string_lossy().as_bytes()),
                None => drop(entry.read_to_end(&mut bytes).unwrap()),
            }
            (path, (mode, bytes))
        });
        entries.collect()
    }

    #[test]
    fn packages_hold_one_program_with_two_names() {
        let directory = tempfile::tempdir().unwrap();
        let binary = directory.path().join("program");
        fs::write(&binary, b"\x7fELF GLIBC_2.17\0GLIBC_2.34\0GLIBC_2.9\0").unwrap();
        let [tarball, debian] = write(&workspace_root().unwrap(), &binary, directory.path()).unwrap();

        let files = unpacked(&fs::read(tarball).unwrap());
        let top = format!("genomdb-{VERSION}");
        assert_eq!(files[&format!("{top}/bin/genomdb")].0, 0o755);
        assert_eq!(files[&format!("{top}/bin/gql")].1, b"genomdb");
        assert!(files.contains_key(&format!("{top}/examples/data/NA12878.chr11_chr20.bam")));
        assert!(files.contains_key(&format!("{top}/server/proto/kv.proto")));
        assert!(files.keys().all(|path| !path.ends_with(".rs")));
        let notices = String::from_utf8_lossy(&files[&format!("{top}/THIRD-PARTY-NOTICES")].1);
        assert!(notices.contains("\nredb 4.") && notices.contains("For Zstandard software"));
        assert!(!notices.contains("\nproptest "), "only the tests have it");

        let mut members = ar::Archive::new(fs::File::open(debian).unwrap());
        let mut parts = BTreeMap::new();
        while let Some(member) = members.next_entry() {
            let mut member = member.unwrap();
            let mut bytes = Vec::new();
            member.read_to_end(&mut bytes).unwrap();
            parts.insert(String::from_utf8(member.header().identifier().to_vec()).unwrap(), bytes);
        }
        assert_eq!(parts["debian-binary"], b"2.0\n");
        let control = unpacked(&parts["control.tar.gz"]);
        assert_eq!((control["postinst"].0, control["prerm"].0), (0o755, 0o755));
        assert_eq!(control["conffiles"].1, b"/etc/genomdb/genomdb.yaml\n");
        let control = String::from_utf8(control["control"].1.clone()).unwrap();
        assert!(control.contains("Depends: libc6 (>= 2.34)") && control.ends_with('\n'), "{control}");
        let files = unpacked(&parts["data.tar.gz"]);
        assert_eq!(files["usr/bin/gql"].1, b"genomdb");
        assert!(files.contains_key("usr/share/doc/genomdb/copyright"));
        assert!(files.contains_key("usr/lib/systemd/system/genomdb.service"));
        assert!(files.contains_key("etc/genomdb/genomdb.yaml"));
        // dpkg refuses a file whose directory has no entry before it in the archive.
        for directory in ["usr", "usr/bin", "usr/share/doc/genomdb/examples/data"] {
            assert_eq!(files[directory].0, 0o755, "{directory}");
        }
    }
}

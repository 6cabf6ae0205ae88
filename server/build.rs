//! Compiles `proto/kv.proto`, builds the web UI with npm, and lists its files for `src/http/page.rs`.
//!
//! | `GENOMDB_PAGE` | the server has |
//! |---|---|
//! | not set | the page; if npm cannot build it, a notice in its place |
//! | `required` | the web UI, or the build fails |
//! | `off` | the notice; npm is not run |
//! | an absolute path | the page that `npm run build` wrote into this directory |

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// The files and directories of `page/` from which the page is built.
const SOURCES: [&str; 6] =
    ["package.json", "package-lock.json", "tsconfig.json", "build", "src", "client/src"];

const NOTICE: &str = "\
    <!doctype html><html lang=en><title>GenomDB</title><h1>GenomDB</h1><p>This server accepts queries, but \
    was built without its web UI. To get the web UI, install Node.js 26 or newer with npm, and build \
    again:<pre>GENOMDB_PAGE=required cargo build --release</pre>";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed=GENOMDB_PAGE");
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("cargo sets OUT_DIR"))?);
    compile_proto(&out)?;
    let built = match env::var("GENOMDB_PAGE").unwrap_or_default().as_str() {
        "" => build(&out.join("page"))
            .inspect_err(|error| {
                let cause = error.to_string().replace('\n', " ");
                println!(
                    "cargo::warning=the server is built without its web UI (docs/guides/install.md): {cause}"
                );
            })
            .ok(),
        "required" => Some(build(&out.join("page"))?),
        "off" => None,
        directory
            if Path::new(directory).is_absolute() && Path::new(directory).join("index.html").is_file() =>
        {
            println!("cargo::rerun-if-changed={directory}");
            Some(PathBuf::from(directory))
        }
        other => {
            let allowed = "`required`, `off`, or the absolute path of a built web UI";
            return Err(io::Error::other(format!("GENOMDB_PAGE must be {allowed}, not `{other}`")));
        }
    };
    let files = match built {
        Some(directory) => listed(&directory)?,
        None => format!("(\"/\", b{NOTICE:?})"),
    };
    fs::write(out.join("page.rs"), format!("&[{files}]"))
}

/// Writes the code of the gRPC service, and its descriptors for reflection.
fn compile_proto(out: &Path) -> io::Result<()> {
    println!("cargo::rerun-if-changed=proto");
    let mut compiler = protox::Compiler::new(["proto"]).map_err(io::Error::other)?;
    compiler.include_source_info(true).open_file("kv.proto").map_err(io::Error::other)?;
    fs::write(out.join("kv.descriptors"), compiler.encode_file_descriptor_set())?;
    tonic_prost_build::configure().build_client(false).bytes(".").compile_fds(compiler.file_descriptor_set())
}

/// Builds the page in a copy of its sources, as a build must not write into the checkout. Returns its directory.
fn build(copy: &Path) -> io::Result<PathBuf> {
    fs::create_dir_all(copy)?;
    for name in SOURCES {
        let source = Path::new("../page").join(name);
        println!("cargo::rerun-if-changed={}", source.display());
        replace(&copy.join(name), &source)?;
    }
    // The page has the manual. In daily work, a change of that should not build the programs again.
    if env::var("PROFILE").is_ok_and(|profile| profile == "release") {
        println!("cargo::rerun-if-changed=../docs");
    }
    replace(&copy.with_file_name("docs"), Path::new("../docs"))?;
    let (lock, installed) = (fs::read(copy.join("package-lock.json"))?, copy.join("node_modules/.installed"));
    if fs::read(&installed).ok().as_ref() != Some(&lock) {
        // Without a network, npm would try for minutes.
        let soon = [
            "--prefer-offline",
            "--fetch-retries=1",
            "--fetch-retry-mintimeout=1000",
            "--fetch-timeout=60000",
        ];
        npm(copy, &[["ci", "--omit=dev", "--ignore-scripts", "--no-audit"], soon].concat())?;
        fs::write(installed, lock)?;
    }
    npm(copy, &["run", "build"])?;
    Ok(copy.join("dist"))
}

/// Replaces a file or a directory with a copy of `source`.
fn replace(target: &Path, source: &Path) -> io::Result<()> {
    if !source.is_dir() {
        return fs::write(target, fs::read(source)?);
    }
    if target.try_exists()? {
        fs::remove_dir_all(target)?;
    }
    fs::create_dir_all(target)?;
    for entry in fs::read_dir(source)? {
        let name = entry?.file_name();
        replace(&target.join(&name), &source.join(&name))?;
    }
    Ok(())
}

fn npm(directory: &Path, arguments: &[&str]) -> io::Result<()> {
    let output = Command::new("npm").args(arguments).current_dir(directory).output();
    let output = output.map_err(|error| io::Error::other(format!("npm cannot be started: {error}")))?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("npm failed: {}", String::from_utf8_lossy(&output.stderr)))),
    }
}

/// Returns the files of a built page as Rust: for each its path at the server, and its bytes.
fn listed(directory: &Path) -> io::Result<String> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let path = match entry.file_name().to_string_lossy().as_ref() {
            "index.html" => "/".to_owned(),
            name => format!("/page/{name}"),
        };
        files.push(format!("({path:?}, include_bytes!({:?}))", entry.path()));
    }
    files.sort();
    Ok(files.join(",\n"))
}

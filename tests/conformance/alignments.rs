//! SAM, BAM and CRAM: a file that htslib accepts is loaded, counted, and comes back as `samtools view -h`
//! prints it. A file that htslib refuses, or that is wrong to a strict load, gives an error and leaves
//! nothing.

use std::{
    collections::HashMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use genomdb_formats::{OpenOptions, Source, open};
use genomdb_loader::{
    CancelToken, Config, Database, Export, FileLoad, LoadError, LoadReport, Recipient, catalog::read_catalog,
    read::export::write_with_notes,
};
use genomdb_storage::{KeyRange, ScanLimit, Storage};
use genomdb_test_support::has_program;

use crate::conformance::{
    corpus::{Case, alignments, exceptions, root},
    exported_alignments::ExportedBams,
    exports::printed,
    references::References,
};

/// Returns a configuration with blocks so small that most files have several.
fn config(folder: &Path) -> Config {
    let mut config =
        Config { spill_folder: folder.join("spill"), memory_bytes: 8 << 20, ..Config::default() };
    config.block.records_max = 1_000;
    config
}

fn load_file(
    database: &Database,
    folder: &Path,
    path: &Path,
    table: &str,
    reference: Option<PathBuf>,
    strict: bool,
) -> Result<LoadReport, LoadError> {
    let source = Source::Path(path.to_owned());
    let (dataset, table) = ("main".to_owned(), table.to_owned());
    let request = FileLoad { dataset, table, reference, strict, ..FileLoad::default() };
    let loaded =
        genomdb_loader::load_file(database, source, request, config(folder), &|_| {}, &CancelToken::new());
    loaded.map(|(report, _)| report)
}

/// The FASTA files that CRAMs need, copied because samtools writes an index beside them.
struct Fastas {
    references: References,
    folder: PathBuf,
    copies: HashMap<PathBuf, PathBuf>,
}

impl Fastas {
    fn find(&mut self, path: &Path) -> Option<PathBuf> {
        let is_cram = path.extension().is_some_and(|extension| extension == "cram");
        let reader = is_cram.then(|| open(Source::Path(path.to_owned()), &OpenOptions::default()).ok());
        let fasta = self.references.find(&reader.flatten()?.header().contigs)?.to_owned();
        let copy = self.folder.join(format!("{}.fa", self.copies.len()));
        let copied = self.copies.entry(fasta.clone()).or_insert_with(|| {
            fs::copy(&fasta, &copy).unwrap();
            copy
        });
        Some(copied.clone())
    }
}

#[test]
fn what_htslib_accepts_is_loaded_and_comes_back() {
    let Some(root) = root() else { return };
    let folder = tempfile::tempdir().unwrap();
    let mut fastas = Fastas {
        references: References::collect(&root),
        folder: folder.path().to_owned(),
        copies: HashMap::new(),
    };
    let database = Database::unchecked(
        Storage::open(folder.path().join("data"), genomdb_storage::Config::default()).unwrap(),
    );
    let refused = exceptions("refused");
    let (mut wrong, mut compared) = (Vec::new(), 0);
    let (cases, has_samtools) = (alignments(&root), has_program("samtools"));
    let mut exported = ExportedBams::new(folder.path());
    let printed_otherwise = exceptions("printed otherwise");
    let accepted: Vec<&Case> = cases.iter().filter(|case| case.records.is_some()).collect();
    for (number, case) in accepted.iter().enumerate() {
        let (path, table) = (root.join(&case.path), format!("t{number}"));
        let reference = fastas.find(&path);
        match load_file(&database, folder.path(), &path, &table, reference.clone(), false) {
            Err(_) if refused.contains_key(case.path.as_str()) => {}
            Err(error) => wrong.push(format!("{}: {error}", case.path)),
            Ok(_) if refused.contains_key(case.path.as_str()) => {
                wrong.push(format!("{}: was loaded, take it off the list", case.path));
            }
            Ok(report) => {
                let is_compared = has_samtools && !printed_otherwise.contains_key(case.path.as_str());
                let file = (path.as_path(), reference.as_deref());
                let checked = check(&database, folder.path(), &table, &report, case).and_then(|text| {
                    if !is_compared {
                        return Ok(());
                    }
                    compared += 1;
                    same_text(&text, &samtools_view(file)?)?;
                    let added = exported.add((&database, &table), (&case.path, &text), file);
                    added.map_err(|reason| format!("as BAM, {reason}"))
                });
                wrong.extend(checked.err().map(|reason| format!("{}: {reason}", case.path)));
            }
        }
    }
    if has_samtools {
        wrong.extend(exported.faults());
    }
    eprintln!("{} files, {compared} compared with samtools", accepted.len());
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

/// Checks the count of loaded records, and returns their text.
fn check(
    database: &Database,
    folder: &Path,
    table: &str,
    report: &LoadReport,
    case: &Case,
) -> Result<Vec<u8>, String> {
    let catalog = read_catalog(database).unwrap();
    let entry = catalog.table("main", table).ok_or("its table is missing")?;
    if (Some(entry.records()), entry.records()) != (case.records, report.records) {
        return Err(format!("{} records, {:?} expected", entry.records(), case.records));
    }
    let (place, config, cancel) = (("main", table, &*report.name), config(folder), CancelToken::new());
    let mut out = Vec::new();
    write_with_notes(
        database,
        &catalog,
        place,
        (&Export::default(), Recipient::User),
        (&config, &cancel),
        &mut out,
    )
    .map_err(|error| error.to_string())?;
    Ok(out)
}

pub(crate) fn same_text(ours: &[u8], theirs: &[u8]) -> Result<(), String> {
    if ours == theirs {
        return Ok(());
    }
    let lines = |text: &[u8]| -> Vec<String> {
        text.split(|&byte| byte == b'\n').map(|line| line.escape_ascii().to_string()).collect()
    };
    let (ours, theirs) = (lines(ours), lines(theirs));
    let place = ours.iter().zip(&theirs).position(|(ours, theirs)| ours != theirs);
    let place = place.unwrap_or(ours.len().min(theirs.len()));
    let line = |lines: &[String]| {
        let line = lines.get(place).map_or("(no line)", String::as_str);
        line.get(..300).unwrap_or(line).to_owned()
    };
    Err(format!("line {}:\n  ours   {}\n  theirs {}", place + 1, line(&ours), line(&theirs)))
}

/// Returns what samtools prints of a file, whose CRAM may need a reference.
fn samtools_view((path, reference): (&Path, Option<&Path>)) -> Result<Vec<u8>, String> {
    let mut command = Command::new("samtools");
    command.args(["view", "-h", "--no-PG"]).arg(path);
    reference.into_iter().for_each(|reference| {
        command.arg("-T").arg(reference);
    });
    printed(&mut command)
}

#[test]
fn what_is_wrong_leaves_nothing() {
    let Some(root) = root() else { return };
    let folder = tempfile::tempdir().unwrap();
    let database = Database::unchecked(
        Storage::open(folder.path().join("data"), genomdb_storage::Config::default()).unwrap(),
    );
    let loaded = exceptions("loaded");
    let mut wrong = Vec::new();
    let cases = alignments(&root);
    for case in cases.iter().filter(|case| case.records.is_none() || case.is_failed()) {
        // Files that are not meant to be wrong are refused by any load, strict or not.
        let strict = case.is_failed();
        let is_cram = case.path.ends_with(".cram");
        let listed = loaded.contains_key(case.path.as_str());
        match load_file(&database, folder.path(), &root.join(&case.path), "reads", None, strict) {
            // htslib may have refused a CRAM because of the network, not of the file; or the file is good
            // after all.
            Ok(_) if listed || is_cram => {
                genomdb_loader::drop::drop_table(&database, "main", "reads").unwrap().collect().unwrap();
            }
            Ok(_) => wrong.push(format!("{}: was loaded", case.path)),
            Err(error) if listed => wrong.push(format!("{}: take it off the list ({error})", case.path)),
            Err(error) => {
                let message = error.to_string();
                let name = case.path.rsplit('/').next().unwrap();
                if message.contains('\n') || !message.contains(name) {
                    wrong.push(format!("{}: a message of one line that names it: {message}", case.path));
                }
            }
        }
        // Only the root of the catalog is left, and the page of its dataset.
        let keys = database.scan_keys_blocking(&KeyRange::all(), ScanLimit::default()).unwrap().entries;
        if !read_catalog(&database).unwrap().tables.is_empty() || keys.len() > 2 {
            wrong.push(format!("{}: it left something behind", case.path));
            break;
        }
    }
    assert!(wrong.is_empty(), "{} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

//! Variants exported as BCF and as compressed VCF: bcftools reads the records of the source from both, and finds those
//! of a region by their indexes.

use std::{
    collections::{BTreeMap, HashSet},
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use genomdb_loader::{Database, Export, SourceForm, catalog::read_catalog};
use genomdb_test_support::{Missing, skip};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use crate::conformance::{
    alignments::same_text,
    exports::{export, printed},
};

/// Sources with more calls take too long without optimisation.
const CALLS_MAX: usize = 5_000_000;
/// Regions that are looked at in each file.
const REGIONS: usize = 3;

/// The exported files. bcftools queries many at once if they have the same samples.
pub(crate) struct ExportedVariants {
    folder: PathBuf,
    by_samples: BTreeMap<Vec<String>, Vec<Exported>>,
}

struct Exported {
    /// The source in the corpus.
    source: PathBuf,
    records: usize,
    vcf: Written,
    /// The BCF, if the records can be one.
    bcf: Option<Written>,
}

/// An exported file with the records of its source.
struct Written {
    path: PathBuf,
    index: Option<PathBuf>,
    records: usize,
}

impl ExportedVariants {
    pub(crate) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), by_samples: BTreeMap::new() }
    }

    /// Exports the only source of a table, as BCF only if that is wished. Records that bcftools does not write as BCF may
    /// be refused.
    pub(crate) fn add(
        &mut self,
        database: &Database,
        table: &str,
        source: &Path,
        has_bcf: bool,
    ) -> Result<(), String> {
        let catalog = read_catalog(database).unwrap();
        let entry = catalog.table("main", table).unwrap();
        let (samples, all) = (&entry.sources[0].samples, entry.records() as usize);
        if all * samples.len() > CALLS_MAX {
            skip(Missing::Resource, &format!("{} has too many calls to export", source.display()));
            return Ok(());
        }
        let write = |form, ending| {
            let path = self.folder.join(format!("{table}.{ending}"));
            let index = export((database, table), Export { form, ..Export::default() }, &path)?;
            Ok::<_, String>(Written { path, index, records: all })
        };
        let vcf = write(SourceForm::Text, "vcf.gz")?;
        let bcf = match has_bcf.then(|| write(SourceForm::Bcf, "bcf")).transpose() {
            Ok(bcf) => bcf,
            Err(reason) => {
                let mut theirs = Command::new("bcftools");
                if printed(theirs.args(["view", "-Ob", "-o", "/dev/null"]).arg(source)).is_ok() {
                    return Err(format!("as BCF, {reason}"));
                }
                None
            }
        };
        let exported = Exported { source: source.to_owned(), records: all, vcf, bcf };
        self.by_samples.entry(samples.clone()).or_default().push(exported);
        Ok(())
    }

    /// Returns what bcftools reads otherwise than in the sources.
    pub(crate) fn faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        for files in self.by_samples.values() {
            let sources: Vec<_> = files.iter().map(|file| (file.source.as_path(), file.records)).collect();
            let expected = lines(&self.folder, &sources);
            let written = [
                files.iter().map(|file| Some(&file.vcf)).collect::<Vec<_>>(),
                files.iter().map(|file| file.bcf.as_ref()).collect(),
            ];
            for written in written {
                let paths = written.iter().flatten().map(|file| (file.path.as_path(), file.records));
                let mut found = lines(&self.folder, &paths.collect::<Vec<_>>()).into_iter();
                for ((source, expected), _) in
                    files.iter().zip(&expected).zip(&written).filter(|(_, file)| file.is_some())
                {
                    let same = found.next().unwrap().and_then(|found| {
                        let expected = expected.as_ref().map_err(String::clone)?;
                        same_text(&found, expected)
                    });
                    faults.extend(same.err().map(|reason| format!("{}: {reason}", source.source.display())));
                }
            }
        }
        let seed = genomdb_test_support::seed();
        let mut chance = StdRng::seed_from_u64(seed);
        for file in self.by_samples.values().flatten() {
            let reason = file.alone(&mut chance).err();
            faults.extend(reason.map(|reason| format!("{}: {reason}", file.source.display())));
        }
        faults
    }
}

/// Returns the lines that bcftools reads in files with the same samples, of which the numbers of records are known.
fn lines(folder: &Path, files: &[(&Path, usize)]) -> Vec<Result<Vec<u8>, String>> {
    let list = folder.join("list");
    let query = |files: &[(&Path, usize)]| {
        let paths = files.iter().map(|(path, _)| format!("{}\n", path.display()));
        fs::write(&list, paths.collect::<String>()).unwrap();
        printed(Command::new("bcftools").args(["query", "-f", "%LINE", "-v"]).arg(&list))
    };
    if files.is_empty() {
        return Vec::new();
    }
    let records: usize = files.iter().map(|(_, records)| records).sum();
    let all = query(files).unwrap_or_default();
    let mut lines = all.split_inclusive(|&byte| byte == b'\n');
    if lines.clone().count() != records {
        // bcftools ends at the first file that it refuses.
        return files.iter().map(|file| query(std::slice::from_ref(file))).collect();
    }
    files.iter().map(|(_, records)| Ok(lines.by_ref().take(*records).collect::<Vec<_>>().concat())).collect()
}

impl Exported {
    /// Compares the whole text with that of the source, and the regions by the two indexes of each file.
    fn alone(&self, chance: &mut StdRng) -> Result<(), String> {
        // Of a file by its name, bcftools also prints contigs that only the index beside it lists.
        let view = |path: &Path| {
            let file = File::open(path).unwrap();
            printed(Command::new("bcftools").args(["view", "--no-version"]).stdin(file))
        };
        let text = view(&self.source)?;
        same_text(&view(&self.vcf.path)?, &text)?;
        if let Some(bcf) = &self.bcf {
            // The header of a BCF defines all names.
            let known: HashSet<&[u8]> = text.split_inclusive(|&byte| byte == b'\n').collect();
            let found = view(&bcf.path)?;
            let found = found.split_inclusive(|&byte| byte == b'\n');
            let found: Vec<&[u8]> =
                found.filter(|line| !line.starts_with(b"##") || known.contains(line)).collect();
            same_text(&found.concat(), &text).map_err(|reason| format!("as BCF, {reason}"))?;
        }
        let places = text.split(|&byte| byte == b'\n').filter(|line| !line.is_empty() && line[0] != b'#');
        let places = places.filter_map(|line| {
            let mut columns = std::str::from_utf8(line).ok()?.split('\t');
            // bcftools takes a colon or comma in the name of a contig for the end of the name.
            let contig = columns.next().filter(|contig| !contig.contains([':', ',']))?;
            Some((contig, columns.next()?.parse().ok()?))
        });
        let places: Vec<(&str, i64)> = places.take(self.vcf.records).collect();
        if places.is_empty() {
            return Ok(());
        }
        let regions = (0..REGIONS).map(|_| {
            let (contig, position) = places.choose(chance).unwrap();
            let start = (position - chance.random_range(0..200)).max(1);
            format!("{contig}:{start}-{}", start + chance.random_range(0..20_000))
        });
        let regions = regions.collect::<Vec<_>>().join(",");
        let stats = |path: &Path| printed(Command::new("bcftools").arg("stats").arg(path));
        let has_stats = match stats(&self.source) {
            Ok(_) => true,
            // bcftools refuses sources whose AC or AN is invalid.
            Err(reason) if reason.contains("bcf_calc_ac") => false,
            Err(reason) => return Err(reason),
        };
        for file in [Some(&self.vcf), self.bcf.as_ref()].into_iter().flatten() {
            file.regions(&regions).map_err(|reason| format!("{regions}: {reason}"))?;
            if has_stats {
                stats(&file.path)?;
            }
        }
        Ok(())
    }
}

impl Written {
    /// Compares the records that bcftools finds by the two indexes.
    fn regions(&self, regions: &str) -> Result<(), String> {
        let Some(index) = &self.index else { return Ok(()) };
        let theirs = self.path.with_extension("theirs.csi");
        let indexed =
            printed(Command::new("bcftools").args(["index", "-f", "-o"]).args([&theirs, &self.path]));
        match indexed {
            // The header says that the contig ends before its records.
            Err(reason) if reason.contains("cannot be stored in a csi index") => return Ok(()),
            indexed => drop(indexed?),
        }
        let found = |index: &Path| {
            let indexed = format!("{}##idx##{}", self.path.display(), index.display());
            printed(Command::new("bcftools").args(["view", "-H", "-r", regions, &indexed]))
        };
        same_text(&found(index)?, &found(&theirs)?)
    }
}

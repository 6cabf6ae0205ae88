//! Pipes are loaded without a copy, and give the same source as their files.

use std::{
    fmt::Write as _,
    fs,
    io::{self, Cursor, Read},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use genomdb_formats::Source;
use genomdb_loader::{CancelToken, Config, Database, LoadReport, LoadRequest, catalog::read_catalog, load};
use genomdb_storage::testing::SimulatedDisk;

use crate::fixture::{Order, check_dump, keys, open, sam, tiny, variants_text};

/// A pipe that notes the most bytes that the open files in a directory have had.
struct Watched {
    text: Cursor<String>,
    directory: PathBuf,
    peak: Arc<AtomicU64>,
}

impl Read for Watched {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let open = fs::read_dir("/proc/self/fd")?.filter_map(|file| Some(file.ok()?.path()));
        let own = open.filter(|file| fs::read_link(file).is_ok_and(|path| path.starts_with(&self.directory)));
        self.peak
            .fetch_max(own.filter_map(|file| Some(fs::metadata(file).ok()?.len())).sum(), Ordering::Relaxed);
        self.text.read(buffer)
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_pipe_is_not_copied_while_it_is_sorted() {
    for order in [Order::Sorted, Order::LastFirst] {
        let (database, directory) = (open(&SimulatedDisk::new()), tempfile::tempdir().unwrap());
        let (text, peak) = (sam(40_000, order, 1), Arc::<AtomicU64>::default());
        let spill_folder = directory.path().canonicalize().unwrap();
        let pipe = Watched {
            text: Cursor::new(text.clone()),
            directory: spill_folder.clone(),
            peak: Arc::clone(&peak),
        };
        let source = Source::Reader { name: "pipe".into(), reader: Box::new(pipe) };
        let config = Config { spill_folder, batch_bytes: 20_000, memory_bytes: 100_000, ..Config::default() };
        let request = LoadRequest { config, ..LoadRequest::new(source, "main", "reads") };
        let report = load(&database, request, &|_| {}, &CancelToken::new()).unwrap();
        assert_eq!(report.sorted_here, order != Order::Sorted);
        let peak = peak.load(Ordering::Relaxed);
        assert!((1..text.len() as u64 / 10).contains(&peak), "{peak} of {} bytes", text.len());
        check_dump(&database, "pipe", &text);
    }
}

fn load_variants(database: &Database, source: Source) -> LoadReport {
    let request = LoadRequest { config: tiny(), ..LoadRequest::new(source, "main", "variants") };
    load(database, request, &|_| {}, &CancelToken::new()).unwrap()
}

/// Returns all that a load has stored, but for the numbers of its table and its source.
fn outcome(path: &Path, source: Source) -> String {
    let database = open(&SimulatedDisk::new());
    let first =
        "##fileformat=VCFv4.3\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\nc\t1\t.\tA\tC\t.\t.\t.\n";
    load_variants(&database, Source::Reader { name: "first".into(), reader: Box::new(Cursor::new(first)) });
    let LoadReport { name, records, slips, sorted_here, .. } = load_variants(&database, source);
    assert_eq!(variants_text(&database, &name), fs::read_to_string(path).unwrap());
    let (catalog, keys) = (read_catalog(&database).unwrap(), keys(&database));
    let table = catalog.table("main", "variants").unwrap();
    let blocks = keys.iter().filter(|key| key[0] == 6).cloned().map(Into::into).collect::<Vec<_>>();
    let (blocks, contigs) = (database.batch_get_blocking(&blocks).unwrap(), table.contigs.as_slice());
    format!("{:?}", (records, slips, sorted_here, table.sources[1].checksum, contigs, keys.len(), blocks))
}

#[test]
fn variants_from_a_pipe_may_break_their_order_and_name_new_contigs() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("calls.vcf");
    for contigs in ["ac", "ab", "acbd", "aba", "bdac", "abcabc"] {
        let mut text = "##fileformat=VCFv4.3\n##contig=<ID=a>\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tx\ty\n".to_owned();
        for (round, contig) in contigs.chars().enumerate() {
            for position in 0..70 {
                writeln!(
                    text,
                    "{contig}\t{position}\tr{round}\tAC\tA\t1e3\t.\tEND=90;X\tGT:DP\t0/1:{position}\t."
                )
                .unwrap();
            }
        }
        fs::write(&path, &text).unwrap();
        let pipe = Source::Reader { name: "calls.vcf".into(), reader: Box::new(Cursor::new(text)) };
        assert!(outcome(&path, pipe) == outcome(&path, Source::Path(path.clone())), "{contigs}");
    }
}

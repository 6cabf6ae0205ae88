//! Loads of PLINK files and the removal of samples, which keep genotypes packed.

use std::{fs, io::Cursor, path::Path};

use genomdb_formats::{Source, Tolerance, Withdrawal};
use genomdb_loader::{
    CancelToken, Database, DropSamples, LoadRequest, catalog::read_catalog, load, samples::remove_samples,
};
use genomdb_storage::testing::SimulatedDisk;
use genomdb_test_support::seed;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::fixture::{open, tiny, variants_text};

const SAMPLES: usize = 203;

/// Writes variants of any frequency, some with missing calls, and returns the path of the `.bed`.
fn write_plink(directory: &Path) -> Source {
    let (mut random, mut bed, mut bim) = (StdRng::seed_from_u64(seed()), vec![0x6c, 0x1b, 1], String::new());
    for position in 1..=120 {
        let (frequency, missing) = (random.random::<f64>().powi(3), f64::from(position % 3) / 50.0);
        let mut code = || match random.random_bool(missing) {
            true => 1,
            false => [3, 2, 0][(0..2).filter(|_| random.random_bool(frequency)).count()],
        };
        bed.extend((0..SAMPLES.div_ceil(4)).map(|_| code() | code() << 2 | code() << 4 | code() << 6));
        bim += &format!("1\tv{position}\t0\t{position}\tA\tC\n");
    }
    let fam: String = (0..SAMPLES).map(|sample| format!("0 s{sample} 0 0 0 -9\n")).collect();
    for (name, bytes) in [("x.bed", bed), ("x.bim", bim.into()), ("x.fam", fam.into())] {
        fs::write(directory.join(name), bytes).unwrap();
    }
    Source::Path(directory.join("x.bed"))
}

fn loaded(source: Source, strict: bool) -> Database {
    let (database, tolerance) = (open(&SimulatedDisk::new()), Tolerance { strict, ..Tolerance::default() });
    let request = LoadRequest::new(source, "main", "variants");
    let request = LoadRequest { config: tiny(), tolerance, name: Some("x".into()), ..request };
    load(&database, request, &|_| {}, &CancelToken::new()).unwrap();
    database
}

/// A strict load reads the text. The checksum identifies the samples of a file, so it must be the same.
#[test]
fn packed_genotypes_give_the_source_that_their_text_gives() {
    let directory = tempfile::tempdir().unwrap();
    let [packed, text] = [false, true].map(|strict| {
        let database = loaded(write_plink(directory.path()), strict);
        let source = read_catalog(&database).unwrap().table("main", "variants").unwrap().sources[0].clone();
        (variants_text(&database, "x"), source.checksum, source.bytes)
    });
    assert!(packed == text, "{:?}", [(packed.1, packed.2), (text.1, text.2)]);
}

#[test]
fn many_samples_are_dropped_from_packed_genotypes_as_from_their_text() {
    let directory = tempfile::tempdir().unwrap();
    let text = variants_text(&loaded(write_plink(directory.path()), false), "x");
    let all = Vec::from_iter((0..SAMPLES).map(|sample| format!("s{sample}")));
    for (step, ending) in [(SAMPLES, "\n"), (2, "\r\n"), (7, "\r")] {
        let samples = Vec::from_iter(all.iter().skip(1).step_by(step).cloned());
        let (mut withdrawal, mut expected) = (Withdrawal::new(&all, &samples, false), Vec::new());
        text.lines().for_each(|line| withdrawal.put(line.as_bytes(), &mut expected));
        let reader = Box::new(Cursor::new(text.replace('\n', ending)));
        let database = loaded(Source::Reader { name: "x".into(), reader }, false);
        let (dataset, table) = ("main".to_owned(), "variants".to_owned());
        let request = DropSamples { dataset, table, samples, keeps_alleles: false, config: tiny() };
        let is_gone = |_: &_, name: &String| request.samples.contains(name);
        let (alleles, _) =
            remove_samples(&database, (&request, None), (&is_gone, &[]), &CancelToken::new()).unwrap();
        assert!(variants_text(&database, "x").as_bytes() == expected, "{ending:?}");
        assert_eq!(alleles, withdrawal.removed_alleles);
    }
}

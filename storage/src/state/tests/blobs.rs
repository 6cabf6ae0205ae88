//! Blob files: their counts, the erasure of dead bytes, the conversion of earlier states, and damage.

use std::{collections::BTreeMap, path::PathBuf};

use super::*;
use crate::{
    Disk, StorageError,
    state::{Effort, Excision, Method, Survey, is_blob_file},
    testing::Fault,
};

fn key(number: u8) -> Key {
    k(&format!("{number:03}"))
}

fn value(number: u8) -> Value {
    vec![number; 5000 + usize::from(number)].into()
}

/// Writes values one by one, so that they fill several files.
fn fill(bench: &Bench, numbers: impl IntoIterator<Item = u8>) {
    numbers.into_iter().for_each(|number| _ = bench.write([Operation::Put(key(number), value(number))]));
}

fn delete(bench: &Bench, numbers: impl IntoIterator<Item = u8>) {
    bench.write(numbers.into_iter().map(|number| Operation::Delete(key(number))));
}

fn read(store: &Store, number: u8) -> Result<Option<Value>, StorageError> {
    Ok(store.view()?.batch_get(Space::User, &[key(number)], Timestamp(0))?.result.remove(0))
}

fn blob_files(disk: &SimulatedDisk) -> Vec<(PathBuf, u64)> {
    let mut files = disk.files();
    files.retain(|(path, _)| is_blob_file(path.file_name().unwrap().to_str().unwrap()));
    files
}

/// Returns the numbers whose values are in a blob file, at least in part.
fn traces(disk: &SimulatedDisk) -> Vec<u8> {
    let bytes = blob_files(disk).into_iter().flat_map(|(path, length)| {
        let mut bytes = vec![0; length as usize];
        disk.open(&path, false).unwrap().read_exact_at(&mut bytes, 0).unwrap();
        bytes
    });
    bytes.filter(|byte| *byte != 0).collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

/// Runs the steps that a node runs.
pub(super) fn reclaim(store: &Store, effort: Effort) -> Result<(), StorageError> {
    let erase = |surveys: &[Survey]| {
        store.checkpoint()?.ok_or(StorageError::Closed)?;
        store.erase(surveys, &|| Ok(()))?;
        store.record_erasure(surveys)
    };
    let choice = store.view()?.choose_files(effort, false)?;
    choice.file_to_end.map(|number| store.end_blob_file(number)).transpose()?;
    for files in choice.rounds {
        let mut surveys = store.view()?.survey(&files, &|| Ok(()))?;
        for survey in surveys.iter_mut().filter(|survey| survey.method != Method::Erase) {
            while !survey.is_empty() {
                store.move_values(&survey.read_step(&store.blobs)?)?;
            }
        }
        erase(&surveys)?;
    }
    Ok(())
}

fn filled(disk: &SimulatedDisk) -> Bench {
    let bench = Bench { store: new_store(disk), now: 0 };
    fill(&bench, 1..=60);
    bench.store.checkpoint().unwrap().unwrap();
    bench
}

/// One value of the first file, all of the second, and most of the third.
fn doomed() -> impl Iterator<Item = u8> {
    [3].into_iter().chain(15..=40)
}

fn spared() -> Vec<u8> {
    (1..=60).filter(|number| !doomed().any(|other| other == *number)).collect()
}

#[test]
fn only_the_files_with_deleted_values_change() {
    let disk = SimulatedDisk::plain();
    let bench = filled(&disk);
    let names = || Vec::from_iter(blob_files(&disk).iter().map(|(path, _)| path.display().to_string()));
    let all = Vec::from_iter((0..5).map(|number| format!("/data/state/{number:08x}.blob")));
    assert_eq!(names(), all);
    let (before, sum) = (bench.store.allocated_bytes().unwrap(), checksum(&bench.store, USER));
    reclaim(&bench.store, Effort::Complete).unwrap();
    assert_eq!((names(), checksum(&bench.store, USER)), (all.clone(), sum));
    delete(&bench, doomed());
    let sum = checksum(&bench.store, USER);
    reclaim(&bench.store, Effort::Complete).unwrap();
    assert_eq!(names(), [&*all[0], &*all[3], &*all[4]]);
    assert_eq!((traces(&disk), checksum(&bench.store, USER)), (spared(), sum));
    let pages = bench.store.pages().allocated_bytes().unwrap();
    let live: u64 = spared().into_iter().map(|number| value(number).len() as u64).sum();
    assert_eq!(bench.store.allocated_bytes().unwrap() - pages, live, "of {before}");
}

/// BLOB-1, BLOB-2.
#[test]
fn a_crash_at_any_step_of_reclaiming_loses_nothing_and_the_next_one_erases_all() {
    for new_disk in [SimulatedDisk::plain, SimulatedDisk::encrypted] {
        for step in 0.. {
            let disk = new_disk();
            let bench = filled(&disk);
            delete(&bench, doomed());
            disk.inject(Fault::Crash(step));
            let is_done = reclaim(&bench.store, Effort::Complete).is_ok();
            let disk = if step % 4 == 0 { disk.after_kill() } else { disk.after_power_cut(step) };
            let bench = Bench { store: open(&disk), now: 0 };
            let is_deleted = read(&bench.store, 3).unwrap().is_none();
            for number in 1..=60 {
                let expected = (!is_deleted || spared().contains(&number)).then(|| value(number));
                assert_eq!(read(&bench.store, number).unwrap(), expected, "crash at {step}");
            }
            delete(&bench, doomed());
            reclaim(&bench.store, Effort::Complete).unwrap();
            assert!(disk.keys().is_some() || traces(&disk) == spared(), "crash at {step}");
            assert_eq!(blob_files(&disk).len(), 3, "crash at {step}");
            if is_done {
                assert!(is_deleted && step > 20, "{step}");
                break;
            }
        }
    }
}

#[test]
fn values_that_a_crash_took_back_leave_no_trace() {
    let disk = SimulatedDisk::plain();
    let bench = filled(&disk);
    fill(&bench, 100..=130);
    let disk = disk.after_kill();
    assert_eq!(traces(&disk).len(), 91);
    assert_eq!(read(&open(&disk), 100).unwrap(), None);
    assert_eq!(traces(&disk), Vec::from_iter(1..=60));
}

#[test]
fn a_value_that_changes_while_it_is_moved_keeps_its_new_content() {
    let bench = filled(&SimulatedDisk::new());
    delete(&bench, 1..=10);
    let view = bench.store.view().unwrap();
    let files = view.choose_files(Effort::Complete, false).unwrap().rounds.remove(0);
    let moved = view.survey(&files, &|| Ok(())).unwrap()[0].read_step(&bench.store.blobs).unwrap();
    bench.write([Operation::Put(key(11), value(99)), Operation::Delete(key(12))]);
    bench.store.move_values(&moved).unwrap();
    let found = [11, 12, 13].map(|number| read(&bench.store, number).unwrap());
    assert_eq!(found, [Some(value(99)), None, Some(value(13))]);
}

#[test]
fn a_transaction_reads_the_large_values_that_it_has_written() {
    let bench = Bench::new();
    let version = bench.group(USER).descriptor.version;
    let proposal =
        |part| Proposal { version, session: None, now: Timestamp(0), action: Action::Transact(part) };
    let first = transaction([], [Operation::Put(key(1), value(1))]);
    let second = transaction([Condition::Equals(key(1), value(1))], [Operation::Put(key(1), value(2))]);
    assert_eq!(bench.apply(USER, &[proposal(first), proposal(second)]), [Some(DONE), Some(DONE)]);
    assert_eq!(bench.get("001"), Some(value(2)));
}

#[test]
fn an_earlier_state_is_converted_in_steps_that_survive_a_crash() {
    let disk = SimulatedDisk::new();
    drop(new_store(&disk));
    let bench = Bench { store: open_without_blob_files(&disk), now: 0 };
    bench.write((0..10).map(|number| Operation::Put(key(number), vec![number; 1 << 20].into())));
    bench.store.checkpoint().unwrap().unwrap();
    let sum = checksum(&bench.store, USER);
    assert!(blob_files(&disk).is_empty() && !bench.store.is_unconverted().unwrap());
    let (mut disk, mut files) = (disk.after_kill(), Vec::new());
    while let store = open(&disk)
        && store.is_unconverted().unwrap()
    {
        assert_eq!(checksum(&store, USER), sum);
        store.convert_step().unwrap();
        store.checkpoint().unwrap().unwrap();
        files.push(blob_files(&disk).len());
        store.convert_step().unwrap();
        disk = disk.after_power_cut(0);
    }
    let store = open(&disk);
    assert_eq!((files, checksum(&store, USER)), (vec![4, 8, 10], sum));
    assert!(store.view().unwrap().state_data_bytes().unwrap() < 1000);
}

/// HEAL-4.
#[test]
fn a_damaged_file_costs_the_ranges_of_its_damaged_values() {
    type Harm = fn(&SimulatedDisk, &Path);
    let harms: [(Harm, &str, &[u64]); 3] = [
        (|disk, path| _ = disk.flip(path, 40_000, 1), "does not match its checksum", &[11]),
        (|disk, path| disk.open(path, false).unwrap().set_len(20_000).unwrap(), "ends before", &[2, 11]),
        (|disk, path| disk.remove(path).unwrap(), "is missing", &[2, 11]),
    ];
    for (harm, reason, lost) in harms {
        let disk = SimulatedDisk::new();
        let bench = filled(&disk);
        bench.act(Action::Split { at: key(30), child: RangeId(12) });
        bench.act(Action::Split { at: key(6), child: RangeId(11) });
        bench.store.close();
        let (disk, path) = (disk.after_kill(), blob_files(&disk).remove(0).0);
        harm(&disk, &path);
        let store = Store::open(PATH.into(), Arc::new(disk.clone()), 1 << 20).unwrap().unwrap();
        let error = read(&store, 8).unwrap_err().to_string();
        assert!(error.contains(reason) && error.contains("00000000."), "{error}");
        assert_eq!(
            (read(&store, 20).unwrap(), store.damage().unwrap().to_string()),
            (Some(value(20)), error)
        );
        let shared: Arc<dyn Disk> = Arc::new(disk.clone());
        let loss = Excision::plan(&store, &shared, &BTreeMap::new()).unwrap();
        assert_eq!(Vec::from_iter(loss.ranges.keys().map(|range| range.0)), lost);
        drop(store);
        Excision::carry_out(Path::new(PATH), &shared, &loss).unwrap();
        let store = open(&disk);
        loss.ranges.keys().for_each(|range| store.remove_group(*range).unwrap());
        reclaim(&store, Effort::Complete).unwrap();
        assert_eq!((read(&store, 8).unwrap(), read(&store, 40).unwrap()), (None, Some(value(40))));
    }
}

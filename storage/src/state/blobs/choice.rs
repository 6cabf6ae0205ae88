//! The choice of the blob files from which space is reclaimed, by their counts alone.

use super::tables::{FileRow, Head};
use crate::{
    error::StorageError,
    state::{fault::Fault, view::View},
};

/// The work that reclaiming may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effort {
    /// Work for which a write or the end of a process can wait: it copies no value, and reads only a small state file.
    Quick,
    /// Work that costs no more than the space that it frees.
    Background,
    /// Every deleted value is erased, and every value gets the current encryption key.
    Complete,
}

/// The way in which a file loses its deleted values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Method {
    /// The deleted values are erased in place.
    Erase,
    /// The file is deleted, after its live values were copied to the current file. Without space for them, as
    /// [`Method::Erase`].
    Evacuate,
    /// As [`Method::Evacuate`], but nothing else will do: the file has an old encryption key.
    Reencrypt,
}

/// Chosen files, in ascending order.
pub(crate) type Files = Vec<(u32, Method)>;

/// The files from which space is to be reclaimed.
#[derive(Debug, Default)]
pub(crate) struct Choice {
    /// The current file, if it is to be deleted: no more values may be appended to it.
    pub(crate) file_to_end: Option<u32>,
    /// Groups of files whose references fit into memory together.
    pub(crate) rounds: Vec<Files>,
}

/// The most live values of the files of one round, unless one file alone has more.
const ROUND_VALUES_MAX: u64 = 1 << 20;
/// The largest state file that is read with [`Effort::Quick`].
const QUICK_STATE_BYTES_MAX: u64 = 256 << 20;

impl FileRow {
    /// Returns whether the references to the file have to be searched among all keys.
    pub(super) const fn needs_search(&self) -> bool {
        self.live_values > 0
    }

    fn method(&self, effort: Effort, key_id: u64) -> Option<Method> {
        let (dead, unerased) = (self.dead_bytes(), self.unerased_bytes());
        match effort {
            Effort::Complete if self.key_id != key_id => Some(Method::Reencrypt),
            _ if self.live_values == 0 => Some(Method::Evacuate),
            Effort::Complete if dead >= self.length / 4 => Some(Method::Evacuate),
            Effort::Background if self.live_bytes <= self.length / 4 => Some(Method::Evacuate),
            _ if self.needs_recount => Some(Method::Erase),
            Effort::Complete => (unerased > 0).then_some(Method::Erase),
            // Each erasure visits all gaps of the file again.
            Effort::Quick | Effort::Background => (unerased > self.length / 16).then_some(Method::Erase),
        }
    }
}

impl View {
    /// Chooses the files that are worth an effort. With a full disk, any gain is.
    pub(crate) fn choose_files(&self, effort: Effort, is_disk_full: bool) -> Result<Choice, StorageError> {
        let state_bytes = self.file.pages.allocated_bytes()?;
        self.try_choose(effort, is_disk_full, state_bytes).map_err(|fault| self.error(fault))
    }

    fn try_choose(&self, effort: Effort, is_disk_full: bool, state_bytes: u64) -> Result<Choice, Fault> {
        let (Some(head), Some(file_bytes)) = (Head::read(&self.transaction)?, self.blobs().file_bytes())
        else {
            return Ok(Choice::default());
        };
        let takes_any_gain = effort == Effort::Complete || is_disk_full;
        let gain_min = if takes_any_gain { 0 } else { file_bytes / 32 };
        let mut chosen = Vec::new();
        for (number, row) in FileRow::read_all(&self.transaction)? {
            if number != head.current || row.dead_bytes() >= gain_min {
                chosen.extend(row.method(effort, self.blobs().key_id()).map(|method| (number, method, row)));
            }
        }
        // A search reads the whole state file, so it has to free at least as much.
        let gain = |(_, method, row): &(u32, Method, FileRow)| match method {
            Method::Erase if !row.needs_recount => row.unerased_bytes(),
            _ => row.length,
        };
        let searched: u64 = chosen.iter().filter(|(_, _, row)| row.needs_search()).map(gain).sum();
        let is_worth_it = takes_any_gain || searched >= state_bytes.max(gain_min);
        if !is_worth_it || (effort == Effort::Quick && state_bytes > QUICK_STATE_BYTES_MAX) {
            chosen.retain(|(_, _, row)| !row.needs_search());
        }
        // Files without live values come first, as their space may be needed.
        chosen.sort_by_key(|(number, _, row)| (row.needs_search(), *number));
        let ends_current =
            chosen.iter().any(|(number, method, _)| *number == head.current && *method != Method::Erase);
        let mut choice = Choice { file_to_end: ends_current.then_some(head.current), rounds: Vec::new() };
        let mut values = 0;
        for (number, method, row) in chosen {
            values += row.live_values;
            match choice.rounds.last_mut() {
                Some(round) if values <= ROUND_VALUES_MAX => round.push((number, method)),
                _ => {
                    choice.rounds.push(vec![(number, method)]);
                    values = row.live_values;
                }
            }
        }
        Ok(choice)
    }
}

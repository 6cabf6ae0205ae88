//! Encodes cut blocks.

use genomdb_layout::block::EncodedBlock;

use crate::{
    LoadError,
    load::{cut::Cut, kind::Encoder},
};

/// Encodes one block; `file` is the file's name for errors.
pub(crate) fn encode<E: Encoder>(
    encoder: &mut E,
    cut: &Cut<E::Head>,
    file: &str,
) -> Result<EncodedBlock, LoadError> {
    for (batch, rows) in &cut.slices {
        for index in rows.clone() {
            let ordinal = batch.ordinals.get(index);
            encoder.push(&batch.records.get(index), ordinal).map_err(|source| LoadError::Record {
                file: file.to_owned(),
                record: ordinal + 1,
                source,
            })?;
        }
    }
    Ok(encoder.finish(cut.number))
}

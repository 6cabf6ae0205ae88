//! The records of a file in parts: one thread reads them, and any thread makes blocks of them.

use std::{collections::BTreeSet, sync::Arc};

use genomdb_formats::{
    AlignmentCodec, FeatureCodec, FormatWarning, Header, VariantCodec, is_reserved_field, variant_values,
};
use genomdb_genome::{
    Arena, ContigId, RegionSet,
    variant::{self, Section, VariantField},
};
use genomdb_layout::{
    block::{EncodedBlock, Field, NamedColumn, PartRows, Selection, VariantBlockBuilder},
    catalog::TableKind,
    rows::{ColumnZones, KeepBlocks},
};
use parking_lot::Mutex;

use super::{
    OnBytes, OnWarning, Stopped,
    data_file::{DataFile, DirectKind},
    tags::Collector,
};
use crate::{
    LoadError,
    load::{
        cut::Cutter,
        encode::encode,
        fields::{self, FieldsSeen},
        kind::{BlockForm, Encoder, Kind},
        tabular::Rows,
    },
    sort::batch::{Batch, Ordinals, Pool, SortKey},
};

/// A function that makes the rows of a part of a file, on any thread.
pub type FilePart = Box<dyn FnOnce() -> Result<PartRows, LoadError> + Send>;

/// The parts of files in their order, each with the position of its file; nothing follows an error.
pub type FileParts = Box<dyn Iterator<Item = Result<(usize, FilePart), LoadError>> + Send>;

/// The parts of one file.
type Parts = Box<dyn Iterator<Item = Result<FilePart, LoadError>> + Send>;

/// Begins to read a file.
pub(super) fn open(
    file: &Arc<DataFile>,
    fields: &BTreeSet<Field>,
    (regions, keep): (Option<&RegionSet>, Option<&KeepBlocks>),
    (warn, on_bytes): (OnWarning, OnBytes),
) -> Result<Parts, LoadError> {
    let reporter = Reporter { file: file.name(), is_whole: regions.is_none(), warn, on_bytes, bytes_read: 0 };
    reporter.report(&file.field_warnings);
    match file.kind() {
        TableKind::Alignments => record_parts::<AlignmentCodec>(file, fields, regions, reporter),
        TableKind::Variants => record_parts::<VariantCodec>(file, fields, regions, reporter),
        TableKind::Features => record_parts::<FeatureCodec>(file, fields, regions, reporter),
        TableKind::Sequences | TableKind::Rows => row_parts(file, fields, keep, reporter),
    }
}

/// Reports the warnings of one file, and how far it has been read.
struct Reporter {
    file: String,
    /// Whether the file is read from its start, so that the numbers of records and lines are right.
    is_whole: bool,
    warn: OnWarning,
    on_bytes: OnBytes,
    bytes_read: u64,
}

impl Reporter {
    fn reach(&mut self, bytes_read: u64) {
        (self.on_bytes)(bytes_read.saturating_sub(std::mem::replace(&mut self.bytes_read, bytes_read)));
    }

    fn report(&self, warnings: &[FormatWarning]) {
        for FormatWarning { first, reason, .. } in warnings {
            let location = if self.is_whole { format!("{first}: ") } else { String::new() };
            (self.warn)(format!("{}: {location}{reason}", self.file));
        }
    }
}

fn row_parts(
    file: &DataFile,
    fields: &BTreeSet<Field>,
    keep: Option<&KeepBlocks>,
    mut reporter: Reporter,
) -> Result<Parts, LoadError> {
    let (mut rows, size) = (Some(file.rows()?), file.bytes());
    let is_read =
        |index: usize| u16::try_from(index).is_ok_and(|index| fields.contains(&Field::Value(index)));
    if let Some(Rows::Tabular(reader)) = &mut rows {
        reader.read_only(is_read);
    } else if let Some(Rows::Batches(reader)) = &mut rows {
        if let Some(keep) = keep {
            let zones = fields.iter().filter_map(|field| {
                let Field::Value(column) = *field else { return None };
                let (smallest, largest, nulls) = reader.bounds(column.into())?;
                Some(ColumnZones { column, smallest, largest, nulls })
            });
            let (zones, keep, mut sizes) = (Vec::from_iter(zones), Arc::clone(keep), Vec::new());
            reader.keep_row_groups(|rows| {
                sizes = rows.to_vec();
                keep(&zones, rows)
            });
            // A query of the top rows needs fewer row groups as it goes on.
            reader.ask_before_row_groups(move |group| {
                let own = Option::<Vec<_>>::from_iter(zones.iter().map(|own| zones_of_group(own, group)));
                own.zip(sizes.get(group..=group)).is_none_or(|(zones, rows)| keep(&zones, rows) != [false])
            });
        }
        reader.read_only(is_read);
    }
    Ok(Box::new(std::iter::from_fn(move || {
        let batch = rows.as_mut()?.next_batch().transpose();
        reporter.report(rows.as_ref()?.warnings());
        reporter.reach(rows.as_ref()?.bytes_of(size));
        if !matches!(batch, Some(Ok(_))) {
            rows = None;
        }
        let part = |batch| Box::new(move || Ok(PartRows::Batch(batch))) as FilePart;
        batch.map(|batch| batch.map(part).map_err(LoadError::Rows))
    })))
}

fn zones_of_group(zones: &ColumnZones, group: usize) -> Option<ColumnZones> {
    let nulls = vec![*zones.nulls.get(group)?];
    let [smallest, largest] = [&zones.smallest, &zones.largest].map(|own| own.slice(group, 1));
    Some(ColumnZones { column: zones.column, smallest, largest, nulls })
}

fn record_parts<K>(
    file: &Arc<DataFile>,
    fields: &BTreeSet<Field>,
    regions: Option<&RegionSet>,
    mut reporter: Reporter,
) -> Result<Parts, LoadError>
where
    K: DirectKind + Send + 'static,
    K::Encoder: Send,
{
    let mut reader = K::reader(file, file.source(regions)?)?;
    let all_tags = file.tags.shows_all.then_some(Field::Tags);
    K::narrow(&mut reader, &fields.iter().copied().chain(all_tags).collect());
    if reader.header().contigs != file.header.contigs {
        return Err(LoadError::FileChanged { file: file.name() });
    }
    let maker = Arc::new(BlockMaker::<K> {
        file: Arc::clone(file),
        form: form(file, Selection::of(fields.clone())),
        fields: fields.clone(),
        pool: Pool::default(),
        encoders: Mutex::default(),
    });
    let (mut reader, mut read) = (Some(reader), 0);
    let mut tags = file.tags.collector(fields, regions);
    Ok(Box::new(std::iter::from_fn(move || {
        let mut records = maker.pool.take();
        let is_more = reader.as_mut()?.read_batch(&mut records, maker.file.settings.config.batch_bytes);
        reporter.report(reader.as_ref()?.warnings());
        reporter.reach(reader.as_ref()?.bytes_read());
        let checked = |tags: &mut Collector| {
            K::add_tags(&records, tags);
            let refused = |reason| LoadError::refused(format!("{}: {reason}", reporter.file));
            let warnings = maker.file.tags.check(&maker.fields, tags).map_err(refused)?;
            warnings.iter().for_each(|reason| (reporter.warn)(format!("{}: {reason}", reporter.file)));
            Ok(())
        };
        let is_more = is_more.map_err(LoadError::from);
        match is_more.and_then(|is_more| tags.iter_mut().try_for_each(checked).map(|()| is_more)) {
            Ok(true) => {}
            Ok(false) => {
                tags.take().into_iter().for_each(|tags| maker.file.tags.set(&maker.fields, &tags));
                reader = None;
                return None;
            }
            Err(error) => {
                reader = None;
                return Some(Err(error));
            }
        }
        let batch = Batch { ordinals: Ordinals::From(read), records };
        read += batch.records.len() as u64;
        let maker = Arc::clone(&maker);
        Some(Ok(Box::new(move || maker.blocks(batch).map(PartRows::Blocks)) as FilePart))
    })))
}

/// Makes blocks of the records of a file.
struct BlockMaker<K: Kind> {
    file: Arc<DataFile>,
    fields: BTreeSet<Field>,
    form: BlockForm,
    pool: Pool<K::Head>,
    /// Encoders that are not in use: their buffers have grown.
    encoders: Mutex<Vec<K::Encoder>>,
}

impl<K: DirectKind> BlockMaker<K> {
    fn blocks(&self, mut batch: Batch<K::Head>) -> Result<Vec<EncodedBlock>, LoadError> {
        let (file, ids) = (self.file.name(), &self.file.ids);
        if !(0..).zip(ids).all(|(number, &ContigId(id))| number == id) {
            // Codecs let no contig pass that their header does not list.
            batch.records.renumber_contigs(|id| ids.get(id.0 as usize).copied().unwrap_or(id));
        }
        let batch = Arc::new(in_order(batch));
        let known = self.encoders.lock().pop();
        let mut encoder = known.unwrap_or_else(|| K::Encoder::new(&self.form));
        let blocks = encoded(&mut encoder, &batch, (&self.form, &file))?;
        if let Some(reason) = K::fault(&self.file, &self.fields, (&encoder, &blocks)) {
            return Err(LoadError::UnknownColumns { file, reason });
        }
        self.encoders.lock().push(encoder);
        self.pool.put(batch);
        Ok(blocks)
    }
}

/// Makes blocks of records in the order of their positions.
fn encoded<E: Encoder>(
    encoder: &mut E,
    batch: &Arc<Batch<E::Head>>,
    (form, file): (&BlockForm, &str),
) -> Result<Vec<EncodedBlock>, LoadError> {
    let (mut cutter, mut cuts) = (Cutter::new(form.config), Vec::new());
    cutter.push(batch, |cut| cuts.push(cut));
    cuts.extend(cutter.finish());
    cuts.iter().map(|cut| encode(encoder, cut, file)).collect()
}

/// Sorts records by their positions, if they are not in this order.
fn in_order<H: genomdb_genome::Head>(batch: Batch<H>) -> Batch<H> {
    let position = |index: &usize| SortKey::from_record(&batch.records, *index);
    if (0..batch.records.len()).is_sorted_by_key(|index| position(&index)) {
        return batch;
    }
    let mut order: Vec<usize> = (0..batch.records.len()).collect();
    order.sort_by_key(position);
    let mut records = Arena::default();
    order.iter().for_each(|index| records.push(&batch.records.get(*index)));
    let ordinals = Ordinals::Listed(order.iter().map(|index| batch.ordinals.get(*index)).collect());
    Batch { records, ordinals }
}

pub(super) fn check(stopped: &Stopped) -> Result<(), LoadError> {
    if stopped() { Err(LoadError::Cancelled) } else { Ok(()) }
}

/// Lets a reader skip the fields and the calls that a query does not name, unless it needs whole lines.
pub(super) fn narrow_variants(reader: &mut genomdb_formats::VariantReader, fields: &BTreeSet<Field>) {
    let has_calls =
        fields.iter().any(|field| matches!(field, Field::Named(_, None) | Field::Alleles | Field::Calls));
    if !fields.contains(&Field::Value(variant::STRING_COLUMNS as u16 - 1)) {
        let selection = Selection::of(fields.clone());
        reader.read_only(
            |section, id| selection.has(genomdb_layout::block::Column::Named(NamedColumn::of(section, id))),
            has_calls,
        );
    } else if fields.contains(&Field::SITE) && !has_calls {
        reader.read_only(|section, _| section == Section::Info, false);
    }
}

/// Whether the first variants of a VCF have a field that the specification reserves, and the header does not define.
pub(super) fn lacks_definitions(file: &DataFile) -> Result<bool, LoadError> {
    const BYTES: usize = 64 << 10;
    let is_defined =
        |section, id: &str| file.header.fields.iter().any(|own| (own.section, &*own.id) == (section, id));
    // A further request for a remote file pays only if its genotypes would be lost.
    let may_lack =
        !file.is_remote() || !(file.header.samples.is_empty() || is_defined(Section::Format, "GT"));
    if file.format != genomdb_formats::Format::Vcf || !may_lack {
        return Ok(false);
    }
    let mut records = Arena::default();
    // A query reports a damaged record if it reads it.
    let is_read = VariantCodec::reader(file, file.source(None)?)?.read_batch(&mut records, BYTES).is_ok();
    let lacks = |section, id: &[u8]| {
        str::from_utf8(id).is_ok_and(|id| is_reserved_field(section, id) && !is_defined(section, id))
    };
    Ok(is_read
        && records.iter().any(|line| {
            let columns = variant_values(&line);
            columns.info().any(|(id, _)| lacks(Section::Info, id))
                || columns.format_ids().any(|id| lacks(Section::Format, id))
        }))
}

/// Returns the fields of the variants of a file, in the form that their values need.
pub(super) fn fields(file: &DataFile, stopped: &Stopped) -> Result<FieldsSeen, LoadError> {
    let mut reader = VariantCodec::reader(file, file.source(None)?)?;
    // A GT that is defined as a string needs no look, and is most of a cohort's file.
    let is_known = |field: &VariantField| {
        field.id == "GT" && field.section == Section::Format && field.shape.kind == variant::ValueKind::Text
    };
    let skips_genotypes = file.header.fields.iter().any(is_known);
    let is_defined =
        |id: &str| file.header.fields.iter().any(|field| field.section == Section::Format && field.id == id);
    reader.read_only(
        |section, id| section == Section::Info || if id == "GT" { !skips_genotypes } else { is_defined(id) },
        true,
    );
    let form = form(file, Selection::all_fields(!skips_genotypes));
    let (mut workers, mut seen) =
        (genomdb_formats::Workers::new(file.settings.config.threads), FieldsSeen::new());
    let mut add = |blocks: Result<Vec<EncodedBlock>, LoadError>| {
        blocks.map(|blocks| blocks.into_iter().for_each(|block| fields::add(&mut seen, block.fields_seen)))
    };
    let mut records = Arena::default();
    while reader.read_batch(&mut records, file.settings.config.batch_bytes)? {
        check(stopped)?;
        let records = std::mem::take(&mut records);
        let batch = Arc::new(in_order(Batch { records, ordinals: Ordinals::default() }));
        let (form, name) = (form.clone(), file.name());
        workers.push(move || {
            encoded(&mut crate::load::kind::VariantEncoder::new(&form), &batch, (&form, &name))
        });
        if !workers.has_room() {
            workers.pop().map_or(Ok(()), &mut add)?;
        }
    }
    std::iter::from_fn(|| workers.pop()).try_for_each(add)?;
    Ok(seen)
}

/// Finds a field of variants that the header defines wrongly, or that it does not define although a query selects all
/// fields.
pub(super) fn wrong_field(
    header: &Header,
    requested: &BTreeSet<Field>,
    (encoder, blocks): (&VariantBlockBuilder, &[EncodedBlock]),
) -> Option<String> {
    let mut seen = FieldsSeen::new();
    blocks.iter().for_each(|block| fields::add(&mut seen, block.fields_seen.clone()));
    if let Some(warning) = fields::warnings(header, &seen).into_iter().next() {
        return Some(warning.reason);
    }
    let defined = |section| header.fields.iter().filter(move |field| field.section == section);
    let is_requested = |field: &VariantField| {
        let name = NamedColumn::of(field.section, &field.id).name;
        requested.range(Field::Named(name, None)..=Field::Named(name, Some(u16::MAX))).next().is_some()
    };
    [(Section::Info, "INFO"), (Section::Format, "FORMAT")].into_iter().find_map(|(section, name)| {
        let mut found = encoder.fields().filter(|field| field.0 == section);
        let (_, id) = found.find(|(_, id)| !defined(section).any(|field| field.id == *id))?;
        (defined(section).next().is_some() && defined(section).all(is_requested))
            .then(|| format!("{name}/{id} is not defined in the header"))
    })
}

/// Returns the form of the blocks of a file.
fn form(file: &DataFile, selection: Selection) -> BlockForm {
    let (format, samples) = (file.format, file.header.samples.len());
    BlockForm {
        format,
        samples,
        config: file.settings.config.block,
        selection,
        layout: crate::load::kind::Layout::Current,
    }
}

//! The fields of FORMAT in the lines of a VCF, for new records. An export that takes them from there needs no maps.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, BinaryBuilder, StringArray},
    datatypes::Fields,
};
use datafusion::common::{Result, internal_err};
use genomdb_genome::{
    schema::variant::field_id,
    variant::{FieldMerger, FieldRule, Quantity, Renumbering},
};

use super::{FieldRules, fields::warn_of_misfit, follow::Row};
use crate::Warnings;

/// Whether [`followed`] gives all `fields` of calls, but GT, the values that their columns get.
pub(crate) fn can_follow(fields: &Fields, rules: &FieldRules) -> bool {
    fields.iter().all(|field| {
        let (id, is_list) = (field_id(field.name()), field.data_type().is_list());
        let declared = rules.declared.get(id);
        let fits = match rules.of(id, None) {
            // A list without a definition gets a warning.
            FieldRule::Independent | FieldRule::Oriented => !is_list || declared.is_some(),
            FieldRule::ByNumber(_) => is_list,
            _ => false,
        };
        // These may get values that no line has.
        let is_computed = id == "END" || Quantity::of(rules.section, id).is_some();
        fits && !is_computed && !declared.is_some_and(|own| own.differs_by_source())
    })
}

/// Returns lines whose calls have the values of the new alleles. GT and the columns before FORMAT stay.
pub(super) fn followed(
    lines: &StringArray,
    rows: &[Row<'_>],
    rules: &FieldRules,
    warnings: &Warnings,
) -> Result<ArrayRef> {
    let (mut new, mut text) =
        (BinaryBuilder::with_capacity(lines.len(), lines.value_data().len()), Vec::new());
    for (line, (record, _)) in lines.iter().zip(rows) {
        let changed = record.map(|own| &own.renumbering).filter(|own| !own.is_identity());
        let Some((line, renumbering)) = line.zip(changed) else {
            new.append_option(line);
            continue;
        };
        text.clear();
        put_line(line, (rules, renumbering), warnings, &mut text)?;
        new.append_value(&text);
    }
    Ok(Arc::new(StringArray::try_from_binary(new.finish())?))
}

fn put_line(
    line: &str,
    (rules, renumbering): (&FieldRules, &Renumbering),
    warnings: &Warnings,
    out: &mut Vec<u8>,
) -> Result<()> {
    let mut columns = line.splitn(10, '\t').skip(8);
    let (ids, calls) = (columns.next().unwrap_or_default(), columns.next().unwrap_or_default());
    let field = |id| {
        let is_mapped = |rule: &FieldRule| match rule {
            FieldRule::Oriented => renumbering.moves_reference(),
            rule => matches!(rule, FieldRule::ByNumber(_)),
        };
        let rule = Some(rules.of(id, None)).filter(is_mapped)?;
        Some(Field { id, mapping: (rule, renumbering), merger: FieldMerger::default(), values: Vec::new() })
    };
    let (mut fields, bytes) = (Vec::from_iter(ids.split(':').map(field)), line.as_bytes());
    // The bytes before `copied` are in `out`.
    let (mut copied, mut start, mut index) = (0, line.len() - calls.len(), 0);
    let ends = genomdb_kernels::positions(calls.as_bytes(), *b":\t").chain([calls.len()]);
    for end in ends.map(|end| line.len() - calls.len() + end) {
        let text = bytes.get(start..end).filter(|text| !matches!(*text, b"" | b"."));
        if let Some((Some(field), text)) = fields.get_mut(index).zip(text) {
            genomdb_kernels::append_range(bytes, copied..start, out);
            field.put(text, out);
            copied = end;
        }
        (start, index) = (end + 1, if bytes.get(end) == Some(&b':') { index + 1 } else { 0 });
    }
    genomdb_kernels::append_range(bytes, copied..bytes.len(), out);
    let mut misfits = fields.iter().flatten().filter(|field| field.merger.has_misfit());
    misfits.try_for_each(|field| warn_of_misfit(field.id, field.mapping.0, warnings))
}

/// Returns the first of some lines with the calls of all, whose alleles have these mappings. GT stays, and so does
/// the first value of any field that is not one for each allele or genotype.
#[doc(hidden)]
pub fn joined_line(
    lines: &[(&str, &Renumbering)],
    rules: &FieldRules,
    warnings: Option<&Warnings>,
) -> Result<String> {
    let mut records = Vec::from_iter(lines.iter().filter_map(|(line, renumbering)| {
        // A line with packed genotypes has no columns of samples.
        let mut columns = line.splitn(10, '\t').skip(8);
        let (ids, calls) = (Vec::from_iter(columns.next()?.split(':')), columns.next()?.as_bytes());
        Some((ids, (calls, genomdb_kernels::positions(calls, *b":\t").chain([calls.len()]), 0), *renumbering))
    }));
    let mut ids = vec!["GT"];
    for id in records.iter().flat_map(|(own, ..)| own) {
        ids.extend((!ids.contains(id)).then_some(*id));
    }
    let first = lines.first().map_or("", |(line, _)| line);
    if ids.len() == 1 {
        return Ok(first.to_owned());
    }
    let mut fields = Vec::from_iter(ids.iter().map(|id| {
        let rule = Some(rules.of(id, None)).filter(|rule| matches!(rule, FieldRule::ByNumber(_)));
        let indexes = Vec::from_iter(records.iter().map(|(own, ..)| own.iter().position(|own| own == id)));
        (rule, indexes, FieldMerger::default())
    }));
    let mut out =
        Vec::from_iter(first.split('\t').take(8).chain([ids.join(":").as_str()])).join("\t").into_bytes();
    let (mut calls, mut values) = (vec![Vec::new(); records.len()], Vec::new());
    out.reserve(lines.iter().map(|(line, _)| line.len()).sum());
    while records.iter_mut().zip(&mut calls).all(|((_, (bytes, ends, start), _), call)| {
        call.clear();
        for end in ends {
            call.extend(bytes.get(std::mem::replace(start, end + 1)..end));
            if bytes.get(end) != Some(&b':') {
                break;
            }
        }
        !call.is_empty()
    }) {
        let mut end = None;
        for (rule, indexes, merger) in &mut fields {
            out.push(if end.is_none() { b'\t' } else { b':' });
            let texts = indexes.iter().zip(&calls).map(|(index, call)| call.get((*index)?).copied());
            let is_written = texts.clone().any(|text| text.is_some());
            let texts =
                texts.zip(&records).filter_map(|(text, (.., renumbering))| Some((text?, *renumbering)));
            match *rule {
                Some(rule) => put_joined_values((rule, merger), texts, &mut values, &mut out),
                None => {
                    let has_value = |text: &&[u8]| !text.iter().all(|byte| matches!(byte, b'.' | b','));
                    genomdb_kernels::append(
                        texts.map(|(text, _)| text).find(has_value).unwrap_or(b"."),
                        &mut out,
                    );
                }
            }
            end = if is_written || end.is_none() { Some(out.len()) } else { end };
        }
        out.truncate(end.unwrap_or(out.len()));
    }
    for (id, (rule, ..)) in ids.iter().zip(&fields).filter(|(_, (.., merger))| merger.has_misfit()) {
        warnings.map_or(Ok(()), |warnings| warn_of_misfit(id, rule.unwrap_or_default(), warnings))?;
    }
    String::from_utf8(out).or_else(|_| internal_err!("a joined line is not UTF-8"))
}

/// Appends the values of one field of a joined call, given its `texts` in the records; `values` is a buffer.
fn put_joined_values<'a, 't>(
    (rule, merger): (FieldRule, &mut FieldMerger<'a>),
    texts: impl Iterator<Item = (&'t [u8], &'a Renumbering)>,
    values: &mut Vec<&'t [u8]>,
    out: &mut Vec<u8>,
) {
    values.clear();
    for (text, renumbering) in texts.filter(|(text, _)| !matches!(text, [] | [b'.'])) {
        let start = values.len();
        values.extend(text.split(|byte| *byte == b','));
        let is_present = |index: usize| !matches!(values.get(index), Some([b'.']));
        merger.add((rule, renumbering), (0, start..values.len()), &[], is_present);
    }
    merger.put_finished(values, out);
}

/// A field of one line whose values depend on the alleles.
struct Field<'a> {
    id: &'a str,
    mapping: (FieldRule, &'a Renumbering),
    merger: FieldMerger<'a>,
    /// Those of the last call.
    values: Vec<&'a [u8]>,
}

impl<'a> Field<'a> {
    /// Appends the new values of a call.
    fn put(&mut self, text: &'a [u8], out: &mut Vec<u8>) {
        self.values.clear();
        self.values.extend(text.split(|byte| *byte == b','));
        self.merger.put_list(self.mapping, &self.values, &[], out);
    }
}

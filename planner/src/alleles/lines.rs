//! The fields of FORMAT in the lines of a VCF, for new records. An export that takes them from there needs no maps.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, BinaryBuilder, StringArray},
    datatypes::Fields,
};
use datafusion::common::Result;
use genomdb_genome::{
    schema::variant::field_id,
    variant::{FieldMerger, FieldRule, Renumbering},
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
            FieldRule::Independent => !is_list || declared.is_some(),
            FieldRule::ByNumber(_) => is_list,
            _ => false,
        };
        // These may get values that no line has.
        let is_computed = matches!(id, "AC" | "AF" | "DS" | "END");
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
        let rule = Some(rules.of(id, None)).filter(|rule| matches!(rule, FieldRule::ByNumber(_)))?;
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

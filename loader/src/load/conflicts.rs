//! Warnings about a file that is valid by itself, but disagrees with what is stored already.

use genomdb_formats::{FormatWarning, RecordLocation};
use genomdb_genome::{
    Contigs,
    schema::variant::{field_id, fields, merged},
    variant::{Section, Shape, VariantField},
};
use genomdb_layout::catalog::{Catalog, TableEntry};

use crate::load::fields::name;

fn warning(kind: &'static str, reason: String) -> FormatWarning {
    FormatWarning { kind, first: RecordLocation::Header(None), reason, count: 1 }
}

/// Warns of a contig that has another length in a table of the dataset. Within one table that is an error.
pub(crate) fn contig_lengths(catalog: &Catalog, dataset: &str, file: &Contigs) -> Option<FormatWarning> {
    let mut tables = catalog.tables.iter().filter(|table| table.dataset == dataset);
    tables.find_map(|table| {
        file.iter().find_map(|contig| {
            let (name, length) = (&contig.name, contig.length?);
            let known = table.contigs.id(name).and_then(|id| table.contigs.get(id));
            let alias = || table.contigs.alias(name).filter(|alias| file.id(&alias.name).is_none());
            let other = known.or_else(alias)?.length.filter(|other| *other != length)?;
            let reason = format!(
                "contig `{name}` has {length} bases, but {other} in table `{}`; they are probably of different assemblies",
                table.name
            );
            Some(warning("contig lengths", reason))
        })
    })
}

/// Warns of each field whose type in a VCF differs from that in its table.
pub(crate) fn field_types(table: &TableEntry, file: &[VariantField]) -> Vec<FormatWarning> {
    let after = merged(&table.schema, file);
    let mut warnings = Vec::new();
    for (section, label) in [(Section::Info, "INFO"), (Section::Format, "FORMAT")] {
        let (before, after) = (fields(&table.schema, section), fields(&after, section));
        for VariantField { id, shape, .. } in file.iter().filter(|field| field.section == section) {
            let shapes = [&before, &after].map(|fields| Some(Shape::of(fields.find(id)?.1.data_type())));
            let [Some(known), Some(shown)] = shapes else { continue };
            if known == *shape {
                continue;
            }
            let mut names = after.iter().filter(|view| {
                let holds = Shape::of(view.data_type());
                field_id(view.name()) == id && holds.or(*shape) == holds
            });
            let remedy = match names.next().map(|view| view.name()).filter(|view| *view != id) {
                Some(view) => {
                    format!("values that do not fit are NULL there, and the field ['{view}'] has all")
                }
                None => format!("queries read it as {}", name(shown)),
            };
            let reason =
                format!("{label}/{id} is {}, but {} in the table; {remedy}", name(*shape), name(known));
            warnings.push(warning("field types", reason));
        }
    }
    warnings
}

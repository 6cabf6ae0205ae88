//! The hint for a column that does not exist.

use datafusion::common::Column;
use genomdb_grammar::suggest;
use genomdb_planner::{did_you_mean, quote_identifier};

/// Names that other tools have, a column that tells the kind of the table, and what to write instead.
const INSTEAD: &[(&[&str], &str, &str)] = &[
    (&["strand", "is_reverse", "reverse"], "flag", "write strand(flag) for + and -, or is_reverse(flag)"),
    (&["gt", "genotype"], "format", "write format.GT"),
    (
        &["gt", "genotype", "sample"],
        "genotypes",
        "write genotypes['NA12878'].GT for one sample; calls(table) has a row for each call, with `sample` and `format.GT`",
    ),
    (&["feature", "feature_type", "featuretype"], "attributes", "write type"),
    (&["type"], "info", "write variant_type(ref, alt) or is_snv(ref, alt); a field of INFO is info.TYPE"),
    (&["seqid", "seqname", "chr", "contig"], "chrom", "write chrom"),
    (&["filename", "file"], "source", "write source"),
    (&["read_length", "qlen", "length"], "seq", "write length(seq)"),
    (&["length", "width"], "start", "write end - start"),
    (
        &["pos", "position"],
        "depth",
        "write start + 1; the function depth(…) has a row at each position only with per_base => true",
    ),
];

/// Columns with fields, and the form in which a query names one.
const FIELDS: [(&str, &str, &str); 4] = [
    ("tags", "a tag is tags.", ""),
    ("info", "a field of INFO is info.", ""),
    ("format", "a field of FORMAT is format.", ""),
    ("attributes", "an attribute is attributes['", "']"),
];

/// `typed` is the name as the query has it.
pub(super) fn column_hint(field: &Column, valid: &[Column], typed: &str) -> Option<String> {
    let names = Vec::from_iter(valid.iter().map(|column| column.name.as_str()));
    let wanted = field.name.to_lowercase();
    if let Some((.., instead)) = INSTEAD
        .iter()
        .find(|(own, kind, _)| own.contains(&&*wanted) && names.contains(kind) && !names.contains(&&*wanted))
    {
        return Some((*instead).to_owned());
    }
    // The names of tags and of most fields are as short as `id`, and in capitals.
    let is_short = wanted.len() <= 2
        && FIELDS.iter().any(|(column, ..)| names.contains(column))
        && !names.contains(&&*wanted);
    if let Some(near) = suggest(&field.name, names.iter().copied()).filter(|_| !is_short) {
        return Some(did_you_mean(&quote_identifier(near)));
    }
    let name = if is_short {
        wanted.to_uppercase()
    } else {
        typed.rsplit('.').next().unwrap_or(typed).trim_matches('"').to_owned()
    };
    let fields = FIELDS.iter().filter(|(column, ..)| names.contains(column));
    let parts = (!names.is_empty()).then(|| format!("the columns are {}", names.join(", "))).into_iter();
    let parts = parts.chain(fields.map(|(_, before, behind)| format!("{before}{name}{behind}")));
    let parts = parts.chain(typed.starts_with('"').then(|| "a string is in single quotes".to_owned()));
    Some(Vec::from_iter(parts).join("; ")).filter(|hint| !hint.is_empty())
}

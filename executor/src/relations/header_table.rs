//! Headers of files as tables, for a query that calls `read_groups(reads)`.

use std::{borrow::Cow, sync::Arc};

use arrow::{
    array::{ArrayRef, RecordBatch, StringArray},
    datatypes::{Field, Fields, Schema},
};
use datafusion::common::Result;
use genomdb_genome::{header_lines, pseudonyms::Pseudonyms};
use genomdb_layout::catalog::TableEntry;
use genomdb_planner::HeaderTable;

use crate::SystemTable;

/// The column with the name of the file, as in the table itself.
const SOURCE: &str = "source";

/// Makes a table of a part of the headers. `headers` has one for each source of the table.
pub(crate) fn header_table(
    header: HeaderTable,
    (table, pseudonyms): (&TableEntry, &Pseudonyms<'_>),
    headers: &[Vec<u8>],
) -> Result<SystemTable> {
    let named = table
        .sources
        .iter()
        .zip(headers)
        .map(|(source, text)| source.pseudonyms(table.kind, text).within(pseudonyms).in_header(text));
    let headers = &Vec::from_iter(named)[..];
    let columns = match header {
        HeaderTable::Samples => samples(table),
        HeaderTable::ReadGroups => lines(
            (table, headers),
            "@RG",
            &[
                ("read_group", "ID"),
                ("sample", "SM"),
                ("library", "LB"),
                ("platform", "PL"),
                ("unit", "PU"),
                ("center", "CN"),
                ("description", "DS"),
            ],
        ),
        HeaderTable::Programs => lines(
            (table, headers),
            "@PG",
            &[
                ("id", "ID"),
                ("name", "PN"),
                ("version", "VN"),
                ("command", "CL"),
                ("previous", "PP"),
                ("description", "DS"),
            ],
        ),
    };
    let fields = columns.iter().map(|(name, array)| Field::new(*name, array.data_type().clone(), true));
    let schema = Arc::new(Schema::new(fields.collect::<Fields>()));
    let rows =
        RecordBatch::try_new(Arc::clone(&schema), columns.into_iter().map(|column| column.1).collect())?;
    Ok(SystemTable::new(header.name(), schema, move |_| Ok(rows.clone())))
}

type Columns = Vec<(&'static str, ArrayRef)>;

fn samples(table: &TableEntry) -> Columns {
    let all =
        || table.sources.iter().flat_map(|source| source.samples.iter().map(move |sample| (source, sample)));
    vec![
        (SOURCE, Arc::new(StringArray::from_iter_values(all().map(|(source, _)| &source.name)))),
        ("sample", Arc::new(StringArray::from_iter_values(all().map(|(_, sample)| sample)))),
    ]
}

/// Makes a row of each header line of a kind, with a column for each of its fields.
fn lines(
    (table, headers): (&TableEntry, &[Cow<'_, [u8]>]),
    kind: &str,
    fields: &[(&'static str, &str)],
) -> Columns {
    let (mut sources, mut columns) = (Vec::new(), vec![Vec::new(); fields.len()]);
    for (source, header) in table.sources.iter().zip(headers) {
        for field in header_lines(header, kind) {
            sources.push(source.name.as_str());
            for (column, (_, key)) in columns.iter_mut().zip(fields) {
                column.push(field(key));
            }
        }
    }
    let columns = columns.into_iter().zip(fields);
    let columns = columns.map(|(values, (name, _))| (*name, Arc::new(StringArray::from(values)) as ArrayRef));
    std::iter::once((SOURCE, Arc::new(StringArray::from_iter_values(sources)) as ArrayRef))
        .chain(columns)
        .collect()
}

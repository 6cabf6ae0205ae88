//! `consequences(t)`: the entries of VEP's CSQ, SnpEff's ANN or BCSQ as structs, whose fields the header names.

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, Float64Array, Int64Array, ListArray, StringArray, StructArray,
    },
    buffer::OffsetBuffer,
    compute::cast,
    datatypes::{DataType, Field, Fields},
};
use datafusion::{
    common::{DFSchema, Result, exec_err, plan_err, utils::take_function_args},
    functions::core::expr_fn::get_field,
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable as _, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility, lit,
    },
};
use genomdb_genome::variant::{ANNOTATION_FIELDS, Annotation, annotation_parts};

use self::part_types::type_of;
use super::list::strings;
use crate::{
    ColumnMetadata, Warning, WarningCode, Warnings, column_metadata::Definitions, expressions::string_literal,
};

pub(crate) mod narrow;
mod part_types;

pub(crate) const CONSEQUENCES: &str = "consequences";
/// The field with the allele of ALT that an entry describes.
const ALT: &str = "alt";

/// The parts that name the allele, and the index of the field of each part.
type Layout = (Annotation, Vec<usize>);

/// Takes the annotation, REF, ALT and the source.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Consequences {
    signature: Signature,
    fields: Fields,
    /// The layout of each source. Without the source's name if all are alike.
    sources: Vec<(Option<String>, Layout)>,
}

/// Returns the call for the column `info`; `others` are REF, ALT, the source, and the name of the field if the query gives it.
pub(crate) fn call(
    info: Expr,
    others: &[Expr],
    metadata: Option<ColumnMetadata>,
    schema: &DFSchema,
) -> Result<Expr> {
    let (Some(Definitions::InHeaders(table, _)), [reference, alternatives, source, wanted @ ..]) =
        (metadata.and_then(|metadata| metadata.definitions), others)
    else {
        return plan_err!(
            "`{CONSEQUENCES}` needs the column `info` of a table or file of variants, whose header names the parts; \
             a view keeps that header, and so does an INSERT into a table of TYPE VARIANTS"
        );
    };
    let headers = table.headers()?;
    let is_defined = |id: &&str| headers.iter().any(|header| parts(header, id).is_some());
    let ids: Vec<&str> =
        wanted.first().map_or(ANNOTATION_FIELDS.into(), |name| Vec::from_iter(string_literal(name)));
    let id = match ids.iter().copied().filter(is_defined).collect::<Vec<_>>()[..] {
        [only] => only,
        [] => return plan_err!("no header lists the parts of an INFO field {}", ids.join(" or ")),
        [first, second, ..] => {
            return plan_err!(
                "the table has both {first} and {second}: write {CONSEQUENCES}(table, '{first}')"
            );
        }
    };
    let (mut names, mut sources) = (Vec::<String>::new(), Vec::new());
    for (source, header) in table.table().sources.iter().zip(&headers) {
        let index = |name: String| {
            names.iter().position(|known| *known == name).unwrap_or_else(|| {
                names.push(name);
                names.len() - 1
            })
        };
        sources.extend(parts(header, id).map(|parts| {
            (
                Some(source.name.clone()),
                (Annotation::of(&parts).unwrap_or_default(), Vec::from_iter(parts.into_iter().map(index))),
            )
        }));
    }
    let mut source = source.clone();
    if sources.array_windows().all(|[first, second]| first.1 == second.1) {
        (sources, source) = (Vec::from_iter(sources.pop().map(|(_, indexes)| (None, indexes))), lit(""));
    }
    let fields = names.iter().map(|name| Field::new(name, type_of(name), true)).chain([Field::new(
        ALT,
        DataType::Utf8,
        true,
    )]);
    let function = Consequences {
        signature: Signature::any(4, Volatility::Immutable),
        fields: fields.collect(),
        sources,
    };
    let mut entries = get_field(info, id);
    if !entries.get_type(schema)?.is_list() {
        entries = datafusion::functions_nested::expr_fn::string_to_array(entries, lit(","), Expr::default());
    }
    Ok(ScalarUDF::from(function).call(vec![entries, reference.clone(), alternatives.clone(), source]))
}

/// Returns the names of the parts that the description of an INFO field lists.
fn parts(header: &[u8], id: &str) -> Option<Vec<String>> {
    let header = String::from_utf8_lossy(header);
    let line = header.lines().find(|line| {
        line.strip_prefix("##INFO=<ID=").is_some_and(|rest| rest.split(',').next() == Some(id))
    })?;
    let mut names: Vec<String> = Vec::new();
    for mut name in annotation_parts(line)? {
        while name.is_empty() || name == ALT || names.contains(&name) {
            name.push('_');
        }
        names.push(name);
    }
    Some(names)
}

/// One part of all entries; most are empty.
#[derive(Clone, Default)]
struct Parts {
    starts: Vec<i32>,
    bytes: Vec<u8>,
}

impl Parts {
    #[inline]
    fn set(&mut self, entry: usize, text: &[u8]) {
        while self.starts.len() <= entry {
            self.starts.push(self.bytes.len() as i32);
        }
        genomdb_kernels::append(text, &mut self.bytes);
    }

    /// Returns those of so many `entries`, NULL where one is empty.
    fn finish(mut self, entries: usize) -> Result<StringArray> {
        let Ok(end) = i32::try_from(self.bytes.len()) else {
            return exec_err!("the annotations of a batch exceed 2 GiB");
        };
        if end == 0 {
            return Ok(StringArray::new_null(entries));
        }
        self.starts.resize(entries + 1, end);
        let valid = arrow::buffer::BooleanBuffer::collect_bool(entries, |entry| {
            self.starts.get(entry) != self.starts.get(entry + 1)
        });
        Ok(StringArray::try_new(
            OffsetBuffer::new(self.starts.into()),
            self.bytes.into(),
            Some(valid.into()),
        )?)
    }
}

/// Returns parts as values of their field. Of several numbers, joined by `&`, the largest counts.
fn column(field: &Field, parts: StringArray, warnings: &Warnings) -> Result<ArrayRef> {
    if field.data_type().is_string() {
        let is_number = |part: &str| part.parse().is_ok_and(f64::is_finite);
        if let Some(span) = warnings.watched(WarningCode::StringOrder, field.name())
            && parts.iter().flatten().any(is_number)
        {
            let message =
                format!("`{}` holds numbers but is ordered as a string: '9' is after '10'", field.name());
            let warning =
                Warning::new(WarningCode::StringOrder, message).with_hint("write TRY_CAST(… AS DOUBLE)");
            warnings.report(warning.at(span))?;
        }
        return Ok(Arc::new(parts));
    }
    let (is_integer, mut unread) = (field.data_type().is_integer(), None);
    let numbers = parts.iter().map(|part| {
        let numbers =
            part?.split('&').filter(|text| !matches!(*text, "" | "." | "-" | "NA")).filter_map(|text| {
                let number = text.parse::<f64>().ok().filter(|number| !is_integer || number.fract() == 0.0);
                unread = unread.or(number.is_none().then_some(text));
                number
            });
        numbers.reduce(f64::max)
    });
    let numbers: Float64Array = numbers.collect();
    if let Some(text) = unread {
        let message = format!(
            "the part `{}` of an annotation is NULL where it is no number, such as `{text}`",
            field.name()
        );
        warnings.report(Warning::new(WarningCode::FieldTypes, message))?;
    }
    Ok(if is_integer {
        Arc::new(numbers.iter().map(|number| Some(number? as i64)).collect::<Int64Array>())
    } else {
        Arc::new(numbers)
    })
}

impl ScalarUDFImpl for Consequences {
    fn name(&self) -> &str {
        CONSEQUENCES
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::new_list(DataType::Struct(self.fields.clone()), true))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [entries, references, alternatives, sources] =
            take_function_args(CONSEQUENCES, ColumnarValue::values_to_arrays(&args.args)?)?;
        let list = DataType::new_list(DataType::Utf8, true);
        let (entries, alternatives) = (cast(&entries, &list)?, cast(&alternatives, &list)?);
        let (references, sources) = (cast(&references, &DataType::Utf8)?, cast(&sources, &DataType::Utf8)?);
        let (mut columns, mut lengths, mut count) =
            (vec![Parts::default(); self.fields.len()], Vec::new(), 0);
        for row in 0..entries.len() {
            let source = sources.as_string::<i32>().value(row);
            let texts: Vec<_> = strings(entries.as_list(), row).filter(|entry| *entry != ".").collect();
            lengths.push(texts.len());
            let (annotation, indexes) = match self
                .sources
                .iter()
                .find(|(name, _)| name.as_ref().is_none_or(|name| name == source))
            {
                Some((_, layout)) => layout,
                None if texts.is_empty() => continue,
                None => {
                    return exec_err!(
                        "the files list different parts of their annotation, and none lists those of '{source}'"
                    );
                }
            };
            let alleles = [references.as_string::<i32>().value(row)]
                .into_iter()
                .chain(strings(alternatives.as_list(), row));
            let alleles: Vec<_> = alleles.collect();
            for (text, allele) in texts.iter().zip(annotation.alleles_of(&texts, &alleles)) {
                let allele = allele.and_then(|number| alleles.get(number));
                columns
                    .last_mut()
                    .zip(allele)
                    .into_iter()
                    .for_each(|(column, allele)| column.set(count, allele.as_bytes()));
                for (index, part) in indexes.iter().zip(genomdb_kernels::split(text.as_bytes(), b'|')) {
                    if !part.is_empty()
                        && let Some(column) = columns.get_mut(*index)
                    {
                        column.set(count, part);
                    }
                }
                count += 1;
            }
        }
        let warnings = Warnings::from_options(&args.config_options);
        let columns = self
            .fields
            .iter()
            .zip(columns)
            .map(|(field, parts)| column(field, parts.finish(count)?, &warnings));
        let values =
            Arc::new(StructArray::try_new(self.fields.clone(), columns.collect::<Result<_>>()?, None)?);
        let item = Arc::new(Field::new_list_field(DataType::Struct(self.fields.clone()), true));
        Ok(ColumnarValue::Array(Arc::new(ListArray::try_new(
            item,
            OffsetBuffer::from_lengths(lengths),
            values,
            entries.nulls().cloned(),
        )?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_annotator_lists_its_parts_in_its_own_way() {
        let check = |description: &str, expected: &str| {
            let header = format!("##INFO=<ID=X,Number=.,Type=String,Description=\"{description}\">\n");
            assert_eq!(parts(header.as_bytes(), "X").unwrap().join(" "), expected);
        };
        check(
            "Consequence annotations from Ensembl VEP. Format: Allele|SYMBOL|AF|AF",
            "Allele SYMBOL AF AF_",
        );
        check(
            "Functional annotations: 'Allele | HGVS.c | cDNA.pos / cDNA.length' ",
            "Allele HGVS_c cDNA_pos_cDNA_length",
        );
        check(
            "From BCFtools/csq. Format: '[*]consequence|gene[|strand]' or, for split sites, '@position'",
            "consequence gene strand",
        );
    }
}

//! The columns of INFO or FORMAT of new records, from those of the records that they are made of.

mod complements;
mod single_values;

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{
        Array, ArrayRef, AsArray as _, BooleanArray, Int64Array, ListArray, StringArray, new_null_array,
    },
    buffer::OffsetBuffer,
    compute::{cast, interleave},
    datatypes::{DataType, Field, FieldRef, Float64Type, Int64Type},
};
use datafusion::common::Result;
use genomdb_genome::{
    schema::variant::field_id,
    variant::{FieldMerger, FieldRule, MergedValue, Renumbering, Section},
};

use self::single_values::{as_lists, as_single_values, warn_of_several};
use crate::{
    Warning, WarningCode, Warnings,
    column_metadata::field_numbers::FieldNumbers,
    functions::{
        internal::value,
        list::{elements, strings},
    },
};

/// The rules of the fields of INFO or of FORMAT.
#[derive(Clone, Debug)]
pub struct FieldRules {
    pub(crate) declared: FieldNumbers,
    pub(crate) section: Section,
}

impl FieldRules {
    /// Returns the rule of a field in a source, or without one, in any source.
    pub(crate) fn of(&self, name: &str, source: Option<&str>) -> FieldRule {
        let declared = self.declared.get(field_id(name)).map(|field| field.in_source(source));
        declared.unwrap_or_default().or_reserved(self.section, field_id(name))
    }

    /// Whether a struct has an annotation, whose mappings need [the alleles](Renumbering::with_alleles).
    pub fn names_alleles(&self, fields: &DataType) -> bool {
        let DataType::Struct(fields) = fields else { return false };
        fields.iter().any(|field| matches!(self.of(field.name(), None), FieldRule::Entries(_)))
    }
}

/// A row of one of the structs, and the mapping of its record's alleles.
#[derive(Clone, Copy, Debug)]
pub struct Origin<'a> {
    array: usize,
    row: usize,
    renumbering: &'a Renumbering,
    source: Option<&'a str>,
}

/// The mapping of a record that stays as it is.
static UNCHANGED: LazyLock<Renumbering> = LazyLock::new(|| Renumbering::new(Vec::new(), 0));

impl<'a> Origin<'a> {
    /// Takes the index of a struct and its row, the mapping unless the record stays, and the source if it is known.
    pub fn new(
        (array, row): (usize, usize),
        renumbering: Option<&'a Renumbering>,
        source: Option<&'a str>,
    ) -> Self {
        Self { array, row, renumbering: renumbering.unwrap_or(&UNCHANGED), source }
    }

    fn is_unchanged(&self) -> bool {
        let [old, new] = self.renumbering.alleles();
        self.renumbering.is_identity() && old == new
    }
}

/// Structs of fields, and the rows of these that each new row is made of.
#[derive(Debug)]
pub struct Fields<'a> {
    structs: &'a [ArrayRef],
    rows: Vec<&'a [Origin<'a>]>,
    rules: &'a FieldRules,
    warnings: &'a Warnings,
}

/// Returns the lists that each struct has in a column, with elements of a type.
fn lists<'a>(columns: impl Iterator<Item = &'a ArrayRef>, element: &DataType) -> Result<Vec<ListArray>> {
    columns
        .map(|column| Ok(cast(column, &DataType::new_list(element.clone(), true))?.as_list().clone()))
        .collect()
}

/// Warns that the values of a field could not be assigned to their alleles.
pub(super) fn warn_of_misfit(name: &str, rule: FieldRule, warnings: &Warnings) -> Result<()> {
    const DIVIDE: &str = "the Number in the VCF header must fit the alleles of each record";
    let (cause, place, hint) = match rule {
        FieldRule::Oriented => {
            ("tells REF from ALT", "these are exchanged", "compute it anew if you need it")
        }
        FieldRule::Unmappable | FieldRule::PerHaplotype => {
            ("cannot be divided by allele", "the alleles change", DIVIDE)
        }
        _ => ("has the wrong number of values in some records", "the alleles change", DIVIDE),
    };
    let message = format!("field `{name}` {cause}, and is NULL where {place}");
    warnings.report(Warning::new(WarningCode::FieldLength, message).with_hint(hint))
}

/// The rule of one field, and its key, for each origin.
struct Rule<'a> {
    rules: &'a FieldRules,
    name: &'a str,
    common: FieldRule,
    differs_by_source: bool,
    is_single_number: bool,
    keys: Vec<ListArray>,
    key: Vec<usize>,
}

impl Rule<'_> {
    /// Tells the merger the local alleles of the calls that become one.
    fn begin(&mut self, origins: &[Origin<'_>], merger: &mut FieldMerger<'_>) {
        if origins.len() > 1 && self.common.key_field() == Some("LAA") {
            origins.iter().for_each(|own| merger.add_local_alleles(own.renumbering, self.of(own, false).1));
        }
    }

    fn of<'o>(&mut self, origin: &Origin<'o>, is_alone: bool) -> ((FieldRule, &'o Renumbering), &[usize]) {
        self.key.clear();
        if let Some(keys) = self.keys.get(origin.array) {
            let numbers = elements(keys, origin.row)
                .map(|index| value(keys.values().as_primitive::<Int64Type>(), index));
            self.key.extend(numbers.map(|number| number.unwrap_or(0) as usize));
        }
        let rule = match self.differs_by_source {
            _ if is_alone && origin.is_unchanged() => FieldRule::Independent,
            true if self.is_single_number => self.rules.of(self.name, origin.source).for_single_number(),
            true => self.rules.of(self.name, origin.source),
            false => self.common,
        };
        ((rule, origin.renumbering), &self.key)
    }
}

impl<'a> Fields<'a> {
    /// Takes struct arrays of one type, and the origins of each new row.
    pub const fn new(
        structs: &'a [ArrayRef],
        rows: Vec<&'a [Origin<'a>]>,
        rules: &'a FieldRules,
        warnings: &'a Warnings,
    ) -> Self {
        Self { structs, rows, rules, warnings }
    }

    fn columns(&self, index: usize) -> impl Iterator<Item = &'a ArrayRef> + use<'a> {
        self.structs.iter().map(move |fields| fields.as_struct().column(index))
    }

    /// Whether the REF of any origin becomes an ALT.
    fn moves_reference(&self) -> bool {
        self.rows.iter().copied().flatten().any(|origin| origin.renumbering.moves_reference())
    }

    /// Warns that a field of single numbers has lost the values of a record with several ALTs.
    ///
    /// # Errors
    ///
    /// If the warning is an error.
    #[doc(hidden)]
    pub fn warn_of_several(&self, name: &str) -> Result<()> {
        warn_of_several(name, self.warnings)
    }

    /// Returns for each row the origins that have a value in a field.
    fn present(&self, index: usize) -> impl Iterator<Item = impl Iterator<Item = &'a Origin<'a>>> {
        let nulls: std::rc::Rc<[_]> = self.columns(index).map(|column| column.nulls()).collect();
        self.rows.iter().map(move |origins| {
            let nulls = nulls.clone();
            origins.iter().filter(move |own| {
                nulls.get(own.array).is_some_and(|nulls| nulls.is_none_or(|nulls| nulls.is_valid(own.row)))
            })
        })
    }

    /// Returns the sums of a field of any type, those of a list element by element. Strings that are no numbers are
    /// not added.
    ///
    /// # Errors
    ///
    /// If the field is a struct or a map.
    pub fn sums(&self, index: usize) -> Result<Vec<Vec<Option<f64>>>> {
        let lists = lists(self.columns(index), &DataType::Float64)?;
        let sums = self.present(index).map(|origins| {
            let mut sums = Vec::<Option<f64>>::new();
            for numbers in origins.filter_map(|origin| Some(lists.get(origin.array)?.value(origin.row))) {
                sums.resize(sums.len().max(numbers.len()), None);
                for (sum, number) in sums.iter_mut().zip(numbers.as_primitive::<Float64Type>()) {
                    *sum = number.map(|number| number + sum.unwrap_or_default()).or(*sum);
                }
            }
            sums
        });
        Ok(sums.collect())
    }

    /// Returns the first value that the origins have, also of each allele; a flag is set if any has it.
    ///
    /// # Errors
    ///
    /// If a warning is an error.
    pub fn first(&self, index: usize, field: &FieldRef) -> Result<ArrayRef> {
        if let Some(mapped) = self.mapped(index, field)? {
            return Ok(mapped);
        }
        let null = new_null_array(field.data_type(), 1);
        let arrays: Vec<&dyn Array> = self.columns(index).chain([&null]).map(AsRef::as_ref).collect();
        if *field.data_type() == DataType::Boolean {
            let is_set = |own: &Origin<'_>| {
                arrays.get(own.array).is_some_and(|flags| flags.as_boolean().value(own.row))
            };
            return Ok(Arc::new(
                self.present(index).map(|mut own| Some(own.any(is_set))).collect::<BooleanArray>(),
            ));
        }
        let firsts = self
            .present(index)
            .map(|mut own| own.next().map_or((self.structs.len(), 0), |own| (own.array, own.row)));
        Ok(interleave(&arrays, &firsts.collect::<Vec<_>>())?)
    }

    /// Returns the values of a field for the new alleles; `None` if they do not depend on the alleles.
    pub(super) fn mapped(&self, index: usize, field: &FieldRef) -> Result<Option<ArrayRef>> {
        let (name, mut merger) = (field_id(field.name()), FieldMerger::default());
        let (mut common, declared) = (self.rules.of(name, None), self.rules.declared.get(name));
        let is_single_number = field.data_type().is_numeric();
        if is_single_number {
            common = common.for_single_number();
        }
        let keys =
            self.structs.iter().filter_map(|fields| fields.as_struct().column_by_name(common.key_field()?));
        let (keys, differs_by_source) =
            (lists(keys, &DataType::Int64)?, declared.is_some_and(|own| own.differs_by_source()));
        let is_independent = match common {
            FieldRule::Independent => true,
            FieldRule::Oriented => !self.moves_reference(),
            // Without LAA, a name such as LAF has another meaning.
            _ => common.key_field() == Some("LAA") && keys.is_empty(),
        };
        let rule = Rule {
            rules: self.rules,
            name,
            common,
            differs_by_source,
            is_single_number,
            keys,
            key: Vec::new(),
        };
        let has_strings = datafusion::common::utils::base_type(field.data_type()).is_string();
        let is_single_string = *field.data_type() == DataType::Utf8
            && (common.number().is_some() || common == FieldRule::Oriented);
        let mapped: ArrayRef = match field.data_type() {
            DataType::List(_) if is_independent && declared.is_none() => {
                return self.check_undefined(index, name).map(|()| None);
            }
            _ if is_independent => return Ok(None),
            data_type if has_strings && common.rewrites_strings() => {
                self.rewritten((index, data_type), rule, &mut merger)?
            }
            DataType::List(element) => {
                let old = Vec::from_iter(self.columns(index).map(|column| column.as_list().clone()));
                Arc::new(self.with_complements(
                    (index, name, common),
                    self.reordered((&old, element), rule, &mut merger)?,
                )?)
            }
            single if is_single_number || is_single_string => {
                let old = self.columns(index).map(as_lists).collect::<Result<Vec<_>>>()?;
                let element = Arc::new(Field::new_list_field(single.clone(), true));
                let new = self.with_complements(
                    (index, name, common),
                    self.reordered((&old, &element), rule, &mut merger)?,
                )?;
                as_single_values(&new, name, self.warnings)?
            }
            _ => return Ok(None),
        };
        if merger.has_misfit() {
            warn_of_misfit(name, common, self.warnings)?;
        }
        Ok(Some(mapped))
    }

    fn check_undefined(&self, index: usize, name: &str) -> Result<()> {
        let lists: Vec<&ListArray> = self.columns(index).map(|column| column.as_list()).collect();
        let has_several =
            |own: &Origin<'_>| lists.get(own.array).is_some_and(|lists| lists.value_length(own.row) > 1);
        if !self.present(index).flatten().any(|own| has_several(own) && !own.renumbering.is_identity()) {
            return Ok(());
        }
        let message = format!("field `{name}` has no definition, so each allele keeps all of its values");
        self.warnings.report(
            Warning::new(WarningCode::FieldLength, message).with_hint("define its Number in the VCF header"),
        )
    }

    fn reordered(
        &self,
        (lists, element): (&[ListArray], &FieldRef),
        mut rule: Rule<'_>,
        merger: &mut FieldMerger<'a>,
    ) -> Result<ListArray> {
        let (mut values, mut lengths, mut numbers) =
            (Vec::new(), Vec::with_capacity(self.rows.len()), vec![None]);
        for origins in &self.rows {
            rule.begin(origins, merger);
            for (origin, own) in origins.iter().filter_map(|origin| Some((origin, lists.get(origin.array)?)))
            {
                let (indexes, nulls) = (elements(own, origin.row), own.values().nulls());
                if !indexes.is_empty() {
                    let (mapping, key) = rule.of(origin, origins.len() == 1);
                    merger.add(mapping, (origin.array, indexes), key, |index| {
                        nulls.is_none_or(|nulls| nulls.is_valid(index))
                    });
                }
            }
            let before = values.len();
            merger.finish(|value| {
                values.push(match value {
                    MergedValue::Old(array, index) => (array, index),
                    MergedValue::Allele(number) => {
                        numbers.push(Some(number as i64));
                        (lists.len(), numbers.len() - 1)
                    }
                    _ => (lists.len(), 0),
                });
            });
            lengths.push(values.len() - before);
        }
        let numbers = cast(&Int64Array::from(numbers), element.data_type())?;
        let arrays: Vec<&dyn Array> =
            lists.iter().map(|lists| lists.values()).chain([&numbers]).map(AsRef::as_ref).collect();
        let (values, nulls) =
            (interleave(&arrays, &values)?, lengths.iter().map(|length| *length > 0).collect());
        Ok(ListArray::try_new(Arc::clone(element), OffsetBuffer::from_lengths(lengths), values, Some(nulls))?)
    }

    fn rewritten(
        &self,
        (index, data_type): (usize, &DataType),
        mut rule: Rule<'_>,
        merger: &mut FieldMerger<'a>,
    ) -> Result<ArrayRef> {
        let lists = lists(self.columns(index), &DataType::Utf8)?;
        let texts = self.present(index).zip(&self.rows).map(|(origins, all)| {
            rule.begin(all, merger);
            for (origin, own) in origins.filter_map(|origin| Some((origin, lists.get(origin.array)?))) {
                let (mapping, key) = rule.of(origin, all.len() == 1);
                merger.add_string(mapping, &Vec::from_iter(strings(own, origin.row)).join(","), key);
            }
            merger.finish_string()
        });
        let texts: ArrayRef = Arc::new(texts.collect::<StringArray>());
        Ok(if data_type.is_list() { cast(&as_lists(&texts)?, data_type)? } else { cast(&texts, data_type)? })
    }
}

//! The columns that depend on the interval of their row, after a function has changed it (INTERVAL-1).

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BinaryArray, BooleanArray, Int64Array, MapArray, MapBuilder,
        StringArray, StringBuilder, StructArray,
    },
    compute::{cast as cast_array, nullif},
    datatypes::{DataType, Field, Fields},
};
use datafusion::{
    common::{Column, Result, exec_datafusion_err, exec_err, tree_node::Transformed},
    functions::core::expr_fn::get_field,
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, Projection, cast, lit},
};
use genomdb_genome::{
    alignment::{Cigar, CigarOperation, tag},
    feature::{DEPENDENT_ATTRIBUTES, IntervalChange},
};

use super::{
    coordinates::{column, replaced},
    liftover::LIFTED,
    variants::named,
};
use crate::{
    functions::{
        attribute_access::is_string_map,
        internal::{Batch, Internal, value},
    },
    traversal::Traversal as _,
};

/// The columns in which rows keep their interval while a function changes it.
const OLD: [&str; 2] = ["__old_start", "__old_end"];
const CLIPPED: &str = "__clipped";
const SELECT_FEWER: &str = "give it (SELECT chrom, start, end, … FROM t) without";

/// The columns of features that depend on their interval.
const PARTS: [&str; 2] = ["attributes", "phase"];
/// The tags that describe the aligned bases of a read.
const OF_ALIGNMENT: [&str; 3] = ["MD", "NM", "cs"];

/// The way in which a function changes intervals.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Resize {
    /// Each row is a part of its record.
    Cut,
    /// Rows reach beyond their records, whose `pos` they keep.
    Extend,
}

/// Returns a column of a plan, if it has one of that name and of a type that `fits`.
pub(super) fn typed(plan: &LogicalPlan, name: &str, fits: fn(&DataType) -> bool) -> Option<Expr> {
    column(plan, name).filter(|own| own.get_type(plan.schema()).is_ok_and(|known| fits(&known)))
}

/// Plans a `change` of the columns `start` and `end` of a table, which all that depends on them follows.
pub(super) fn resized(
    table: LogicalPlan,
    (function, resize): (&'static str, Resize),
    change: impl FnOnce(LogicalPlan) -> Result<LogicalPlan>,
) -> Result<LogicalPlan> {
    let table = with_parts(table)?;
    let has_dependents =
        ["cigar", "attributes", "phase", "ref"].iter().any(|name| column(&table, name).is_some());
    let Some((start, end)) = column(&table, "start").zip(column(&table, "end")).filter(|_| has_dependents)
    else {
        return change(table);
    };
    // No CIGAR describes bases beyond its read, so these rows are no alignments.
    let own = table.schema().columns().into_iter().filter(|own| resize == Resize::Cut || own.name != "cigar");
    let own = own.map(Expr::Column).chain([start.alias(OLD[0]), end.alias(OLD[1])]);
    let rows = clipped(change(LogicalPlanBuilder::from(table).project(own)?.build()?)?)?;
    let follow = |own: Option<Expr>, run| {
        Some(following(Some(function), run).call([own?].into_iter().chain(intervals())))
    };
    let of_variant = |name, wanted| {
        column(&rows, name)
            .filter(|_| resize == wanted && column(&rows, "ref").and(column(&rows, "alt")).is_some())
    };
    let tags = column(&rows, "cigar").and(typed(&rows, "tags", |own| matches!(own, DataType::Struct(_))));
    let new = [
        ("tags", follow(tags, without_stale_tags)),
        ("ref", follow(of_variant("ref", Resize::Cut), of_whole_variants)),
        ("alt", follow(of_variant("alt", Resize::Cut), of_whole_variants)),
        // Writers compare a computed `pos` with `start`.
        ("pos", follow(of_variant("pos", Resize::Extend), |batch, _| batch.column(0).cloned())),
    ];
    let parts = PARTS.map(|name| {
        (name, part_of_feature(name, (&|name: &str| column(&rows, name), &rows), intervals(), Some(function)))
    });
    let new: Vec<_> = new.into_iter().chain(parts).filter_map(|(name, value)| Some((name, value?))).collect();
    let columns = replaced(&rows, &new)
        .into_iter()
        .filter(|own| own.try_as_col().is_none_or(|own| !OLD.contains(&own.name.as_str())));
    LogicalPlanBuilder::from(rows).project(columns)?.build()
}

/// Makes the parts of features follow wherever a query itself replaces `start` or `end`.
pub(crate) fn with_parts(plan: LogicalPlan) -> Result<LogicalPlan> {
    let rewritten = plan.rewrite_up(|node| {
        let LogicalPlan::Projection(Projection { expr, input, schema, .. }) = &node else {
            return Ok(Transformed::no(node));
        };
        let shown = |name: &str| {
            Some(expr.get(schema.index_of_column_by_name(None, name)?)?.clone().unalias_nested().data)
        };
        let new = |name: &str| {
            let Expr::Column(own) = shown(name)? else { return None };
            let beside = |name: &str| {
                Some(Column::new(own.relation.clone(), name))
                    .filter(|other| input.schema().has_column(other))
                    .map(Expr::Column)
            };
            let bounds = [beside("start")?, beside("end")?, shown("start")?, shown("end")?];
            let is_of_function = [OLD[0], LIFTED].iter().any(|name| column(input, name).is_some());
            let is_replaced = own.name == name && bounds[..2] != bounds[2..] && !is_of_function;
            let of_row = |name: &str| shown(name).or_else(|| beside(name));
            part_of_feature(name, (&of_row, input), bounds, None).filter(|_| is_replaced)
        };
        if PARTS.into_iter().all(|name| new(name).is_none()) {
            return Ok(Transformed::no(node));
        }
        let columns = expr.iter().zip(schema.columns()).map(|(old, own)| {
            new(&own.name).map_or_else(|| old.clone(), |value| value.alias_qualified(own.relation, own.name))
        });
        Ok(Transformed::yes(LogicalPlan::Projection(Projection::try_new(
            columns.collect(),
            Arc::clone(input),
        )?)))
    });
    Ok(rewritten?.data)
}

/// The function that changes intervals; `None` for the query itself, by which a record of the same length moves.
type Cause = Option<&'static str>;

fn following(cause: Cause, run: fn(&Batch, Cause) -> Result<ArrayRef>) -> Internal {
    Internal::new("follow_interval", move |batch| run(batch, cause))
}

/// Returns one of the [`PARTS`] of some rows for their new interval.
fn part_of_feature(
    name: &str,
    (column, rows): (&impl Fn(&str) -> Option<Expr>, &LogicalPlan),
    bounds: [Expr; 4],
    cause: Cause,
) -> Option<Expr> {
    let own = column(name)?;
    let (function, strand) = match (name, own.get_type(rows.schema()).ok()?) {
        ("attributes", map) if is_string_map(&map) => (following(cause, attributes), None),
        ("phase", DataType::UInt8) => (following(cause, phases), Some(column("strand")?)),
        _ => return None,
    };
    Some(function.call([own].into_iter().chain(bounds).chain(strand)))
}

fn intervals() -> [Expr; 4] {
    [OLD[0], OLD[1], "start", "end"].map(named)
}

/// Reads the [`intervals`] after the first argument; `None` for a row that stays.
fn changes(batch: &Batch, may_move: bool) -> Result<Vec<Option<IntervalChange<'static>>>> {
    let columns = [batch.integers(1)?, batch.integers(2)?, batch.integers(3)?, batch.integers(4)?];
    let change = |row| {
        let [old_start, old_end, start, end] = columns.each_ref().map(|own| value(own, row));
        let change = if may_move { IntervalChange::replaced } else { IntervalChange::resized };
        Some(change((old_start?, old_end?), (start?, end?))).filter(|change| !change.is_none())
    };
    Ok((0..batch.rows).map(change).collect())
}

/// The attributes of a batch.
pub(super) struct Attributes {
    maps: MapArray,
    keys: StringArray,
    values: StringArray,
}

impl Attributes {
    pub(super) fn new(column: &ArrayRef) -> Result<Self> {
        let maps = column.as_map().clone();
        let [keys, values] = [maps.keys(), maps.values()].map(|own| cast_array(own, &DataType::Utf8));
        Ok(Self { keys: keys?.as_string().clone(), values: values?.as_string().clone(), maps })
    }

    fn entries(&self, row: usize) -> impl Iterator<Item = (&str, Option<&str>)> {
        let offset = |row| self.maps.value_offsets().get(row).map_or(0, |own: &i32| *own as usize);
        (offset(row)..offset(row + 1)).map(|entry| (self.keys.value(entry), value(&self.values, entry)))
    }

    /// Returns those of a row, if any depends on the interval.
    pub(super) fn dependent(&self, row: usize) -> Option<Vec<(String, String)>> {
        let pairs =
            self.entries(row).map(|(key, value)| (key.to_owned(), value.unwrap_or_default().to_owned()));
        self.entries(row).any(|(key, _)| DEPENDENT_ATTRIBUTES.contains(&key)).then(|| pairs.collect())
    }

    /// Returns the column with `new` values for some rows.
    pub(super) fn replaced(&self, new: &[Option<Vec<(String, String)>>]) -> Result<ArrayRef> {
        if new.iter().all(Option::is_none) {
            return Ok(Arc::new(self.maps.clone()));
        }
        let mut maps = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
        for (row, new) in new.iter().enumerate() {
            let mut new = new.iter().flatten();
            for (key, old) in self.entries(row) {
                maps.keys().append_value(key);
                maps.values().append_option(old.and(new.next()).map(|(_, value)| value.as_str()).or(old));
            }
            maps.append(self.maps.is_valid(row))?;
        }
        Ok(cast_array(&maps.finish(), self.maps.data_type())?)
    }
}

fn attributes(batch: &Batch, cause: Cause) -> Result<ArrayRef> {
    let old = Attributes::new(batch.column(0)?)?;
    let new = changes(batch, cause.is_none())?.into_iter().enumerate().map(|(row, change)| {
        let Some((change, mut pairs)) = change.and_then(|change| Some((change, old.dependent(row)?))) else {
            return Ok(None);
        };
        change.follow(&mut pairs).map_err(|part| match cause {
            Some(function) => {
                exec_datafusion_err!("`{function}` cannot change an {part}: {SELECT_FEWER} `attributes`")
            }
            None => exec_datafusion_err!(
                "an {part} cannot follow a new interval: select the rows without `attributes`"
            ),
        })?;
        Ok(Some(pairs))
    });
    old.replaced(&new.collect::<Result<Vec<_>>>()?)
}

fn phases(batch: &Batch, cause: Cause) -> Result<ArrayRef> {
    let (old, strands) = (batch.integers(0)?, batch.strings(5)?);
    let rows = old.iter().zip(&strands).zip(changes(batch, cause.is_none())?);
    Ok(Arc::new(
        rows.map(|((old, strand), change)| {
            change.map_or(old, |own| Some(own.phase(old?, strand == Some("-"))))
        })
        .collect::<Int64Array>(),
    ))
}

fn of_whole_variants(batch: &Batch, cause: Cause) -> Result<ArrayRef> {
    let function = cause.unwrap_or_default();
    match changes(batch, false)?.iter().position(Option::is_some) {
        Some(row) => exec_err!(
            "`{function}` cuts the variant at POS {}, whose alleles cannot follow: {SELECT_FEWER} `ref` and `alt`, or choose whole variants by INTERSECTS",
            batch.integers(1)?.value(row).saturating_add(1)
        ),
        None => batch.column(0).cloned(),
    }
}

fn without_stale_tags(batch: &Batch, _: Cause) -> Result<ArrayRef> {
    let is_clipped: BooleanArray =
        changes(batch, false)?.iter().map(|change| Some(change.is_some())).collect();
    let (fields, mut columns, nulls) = batch.column(0)?.as_struct().clone().into_parts();
    let is_stale = |key: &[u8]| OF_ALIGNMENT.iter().any(|own| own.as_bytes() == key);
    for (field, column) in fields.iter().zip(&mut columns) {
        if let Some(raw) = column.as_binary_opt::<i32>() {
            let rows = raw.iter().zip(is_clipped.values()).map(|(tags, is_clipped)| {
                let keys = tag::tags(tags?)
                    .flatten()
                    .map(|own| own.key)
                    .filter(|key| !(is_clipped && is_stale(&key.0)));
                let mut kept = Vec::new();
                tag::keep(tags?, &Vec::from_iter(keys), &mut kept);
                Some(kept)
            });
            *column = Arc::new(rows.collect::<BinaryArray>());
        } else if field.name().split(':').next().is_some_and(|key| is_stale(key.as_bytes())) {
            *column = nullif(column, &is_clipped)?;
        }
    }
    Ok(Arc::new(StructArray::try_new_with_length(fields, columns, nulls, batch.rows)?))
}

fn parsed<'a>(text: &str, bytes: &'a mut Vec<u8>) -> Result<Cigar<'a>> {
    bytes.clear();
    CigarOperation::parse_into(text.as_bytes(), bytes)
        .map_err(|error| exec_datafusion_err!("invalid CIGAR `{text}`: {error}"))?;
    Ok(Cigar::from_bytes(bytes))
}

/// Clips the reads of a plan to their new intervals, and leaves out the parts without an aligned base.
fn clipped(rows: LogicalPlan) -> Result<LogicalPlan> {
    let Some(cigar) = column(&rows, "cigar") else { return Ok(rows) };
    let fields = [("start", DataType::Int64), ("end", DataType::Int64), ("cigar", DataType::Utf8)];
    let fields: Fields =
        fields.into_iter().map(|(name, data_type)| Field::new(name, data_type, true)).collect();
    let returns = DataType::Struct(fields.clone());
    let clip = Internal::new("clipped", move |batch| {
        let (texts, bounds, mut bytes) =
            (batch.strings(0)?, [batch.integers(3)?, batch.integers(4)?], Vec::new());
        let rows = texts.iter().zip(changes(batch, false)?).enumerate().map(|(row, (text, change))| {
            Ok(match text.zip(change) {
                Some((text, change)) => change
                    .clip(parsed(text, &mut bytes)?)
                    .map(|((start, end), new)| ([start, end].map(Some), Some(new))),
                None => Some((bounds.each_ref().map(|own| value(own, row)), text.map(str::to_owned))),
            })
        });
        let rows = rows.collect::<Result<Vec<_>>>()?;
        let positions = |side: usize| -> ArrayRef {
            Arc::new(rows.iter().map(|row| *row.as_ref()?.0.get(side)?).collect::<Int64Array>())
        };
        let columns = vec![
            positions(0),
            positions(1),
            Arc::new(rows.iter().map(|row| row.as_ref()?.1.as_ref()).collect::<StringArray>()),
        ];
        Ok(Arc::new(StructArray::try_new(
            fields.clone(),
            columns,
            Some(rows.iter().map(Option::is_some).collect()),
        )?))
    });
    let (clip, field) = (clip.returning(returns).call([cigar].into_iter().chain(intervals())), |name| {
        get_field(named(CLIPPED), name)
    });
    let new = [
        ("start", field("start")),
        ("end", field("end")),
        ("pos", field("start") + lit(1_i64)),
        ("cigar", field("cigar")),
    ];
    let (own, columns) = (replaced(&rows, &[]), replaced(&rows, &new));
    let rows = LogicalPlanBuilder::from(rows).project(own.into_iter().chain([clip.alias(CLIPPED)]))?;
    rows.filter(named(CLIPPED).is_not_null())?.project(columns)?.build()
}

/// Returns the CIGARs of rows whose interval a query may have replaced. Such a row covers its whole interval, unless
/// a function `needs_bases` of the read.
pub(super) fn fitting_cigar(
    [cigar, start, end]: [Expr; 3],
    function: &'static str,
    needs_bases: bool,
) -> Expr {
    let fit = Internal::new("fitting_cigar", move |batch| {
        let (texts, starts, ends, mut bytes) =
            (batch.strings(0)?, batch.integers(1)?, batch.integers(2)?, Vec::new());
        let rows = texts.iter().zip(starts.iter().zip(&ends)).map(|(text, (start, end))| {
            let Some((own, length)) = text.zip(start.zip(end).map(|(start, end)| end.saturating_sub(start).max(0) as u64)) else {
                return Ok(text.map(std::borrow::Cow::from));
            };
            match parsed(own, &mut bytes)?.reference_length().max(1) == length {
                true => Ok(Some(own.into())),
                false if needs_bases => exec_err!("`{function}` needs the bases of reads, and CIGAR {own} does not fit an interval of {length} bases; `subtract` clips reads"),
                false => Ok(Some(format!("{length}M").into())),
            }
        });
        Ok(Arc::new(rows.collect::<Result<StringArray>>()?))
    });
    fit.call([cast(cigar, DataType::Utf8), start, end])
}

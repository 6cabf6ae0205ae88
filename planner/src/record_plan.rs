//! The plan of a query whose rows become a file of alignments, variants or features.
//!
//! The query is planned as any other, so the file has its rows (EXPORT-1). Then the source and the line of each row are
//! carried from the scan to the result, where that changes no row. They give the file its header and the spelling of values.

mod alleles;
mod calls;
mod carried;
mod contig_order;
mod packed;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use arrow::datatypes::{DataType, Schema, SchemaRef};
use datafusion::{
    common::{Column, Result, plan_datafusion_err, tree_node::TreeNode as _},
    functions::core::expr_fn::{get_field, named_struct},
    functions_window::expr_fn::row_number,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, SortExpr, TableSource, cast, lit},
};
use genomdb_genome::{
    Contigs,
    schema::{
        LONG_COLUMNS, ROW_CONTIG, ROW_COUNTS, ROW_LENGTH, ROW_LINE, ROW_LONG_FIELDS, ROW_SOURCE,
        alignment::RAW_TAGS,
    },
};

use self::{
    carried::{Carrier, ROW_RECORD},
    contig_order::contig_number,
};
use crate::{
    Bound, ColumnMetadata, TableMetadata, TableName, expressions::column_named as column,
    functions::MASK_CALLS, genotype_functions::pack::PackCalls, interval_node::IntervalNode, lineage::Trace,
    materialized::inline_single_reads,
};

/// The column whose values divide the rows among files.
pub const PARTITION: &str = "__partition";

/// A table of the kind that the file holds.
pub struct RecordTable {
    /// Its name.
    pub name: TableName,
    /// Its rows with their lines, if they have any.
    pub source: Arc<dyn TableSource>,
}

/// Returns the table of a scan, if it is of the kind that the file holds. For calls, it returns their variants.
type ForFile<'a> = dyn Fn(&Arc<dyn TableSource>) -> Option<RecordTable> + 'a;

/// A query, not yet optimized, with what is known of its records.
#[derive(Clone, Debug)]
pub struct RecordPlan {
    /// The plan of the query itself.
    pub query: LogicalPlan,
    /// The tables that the records come from; none if they cannot be followed there.
    pub tables: BTreeSet<TableName>,
    /// The columns that have the values of the loaded records.
    pub unchanged: BTreeSet<String>,
    /// The values of `source`, and those of `sample`, outside which the query selects no record.
    pub selected: [Option<BTreeSet<String>>; 2],
    /// By table, the columns that show one of its INFO fields, each with the ID of that field.
    pub info_fields: BTreeMap<TableName, Vec<(String, String)>>,
    /// Whether the variants are put together from rows of single calls.
    pub is_of_calls: bool,
    /// The plan with the carried columns.
    carrying: LogicalPlan,
    metadata: TableMetadata,
    is_ordered: bool,
    /// Whether the writer gets packed genotypes, and takes the other fields of calls from the lines.
    is_packed: bool,
}

/// The form in which the rows reach their writer.
#[derive(Clone, Copy, Debug)]
pub struct Arrangement<'a> {
    /// The indexes of the query's columns that are wanted.
    pub columns: &'a [usize],
    /// The only source whose rows are wanted.
    pub source: Option<&'a str>,
    /// The column that is repeated as [`PARTITION`].
    pub partition: Option<&'a str>,
    /// The order of the contigs, if the rows are to be coordinate-sorted.
    pub sorted: Option<&'a Contigs>,
}

impl RecordPlan {
    /// Follows the rows of a query to the tables that `for_file` accepts.
    ///
    /// # Errors
    ///
    /// If a node cannot be built again, which is a bug.
    pub fn new(
        bound: Bound,
        for_file: &dyn Fn(&Arc<dyn TableSource>) -> Option<RecordTable>,
    ) -> Result<Self> {
        let Bound { plan: query, metadata, is_ordered, .. } = bound;
        let query = crate::table_functions::with_parts(query)?;
        let (tables, unchanged, info_fields) = Default::default();
        let carrying = query.clone();
        let (selected, is_of_calls) = ([None, None], false);
        let mut plan = Self {
            query,
            tables,
            unchanged,
            selected,
            info_fields,
            is_of_calls,
            carrying,
            metadata,
            is_ordered,
            is_packed: false,
        };
        let schema = Arc::clone(plan.query.schema().inner());
        for (column, field) in schema.fields().iter().enumerate() {
            if let Some((scan, id)) = carried::info_field(&plan.query, column)
                && let Some(table) = for_file(&scan.source)
            {
                plan.info_fields.entry(table.name).or_default().push((field.name().clone(), id.to_owned()));
            }
        }
        // Of the tables of a join, the record is of the one whose `source` the rows have.
        for column in schema.index_of("source").into_iter().chain(0..schema.fields().len()) {
            let mut carrier = Carrier { for_file, tables: BTreeSet::new(), materialized: HashMap::new() };
            let Some(carrying) = carrier.carry(&plan.query, column)? else { continue };
            (plan.carrying, plan.tables) = (carrying, carrier.tables);
            if let Some(Trace { path, .. }) = Trace::new(&plan.query, column) {
                let is_unchanged = |name: &&String| {
                    let trace = schema.index_of(name).ok().and_then(|column| Trace::new(&plan.query, column));
                    trace.is_some_and(|trace| trace.is(&path, name))
                };
                plan.unchanged =
                    schema.fields().iter().map(|field| field.name()).filter(is_unchanged).cloned().collect();
                plan.pack_genotypes(&path)?;
                plan.selected = ["source", "sample"].map(|name| carried::selected(&plan.query, &path, name));
            }
            break;
        }
        Ok(plan)
    }

    /// As [`RecordPlan::new`] for a file of variants, whose query may have a row for each call.
    ///
    /// # Errors
    ///
    /// If such rows have a column that calls do not have.
    pub fn of_variants(
        mut bound: Bound,
        for_file: &dyn Fn(&Arc<dyn TableSource>) -> Option<RecordTable>,
    ) -> Result<Self> {
        bound.plan = with_lower_case(inline_single_reads(bound.plan)?)?;
        let is_of_calls = calls::group_calls(&mut bound, for_file)?;
        alleles::follow_joined_columns(&mut bound)?;
        let mut plan = Self { is_of_calls, ..Self::new(bound, for_file)? };
        plan.carry_lengths()?;
        plan.carry_old_contigs()?;
        plan.carry_counts().map(|()| plan)
    }

    /// Whether the contigs are those of another assembly than the tables have.
    pub fn is_lifted(&self) -> bool {
        self.schema()
            .index_of("chrom")
            .is_ok_and(|column| crate::table_functions::is_lifted(&self.query, column))
    }

    /// Whether calls were taken out, so that the counts in INFO are not theirs any more.
    pub fn lacks_calls(&self) -> bool {
        let masks = |expr: &Expr| {
            expr.exists(|expr| {
                Ok(matches!(expr, Expr::HigherOrderFunction(call) if call.func.name() == MASK_CALLS))
            })
        };
        let has_mask =
            |node: &LogicalPlan| Ok(node.expressions().iter().any(|expr| masks(expr).unwrap_or(false)));
        self.is_of_calls
            || self.metadata("genotypes").is_some_and(|own| own.is_subset)
            || column(&self.carrying, ROW_COUNTS).is_ok()
            || (self.changes("genotypes")
                && !self.is_cohort()
                && self.query.exists(has_mask).unwrap_or(false))
    }

    /// Whether the rows are unchanged sites of one `cohort(…)`.
    pub fn is_cohort(&self) -> bool {
        let columns = self.schema().fields().iter().enumerate();
        let paths = columns.map(|(column, field)| carried::path_to_cohort(&self.query, column, field.name()));
        paths.collect::<Option<BTreeSet<_>>>().is_some_and(|paths| paths.len() == 1)
    }

    /// Whether the query joins split records.
    #[doc(hidden)]
    pub fn joins_records(&self) -> bool {
        let joins = |node: &LogicalPlan| {
            Ok((0..node.schema().fields().len())
                .any(|column| IntervalNode::joined_genotypes(node, column).is_some()))
        };
        self.query.exists(joins).unwrap_or(false)
    }

    /// Whether a column shows an INFO field of a table.
    #[doc(hidden)]
    pub fn is_info_field(&self, name: &str) -> bool {
        self.info_fields.values().flatten().any(|(column, _)| column == name)
    }

    /// Returns the columns of the query.
    pub fn schema(&self) -> &SchemaRef {
        self.query.schema().inner()
    }

    /// Whether the query has a column of this name whose values may differ from the loaded ones.
    pub fn changes(&self, name: &str) -> bool {
        self.schema().index_of(name).is_ok() && !self.unchanged.contains(name)
    }

    /// Whether the rows are unchanged records of one table or cohort, in no order of the query's own.
    pub fn is_selection(&self) -> bool {
        self.selects_with(0)
    }

    /// As [`RecordPlan::is_selection`], for variants with fewer samples or other genotypes, and nothing else changed.
    pub fn is_selection_of_calls(&self) -> bool {
        self.is_packed && self.changes("genotypes") && self.selects_with(1)
    }

    /// Whether the rows are a selection in which so many columns are `changed`.
    fn selects_with(&self, changed: usize) -> bool {
        let is_sort = |node: &LogicalPlan| Ok(matches!(node, LogicalPlan::Sort(_)));
        let has_top_rows =
            self.query.exists(|node| Ok(matches!(node, LogicalPlan::Limit(_)) && node.exists(is_sort)?));
        (self.is_cohort()
            || (self.tables.len() == 1 && self.unchanged.len() + changed == self.schema().fields().len()))
            && !self.is_ordered
            && matches!(has_top_rows, Ok(false))
    }

    /// Whether the rows are all records of one table, unchanged.
    pub fn has_all_records(&self) -> bool {
        use LogicalPlan::{Projection, SubqueryAlias, TableScan};
        let may_select =
            self.query.exists(|node| Ok(!matches!(node, Projection(_) | SubqueryAlias(_) | TableScan(_))));
        self.is_selection() && matches!(may_select, Ok(false))
    }

    /// Returns the contigs, samples or field definitions that travel with a column.
    pub fn metadata(&self, name: &str) -> Option<&ColumnMetadata> {
        self.metadata.get(self.schema().index_of(name).ok()?)?.as_ref()
    }

    /// Returns the plan of the rows for the writer, which also have [`ROW_SOURCE`] and [`ROW_LINE`] if these are known.
    ///
    /// # Errors
    ///
    /// If the query lacks a column that the arrangement names.
    pub fn arranged(
        &self,
        Arrangement { columns, source, partition, sorted }: Arrangement<'_>,
    ) -> Result<LogicalPlan> {
        let carried = |name| column(&self.carrying, name).ok();
        let of_row = carried(ROW_SOURCE).or_else(|| column(&self.query, "source").ok());
        let mut rows = LogicalPlanBuilder::from(self.carrying.clone());
        if let Some(source) = source {
            rows = rows
                .filter(of_row.clone().map_or_else(|| column(&self.query, "source"), Ok)?.eq(lit(source)))?;
        }
        if let Some(contigs) = sorted {
            let mut keys = self.coordinates(contigs)?;
            // Rows of one position keep the order of their file, and the parts of a record that of the query.
            if let Some((source, record)) = of_row.clone().zip(carried(ROW_RECORD)) {
                const NUMBER: &str = "__number";
                rows = rows.window([row_number().alias(NUMBER)])?;
                keys.extend(
                    [source, record, Column::from_name(NUMBER).into()].map(|key| key.sort(true, true)),
                );
            }
            rows = rows.sort(keys)?;
        }
        let own = columns.iter().map(|index| Column::from(self.query.schema().qualified_field(*index)));
        // The writer checks a changed `end` against the text of the CIGAR.
        let is_whole = LONG_COLUMNS.iter().all(|name| self.unchanged.contains(*name)) && !self.changes("end");
        let long_fields = carried(ROW_LONG_FIELDS).filter(|_| is_whole);
        let has_long_fields = long_fields.is_some();
        let own = own.filter(|column| !(has_long_fields && LONG_COLUMNS.contains(&&*column.name)));
        let own = own.map(|column| match Expr::Column(column.clone()) {
            genotypes if self.is_packed && column.name == "genotypes" => {
                PackCalls::new(true).call(&genotypes, &[]).alias(column.name)
            }
            // With all tags as BAM stores them, the writer needs no view of them.
            tags if column.name == "tags" && self.has_raw_tags() => {
                named_struct(vec![lit(RAW_TAGS), get_field(tags, RAW_TAGS)]).alias(column.name)
            }
            other => other.alias(column.name),
        });
        let partition = partition.map(|name| column(&self.query, name)).transpose()?;
        let more = [
            (of_row, ROW_SOURCE),
            (carried(ROW_LINE), ROW_LINE),
            (long_fields, ROW_LONG_FIELDS),
            (carried(ROW_LENGTH), ROW_LENGTH),
            (carried(ROW_CONTIG), ROW_CONTIG),
            (carried(ROW_COUNTS), ROW_COUNTS),
            (partition, PARTITION),
        ];
        rows.project(own.chain(more.into_iter().filter_map(|(column, name)| Some(column?.alias(name)))))?
            .build()
    }

    fn has_raw_tags(&self) -> bool {
        let tags = self.schema().field_with_name("tags").ok().filter(|_| self.unchanged.contains("tags"));
        tags.is_some_and(
            |tags| matches!(tags.data_type(), DataType::Struct(fields) if fields.find(RAW_TAGS).is_some()),
        )
    }

    /// Returns the keys of the coordinate order.
    fn coordinates(&self, contigs: &Contigs) -> Result<Vec<SortExpr>> {
        let chrom = column(&self.query, "chrom")?;
        let has_start = self.schema().index_of("start").is_ok();
        let is_by_start = has_start && (self.changes("start") || !self.changes("pos"));
        let position = column(&self.query, if is_by_start { "start" } else { "pos" })?;
        let mut keys = vec![
            contig_number(contigs.clone(), chrom.clone(), column(&self.carrying, ROW_CONTIG).ok())
                .sort(true, false),
        ];
        // Contigs that no header lists have one number.
        keys.extend(self.changes("chrom").then(|| chrom.sort(true, false)));
        keys.push(position.sort(true, true));
        Ok(keys)
    }
}

/// Returns the plan of those rows of a query whose column `source` has a value.
///
/// # Errors
///
/// If there is no such column.
pub fn of_source(query: LogicalPlan, source: &str) -> Result<LogicalPlan> {
    let condition = column(&query, "source")?.eq(lit(source));
    LogicalPlanBuilder::from(query).filter(condition)?.build()
}

/// Gives the fixed columns of a VCF their names, if a table has those that it needs in capitals.
fn with_lower_case(query: LogicalPlan) -> Result<LogicalPlan> {
    let (columns, has) =
        (query.schema().columns(), |name: &str| query.schema().has_column_with_unqualified_name(name));
    if ["chrom", "ref", "alt"].into_iter().all(has) && (has("pos") || has("start")) {
        return Ok(query);
    }
    let columns = columns.into_iter().map(|column| {
        let name = column.name.to_lowercase();
        let is_fixed =
            ["chrom", "pos", "id", "ref", "alt", "qual", "filter"].contains(&name.as_str()) && !has(&name);
        if is_fixed { Expr::Column(column).alias(name) } else { column.into() }
    });
    let columns: Vec<_> = columns.collect();
    LogicalPlanBuilder::from(query).project(columns)?.build()
}

/// Returns the index of the column that holds the values of a track: `score`, `depth`, or the only one of numbers
/// next to the position.
pub fn value_of_track(schema: &Schema) -> Option<usize> {
    let has_numbers = |data_type: &DataType| match data_type {
        DataType::Dictionary(_, values) => values.is_numeric(),
        other => other.is_numeric(),
    };
    let others = schema
        .fields()
        .iter()
        .enumerate()
        .filter(|(_, field)| !matches!(&**field.name(), "chrom" | "start" | "end"));
    let numbers: Vec<_> =
        others.filter(|(_, field)| has_numbers(field.data_type())).map(|(index, _)| index).collect();
    let named = ["score", "depth"].into_iter().find_map(|name| schema.index_of(name).ok());
    named.or(numbers.first().copied().filter(|_| numbers.len() == 1)).filter(|index| numbers.contains(index))
}

/// Makes a floating-point `score` of the column that holds [the values of a track](value_of_track).
///
/// # Errors
///
/// If there is no such column.
pub fn with_score(query: LogicalPlan) -> Result<LogicalPlan> {
    let Some(value) = value_of_track(query.schema().inner()) else {
        return Err(plan_datafusion_err!(
            "bedGraph or bigWig needs `chrom`, `start`, `end` and one column of numbers; among several, name it `score`"
        ));
    };
    let columns = query.schema().columns().into_iter().map(Expr::Column).enumerate();
    let columns = columns.map(|(index, column)| match index == value {
        true => cast(column, DataType::Float64).alias("score"),
        false => column,
    });
    LogicalPlanBuilder::from(query).project(columns)?.build()
}

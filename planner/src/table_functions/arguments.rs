//! The arguments of a call of a table function, checked against its parameters.

use std::sync::Arc;

use arrow::{
    array::{AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Int64Type},
};
use datafusion::{
    common::{DFSchema, DataFusionError, Result, ScalarValue, plan_datafusion_err, plan_err},
    logical_expr::{
        Expr, LogicalPlan, LogicalPlanBuilder, planner::RelationPlannerContext, simplify::SimplifyContext,
    },
    optimizer::simplify_expressions::ExprSimplifier,
    sql::sqlparser::ast as sql,
};
use genomdb_genome::Region;
use genomdb_grammar::suggest;

use super::{
    ParameterDef, ParameterType, TableFunctionDef,
    barcodes::{check_cells, without_dashes},
    coordinates::{column, interval, needed},
    reads::check_samples,
    relation::BoundTableFunctions,
};
use crate::{
    ColumnMetadata, ContigNames, References, Warning,
    bind::{
        Binder,
        integers::{whole_number, whole_numbers},
        samples_in,
    },
    column_metadata::sample_set::SampleSet,
    contig_names::Aliases,
    contigs::{
        matching::compare_contigs,
        origin::table_of_expression,
        table::{ContigTable, contigs_of},
    },
    interval_node::intervals::SortedIntervals,
    lints::{circular_contig, unknown_sample},
};

/// The error of a call that has no tables before it.
pub(super) const NOT_LATERAL: &str =
    "`nearest` must follow a table: FROM peaks p CROSS JOIN LATERAL nearest(genes, p.interval) AS n";

/// The arguments of one call.
pub(super) struct Arguments {
    function: &'static TableFunctionDef,
    tables: Vec<(&'static str, LogicalPlan)>,
    values: Vec<(&'static str, ScalarValue)>,
    /// The values of the arguments that are columns.
    columns: Vec<(&'static str, Expr)>,
    /// The values of the argument `by`.
    key: Option<Expr>,
    planner: BoundTableFunctions,
    /// The tables before a lateral call.
    pub(super) before: Option<Before>,
}

/// The tables before a lateral call, and the interval of each of their rows.
pub(super) struct Before {
    pub(super) plan: LogicalPlan,
    pub(super) interval: Option<[Expr; 3]>,
    /// The name that the query gives to the result of the call.
    pub(super) name: String,
    /// Whether rows for which the call returns nothing are returned, too.
    pub(super) outer: bool,
}

impl Arguments {
    /// Plans the tables of a call, and computes its other arguments.
    pub(super) fn read(
        function: &'static TableFunctionDef,
        arguments: Vec<sql::FunctionArg>,
        context: &mut dyn RelationPlannerContext,
        planner: BoundTableFunctions,
        before: Option<Before>,
    ) -> Result<Self> {
        let (tables, values, columns, mut keys) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let mut read = Self { function, tables, values, columns, key: None, planner, before };
        for (index, argument) in arguments.into_iter().enumerate() {
            let (parameter, value) = read.parameter(index, argument, context)?;
            if read.gives(parameter.name) || keys.iter().any(|(name, _)| *name == parameter.name) {
                return plan_err!("`{}` is given `{}` twice", function.name, parameter.name);
            }
            match (parameter.kind, value) {
                (ParameterType::Table, sql::Expr::Subquery(subquery)) => {
                    let table =
                        sql::TableFactor::Derived { lateral: false, subquery, alias: None, sample: None };
                    let table = crate::stack::with_stack(|| context.plan(table))?;
                    read.planner.binder.iter().try_for_each(|binder| binder.survey(&table))?;
                    read.tables.push((parameter.name, table));
                }
                (ParameterType::Interval, sql::Expr::Tuple(columns)) => {
                    let Some(before) = &mut read.before else { return plan_err!("{NOT_LATERAL}") };
                    let columns = columns.into_iter();
                    let columns = columns.map(|column| context.sql_to_expr(column, before.plan.schema()));
                    before.interval = columns.collect::<Result<Vec<_>>>()?.try_into().ok();
                }
                (ParameterType::Key, value) => keys.push((parameter.name, value)),
                (ParameterType::Table, _) => {
                    return plan_err!("`{}` of `{}` must be a table", parameter.name, function.name);
                }
                (_, value) => {
                    let value = context.sql_to_expr(value, &DFSchema::empty())?;
                    read.values.push((parameter.name, read.constant(parameter, value)?));
                }
            }
        }
        if let Some((_, table)) = read.tables.iter().find(|(name, _)| *name == "table") {
            for (name, key) in keys {
                read.columns.push((name, context.sql_to_expr(key, table.schema())?));
            }
            for key in function.parameters.iter().filter(|own| matches!(own.kind, ParameterType::Key)) {
                let name = key.default.filter(|name| *name != "NULL" && read.column(key.name).is_none());
                read.columns.extend(name.and_then(|name| column(table, name)).map(|own| (key.name, own)));
            }
            read.key = read.column("by").map(|key| without_dashes(key, table.schema())).transpose()?;
            check_samples(&read, table)?;
            check_cells(&read, table)?;
        }
        for (_, table) in
            read.tables.iter().filter(|_| !function.reads_genotypes && function.name != "contigs")
        {
            let chrom = column(table, "chrom").and_then(|chrom| read.metadata(&chrom, table));
            read.report(circular_contig::of_function(function.name, chrom)?)?;
        }
        let is_missing =
            |parameter: &&ParameterDef| parameter.default.is_none() && !read.gives(parameter.name);
        match function.parameters.iter().find(is_missing) {
            Some(missing) => plan_err!(
                "`{}` needs `{}`: {}; for example, {}",
                function.name,
                missing.name,
                function.usage(),
                function.example
            ),
            None => Ok(read),
        }
    }

    fn parameter(
        &self,
        index: usize,
        argument: sql::FunctionArg,
        context: &dyn RelationPlannerContext,
    ) -> Result<(&'static ParameterDef, sql::Expr)> {
        let function = self.function;
        let (parameter, value) = match argument {
            sql::FunctionArg::Named { name, arg, .. } => {
                let name = context.normalize_ident(name);
                let parameter = function.parameters.iter().find(|parameter| parameter.name == name);
                let parameter = parameter.ok_or_else(|| {
                    let near = suggest(&name, function.parameters.iter().map(|parameter| parameter.name));
                    let hint = near.map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
                    plan_datafusion_err!("`{}` has no parameter `{name}`{hint}", function.name)
                })?;
                (parameter, arg)
            }
            sql::FunctionArg::Unnamed(arg) => match function.parameters.get(index) {
                Some(parameter) => (parameter, arg),
                None => return plan_err!("too many arguments: {}", function.usage()),
            },
            other => return plan_err!("`{other}` is not a valid argument of `{}`", function.name),
        };
        match value {
            sql::FunctionArgExpr::Expr(value) => Ok((parameter, value)),
            other => plan_err!("`{other}` is not a valid argument of `{}`", function.name),
        }
    }

    fn constant(&self, parameter: &ParameterDef, value: Expr) -> Result<ScalarValue> {
        let wrong = || -> DataFusionError {
            let wanted = match parameter.kind {
                ParameterType::Number => "an integer".to_owned(),
                ParameterType::Numbers => "a list of integers such as [1, 10]".to_owned(),
                ParameterType::Fraction => "a number".to_owned(),
                ParameterType::Rows => "a table".to_owned(),
                ParameterType::Key => "a column".to_owned(),
                ParameterType::Truth => "true or false".to_owned(),
                ParameterType::Word(words) => {
                    words.iter().map(|word| format!("'{word}'")).collect::<Vec<_>>().join(" or ")
                }
                ParameterType::Interval => "the interval of a preceding table, such as p.interval".to_owned(),
                ParameterType::Text | ParameterType::Flags | ParameterType::Table => "a string".to_owned(),
            };
            plan_datafusion_err!("`{}` of `{}` must be {wanted}", parameter.name, self.function.name)
        };
        let simplifier = ExprSimplifier::new(SimplifyContext::default());
        let value = simplifier.coerce(value, &DFSchema::empty()).and_then(|value| simplifier.simplify(value));
        let Ok(Expr::Literal(value, _)) = value else { return Err(wrong()) };
        if parameter.kind == ParameterType::Flags && value.data_type().is_integer() && !value.is_null() {
            return value.cast_to(&DataType::Utf8);
        }
        let value = match (parameter.kind, value) {
            (ParameterType::Number, value) if let Some(number) = whole_number(&value) => number.into(),
            (ParameterType::Numbers, value) if let Some(numbers) = whole_numbers(&value) => numbers,
            (_, value) => value,
        };
        let fits = match (parameter.kind, &value) {
            (ParameterType::Fraction, value) => value.data_type().is_numeric() && !value.is_null(),
            (ParameterType::Number | ParameterType::Rows, value) => {
                value.data_type().is_integer() && !value.is_null()
            }
            (ParameterType::Numbers, ScalarValue::List(list)) => list.value_type().is_integer(),
            (ParameterType::Truth, ScalarValue::Boolean(Some(_))) => true,
            (ParameterType::Word(words), ScalarValue::Utf8(Some(word))) => words.contains(&word.as_str()),
            (ParameterType::Text | ParameterType::Flags, ScalarValue::Utf8(Some(_))) => true,
            _ => false,
        };
        if fits { Ok(value) } else { Err(wrong()) }
    }

    /// The name of the function.
    pub(super) const fn function(&self) -> &'static str {
        self.function.name
    }

    /// Takes a table that the call must give.
    pub(super) fn table(&mut self, name: &str) -> Result<LogicalPlan> {
        match self.tables.iter().position(|(known, _)| *known == name) {
            Some(index) => Ok(self.tables.swap_remove(index).1),
            None => plan_err!("`{}` needs `{name}`", self.function.name),
        }
    }

    /// Returns an argument that is a column of the table `table`: that of the call, or the default if the table has it.
    pub(super) fn column(&self, name: &str) -> Option<Expr> {
        self.columns.iter().find(|(known, _)| *known == name).map(|(_, column)| column.clone())
    }

    /// Returns the argument `by`, if there is one.
    pub(super) fn key(&self) -> Option<Expr> {
        self.key.clone()
    }

    /// Tells whether the call gives an argument, or leaves it to its default.
    pub(super) fn gives(&self, name: &str) -> bool {
        self.tables.iter().any(|(known, _)| *known == name) || self.value(name).is_some()
    }

    fn value(&self, name: &str) -> Option<&ScalarValue> {
        self.values.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    fn default(&self, name: &str) -> &'static str {
        let parameter = self.function.parameters.iter().find(|parameter| parameter.name == name);
        parameter.and_then(|parameter| parameter.default).unwrap_or_default()
    }

    /// Returns an integer, which has to be at least `least`.
    pub(super) fn number(&self, name: &str, least: i64) -> Result<i64> {
        let number = match self.value(name) {
            Some(value) => i64::try_from(value.cast_to(&DataType::Int64)?)?,
            None => self.default(name).parse().unwrap_or_default(),
        };
        match number >= least {
            true => Ok(number),
            false => plan_err!("`{name}` of `{}` must be at least {least}, not {number}", self.function.name),
        }
    }

    /// Returns a number; `None` where the call gives none and there is no default.
    pub(super) fn fraction(&self, name: &str) -> Result<Option<f64>> {
        let given = self.value(name).map(|value| f64::try_from(value.cast_to(&DataType::Float64)?));
        Ok(given.transpose()?.or_else(|| self.default(name).parse().ok()))
    }

    /// Reports a warning, unless the session plans SQL by itself.
    pub(super) fn report(&self, warning: Option<Warning>) -> Result<()> {
        self.planner.binder.as_ref().map_or(Ok(()), |binder| binder.warnings.report_some(warning))
    }

    /// Returns the binder, which a session that plans SQL by itself lacks.
    pub(super) fn binder(&self) -> Result<&Arc<Binder>> {
        self.planner
            .binder
            .as_ref()
            .ok_or_else(|| plan_datafusion_err!("`{}` needs a query in GQL", self.function.name))
    }

    /// Returns the references of the query and the name of the one that the call gives, if it does.
    pub(super) fn reference(&self) -> Option<(Arc<dyn References>, String)> {
        Some((self.planner.references.clone()?, self.text("reference")?.to_owned()))
    }

    /// Returns the rows of a small table.
    pub(super) fn rows(&self, name: &str) -> Result<RecordBatch> {
        let rows = self.binder()?.rows(self.number(name, 0)? as usize);
        rows.ok_or_else(|| plan_datafusion_err!("`{name}` of `{}` must be a table", self.function.name))
    }

    /// Returns the samples that a small table names, with a warning of those that a column of genotypes lacks.
    pub(super) fn samples(&self, name: &str, genotypes: &ColumnMetadata) -> Result<SampleSet> {
        let (samples, _) = samples_in(&self.rows(name)?)?;
        self.report(unknown_sample::of_names(genotypes, &samples)).map(|()| samples)
    }

    /// Returns integers in ascending order, each once.
    pub(super) fn numbers(&self, name: &str) -> Result<Vec<i64>> {
        let Some(ScalarValue::List(list)) = self.value(name) else { return Ok(Vec::new()) };
        let list = cast(&list.value(0), &DataType::Int64)?;
        let list = list.as_primitive::<Int64Type>();
        let mut numbers: Vec<i64> = list.iter().flatten().collect();
        numbers.sort_unstable();
        numbers.dedup();
        Ok(numbers)
    }

    pub(super) fn is(&self, name: &str) -> bool {
        match self.value(name) {
            Some(value) => *value == ScalarValue::Boolean(Some(true)),
            None => self.default(name) == "true",
        }
    }

    /// Returns a text, `None` where the call gives none and there is no default.
    pub(super) fn text(&self, name: &str) -> Option<&str> {
        match self.value(name) {
            Some(ScalarValue::Utf8(Some(text))) => Some(text),
            _ => {
                Some(self.default(name).trim_matches('\'')).filter(|text| !text.is_empty() && *text != "NULL")
            }
        }
    }

    /// Returns the metadata of a column of a plan.
    pub(super) fn metadata(&self, column: &Expr, plan: &LogicalPlan) -> Option<ColumnMetadata> {
        self.planner.binder.as_ref()?.metadata(column, plan.schema())
    }

    /// Returns the plan that lists contigs.
    pub(super) fn contig_table(&self, contigs: Arc<ContigNames>) -> Result<LogicalPlan> {
        let name = format!("contigs({}.{})", contigs.table().dataset, contigs.table().name);
        let mut source = ContigTable::source(Arc::clone(&contigs))?;
        if let Some(binder) = &self.planner.binder {
            source = binder.annotate(&name, source, &[Some(ColumnMetadata::from_contigs(contigs))]);
        }
        LogicalPlanBuilder::scan("contigs", source, None)?.build()
    }

    /// Returns the intervals of two tables, with contig names that are equal where they are aliases.
    pub(super) fn matched_intervals(
        &self,
        (first, [chrom, start, end]): (&LogicalPlan, [Expr; 3]),
        second: &LogicalPlan,
    ) -> Result<[[Expr; 3]; 2]> {
        let [other, other_start, other_end] = interval(second, self.function.name)?;
        let [chrom, other] = self.matched_contigs([(chrom, first), (other, second)])?;
        Ok([[chrom, start, end], [other, other_start, other_end]])
    }

    /// Returns contig names of two tables so that they are equal where they are aliases.
    pub(super) fn matched_contigs(&self, sides: [(Expr, &LogicalPlan); 2]) -> Result<[Expr; 2]> {
        let Some(binder) = &self.planner.binder else { return Ok(sides.map(|(chrom, _)| chrom)) };
        let sides = sides.map(|(chrom, plan)| binder.contig_column(chrom, plan.schema()));
        compare_contigs(sides, Aliases::Match, &binder.warnings, None)
    }

    /// Returns the contigs of the table whose rows a plan has.
    pub(super) fn contigs(&self, plan: &LogicalPlan) -> Result<Arc<ContigNames>> {
        let chrom = needed(plan, self.function.name, "chrom")?;
        // An aggregate such as `min(chrom)` has no metadata, but its table has.
        let of_table = || {
            let source = &table_of_expression(&chrom, plan)?.source;
            let annotated = || {
                self.planner
                    .binder
                    .as_ref()?
                    .metadata_of_field(source.schema().field_with_name("chrom").ok()?)?
                    .contigs
            };
            annotated().or_else(|| contigs_of(source, &self.planner.contigs_of))
        };
        let found = self.metadata(&chrom, plan).and_then(|metadata| metadata.contigs).or_else(of_table);
        match found {
            Some(contigs) => Ok(contigs),
            None => plan_err!(
                "`{}` needs the contigs and their lengths, which a plain table does not have",
                self.function.name
            ),
        }
    }

    /// Returns the interval of a region, read with the contigs of a table. With `zeros`, it ends with its contig.
    pub(super) fn region_interval(
        &self,
        plan: &LogicalPlan,
        region: &str,
        zeros: bool,
    ) -> Result<SortedIntervals> {
        let contigs = self.contigs(plan)?;
        match contigs.region(region)? {
            Region::Placed { contig, interval } => {
                let clamp = |position: u64| i64::try_from(position).unwrap_or(i64::MAX);
                let length = contigs.find(&contig)?.and_then(|known| known.length).filter(|_| zeros);
                let end = clamp(interval.end().min(length.unwrap_or(u64::MAX)));
                if zeros && end == i64::MAX {
                    return plan_err!("the length of contig `{contig}` is not known; give the region an end");
                }
                Ok(Arc::new(vec![(contig, clamp(interval.start()).min(end), end)]))
            }
            Region::Unplaced => plan_err!("unplaced reads have no depth"),
        }
    }

    /// Returns the contigs of a table from end to end.
    pub(super) fn whole_genome(&self, plan: &LogicalPlan) -> Result<SortedIntervals> {
        let contigs = self.contigs(plan)?;
        let whole = contigs.listed_contigs().map(|contig| {
            match contig.length.and_then(|length| i64::try_from(length).ok()) {
                Some(length) => Ok((contig.name.to_string(), 0, length)),
                None => plan_err!("the length of contig `{}` is not known", contig.name),
            }
        });
        Ok(Arc::new(whole.collect::<Result<_>>()?))
    }
}

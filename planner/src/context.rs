//! The meaning of names in a query: tables of one catalog version, functions of the session.

mod known_tables;

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::{DataType, Schema},
    catalog::TableFunction,
    common::{DFSchema, DataFusionError, Result, TableReference, config::ConfigOptions, plan_err},
    datasource::{ViewTable, provider_as_source},
    execution::SessionState,
    logical_expr::{
        AggregateUDF, HigherOrderUDF, LogicalPlan, LogicalPlanBuilder, LogicalTableSource, ScalarUDF,
        TableSource, WindowUDF,
        planner::{ContextProvider, ExprPlanner, RelationPlanner, TypePlanner},
        simplify::SimplifyContext,
    },
    optimizer::simplify_expressions::ExprSimplifier,
    sql::planner::{ParserOptions, SqlToRel},
};
use genomdb_grammar::{
    ast::{ColumnDefinition, Moment, Query},
    suggest,
};
use genomdb_layout::catalog::Attachment;

use crate::{
    CATALOG, DEFAULT_DATASET, FILES, HeaderTable, Meanings, PlanError, PlanSize, Purpose, References,
    TableMetadata, TableName, Tables, Warnings,
    bind::{
        self, Binder, Rosters,
        data_types::DataTypes,
        operators::Operators,
        result_names::{self, ColumnName},
        tag_views,
    },
    call_errors::unknown_function::hint_of_table,
    explain_call,
    functions::{self, pattern},
    lints,
    lower::{lower_columns, lower_to_plan},
    macros,
    parameters::literals::Uses,
    plan_size::{OPERATORS_MAX, too_large},
    table_functions::BoundTableFunctions,
    table_sample::Sampling,
};

/// The most levels of views that name other views.
const VIEW_DEPTH_MAX: usize = 16;

/// Plans a query, whose names are those of `tables` and of the session; `text` is what it was parsed from.
///
/// # Errors
///
/// If a name is unknown, or the query makes no sense.
pub fn plan(query: &Query, text: &str, state: &SessionState, tables: &dyn Tables) -> Result<LogicalPlan> {
    Ok(bind(query, text, state, tables)?.plan)
}

/// A planned query.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Bound {
    /// The plan, not yet optimized.
    pub plan: LogicalPlan,
    /// The metadata of the result's columns.
    pub metadata: TableMetadata,
    /// The warnings, and the watches for those that depend on the data.
    pub warnings: Warnings,
    /// The meanings of its names, for [`Purpose::Meanings`].
    pub meanings: Meanings,
    /// Whether the samples of a table depend on a parameter, so that the query is planned again with its value.
    #[doc(hidden)]
    pub needs_values: bool,
    /// Whether the query has an ORDER BY of its own.
    pub(crate) is_ordered: bool,
}

/// Plans a query as [`plan`] does, and also returns its warnings and the metadata of its result.
///
/// # Errors
///
/// As [`plan`].
pub fn bind(query: &Query, text: &str, state: &SessionState, tables: &dyn Tables) -> Result<Bound> {
    let with_parameters = bind_named(query, text, state, tables, &[]);
    let Some(values) = tables.literals() else { return with_parameters };
    // That plan, if there is one, shows where strings are needed, and has names that do not depend on the values.
    let (mut uses, mut names) = (Uses::default(), Vec::new());
    if let Ok(Bound { plan, .. }) = &with_parameters {
        // Regions mean the same as values, and a prepared query keeps its plan for them.
        if !crate::needs_parameter_types(plan)? {
            return with_parameters;
        }
        uses = Uses::from_plan(plan, tables.purpose())?;
        names.extend(plan.schema().fields().iter().map(|field| ColumnName::Named(field.name().clone())));
    }
    let query =
        genomdb_grammar::with_literals(query, &|name| uses.literal(values, name)).map_err(external)?;
    bind_named(&query, text, state, tables, &names)
}

/// Plans a query whose columns get these names, if there are any.
fn bind_named(
    query: &Query,
    text: &str,
    state: &SessionState,
    tables: &dyn Tables,
    names: &[ColumnName],
) -> Result<Bound> {
    let mut rosters = Rosters::default();
    // Only a scan can tell which samples a condition on `source` leaves, so the query is planned again with them.
    let (binder, plan) = loop {
        let context = Context::new(state, tables, rosters);
        let planned = context.plan(query, text, false).and_then(|plan| match tables.purpose() {
            Purpose::Table => context.binder.with_chosen_samples(plan),
            _ => Ok(plan),
        });
        match tables.purpose() {
            purpose
                if *purpose != Purpose::Meanings
                    && let Some(more) = context.binder.run_rosters(tables)? =>
            {
                rosters = more
            }
            _ => break (context.binder, planned?),
        }
    };
    binder.check_materialized_rosters(&plan)?;
    lints::check(&plan, &binder, tables.purpose())?;
    let plan = if names.is_empty() { plan } else { result_names::rename(plan, names, false)? };
    let metadata = binder.metadata_of_result(plan.schema());
    let meanings = match tables.purpose() {
        Purpose::Meanings => binder.meanings_with(&plan)?,
        _ => Meanings::default(),
    };
    let (plan, warnings) = (binder.finish(plan)?, binder.warnings.clone().sorted());
    Ok(Bound {
        plan,
        metadata,
        warnings,
        meanings,
        needs_values: binder.needs_values(),
        is_ordered: query.is_ordered(),
    })
}

/// Returns the schema of the columns that `CREATE TABLE` lists; `text` is what they were parsed from.
///
/// # Errors
///
/// If a type is unknown.
pub fn columns(
    columns: &[ColumnDefinition],
    text: &str,
    state: &SessionState,
    tables: &dyn Tables,
) -> Result<Schema> {
    let columns = lower_columns(columns, text).map_err(external)?;
    Context::new(state, tables, Rosters::default()).sql_to_rel().build_schema(columns)
}

#[derive(Clone)]
struct Context<'a> {
    state: &'a SessionState,
    tables: &'a dyn Tables,
    /// The number of views around the query.
    depth: usize,
    /// The moment of the view around the query, at which it reads its tables.
    moment: Option<Moment>,
    /// The dataset of the attached view around the query, which reads no other dataset, no file and no reference.
    attached: Option<String>,
    binder: Arc<Binder>,
    operators: Arc<[Arc<dyn ExprPlanner>]>,
    relations: Arc<[Arc<dyn RelationPlanner>]>,
}

impl<'a> Context<'a> {
    fn new(state: &'a SessionState, tables: &'a dyn Tables, rosters: Rosters) -> Self {
        let binder = Arc::new(Binder::new(rosters));
        let own: [Arc<dyn ExprPlanner>; 2] = [binder.clone(), Arc::new(Operators)];
        let operators = own.into_iter().chain(state.expr_planners().iter().cloned()).collect();
        let relations = Arc::default();
        Self { state, tables, depth: 0, moment: None, attached: None, binder, operators, relations }
            .with_relations()
    }

    fn with_relations(self) -> Self {
        let own: [Arc<dyn RelationPlanner>; 3] = [
            Arc::new(Sampling(self.tables.sample_seed().into())),
            self.binder.clone(),
            Arc::new(BoundTableFunctions::new(Arc::clone(&self.binder), self.references())),
        ];
        Self {
            relations: own.into_iter().chain(self.state.relation_planners().iter().cloned()).collect(),
            ..self
        }
    }

    fn references(&self) -> Option<Arc<dyn References>> {
        self.tables.references().filter(|_| self.attached.is_none())
    }
}

impl Context<'_> {
    /// Plans a query; with `unique`, no two of its columns are called alike.
    fn plan(&self, query: &Query, text: &str, unique: bool) -> Result<LogicalPlan> {
        let query = &*macros::expanded(query, text, &|name| self.tables.view(&self.current(name)))?;
        let (plan, names) =
            lower_to_plan(query, text, self).map_err(|error| explain_call(error, self.state))?;
        // Each level of views counts the plans below it again.
        if self.binder.count_operators(PlanSize::of(&plan).check()?.operators)
            > OPERATORS_MAX * VIEW_DEPTH_MAX
        {
            return too_large();
        }
        result_names::rename(tag_views::resolve(plan)?, &names, unique)
    }

    fn sql_to_rel(&self) -> SqlToRel<'_, Self> {
        let options = ParserOptions::from(&self.state.config_options().sql_parser);
        SqlToRel::new_with_options(self, options)
    }

    /// Returns a function that only a lowered query calls.
    fn inner_function(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        self.binder
            .open_marker(name)
            .or_else(|| pattern::function(name))
            .or_else(|| self.binder.function_named(name))
            .or_else(|| crate::alleles::normalize::function(name, || self.references()))
    }

    fn table_function(&self, name: &str) -> Result<&TableFunction> {
        match self.state.table_functions().get(&name.to_lowercase()) {
            Some(function) => Ok(function),
            None => plan_err!("unknown table function `{name}`; {}", hint_of_table(name)),
        }
    }

    /// Returns a table whose fields lead to their metadata.
    fn annotated(&self, name: &TableName, table: Arc<dyn TableSource>) -> Result<Arc<dyn TableSource>> {
        let metadata = self.tables.metadata(&table)?;
        Ok(self.binder.annotate(&name.written(), table, &metadata))
    }

    /// Returns the name of a table at the moment of the query, or in its attached dataset.
    fn current(&self, name: TableName) -> TableName {
        match (&self.attached, &self.moment) {
            (Some(dataset), _) => name.within(dataset),
            (None, Some(moment)) => name.as_of(moment),
            (None, None) => name,
        }
    }

    /// Returns the table of an earlier or attached view's query as a scan under its [current](Context::current) name.
    fn renamed(&self, name: TableName) -> Result<Arc<dyn TableSource>> {
        let name = TableReference::partial(name.dataset, name.name);
        let source = Self { attached: None, ..self.clone() }.get_table_source(name.clone())?;
        let scan = LogicalPlanBuilder::scan(name, source, None)?.build()?;
        Ok(provider_as_source(Arc::new(ViewTable::new(scan, None))))
    }

    fn view(&self, name: &TableName, text: &str) -> Result<Arc<dyn TableSource>> {
        if self.depth == VIEW_DEPTH_MAX {
            return plan_err!("views are nested more than {VIEW_DEPTH_MAX} deep");
        }
        let Some(query) = genomdb_grammar::statement::parse_query(text).map_err(external)? else {
            return plan_err!("a view must be a query");
        };
        let inner = Self {
            depth: self.depth + 1,
            moment: name.moment().map(|(_, moment)| moment),
            attached: Attachment::is_view_text(text).then(|| name.dataset.clone()),
            ..self.clone()
        }
        .with_relations();
        let plan = crate::stack::with_stack(|| inner.plan(&query, text, true))?;
        if *self.tables.purpose() == Purpose::Meanings {
            return Ok(Arc::new(LogicalTableSource::new(Arc::clone(plan.schema().inner()))));
        }
        Ok(provider_as_source(Arc::new(ViewTable::new(plan, Some(text.to_owned())))))
    }
}

fn external(error: impl std::error::Error + Send + Sync + 'static) -> DataFusionError {
    DataFusionError::External(Box::new(error))
}

impl ContextProvider for Context<'_> {
    fn get_table_source(&self, name: TableReference) -> Result<Arc<dyn TableSource>> {
        if let Some(header) = name.catalog().and_then(HeaderTable::from_catalog) {
            let wanted = self.current(TableName::new(name.schema(), name.table()));
            if let Some(table) = self.tables.header(header, &wanted)? {
                return Ok(table);
            }
            if self.tables.view(&wanted).is_some() {
                return plan_err!("`{}` is a view: only tables and files have headers", wanted.written());
            }
            // The name is unknown as that of the table.
            return self.get_table_source(match wanted.dataset.as_str() {
                DEFAULT_DATASET => TableReference::bare(wanted.name),
                _ => TableReference::partial(wanted.dataset, wanted.name),
            });
        }
        let wanted = TableName::new(name.schema(), name.table());
        if name.schema() == Some(FILES) {
            let bare = self.current(TableName::new(None, name.table()));
            let file = match self.attached {
                Some(_) => plan_err!("an attached view cannot read the file `{}`", name.table()),
                None => self.tables.file(name.table()),
            };
            return match file {
                Ok(file) => self.annotated(&wanted, file),
                // `depth('reads')`, as other programs write a table.
                Err(_) if self.tables.table(&bare).is_some() || self.tables.view(&bare).is_some() => {
                    self.get_table_source(TableReference::bare(name.table()))
                }
                Err(error) => Err(error),
            };
        }
        if name.catalog().is_none_or(|catalog| catalog == CATALOG) {
            if self.attached.is_some() || self.moment.is_some() && wanted.moment().is_none() {
                return self.renamed(self.current(wanted));
            }
            if let Some(table) = self.tables.shared_view(&wanted)?.or_else(|| self.tables.table(&wanted)) {
                return self.annotated(&wanted, table);
            }
            if let Some(text) = self.tables.view(&wanted) {
                return self.view(&wanted, &text);
            }
        }
        if wanted.moment().is_some() {
            return Err(PlanError::UnknownTable { name: wanted.to_string(), suggestion: None }.into());
        }
        let written = name.to_string();
        let mut known = self.tables.names();
        let calls =
            known.iter().map(|table| TableName { name: format!("{}_calls", table.name), ..table.clone() });
        let calls: Vec<_> = calls.filter(|calls| self.tables.table(calls).is_some()).collect();
        let of_calls =
            calls.first().filter(|_| ["calls", "genotype", "genotypes"].contains(&name.table())).cloned();
        known.extend(calls);
        let shown: Vec<String> = known.iter().map(TableName::to_string).collect();
        let near = suggest(&written, shown.iter().map(String::as_str));
        let near = near.and_then(|near| shown.iter().position(|shown| shown == near));
        let suggestion = of_calls.as_ref().or_else(|| known.get(near?)).map(TableName::written);
        Err(PlanError::UnknownTable { name: written, suggestion }.into())
    }

    fn get_expr_planners(&self) -> &[Arc<dyn ExprPlanner>] {
        &self.operators
    }

    fn get_type_planner(&self) -> Option<Arc<dyn TypePlanner>> {
        let time_zone = self.options().execution.time_zone.as_ref().map(|zone| Arc::from(zone.as_str()));
        Some(Arc::new(DataTypes { time_zone }))
    }

    fn get_relation_planners(&self) -> &[Arc<dyn RelationPlanner>] {
        &self.relations
    }

    fn get_function_meta(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        let function =
            self.state.scalar_functions().get(name).cloned().or_else(|| self.inner_function(name))?;
        let call = function.inner().downcast_ref::<functions::Call>().filter(|call| call.reads_references());
        let known = call.and_then(|call| Some(Arc::new(call.with_references(self.references()?))));
        Some(known.unwrap_or(function))
    }

    fn get_higher_order_meta(&self, name: &str) -> Option<Arc<HigherOrderUDF>> {
        self.state.higher_order_functions().get(name).cloned()
    }

    fn get_aggregate_meta(&self, name: &str) -> Option<Arc<AggregateUDF>> {
        self.state.aggregate_functions().get(name).cloned()
    }

    fn get_window_meta(&self, name: &str) -> Option<Arc<WindowUDF>> {
        self.state.window_functions().get(name).cloned()
    }

    fn get_variable_type(&self, _: &[String]) -> Option<DataType> {
        None
    }

    fn options(&self) -> &ConfigOptions {
        self.state.config_options()
    }

    fn udf_names(&self) -> Vec<String> {
        self.state.scalar_functions().keys().cloned().collect()
    }

    fn higher_order_function_names(&self) -> Vec<String> {
        self.state.higher_order_functions().keys().cloned().collect()
    }

    fn udaf_names(&self) -> Vec<String> {
        self.state.aggregate_functions().keys().cloned().collect()
    }

    fn udwf_names(&self) -> Vec<String> {
        self.state.window_functions().keys().cloned().collect()
    }

    fn get_table_function_source(
        &self,
        name: &str,
        arguments: Vec<datafusion::logical_expr::Expr>,
    ) -> Result<Arc<dyn TableSource>> {
        let function = self.table_function(name)?;
        // `range(1, 1 + 2)` and `range(DATE '2020-01-01', …)`: a function takes values alone.
        let start = self.state.execution_props().query_execution_start_time;
        let context = SimplifyContext::builder()
            .with_config_options(Arc::clone(self.state.config_options()))
            .with_query_execution_start_time(start)
            .build();
        let (simplifier, schema) = (ExprSimplifier::new(context), DFSchema::empty());
        let arguments = arguments.into_iter().map(|argument| {
            let argument = bind::integers::as_integer(&argument, &schema).unwrap_or(argument);
            simplifier.simplify(simplifier.coerce(argument, &schema)?)
        });
        let arguments = arguments.collect::<Result<Vec<_>>>()?;
        let arguments = datafusion::catalog::TableFunctionArgs::new(&arguments, self.state);
        Ok(provider_as_source(function.create_table_provider_with_args(arguments)?))
    }
}

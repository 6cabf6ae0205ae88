//! From a prepared query to the physical plan of one run.

use std::sync::Arc;

use datafusion::{
    common::{ParamValues, Result},
    execution::{SessionState, TaskContext},
};
use genomdb_planner::Warnings;

use super::{
    contigs::with_contigs,
    planned::{operators, task_context},
};
use crate::{
    Executor, Planned, Prepared, QueryOptions, Running, Usage,
    resources::{memory::QueryMemory, spill::SpillDirectory, usage::RunOptions},
    session,
};

impl Executor {
    /// Starts a query at once.
    ///
    /// # Errors
    ///
    /// As [`Executor::physical`] and [`Planned::start`].
    pub async fn run(&self, prepared: &Prepared, parameters: Option<ParamValues>) -> Result<Running> {
        self.physical(prepared, parameters, Arc::default()).await?.start()
    }

    /// Makes the physical plan of one run of a query: its blocks and its operators. The run adds the
    /// resources that it uses to `usage`, which belongs to this run alone.
    ///
    /// # Errors
    ///
    /// If a parameter is missing or of a wrong type, a region names an unknown contig, or the plan fails.
    pub async fn physical(
        &self,
        prepared: &Prepared,
        parameters: Option<ParamValues>,
        usage: Arc<Usage>,
    ) -> Result<Planned> {
        let bound = parameters.map(|parameters| prepared.bind(parameters)).transpose()?;
        let prepared = bound.as_ref().unwrap_or(prepared);
        let options = self.query_options();
        self.store.cache.columns.begin_query();
        usage.warnings().adopt(&prepared.warnings, &options.warnings)?;
        let memory = Arc::new(QueryMemory::new(options.max_memory, Arc::clone(&self.memory)));
        let spills = SpillDirectory::new(&self.config.spill_folder, Arc::clone(&usage.phases));
        let runtime = session::runtime(Arc::clone(&memory), Arc::clone(&spills))?;
        usage.begin(Arc::clone(&runtime.memory_pool), options.max_bytes_scanned.0);
        let mut state = self.state_of_run(&usage, usage.warnings(), &options)?;
        state.config_mut().set_extension(spills);
        let logical = Arc::new(with_contigs(prepared.plan.clone(), usage.warnings().clone()).await?);
        let plan = operators(&logical, &state, &runtime).await?;
        usage.note_reads_of(&plan)?;
        let context = task_context(&state, runtime, usage);
        Ok(Planned { plan, context, memory: Some(memory), logical, state: Arc::new(state), is_staged: false })
    }

    /// Plans a query with the memory and the usage of another one, which does not get its warnings.
    pub(crate) async fn plan_within(&self, prepared: Prepared, outer: &TaskContext) -> Result<Planned> {
        let (usage, warnings) = (Usage::from_context(outer), Warnings::default());
        let mut state = self.state_of_run(
            &usage,
            &warnings,
            &QueryOptions::from_config(outer.session_config().options()),
        )?;
        if let Some(spills) = outer.session_config().get_extension::<SpillDirectory>() {
            state.config_mut().set_extension(spills);
        }
        let logical = Arc::new(with_contigs(prepared.plan, warnings).await?);
        let plan = operators(&logical, &state, &outer.runtime_env()).await?;
        usage.note_reads_of(&plan)?;
        let context = task_context(&state, outer.runtime_env(), usage);
        Ok(Planned { plan, context, memory: None, logical, state: Arc::new(state), is_staged: false })
    }

    fn state_of_run(
        &self,
        usage: &Arc<Usage>,
        warnings: &Warnings,
        options: &QueryOptions,
    ) -> Result<SessionState> {
        let mut state = self.state.as_ref().clone();
        let settings = state.config_mut().options_mut();
        settings.extensions.insert(RunOptions(Arc::clone(usage)));
        settings.extensions.insert(warnings.clone());
        session::fit_memory(settings, options.max_memory)?;
        state.mark_start_execution();
        Ok(state)
    }
}

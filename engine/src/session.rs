//! The state that the statements of one client share: the user, settings, temporary objects and a transaction.

pub(crate) mod attached;
pub(crate) mod authorize;
mod scope;
pub(crate) mod transaction;

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use genomdb_executor::{Executor, HostFunction, Origin, QueryOptions, Setting};
use genomdb_grammar::ast;
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{Relation, TableName};
use parking_lot::{Mutex, RwLock};

pub(crate) use self::scope::Access;
use self::scope::Block;
use crate::{
    Identity, Interruption, MemoryTable, Node, Principal, QueryError, Registration, Role,
    accounts::rights::has_granted_view,
    files::DataFiles,
    kv,
    queries::system,
    statement::bind::{Action, BoundStatement},
    temporary::{Budget, Temporary},
};

/// The state that the statements of one client share.
///
/// Settings that a statement changes hold for the statements after it in the same session, and for nobody
/// else.
#[derive(Debug)]
pub struct Session {
    principal: Principal,
    /// The sender of the latest request.
    sender: Arc<Mutex<Identity>>,
    executor: RwLock<Executor>,
    /// The executor with the settings that the session began with.
    defaults: Executor,
    /// The files that queries may read.
    files: DataFiles,
    /// The name of the source that the rows of a request become, if the request may be sent again.
    source_name: Option<String>,
    /// That request, if it has a name.
    request: Option<kv::Request>,
    shared: Arc<Shared>,
    /// The tables of the embedding program, if it gave any.
    memory: Option<Arc<Temporary>>,
    /// Whether the user is a client of a server.
    is_of_client: bool,
    /// The id of the transaction that its statements are meant for.
    transaction_id: Option<Arc<[u8]>>,
}

/// The part of a session that its copies for single statements share.
#[derive(Debug, Default)]
struct Shared {
    temporary: Mutex<Arc<Temporary>>,
    block: Mutex<Option<Arc<Block>>>,
    /// Held by a change of the transaction, or of temporary objects.
    turn: tokio::sync::Mutex<()>,
    /// Only in a session that a server keeps.
    budget: Option<Budget>,
    /// Whether its results are for others, as those of a granted view are.
    is_publishing: AtomicBool,
}

impl Node {
    /// Begins a session with the settings of the node, and those for this user.
    pub fn session(&self, principal: Principal) -> Session {
        self.session_with(principal.into(), self.files().clone())
    }

    /// Begins the session of a client of a server: its queries read only files in the [directories](Node::load_directories)
    /// from which clients may load.
    pub fn session_of_client(&self, principal: Principal) -> Session {
        self.session_of(&principal.into())
    }

    /// As [`Node::session_of_client`], for a sender whose access may be revoked.
    pub fn session_of(&self, sender: &Identity) -> Session {
        Session {
            is_of_client: true,
            ..self.session_with(sender.clone(), self.files().within(self.load_directories()))
        }
    }

    /// Begins a session that a server keeps for one client, so that it can have temporary objects and transactions. It has
    /// the user and the settings of another.
    pub fn kept_session(&self, like: &Session) -> Session {
        let shared = Shared {
            budget: Some(Budget::of(&self.temporary_budget, &like.identity())),
            ..Shared::default()
        };
        Session { shared: Arc::new(shared), ..like.for_one_statement() }
    }

    fn session_with(&self, user: Identity, files: DataFiles) -> Session {
        let (principal, sender) = (Principal::clone(&user), Arc::new(Mutex::new(user.clone())));
        let defaults = self.executor_of(&principal.name).with_files(Arc::new(files.clone()));
        let mut tables = system::tables(self.queries(), &user);
        tables.push(kv::table::table(self.key_values_in(Arc::clone(&sender))));
        tables.extend(
            (principal.role == Role::Admin)
                .then(|| crate::accounts::audit::tables(self.database(), &self.queries().audit()))
                .into_iter()
                .flatten(),
        );
        let admission = self.admission().clone();
        let defaults =
            defaults.with_system_tables(tables).with_admission(Arc::new(move |bytes, priority| {
                let (admission, user) = (admission.clone(), user.clone());
                Box::pin(async move {
                    let permit = admission.admit_user(&user, admission.lane(bytes), priority).await;
                    Ok(Box::new(permit.map_err(Interruption::Busy)?) as _)
                })
            }));
        Session {
            principal,
            sender,
            executor: RwLock::new(defaults.clone()),
            defaults,
            files,
            source_name: None,
            request: None,
            shared: Arc::default(),
            memory: None,
            is_of_client: false,
            transaction_id: None,
        }
    }
}

impl Session {
    /// Returns the user of the session.
    pub fn principal(&self) -> &Principal {
        &self.principal
    }

    /// Returns the user with the credential and the address of its latest request.
    pub fn identity(&self) -> Identity {
        self.sender.lock().clone()
    }

    /// Notes a further request of the same user, which may have a renewed login or another address.
    pub fn renew(&self, sender: &Identity) {
        let mut known = self.sender.lock();
        if known.is(sender) {
            sender.clone_into(&mut known);
        }
    }

    /// Returns the session for a request that may be sent again: its rows become a source of this name, once.
    #[must_use]
    pub fn of_request(self, source_name: String) -> Self {
        Self { source_name: Some(source_name), ..self }
    }

    /// As [`Session::of_request`]; an `UPDATE` or `DELETE` of the request also takes effect only once.
    #[must_use]
    pub fn of_named_request(self, request: kv::Request) -> Self {
        let source_name = request.source_name();
        Self { request: Some(request), ..self.of_request(source_name) }
    }

    pub(crate) const fn request(&self) -> Option<&kv::Request> {
        self.request.as_ref()
    }

    /// Returns the temporary objects as they are now.
    pub(crate) fn temporary(&self) -> Arc<Temporary> {
        Arc::clone(&self.shared.temporary.lock())
    }

    /// Returns the temporary objects with the tables of the embedding program.
    pub(crate) fn readable(&self) -> Arc<Temporary> {
        let own = self.temporary();
        self.memory.as_ref().map(|memory| Arc::new(own.and(memory))).unwrap_or(own)
    }

    /// Whether a name is that of a table of the embedding program.
    pub(crate) fn is_in_memory(&self, name: &TableName) -> bool {
        self.memory.as_ref().is_some_and(|memory| memory.has(name))
    }

    /// Returns the same session for one statement that reads tables of the embedding program, which hide stored ones.
    ///
    /// # Errors
    ///
    /// If a batch does not have the columns of its table.
    pub fn with_tables(&self, tables: Vec<MemoryTable>) -> Result<Self, QueryError> {
        Ok(Self { memory: Some(Arc::new(Temporary::of_memory(tables)?)), ..self.for_one_statement() })
    }

    /// Adds a function of the embedding program, or replaces that of the same name.
    ///
    /// # Errors
    ///
    /// If a built-in function has the name.
    pub fn add_function(&self, function: HostFunction) -> Result<(), QueryError> {
        let at = genomdb_grammar::At::default();
        if self
            .defaults
            .has_function(&ast::Name { parts: vec![ast::Ident::quoted(function.name(), at.0)], at })
        {
            return Err(QueryError::invalid(format!("`{}` is a built-in function", function.name())));
        }
        self.change_temporary(|own| {
            own.functions.retain(|known| known.name() != function.name());
            own.functions.push(function);
            // Like any temporary object, it keeps the session's queries in this process.
            own.update(|_| Ok(()))
        })
    }

    /// Changes the temporary objects; nothing changes after an error.
    pub(crate) fn change_temporary(
        &self,
        change: impl FnOnce(&mut Temporary) -> Result<(), QueryError>,
    ) -> Result<(), QueryError> {
        let mut current = self.shared.temporary.lock();
        let mut next = Temporary::clone(&current);
        change(&mut next)?;
        self.budget().into_iter().try_for_each(|budget| next.charge(budget))?;
        *current = Arc::new(next);
        Ok(())
    }

    pub(crate) fn restore_temporary(&self, earlier: &Temporary) {
        self.shared.temporary.lock().restore(earlier);
    }

    pub(crate) fn budget(&self) -> Option<&Budget> {
        self.shared.budget.as_ref()
    }

    /// Whether this is a [kept session](Node::kept_session).
    pub fn is_kept_by_server(&self) -> bool {
        self.budget().is_some()
    }

    /// Refuses state that would be lost with the request; `what` is the subject of the message.
    pub(crate) fn expect_kept(&self, what: &str) -> Result<(), QueryError> {
        if self.is_of_client && !self.is_kept_by_server() {
            let hint = "over HTTP, POST /v1/sessions begins one; a Flight client must keep cookies";
            return Err(QueryError::invalid(format!("{what} needs a session, and the request names none"))
                .with_hint(hint));
        }
        Ok(())
    }

    /// Refuses a client's rows for a stored table that a temporary one hides.
    pub(crate) fn expect_stored(&self, dataset: &str, table: &str) -> Result<(), QueryError> {
        if self.is_of_client
            && self.temporary().has(&TableName::new(Some(dataset).filter(|name| !name.is_empty()), table))
        {
            return Err(QueryError::invalid(format!(
                "`{table}` is temporary, and takes rows only from INSERT, or as a temporary table"
            )));
        }
        Ok(())
    }

    pub(crate) const fn is_of_client(&self) -> bool {
        self.is_of_client
    }

    /// Whether the rows of some relations go to someone who must not learn of the other samples of their tables.
    pub(crate) fn hides_samples(&self, catalog: &Catalog, read: impl FnOnce() -> BTreeSet<Relation>) -> bool {
        self.is_publishing() || has_granted_view(catalog, read)
    }

    /// Returns the number of rows that this request wrote to a table before, if it did.
    pub(crate) fn rows_before(&self, catalog: &Catalog, dataset: &str, table: &str) -> Option<u64> {
        let name = self.source_name.as_deref()?;
        let sources = &catalog.table(dataset, table)?.sources;
        sources.iter().find(|source| source.name == name).map(|source| source.records)
    }

    pub(crate) fn source_name(&self) -> Option<String> {
        self.source_name.clone()
    }

    /// Keeps the names of other samples, and the history in headers, out of all later results.
    pub(crate) fn begin_publishing(&self) {
        self.shared.is_publishing.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_publishing(&self) -> bool {
        self.shared.is_publishing.load(Ordering::Relaxed)
    }

    /// Returns the files that the session may read.
    pub(crate) const fn files(&self) -> &DataFiles {
        &self.files
    }

    /// Returns the executor with the settings of the session.
    pub(crate) fn executor(&self) -> Executor {
        let own = self.readable();
        self.executor
            .read()
            .clone()
            .with_temporary_tables(Arc::clone(own.tables()))
            .with_functions(&own.functions)
    }

    /// Returns the same executor for a query, which can be stopped while it is planned.
    pub(crate) fn executor_for(&self, query: &Registration) -> Executor {
        self.executor()
            .with_files(Arc::new(self.files.until(query.interruption())))
            .with_warnings(query.usage().warnings().clone())
            .with_usage(query.usage())
            .with_origin(Origin::now())
    }

    /// Returns the options of the session's queries, by its settings.
    pub fn query_options(&self) -> QueryOptions {
        self.executor.read().query_options()
    }

    /// Returns every setting: its name, its value and its description.
    pub fn settings(&self) -> Vec<Setting> {
        self.executor().settings()
    }

    /// Changes a setting.
    ///
    /// # Errors
    ///
    /// If there is no setting of that name, or it does not take the value; or if a user who is no admin asks
    /// for a wider limit than the session began with.
    pub fn set(&self, name: &str, value: &str) -> Result<(), QueryError> {
        let mut executor = self.executor.write();
        let settings = executor.settings();
        if settings.iter().all(|(known, ..)| known != name) {
            return Err(unknown_setting(name, &settings));
        }
        let changed = executor.with_setting(name, value)?;
        let bounds = self.defaults.query_options();
        if self.principal.role < Role::Admin
            && let Some(beyond) = changed.query_options().beyond(&bounds)
        {
            return Err(QueryError::denied(format!("{beyond} may be narrowed, not widened")));
        }
        *executor = changed;
        Ok(())
    }

    /// Returns the same session with a setting changed, for one statement.
    ///
    /// # Errors
    ///
    /// As [`Session::set`].
    pub fn with_setting(&self, name: &str, value: &str) -> Result<Self, QueryError> {
        let session = self.for_one_statement();
        session.set(name, value)?;
        Ok(session)
    }

    /// Returns a session with a copy of the settings, and the same temporary objects and transaction.
    #[must_use]
    pub fn for_one_statement(&self) -> Self {
        Self {
            principal: self.principal.clone(),
            sender: Arc::clone(&self.sender),
            executor: RwLock::new(self.executor.read().clone()),
            defaults: self.defaults.clone(),
            files: self.files.clone(),
            source_name: self.source_name.clone(),
            request: self.request.clone(),
            shared: Arc::clone(&self.shared),
            memory: self.memory.clone(),
            is_of_client: self.is_of_client,
            transaction_id: self.transaction_id.clone(),
        }
    }

    /// Gives one setting, or all, the value that the session began with.
    ///
    /// # Errors
    ///
    /// If there is no setting of that name.
    pub fn reset(&self, name: Option<&str>) -> Result<(), QueryError> {
        let Some(name) = name else {
            *self.executor.write() = self.defaults.clone();
            return Ok(());
        };
        let value = self.defaults.settings().into_iter().find(|(known, _, _)| known == name);
        match value {
            Some((_, Some(value), _)) => self.set(name, &value),
            _ => Err(QueryError::invalid(format!("setting `{name}` has no default to return to"))),
        }
    }

    /// Refuses a statement that the role does not allow, or that takes a table of the embedding program for a stored one.
    pub(crate) fn allow(&self, bound: &BoundStatement<'_>) -> Result<(), QueryError> {
        if let Some(table) = bound.target()
            && TableName::resolve(table).is_some_and(|name| self.is_in_memory(&name))
        {
            let error = QueryError::at(
                table.at.0,
                format!("`{table}` is data of the program, which statements only read"),
            );
            return Err(error.with_hint(format!("CREATE TABLE copy AS FROM {table} stores it")));
        }
        if matches!(bound.action, Action::StoreView) && self.memory.is_some() {
            let error =
                QueryError::at(bound.statement.span(), "a stored view cannot read data of the program");
            return Err(error.with_hint("write CREATE TEMP VIEW, or CREATE TABLE"));
        }
        self.require(bound.role, "this statement")
    }

    /// Refuses what needs a higher role; `what` is the subject of the message.
    pub(crate) fn require(&self, needed: Role, what: &str) -> Result<(), QueryError> {
        self.principal.require(needed, what).map_err(QueryError::denied)
    }
}

/// Returns the error of an unknown setting, with a similar name as a hint.
pub(crate) fn unknown_setting(name: &str, settings: &[Setting]) -> QueryError {
    let near = genomdb_grammar::suggest(name, settings.iter().map(|(known, ..)| known.as_str()));
    let hint = near.map_or("SHOW ALL lists them".to_owned(), |near| format!("did you mean `{near}`?"));
    QueryError::invalid(format!("unknown setting `{name}`")).with_hint(hint)
}

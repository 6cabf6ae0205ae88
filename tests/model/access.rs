//! Users, tokens, a group, grants and consent views: nobody gets what the model forbids, and each read is in the audit log.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use genomdb_engine::{Identity, Role, Token};

use crate::model::{
    Outcome,
    database::block_on,
    state::{Kind, State, Table},
    step::{Step, pick},
    world::World,
};

const NAMES: [&str; 3] = ["ana", "ben", "eva"];
/// The grantee of the group's grants; users have their own numbers.
const GROUP: usize = 0;

#[derive(Clone, Debug, Default)]
pub(crate) struct User {
    /// Tells it from earlier users of its name.
    number: usize,
    is_member: bool,
    tokens: BTreeMap<String, Arc<Token>>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Access {
    users: BTreeMap<String, User>,
    has_group: bool,
    /// The names of the tokens that were revoked.
    revoked: BTreeSet<String>,
}

impl User {
    fn may_read(&self, table: &Table) -> bool {
        table.grants.contains_key(&self.number) || self.is_member && table.grants.contains_key(&GROUP)
    }
}

impl Access {
    /// Ends the tokens that another copy of the database has revoked.
    pub(crate) fn revoke_tokens_as(&mut self, other: &Self) {
        self.revoked.extend(other.revoked.iter().cloned());
        self.users.values_mut().for_each(|user| user.tokens.retain(|name, _| !other.revoked.contains(name)));
    }

    /// Returns each grantee of grants, with its name in GQL.
    fn holders(&self) -> impl Iterator<Item = (usize, &str)> {
        let users = self.users.iter().map(|(name, user)| (user.number, name.as_str()));
        users.chain(self.has_group.then_some((GROUP, "GROUP lab")))
    }
}

impl State {
    /// Applies the revocations that the newest backup has to an earlier one. Returns the statements that end the grants
    /// on tables that were renamed meanwhile, which a restore may or may not recognise.
    pub(crate) fn revoke_as(&mut self, newest: &Self) -> Vec<String> {
        let old = std::mem::replace(&mut self.access, newest.access.clone());
        for user in self.access.users.values_mut() {
            user.tokens.retain(|name, _| old.users.values().any(|own| own.tokens.contains_key(name)));
        }
        self.access.revoke_tokens_as(&old);
        let mut statements = Vec::new();
        for (name, table) in &mut self.tables {
            table.grants.retain(|holder, grant| {
                let same = newest.tables.iter().find(|(_, own)| own.grants.get(holder) == Some(grant));
                let holder = newest.access.holders().find(|(number, _)| number == holder);
                let renamed = same.filter(|(own, _)| *own != name).and(holder);
                statements.extend(renamed.map(|(_, holder)| format!("REVOKE ALL ON {name} FROM {holder}")));
                same.is_some_and(|(own, _)| own == name)
            });
        }
        statements
    }
}

impl World {
    /// Creates a user, or one more token of it.
    pub(crate) fn add_user(&mut self, step: Step) -> Outcome {
        let (name, number) = (pick(NAMES, step.object).unwrap(), self.number());
        if !self.state.access.users.contains_key(name) {
            self.run(format!("CREATE USER {name}"))?;
            self.state.access.users.insert(name.to_owned(), User { number, ..User::default() });
        }
        let (label, token) = (format!("token{number}"), Arc::new(Token::random()?));
        self.log.push(format!("token create {label} --user {name}"));
        block_on(self.database.node().accounts().import_for((&label, name), Role::Reader, None, &token))?;
        self.tokens.push(Arc::clone(&token));
        self.state.access.users.get_mut(name).unwrap().tokens.insert(label, token);
        self.check_user(name, step)
    }

    pub(crate) fn grant(&mut self, step: Step) -> Outcome {
        let Some(name) = pick(self.state.access.users.keys(), step.value).cloned() else {
            return self.add_user(step);
        };
        let Some(table) = self.table_where(step, |_| true) else { return Ok(()) };
        let is_for_group = step.form.is_multiple_of(3);
        if is_for_group && !std::mem::replace(&mut self.state.access.has_group, true) {
            self.run("CREATE GROUP lab")?;
        }
        let (number, user) = (self.number(), self.state.access.users.get_mut(&name).unwrap());
        let (holder, to) = if is_for_group { (GROUP, "GROUP lab") } else { (user.number, name.as_str()) };
        if is_for_group && !std::mem::replace(&mut user.is_member, true) {
            self.run(format!("ALTER GROUP lab ADD USER {name}"))?;
        }
        self.state.tables.get_mut(&table).unwrap().grants.entry(holder).or_insert(number);
        self.run(format!("GRANT SELECT ON {table} TO {to}"))?;
        self.check_user(&name, step)
    }

    /// Ends a user, a token, a membership or a grant.
    pub(crate) fn revoke(&mut self, step: Step) -> Outcome {
        let Some(name) = pick(self.state.access.users.keys(), step.value).cloned() else { return Ok(()) };
        let State { access, tables, .. } = &mut self.state;
        let user = access.users.get_mut(&name).unwrap();
        match step.form % 5 {
            0 => {
                tables.values_mut().for_each(|table| _ = table.grants.remove(&user.number));
                access.revoked.extend(access.users.remove(&name).unwrap().tokens.into_keys());
                self.run(format!("DROP USER {name}"))?;
                return self.check_tokens();
            }
            1 if let Some((label, _)) = user.tokens.pop_first() => {
                access.revoked.insert(label.clone());
                self.log.push(format!("token revoke {label}"));
                block_on(self.database.node().accounts().revoke(&label))?;
                self.check_tokens()?;
            }
            2 if std::mem::take(&mut user.is_member) => {
                self.run(format!("ALTER GROUP lab DROP USER {name}"))?
            }
            _ => {
                let all = tables
                    .iter()
                    .flat_map(|(name, table)| table.grants.keys().map(move |holder| (name.clone(), *holder)));
                let Some((table, holder)) = pick(all, step.object) else { return Ok(()) };
                tables.get_mut(&table).unwrap().grants.remove(&holder);
                let from = access.holders().find(|(number, _)| *number == holder).unwrap().1.to_owned();
                self.run(format!("REVOKE ALL ON {table} FROM {from}"))?;
            }
        }
        self.check_user(&name, step)
    }

    /// Shares the variants of all samples but one by a view, and takes that back.
    pub(crate) fn share_view(&mut self, step: Step) -> Outcome {
        let name = self.table_where(step, |table| table.kind == Kind::Variants && table.rows().count() > 0);
        let Some((name, user)) = name.zip(pick(self.state.access.users.keys(), step.value).cloned()) else {
            return Ok(());
        };
        let table = self.state.tables.get(&name).unwrap().clone();
        let excluded = pick(table.rows(), step.form).unwrap();
        let others = Vec::from_iter(table.rows().filter(|row| row.sample != excluded.sample));
        let Some(sender) = self.sender(&user)?.filter(|_| !others.is_empty()) else { return Ok(()) };
        let samples = BTreeSet::from_iter(others.iter().map(|row| format!("('{}')", row.sample)));
        let samples = Vec::from_iter(samples).join(", ");
        self.run(format!(
            "CREATE VIEW consenting AS FROM trim_alleles((FROM {name} SAMPLES (VALUES {samples})))"
        ))?;
        self.run(format!("GRANT SELECT ON consenting TO {user}"))?;
        let rows = self.read(&sender, "FROM consenting", true)?;
        let export = self.read(&sender, "COPY consenting TO STDOUT (FORMAT vcf)", true)?;
        let traces = self.traces(excluded.person);
        for text in [rows, export].map(|lines| lines.join("\n")) {
            let shown = traces.iter().find(|trace| text.contains(*trace));
            let hidden = others.iter().find(|row| row.is_private && !text.contains(&row.private_allele()));
            if shown.is_some() || hidden.is_some() {
                return Err(format!("the view shows {shown:?} and hides {hidden:?}:\n{text}").into());
            }
        }
        self.check_user(&user, step)?;
        self.run(format!("REVOKE ALL ON consenting FROM {user}"))?;
        self.read(&sender, "FROM consenting", false)?;
        self.run("DROP VIEW consenting")
    }

    fn sender(&self, user: &str) -> Outcome<Option<Identity>> {
        let Some(token) = self.state.access.users.get(user).and_then(|user| user.tokens.values().next())
        else {
            return Ok(None);
        };
        let sender = block_on(self.database.node().accounts().identify(token))?;
        sender
            .filter(|sender| &*sender.name == user)
            .map(Some)
            .ok_or_else(|| format!("the token of {user} is refused").into())
    }

    /// Runs a user's query, which must succeed only if it is allowed, and must be in the audit log either way.
    fn read(&mut self, sender: &Identity, query: &str, is_allowed: bool) -> Outcome<Vec<String>> {
        let (query, since) = (format!("/* {} */ {query}", self.number()), self.database.now_ms());
        let answer = self.database.run_as(Some(sender), &query);
        let log = self.database.audit_since(since)?;
        let entry = log.iter().find(|entry| entry.request.starts_with(&query) && entry.user == *sender.name);
        if answer.is_ok() != is_allowed || entry.is_none_or(|entry| (entry.outcome == "done") != is_allowed) {
            return Err(
                format!("{query} gives {} {answer:?}, with the audit entry {entry:?}", sender.name).into()
            );
        }
        Ok(answer.unwrap_or_default())
    }

    /// Compares the tables that a user is shown with the model, and tries each way to read one.
    fn check_user(&mut self, name: &str, step: Step) -> Outcome {
        let Some(sender) = self.sender(name)? else { return Ok(()) };
        let (user, tables) = (self.state.access.users.get(name).unwrap().clone(), self.state.tables.clone());
        let listed = self.read(&sender, "SHOW TABLES", true)?.join("\n");
        if tables.iter().any(|(name, table)| listed.contains(name) != user.may_read(table)) {
            return Err(format!("{name} is shown the tables {listed}").into());
        }
        let Some((own, table)) = pick(&tables, step.object) else { return Ok(()) };
        let (mut found, is_allowed) =
            (self.read(&sender, &table.query(own), user.may_read(table))?, user.may_read(table));
        let mut expected = Vec::from_iter(table.rows().filter(|_| is_allowed).map(|row| table.line(row)));
        found.sort();
        expected.sort();
        if found != expected {
            return Err(format!("{name} reads {found:?} from {own}, not {expected:?}").into());
        }
        let others = [
            "COPY (SELECT count(*) FROM _) TO STDOUT (FORMAT csv)",
            "DESCRIBE _",
            "SELECT EXISTS (FROM _)",
            "EXPLAIN FROM _",
        ];
        self.read(&sender, &pick(others, step.value).unwrap().replace('_', own), is_allowed)?;
        for snapshot in self.state.snapshots.keys().next().filter(|_| !is_allowed).cloned().iter() {
            self.read(&sender, &format!("FROM {own} AS OF SNAPSHOT {snapshot}"), false)?;
        }
        match block_on(self.database.node().key_values_of(&sender).get(b"key")) {
            Ok(value) => Err(format!("{name} reads the key: {value:?}").into()),
            Err(_) => Ok(()),
        }
    }

    /// Checks that of all tokens so far, each node accepts only those of the model.
    fn check_tokens(&self) -> Outcome {
        self.database.wait_for_revocations();
        for token in &self.tokens {
            let owner = self
                .state
                .access
                .users
                .iter()
                .find(|(_, user)| user.tokens.values().any(|own| Arc::ptr_eq(own, token)));
            let found = block_on(self.database.node().accounts().identify(token))?;
            if found.as_ref().map(|sender| &*sender.name) != owner.map(|(name, _)| name.as_str()) {
                return Err(format!("a token of {owner:?} is that of {found:?}").into());
            }
        }
        Ok(())
    }

    /// Checks the rights of one user, or those of all and their tokens.
    pub(crate) fn check_access(&mut self, step: Step, of_all: bool) -> Outcome {
        let names = Vec::from_iter(self.state.access.users.keys().cloned());
        if !of_all {
            return pick(names, step.form).map_or(Ok(()), |name| self.check_user(&name, step));
        }
        self.check_tokens()?;
        names.iter().try_for_each(|name| self.check_user(name, step))
    }
}

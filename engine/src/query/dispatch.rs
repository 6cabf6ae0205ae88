//! The function that runs each statement.

use futures::{
    FutureExt as _, TryFutureExt as _,
    future::{BoxFuture, lazy},
};
use genomdb_grammar::{ast::CopyTarget, statement::StatementKind};

use super::path::{Begun, start};
use crate::{
    Context, QueryError, StatementResult,
    command::{
        access, archive, attach, change, copy, copy_to, create, definition, describe, drop, erase, explain,
        history, index, insert, keys, kill, rename, samples, set, show, transaction, vacuum,
    },
    queries::Started,
};

/// A future that holds another one by value would take its size on the stack again.
type Running<'a> = BoxFuture<'a, Result<Begun, QueryError>>;

pub(super) fn execute<'a>(context: &'a mut Context<'_>) -> Running<'a> {
    use StatementKind as S;
    let (node, session, statement) = (context.node, context.session, context.statement);
    let tag = Tag(statement.properties().tag);
    // A node without a data directory would keep these changes only in memory.
    let stored = |running: Running<'a>| {
        async move {
            node.database().expect_directory()?;
            running.await
        }
        .boxed()
    };
    match statement.kind() {
        S::Query(query) => rows(start(context, query)),
        S::Explain(own) => rows(explain::run(context, own)),
        S::Describe(own) => result(describe::run(context, own)),
        S::Show(own) => result(show::run(context, own)),
        S::ShowCreate(name) => result(definition::run(context, name)),
        S::ShowGroups => result(access::show::groups(context)),
        S::ShowEncryptionKeys => result(keys::show(context)),
        S::Create(own) => result(create::run(context, own)),
        S::Drop(own) => tag.after(drop::run(context, own)),
        S::Insert(own) => result(insert::run(context, own)),
        S::Change(own) => result(change::run(context, own)),
        S::Copy(own) if own.target == CopyTarget::ToClient => rows(copy_to::send(context, own)),
        S::Copy(own) => result(copy::run(context, own)),
        S::Set(own) => result(lazy(|_| set::set(session, own))),
        S::Reset(own) => result(lazy(|_| set::reset(session, own))),
        S::SetVariable(table) => tag.after(create::run(context, table).map_ok(|_| ())),
        S::ResetVariable(table) => tag.after(drop::variable(context, table)),
        S::Transaction(control) => result(transaction::run(context, *control)),
        S::Kill(own) => result(kill::run(context, own)),
        S::Analyze(table) => tag.after(crate::command::analyze::run(context, table.as_ref())),
        S::Vacuum => stored(tag.with_warnings(vacuum::run(context))),
        S::Undrop(what) => stored(tag.after(history::undrop(context, what))),
        S::UndropView(name) => stored(tag.after(history::undrop_view(context, name))),
        S::CreateSnapshot { name, if_not_exists } => {
            stored(tag.after(history::create_snapshot(context, name, *if_not_exists)))
        }
        S::DropSnapshot { name, if_exists } => {
            stored(tag.after(history::drop_snapshot(context, name, *if_exists)))
        }
        S::SetRetention(time) => tag.after(history::set_retention(context, time)),
        S::Archive { what, target, after } => {
            stored(result(archive::archive(context, what, target, after.as_ref())))
        }
        S::Unarchive(what) => stored(result(archive::unarchive(context, what))),
        S::DropSamples { samples, table, keeps_alleles } => {
            stored(tag.with_warnings(samples::drop(context, table, samples, *keeps_alleles)))
        }
        S::RenameSamples { table, pairs } => {
            stored(tag.with_warnings(samples::rename(context, table, pairs)))
        }
        S::Erase { samples, is_dry_run } => stored(result(erase::run(context, samples, *is_dry_run))),
        S::Rename { old, new } => tag.with_warnings(rename::run(context, old, new)),
        S::CreateIndex(own) => stored(tag.after(index::create(context, own))),
        S::DropIndex { name, if_exists } => stored(tag.after(index::drop(node, name, *if_exists))),
        S::Attach { location, name, if_not_exists } => {
            result(attach::attach(context, location, name, *if_not_exists))
        }
        S::Detach { name, if_exists } => result(attach::detach(context, name, *if_exists)),
        S::Access(own) => tag.with_warnings(access::run(context, own)),
    }
}

fn rows<'a>(command: impl Future<Output = Result<Started, QueryError>> + Send + 'a) -> Running<'a> {
    command.map_ok(Begun::Rows).boxed()
}

fn result<'a>(command: impl Future<Output = Result<StatementResult, QueryError>> + Send + 'a) -> Running<'a> {
    command.map_ok(Begun::StatementResult).boxed()
}

/// The message of a command that returns none of its own.
#[derive(Clone, Copy)]
struct Tag(&'static str);

impl Tag {
    fn after<'a>(self, command: impl Future<Output = Result<(), QueryError>> + Send + 'a) -> Running<'a> {
        result(command.map_ok(move |()| StatementResult::done(self.0)))
    }

    fn with_warnings<'a, W: IntoIterator<Item = String>>(
        self,
        command: impl Future<Output = Result<W, QueryError>> + Send + 'a,
    ) -> Running<'a> {
        result(command.map_ok(move |warnings| StatementResult::done(self.0).with_warnings(warnings)))
    }
}

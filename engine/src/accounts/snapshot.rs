//! The snapshot of a transaction does not prolong a right that was taken away (ACCESS-1).

use std::{collections::BTreeSet, sync::Arc};

use genomdb_layout::catalog::Catalog;
use genomdb_loader::{Database, Draft};
use genomdb_planner::{Relation, TableName};

use super::{policy, rights::Rights};
use crate::{Principal, QueryError, Role};

/// Returns the snapshot of a transaction and the stored catalog, if they differ and the user is no admin.
async fn versions(
    database: &Database,
    principal: &Principal,
) -> Result<Option<[Arc<Catalog>; 2]>, QueryError> {
    let Some(draft) = Draft::of(database).filter(|_| principal.role < Role::Admin) else { return Ok(None) };
    let now = policy::read_stored::<QueryError>(database.outside_draft()).await?.catalog;
    Ok((now.version != draft.base().version).then(|| [Arc::clone(draft.base()), now]))
}

/// Refuses to go on with a transaction whose user has other grants by now.
pub(crate) async fn check_grants(database: &Database, principal: &Principal) -> Result<(), QueryError> {
    let Some(versions) = versions(database, principal).await? else { return Ok(()) };
    let [then, now] = versions
        .each_ref()
        .map(|catalog| Rights::of(&catalog.lifecycle.policy, principal).map(|rights| rights.0));
    if then == now {
        Ok(())
    } else {
        Err(QueryError::conflict(format!(
            "the grants of {} have changed during the transaction",
            principal.name
        )))
    }
}

/// Refuses an earlier state of a granted view, as `AS OF` does: it would show the samples whose consent was withdrawn.
pub(crate) async fn check_views(
    database: &Database,
    principal: &Principal,
    read: impl FnOnce() -> BTreeSet<Relation>,
) -> Result<(), QueryError> {
    let Some([then, now]) = versions(database, principal).await? else { return Ok(()) };
    let has_changed = |TableName { dataset, name }: &TableName| {
        then.table(dataset, name) != now.table(dataset, name)
            || then.view(dataset, name) != now.view(dataset, name)
    };
    for view in read() {
        let name = view.name().clone();
        if then.view(&name.dataset, &name.name).is_some_and(|view| view.is_shared())
            && Relation::closure(&then, [view]).iter().map(Relation::name).any(has_changed)
        {
            return Err(QueryError::conflict(format!(
                "the granted view `{name}` has changed during the transaction"
            )));
        }
    }
    Ok(())
}

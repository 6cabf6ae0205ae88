//! The rules of the policy that each change of the catalog obeys, whoever makes it and on whichever node.

use std::sync::Arc;

use genomdb_layout::{access::Grantee, catalog::Catalog};

use crate::LoadError;

/// Ends the grants on objects that are gone, and refuses tables that grow beyond a quota.
pub(super) fn apply(before: &Catalog, next: &mut Catalog) -> Result<(), LoadError> {
    let policy = Arc::clone(&next.lifecycle.policy);
    // A later object of the same name must not inherit them.
    if policy.grants.iter().any(|grant| !grant.on.exists_in(next)) {
        let kept = policy.grants.iter().filter(|grant| grant.on.exists_in(next)).cloned().collect();
        Arc::make_mut(&mut next.lifecycle.policy).grants = kept;
    }
    // A new grant or a lower quota stores nothing, and may leave a holder above its quota.
    if policy != before.lifecycle.policy {
        return Ok(());
    }
    for (holder, quotas) in &policy.quotas {
        let Some(limit) = quotas.bytes_stored else { continue };
        let needed = next.bytes_stored_by(holder);
        if needed > limit && needed > before.bytes_stored_by(holder) {
            return Err(exceeded(holder, limit, before.bytes_stored_by(holder)));
        }
    }
    Ok(())
}

fn exceeded(holder: &Grantee, limit: u64, used: u64) -> LoadError {
    LoadError::refused(format!(
        "quota bytes_stored of {holder} exceeded: {used} of {limit} bytes are in use, and the new rows do not fit"
    ))
}

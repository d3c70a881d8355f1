//! Refusal of clients' entries that a former member's link key has signed.
//!
//! That key stays an admin key of its federation until somebody retires it, and a theft is the usual reason to replace a
//! node. This is admission and not a rule of the registry, so an entry that another member has accepted is still executed.

use jurat_council::{CouncilHistory, OrderRefusal, Seat};
use jurat_log::{Entry, LeafIndex};
use jurat_member::CheckedEntry;
use jurat_store::LogReader;
use jurat_trust::{KeyBytes, KeyRole, KeyStanding, OrderedTime, Registry, Rejection, SignedOperation};

use crate::RegistryView;

/// Refuses an entry by a former member's link key, unless its federation can't act without that key.
pub(crate) fn check(
    entry: &CheckedEntry,
    history: &CouncilHistory,
    registry: &RegistryView,
    log: &LogReader,
) -> Result<(), OrderRefusal> {
    if history.steps().is_empty() {
        return Ok(());
    }
    for key in entry.signers() {
        let Some(seat) = former_seat(history, &key) else { continue };
        // This may wait, but only for the holder of such a key. A glance could be made to fail.
        let is_dispensable = is_dispensable(&registry.for_admission().read().registry, history, &key);
        let is_logged = log.index_of(entry.leaf()).is_ok_and(|index| index.is_some());
        if !is_dispensable || is_logged || revokes_itself(entry, &key) {
            continue;
        }
        if entry.is_operation() {
            return Err(Rejection::StraySigner(key).into());
        }
        let grace_until = departure(history, seat, log).unwrap_or(OrderedTime(0));
        return Err(OrderRefusal::RevokedKey { key, grace_until });
    }
    Ok(())
}

fn former_seat<'h>(history: &'h CouncilHistory, link: &KeyBytes) -> Option<&'h Seat> {
    history.seats().find(|seat| seat.left.is_some() && *seat.member.link.key().as_bytes() == link.0)
}

/// Returns true if the key is a working admin key of a federation whose other admin keys meet its threshold.
fn is_dispensable(registry: &Registry, history: &CouncilHistory, link: &KeyBytes) -> bool {
    let report = registry.key_report(link);
    // The registry has a better refusal for a key that is revoked already.
    if report.role != Some(KeyRole::Admin) || matches!(report.standing, KeyStanding::Revoked(_)) {
        return false;
    }
    let Some(federation) = report.federation.and_then(|holder| registry.federation(&holder.id)) else {
        return false;
    };
    let others = federation.admin_keys.iter().filter(|key| former_seat(history, key).is_none());
    others.count() >= usize::from(federation.threshold)
}

/// Returns true if the key revokes itself. In its federation's name it could also choose its grace, and a date of theft.
fn revokes_itself(entry: &CheckedEntry, link: &KeyBytes) -> bool {
    let Ok(Entry::RegistryOperation(operation)) = Entry::decode(&entry.bytes().0) else { return false };
    let Ok(signed) = SignedOperation::decode(operation.as_bytes()) else { return false };
    signed.operation().as_self_revocation().is_some_and(|(key, _)| *key.as_bytes() == link.0)
}

/// Returns the time of the batch with which a member left.
fn departure(history: &CouncilHistory, seat: &Seat, log: &LogReader) -> Option<OrderedTime> {
    let step = history.steps().get(usize::try_from(seat.left?.0.checked_sub(1)?).ok()?)?;
    let last = LeafIndex::new(step.size.value().checked_sub(1)?).ok()?;
    Some(OrderedTime(log.batch_of(last).ok()?.time.0))
}

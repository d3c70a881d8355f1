//! The facts that the registry takes from the council's history: who votes, and whom evidence convicts.

use std::sync::Arc;

use jurat_crypto::VerifyingKey;
use jurat_pbft::{Epoch, Evidence, Sequence};
use jurat_trust::{Act, CheckedOperation, Roster};

use super::CouncilHistory;

/// Returns the operation as it must be applied at this sequence, with the members of that time. If it is an
/// accusation with valid evidence under the councils up to this sequence, the convicted member is added.
///
/// To replay a log, take the sequence and the time from the last [`OrderedTime`](jurat_log::OrderedTime) entry before each
/// operation, and [`advance`](jurat_trust::Registry::advance) the registry to each such time. Skip refused entries.
#[must_use]
pub fn judge_evidence(
    operation: &Arc<CheckedOperation>,
    history: &CouncilHistory,
    sequence: Sequence,
) -> Arc<CheckedOperation> {
    let roster = history.roster(history.chain().council_at(sequence).epoch());
    let ordered = CheckedOperation::clone(operation).ordered_by(roster);

    let Act::Accuse { evidence } = &operation.operation().act else { return Arc::new(ordered) };
    Arc::new(match convicted(evidence, history, sequence) {
        Some(link) => ordered.accusing(link),
        None => ordered,
    })
}

impl CouncilHistory {
    /// Returns the members and the former members as of an epoch.
    #[must_use]
    pub fn roster(&self, epoch: Epoch) -> Roster {
        let seats = self.seats().filter(|seat| seat.joined <= epoch);
        seats.map(|seat| (seat.member.link.key().into(), seat.is_member_in(epoch))).collect()
    }
}

/// Returns the link key of the member convicted by the evidence. Councils after the sequence are ignored, so
/// that replaying the log gives the same result as the original execution.
fn convicted<'h>(
    evidence: &[u8],
    history: &'h CouncilHistory,
    sequence: Sequence,
) -> Option<&'h VerifyingKey> {
    let evidence = Evidence::decode(evidence).ok()?;
    let (epoch, chain) = (evidence.epoch(), history.chain());
    if epoch > chain.council_at(sequence).epoch() {
        return None;
    }
    // The signed bytes include the council's digest and the network.
    let culprit = evidence.verify(chain.council_of(epoch)?).ok()?;
    Some(history.seat(culprit)?.member.link.key())
}

//! Judges accusations: determines the member that evidence convicts, from the council's history.

use std::sync::Arc;

use jurat_crypto::VerifyingKey;
use jurat_pbft::{Evidence, Sequence};
use jurat_trust::{Act, CheckedOperation};

use super::CouncilHistory;

/// Returns the operation as it must be applied at this sequence. If it is an accusation with valid evidence
/// under the councils up to this sequence, the convicted member is added.
#[must_use]
pub fn judge_evidence(
    operation: &Arc<CheckedOperation>,
    history: &CouncilHistory,
    sequence: Sequence,
) -> Arc<CheckedOperation> {
    let Act::Accuse { evidence } = &operation.operation().act else { return operation.clone() };
    match convicted(evidence, history, sequence) {
        Some(link) => Arc::new(CheckedOperation::clone(operation).accusing(link)),
        None => operation.clone(),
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

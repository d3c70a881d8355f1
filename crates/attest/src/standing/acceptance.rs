//! The receipts with which somebody else accepts a change of a file.

use jurat_log::{MAX_RECEIPT_BYTES, withdrawal_subject};
use jurat_os::files;
use jurat_trust::KeyRole;
use jurat_verify::{
    Verifier,
    rules::{AttestorKey, Undecided},
};

use super::{NodeAnswer, NodeLog, authorship::AuthoredStatus};
use crate::{Digest, Failure, Trust, Vkey, changes::Entry};

impl NodeLog {
    /// Returns true if a receipt about a digest verifies, is a colleague's or a trusted signer's, and is not known to be
    /// withdrawn or a thief's. Fails if only a later run can tell.
    pub(crate) fn accepts(
        &self,
        entry: &Entry,
        digest: &Digest,
        signer: &Vkey,
        trust: &Trust,
    ) -> Result<NodeAnswer<bool>, Failure> {
        let Some(anchor) = &self.anchor else {
            return Err(Failure::Incomplete("the node has failed to show the council's history".into()));
        };
        let receipt = files::read_content(&entry.receipt, MAX_RECEIPT_BYTES, "receipt").unwrap_or_default();
        let verdict = Verifier::new(anchor.clone()).verify_digest("", digest, &receipt);
        if !verdict.reports().iter().any(|report| report.valid) {
            return Ok(NodeAnswer { value: false, is_final: true });
        }

        let other = entry.attestation.attestor();
        let is_trusted = trust.keys.contains(other.key()) || self.is_of_trusted_federation(entry, trust);
        // The signer's authorship has the statements of colleagues, and no strangers'.
        let authorship = self.authorship(digest, if is_trusted { other } else { signer });
        let id = withdrawal_subject(&entry.attestation);
        let logged = authorship.all.iter().find(|it| withdrawal_subject(&it.found.attestation) == id);
        let value = match (logged.map(|it| &it.state), &authorship.gaps.outage) {
            (Some(AuthoredStatus::Withdrawn | AuthoredStatus::Void), _) => false,
            (_, Some(outage)) | (Some(AuthoredStatus::Undecided(Undecided::Failed(outage))), _) => {
                return Err(outage.clone());
            }
            (Some(state), None) => matches!(state, AuthoredStatus::Stands | AuthoredStatus::Unproven),
            // The node may have pruned the entry. Otherwise it is a stranger's, erased, or lost in a restore.
            (None, None) => is_trusted && authorship.list_gap.is_some() && authorship.gaps.hidden.is_empty(),
        };
        Ok(NodeAnswer { value, is_final: authorship.is_final() })
    }

    fn is_of_trusted_federation(&self, entry: &Entry, trust: &Trust) -> bool {
        let counts = |key: AttestorKey| {
            let is_attestor = key.proven && key.shown.role == Some(KeyRole::Attestor);
            let is_trusted =
                key.shown.federation.is_some_and(|holder| trust.federations.contains(&holder.id));
            is_attestor && is_trusted && !key.enrolled_later && !key.federation_ended
        };
        !trust.federations.is_empty()
            && self.lookup.standing(entry.attestation.attestor().key(), entry.index, None).is_some_and(counts)
    }
}

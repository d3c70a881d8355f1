//! No two honest members decide differently at a sequence, and each decision has its proof.
//!
//! Castro and Liskov, TOCS 2002, section 4.2.1 (safety) and 4.6.

use std::collections::BTreeMap;

use jurat_member::Record;
use jurat_pbft::{BatchDigest, CommitProof, Phase, Sequence, Signed, Vote};

use super::{Facts, Invariant, Stepped, Verdict};

#[derive(Default)]
pub(super) struct Agreement {
    /// The first decision at each sequence.
    decided: BTreeMap<Sequence, BatchDigest>,
}

/// Returns true if a quorum of distinct members has signed the Commits. The members' proofs share most of them.
fn is_proven(facts: &Facts<'_>, proof: &CommitProof) -> bool {
    let council = facts.history.chain().council_at(proof.sequence);
    let statement =
        Vote { phase: Phase::Commit, view: proof.view, sequence: proof.sequence, batch: proof.batch };
    let mut commits =
        proof.commits.iter().map(|&(signer, signature)| Signed { signer, statement, signature });
    proof.commits.len() >= council.quorum()
        && proof.commits.is_sorted_by(|a, b| a.0 < b.0)
        && commits.all(|commit| facts.verified.is_signed(council, &commit))
}

impl Invariant for Agreement {
    fn name(&self) -> &'static str {
        "agreement"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        for record in &stepped.effects.records {
            let Record::Consensus(jurat_pbft::Record::Decided(batch, proof)) = record else { continue };
            let (member, sequence, digest) = (stepped.member, proof.sequence, batch.digest());
            if digest != proof.batch {
                return Err(format!("member {member} decides another batch than is proven at {sequence}"));
            }
            if !is_proven(facts, proof) {
                return Err(format!("member {member} decides sequence {sequence} without proof: {proof:?}"));
            }
            let first = self.decided.entry(sequence).or_insert(digest);
            if *first != digest {
                return Err(format!(
                    "member {member} decides {digest:?} at sequence {sequence}, another one {first:?}"
                ));
            }
        }
        Ok(())
    }
}

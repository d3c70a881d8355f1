//! Results of the signature checks that the simulator makes outside the members' cores.
//!
//! Every member sends or stores much the same as the others. Each result is kept under the whole input of its
//! check, so a difference in one bit is checked again.

use std::{cell::RefCell, collections::BTreeMap};

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, NetworkId};
use jurat_log::{Checkpoint, Note, Policy};
use jurat_member::{CheckedEntry, check_entries};
use jurat_pbft::{Council, Signed, Statement};
use rand::CryptoRng;

/// The results of one history, each by the digest of its input.
#[derive(Default)]
pub(super) struct Verified {
    statements: RefCell<BTreeMap<Digest, bool>>,
    notes: RefCell<BTreeMap<Digest, Checkpoint>>,
    entries: BTreeMap<Vec<Digest>, Vec<CheckedEntry>>,
}

impl Verified {
    /// Returns true if the statement is signed for this council.
    pub(super) fn is_signed<S: Statement>(&self, council: &Council, signed: &Signed<S>) -> bool {
        let mut layout = Vec::new();
        signed.statement.layout(&mut layout);
        let input = Digest::of_parts(&[
            &council.epoch().0.to_be_bytes(),
            council.digest().as_bytes(),
            &signed.signer.0.to_be_bytes(),
            &signed.signature.to_bytes(),
            &signed.statement.domain().message(council.network(), &layout),
        ]);
        *self.statements.borrow_mut().entry(input).or_insert_with(|| signed.verify(council).is_ok())
    }

    /// Returns the checkpoint of a note that satisfies the policy of its epoch.
    pub(super) fn checkpoint(
        &self,
        note: &str,
        policy_of: impl FnOnce(&Note) -> Result<Policy, String>,
    ) -> Result<Checkpoint, String> {
        let input = Digest::of(note.as_bytes());
        if let Some(checkpoint) = self.notes.borrow().get(&input) {
            return Ok(checkpoint.clone());
        }
        let note = Note::parse(note.as_bytes()).map_err(|error| error.to_string())?;
        let checkpoint = policy_of(&note)?.check(&note).map_err(|error| error.to_string())?.checkpoint;
        self.notes.borrow_mut().insert(input, checkpoint.clone());
        Ok(checkpoint)
    }

    /// Returns the entries that pass a node's checks.
    pub(super) fn entries(
        &mut self,
        entries: Vec<EntryBytes>,
        network: NetworkId,
        rng: impl CryptoRng,
    ) -> Vec<CheckedEntry> {
        let input = entries.iter().map(|entry| Digest::of(&entry.0)).collect();
        let check = || {
            check_entries(entries, network, rng, &mut jurat_crypto::KeyCache::new())
                .into_iter()
                .flatten()
                .collect()
        };
        self.entries.entry(input).or_insert_with(check).clone()
    }
}

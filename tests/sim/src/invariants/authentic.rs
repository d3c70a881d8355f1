//! No honest member keeps an attestation with an invalid signature, so none votes for one or logs it.
//!
//! Cachin, Kursawe, Petzold and Shoup, CRYPTO 2001 (external validity).

use jurat_codec::EntryBytes;
use jurat_log::{Attestation, Entry};
use jurat_member::Record;

use super::{Facts, Invariant, Stepped, Verdict};
use crate::Attestor;

/// The name of the attestor whose signatures are forged.
const VICTIM: &str = "victim.example/eve";

/// Returns an attestation whose signature is well-formed, but is that of another one.
pub(crate) fn forgery(file: &str) -> EntryBytes {
    let victim = Attestor::named(VICTIM);
    let (said, signature) = (victim.attest(file), victim.key().sign(b"something else"));
    let forged = Attestation::new(victim.vkey(), said.payload_type(), said.payload().to_vec(), signature);
    EntryBytes(Entry::Attestation(forged.expect("it fits")).encode().into())
}

pub(super) struct Authentic;

impl Invariant for Authentic {
    fn name(&self) -> &'static str {
        "authentic"
    }

    fn stepped(&mut self, _: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let is_forged = |entry: &EntryBytes| memchr::memmem::find(&entry.0, VICTIM.as_bytes()).is_some();
        let keeps =
            |record: &Record| matches!(record, Record::Entries(entries) if entries.iter().any(is_forged));
        if stepped.effects.records.iter().any(keeps) {
            return Err(format!("member {} keeps a forged attestation", stepped.member));
        }
        Ok(())
    }
}

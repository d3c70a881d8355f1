//! Every line of a kept checkpoint holds without the cofactor. Go's `note.Open` would otherwise refuse the note.

use ed25519_dalek::{Signature, Verifier as _, VerifyingKey};
use jurat_crypto::Vkey;
use jurat_log::{Note, NoteSignature};

use super::{Facts, Invariant, Stepped, Verdict};
use crate::Scenario;

pub(super) struct Portable;

impl Invariant for Portable {
    fn name(&self) -> &'static str {
        "portable"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        // The checks are costly, and no other scenario has such signatures.
        if facts.setting.plan.scenario != Scenario::Tricks {
            return Ok(());
        }
        let Some(note) = stepped.certified_note()? else { return Ok(()) };

        for key in facts.history.seats().flat_map(|seat| [&seat.member.log, &seat.member.cosign]) {
            if note.signatures().iter().any(|line| line.is_by(key) && !holds(&note, line, key)) {
                return Err(format!("member {} keeps a line that other readers refuse", stepped.member));
            }
        }
        Ok(())
    }
}

fn holds(note: &Note, line: &NoteSignature, key: &Vkey) -> bool {
    let Some((date, signature)) = line.bytes().split_last_chunk() else { return false };
    let header = date.try_into().map(|date| format!("cosignature/v1\ntime {}\n", u64::from_be_bytes(date)));
    let message = header.unwrap_or_default() + note.text().as_str();
    VerifyingKey::from_bytes(key.key().as_bytes())
        .is_ok_and(|key| key.verify(message.as_bytes(), &Signature::from_bytes(signature)).is_ok())
}

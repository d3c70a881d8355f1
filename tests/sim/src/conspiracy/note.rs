//! Certified checkpoints with superfluous lines.

use jurat_crypto::{KeyName, KeyUse, SignatureType, Vkey};
use jurat_log::NoteSignature;
use jurat_member::{Frame, Ledger as _};

use super::{Memory, Scene, Whisper};

/// Adds lines of strangers to each certified checkpoint, and sends it to members that do not have it yet.
#[derive(Clone, Debug)]
pub(crate) struct Scribbling {
    pub(crate) lines: u64,
    /// Size of each line's signature, in bytes.
    pub(crate) bytes: usize,
}

impl Scribbling {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>) -> Vec<Whisper> {
        let mut whispers = Vec::new();
        for node in scene.conspirators() {
            let size = node.core.ledger().certified();
            if !memory.is_first((node.member, size)) {
                continue;
            }
            let Ok(Some(mut note)) = node.core.ledger().certified_from(size) else { continue };
            let key = scene.setting.seeds[usize::from(node.member.0)].signing_key(KeyUse::Cosign);
            for line in 0..self.lines {
                let name = KeyName::new(format!("stranger{line}")).expect("a name");
                let stranger = Vkey::new(name, SignatureType::Ed25519, key.verifying_key());
                note.push_str(&format!("{}\n", NoteSignature::by(&stranger, &vec![1; self.bytes])));
            }
            let behind =
                scene.honest(scene.council()).filter(|honest| honest.core.ledger().certified() < size);
            whispers.extend(behind.map(|honest| Whisper {
                from: node.process,
                to: honest.member,
                after: 0,
                frame: Frame::Checkpoint(note.clone()),
            }));
        }
        whispers
    }
}

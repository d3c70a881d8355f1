//! A checkpoint that a member keeps only has lines of the members of its epoch, so that it never outgrows its
//! limit.
//!
//! C2SP tlog-checkpoint: a client ignores unknown lines, but it has to read them, and a note has room for a
//! limited number.

use jurat_log::{Checkpoint, Note, NoteSignature};
use jurat_member::Ledger as _;

use super::{Facts, Invariant, Stepped, Verdict};

pub(super) struct Lines;

impl Invariant for Lines {
    fn name(&self) -> &'static str {
        "lines"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let (member, Some(size)) = (stepped.member, stepped.effects.certified) else { return Ok(()) };
        let kept = stepped.core.ledger().certified_from(size).map_err(|error| error.to_string())?;
        let Some(kept) = kept else { return Ok(()) };
        let note = Note::parse(kept.as_bytes()).map_err(|error| error.to_string())?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|error| error.to_string())?;
        let epoch = facts.history.epoch_of(&checkpoint).map_err(|error| error.to_string())?;
        let members =
            facts.history.members_of(epoch).flat_map(|seat| [&seat.member.log, &seat.member.cosign]);
        let members: Vec<_> = members.collect();
        let is_strange = |line: &&NoteSignature| !members.iter().any(|key| line.is_by(key));
        let strangers = note.signatures().iter().filter(is_strange);
        match strangers.count() {
            0 => Ok(()),
            count => Err(format!(
                "member {member} keeps a checkpoint of {} bytes with {count} lines of strangers",
                kept.len()
            )),
        }
    }
}

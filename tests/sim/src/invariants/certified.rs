//! Every checkpoint that a member keeps as certified was cosigned by a quorum of the council, and belongs to
//! the log.
//!
//! C2SP tlog-checkpoint and tlog-cosignature.

use jurat_member::Ledger as _;

use super::{Facts, Invariant, Stepped, Verdict};

pub(super) struct Certified;

impl Invariant for Certified {
    fn name(&self) -> &'static str {
        "certified"
    }

    fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Verdict {
        let (member, Some(size)) = (stepped.member, stepped.effects.certified) else { return Ok(()) };
        let kept = stepped.core.ledger().certified_from(size).map_err(|error| error.to_string())?;
        let note =
            kept.ok_or_else(|| format!("member {member} does not keep what it certified at {size}"))?;
        let checkpoint =
            facts.certified(&note).map_err(|error| format!("member {member}, size {size}: {error}"))?;
        let (size, root) = (checkpoint.size(), *checkpoint.root());
        let agreed = facts.log.tree.root_at(size).ok();
        if agreed != Some(root) {
            return Err(format!("a quorum certified root {root} at size {size}, the log has {agreed:?}"));
        }
        Ok(())
    }
}

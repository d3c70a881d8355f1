//! Nobody can be convicted for statements that an honest member signed: no two of them contradict each other,
//! whatever its disk has lost.
//!
//! Every message that leaves a member is checked, in all its lives, whether or not anybody makes evidence of it.

use std::collections::BTreeMap;

use jurat_member::Frame;
use jurat_pbft::{
    Checkpoint, Epoch, Evidence, EvidenceError, Message, Phase, ReplicaId, Sequence, Signed, View, Vote,
};

use super::{Facts, Invariant, Verdict};

#[derive(Default)]
pub(super) struct Conviction {
    votes: BTreeMap<(ReplicaId, Epoch, Phase, View, Sequence), Signed<Vote>>,
    checkpoints: BTreeMap<(ReplicaId, Epoch, Sequence), Signed<Checkpoint>>,
}

/// Returns an error if the earlier and the new statement make valid evidence.
fn judge(facts: &Facts<'_>, epoch: Epoch, evidence: Result<Evidence, EvidenceError>) -> Verdict {
    let (Ok(evidence), Some(council)) = (evidence, facts.history.chain().council_of(epoch)) else {
        return Ok(());
    };
    match evidence.verify(council) {
        Ok(convicted) => Err(format!(
            "member {convicted} is honest and convicted by what it signed in epoch {epoch}: {:?}",
            evidence.contradiction()
        )),
        Err(_) => Ok(()),
    }
}

impl Conviction {
    fn vote(&mut self, facts: &Facts<'_>, from: ReplicaId, vote: &Signed<Vote>) -> Verdict {
        let (epoch, Vote { phase, view, sequence, .. }) = (facts.epoch_of(vote)?, vote.statement);
        let slot = (from, epoch, phase, view, sequence);
        let first = self.votes.entry(slot).or_insert_with(|| vote.clone());
        if vote.signer != from || first.statement == vote.statement {
            return Ok(());
        }
        let council = facts.history.chain().council_of(epoch).unwrap_or(&facts.setting.council);
        judge(facts, epoch, Evidence::of_votes(council, first.clone(), vote.clone()))
    }

    fn checkpoint(&mut self, facts: &Facts<'_>, from: ReplicaId, said: &Signed<Checkpoint>) -> Verdict {
        let epoch = facts.epoch_of(said)?;
        let first = self.checkpoints.entry((from, epoch, said.statement.sequence));
        let first = first.or_insert_with(|| said.clone());
        if first.statement == said.statement {
            return Ok(());
        }
        let council = facts.history.chain().council_of(epoch).unwrap_or(&facts.setting.council);
        judge(facts, epoch, Evidence::of_checkpoints(council, first.clone(), said.clone()))
    }
}

impl Invariant for Conviction {
    fn name(&self) -> &'static str {
        "conviction"
    }

    fn sent(&mut self, facts: &Facts<'_>, from: ReplicaId, frame: &Frame) -> Verdict {
        let Frame::Consensus(message) = frame else { return Ok(()) };
        match message {
            Message::PrePrepare(vote, _) | Message::Vote(vote) if vote.signer == from => {
                self.vote(facts, from, vote)
            }
            Message::NewView(new_view) if new_view.signer == from => {
                new_view.statement.pre_prepares.iter().try_for_each(|vote| self.vote(facts, from, vote))
            }
            Message::Checkpoint(checkpoint) if checkpoint.signer == from => {
                self.checkpoint(facts, from, checkpoint)
            }
            _ => Ok(()),
        }
    }
}

//! Decisions by the log: all members apply the commit of an epoch that comes first in the log.

use jurat_crypto::{Digest, VerifyingKey};
use openmls::prelude::{MlsGroup, ProcessedMessageContent, Proposal, Sender, StagedCommit};

use crate::{
    commit::CommitTag,
    epoch::EpochKeys,
    gate::{Gate, MAX_MEMBERS, PAST_EPOCHS},
    identity,
    invitation::Invitation,
    message::Message,
    provider::{Provider, always},
    receive::{Delivery, Post},
    refusal::Refusal,
};

/// The log entry that decides an epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Decided {
    pub(crate) index: u64,
    pub(crate) commitment: Digest,
    pub(crate) tag: CommitTag,
}

/// The effect of a log entry on a gate.
#[derive(Debug)]
pub enum Decision {
    /// None: the entry belongs to another gate or to an epoch that is over, or is not the epoch's first.
    Ignored,
    /// The entry decides the epoch, but its commit has not arrived yet.
    Waiting,
    /// The entry has decided the epoch, and the gate is in a new one.
    Advanced(Box<Advance>),
}

/// The reason why a gate can't go on: the commit that the log decided for can't be applied.
///
/// If members took the next commit instead, they could disagree, since a commit that is damaged for some may be
/// whole for others. So a hostile member can stop a gate; the others go on in a new one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Stopped {
    /// MLS refuses the commit, or the message is not a commit.
    #[error("the commit that the log decided for is not valid")]
    Invalid,
    /// The commit does more than adding and removing members and renewing keys, or breaks a limit.
    #[error("the commit that the log decided for does more than a gate allows")]
    Forbidden,
    /// The commit is this member's own, from a state that was lost.
    #[error("the log decided for a commit by this member, which has lost the commit's keys")]
    Lost,
}

/// The beginning of a new epoch.
#[derive(Debug)]
pub struct Advance {
    /// The new epoch.
    pub epoch: u64,
    /// The member that made the commit.
    pub by: VerifyingKey,
    /// The new members.
    pub added: Vec<VerifyingKey>,
    /// The removed members. If this member is among them, its state should be erased.
    pub removed: Vec<VerifyingKey>,
    /// The invitation for the nodes that this member added, to be sealed and sent to each of them.
    pub invitation: Option<Invitation>,
    /// Posts of the new epoch that arrived before it began.
    pub posts: Vec<Post>,
    /// Number of messages that arrived before the epoch began and are refused now.
    pub refused: usize,
}

impl Gate {
    /// Handles a private commitment in the log. Pass all of them in the log's order, and again from
    /// [`Gate::next_place`] on whenever the gate advances.
    pub fn decide(&mut self, index: u64, tag: CommitTag, commitment: Digest) -> Result<Decision, Stopped> {
        let over = index < self.next_place() || self.decided.is_some() || self.is_closed();
        if over || self.stopped.is_some() || self.keys.tag(&commitment) != tag {
            return Ok(Decision::Ignored);
        }
        let decided = Decided { index, commitment, tag };
        self.decided = Some(decided);
        let own = self.pending.as_ref().is_some_and(|pending| pending.commitment == commitment);
        match self.candidates.remove(&commitment) {
            _ if own => self.apply(decided, None).map(Decision::Advanced),
            Some(message) => self.apply(decided, Some(&message)).map(Decision::Advanced),
            None => Ok(Decision::Waiting),
        }
    }

    /// Applies the commit that the log decided for: the given one, or this member's own.
    pub(crate) fn apply(
        &mut self,
        decided: Decided,
        message: Option<&[u8]>,
    ) -> Result<Box<Advance>, Stopped> {
        let before = self.members();
        let merged = match message {
            None => self.merge_own(),
            Some(bytes) => self.merge_other(bytes),
        };
        let by = merged.inspect_err(|stopped| {
            self.stopped = Some(*stopped);
            self.candidates.clear();
            self.waiting.clear();
        })?;
        let welcome = self.pending.take().map(|pending| pending.welcome);
        self.decided = None;
        self.candidates.clear();
        self.place = Some(decided.index);

        let members = self.members();
        let mut advance = Box::new(Advance {
            epoch: self.epoch().saturating_add(1),
            by,
            added: members.iter().filter(|key| !before.contains(key)).copied().collect(),
            removed: before.into_iter().filter(|key| !members.contains(key)).collect(),
            invitation: None,
            posts: Vec::new(),
            refused: 0,
        });
        let Ok(keys) = EpochKeys::of(&self.group, &Provider::reading(&self.storage)) else {
            self.close();
            return Ok(advance);
        };
        self.past.push_back(std::mem::replace(&mut self.keys, keys));
        while self.past.len() > PAST_EPOCHS {
            self.past.pop_front();
        }
        advance.invitation = welcome.filter(|welcome| !welcome.is_empty()).map(|welcome| Invitation {
            gate: self.id,
            name: self.name.clone(),
            index: decided.index,
            commitment: decided.commitment,
            tag: decided.tag,
            welcome,
        });
        self.catch_up(&mut advance);
        Ok(advance)
    }

    /// Delivers the messages that were waiting for this epoch.
    fn catch_up(&mut self, advance: &mut Advance) {
        let later = self.waiting.split_off(&(self.epoch().saturating_add(1), 0));
        let now = std::mem::replace(&mut self.waiting, later);
        for message in now.into_values() {
            match self.receive(&message) {
                Ok(Delivery::Post(post)) => advance.posts.push(post),
                // Commits wait for the log, which has not decided this epoch yet.
                Ok(Delivery::Waiting | Delivery::Advanced(_)) => {}
                Err(_) => advance.refused += 1,
            }
        }
    }

    /// Erases all keys that would be stored. The group's own copies are erased when the gate is dropped.
    fn close(&mut self) {
        self.keys.erase();
        self.past.clear();
        self.waiting.clear();
        // An error would leave only values in the storage, which is cleared anyway.
        let _ = self.group.delete(&self.storage);
        self.storage.values().clear();
    }

    fn merge_own(&mut self) -> Result<VerifyingKey, Stopped> {
        self.atomically(|group, storage| group.merge_pending_commit(&Provider::reading(storage)).ok())
            .map_err(|_| Stopped::Lost)?;
        Ok(self.me)
    }

    fn merge_other(&mut self, bytes: &[u8]) -> Result<VerifyingKey, Stopped> {
        let message = Message::decode(bytes).map_err(|_| Stopped::Invalid)?;
        let inner = self.parse(&message, &self.keys).map_err(|refusal| match refusal {
            Refusal::Own => Stopped::Lost,
            _ => Stopped::Invalid,
        })?;
        // This member's own commit has lost. Nothing that it had prepared may be mixed with this one.
        self.forget_pending();
        let keys = self.keys.clone();
        let mut stopped = Stopped::Invalid;
        self.atomically(|group, storage| {
            let provider = Provider::reading(storage);
            let processed = group.process_message(&provider, inner).ok()?;
            let by = identity::named(processed.credential()).ok()?;
            if keys.sender_ref(&message.nonce, &by) != message.sender_ref
                || !matches!(processed.sender(), Sender::Member(_))
            {
                return None;
            }
            let ProcessedMessageContent::StagedCommitMessage(staged) = processed.into_content() else {
                return None;
            };
            if !allowed(group, &staged, &by) {
                stopped = Stopped::Forbidden;
                return None;
            }
            group.merge_staged_commit(&provider, *staged).ok()?;
            Some(by)
        })
        .map_err(|_| stopped)
    }
}

/// Returns true if a commit does only what a gate allows: add nodes by packages that name them, remove members,
/// and renew its author's keys.
fn allowed(group: &MlsGroup, staged: &StagedCommit, by: &VerifyingKey) -> bool {
    let renewed =
        staged.update_path_leaf_node().is_some_and(|leaf| identity::of_leaf(leaf).as_ref() == Ok(by));
    let mut count = group.members().count();
    let mut plain = true;
    for queued in staged.queued_proposals() {
        match queued.proposal() {
            Proposal::Add(add) => {
                count += 1;
                let package = add.key_package();
                plain &= *package.life_time() == always() && identity::of_leaf(package.leaf_node()).is_ok();
            }
            Proposal::Remove(_) => count = count.saturating_sub(1),
            _ => plain = false,
        }
    }
    renewed && plain && count <= MAX_MEMBERS
}

#[cfg(test)]
mod tests;

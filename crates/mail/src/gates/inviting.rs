//! Invitations: sealed for new members, kept by all members as messages are, and opened by their recipients.
//!
//! An invitation does not show its recipients or its sender. Each node tries every invitation once, with its
//! own prekeys.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, Letter, LetterId, MAX_RECIPIENTS, SealContext, VerifyingKey, seal};
use jurat_gates::{CommitTag, Gate, GateId, Invitation, JoinError};
use jurat_log::PrivateCommitment;
use rand::{Rng as _, rngs::StdRng};

use super::{
    GateExchange, GateNews, ITEM_LIFE, MAX_GATES,
    held::{GateNote, HeldGate, Said, Unsent},
    spool,
};
use crate::MailExchange;

/// Maximum number of invitations waiting for the log. Each was opened, so members of gates made them.
const MAX_JOINING: usize = 64;
/// The first epoch to which a node can be invited again: it was in the gate with another, and was removed.
const FIRST_RETURN: u64 = 3;

/// An invitation for this node that waits for the log here, or for the end of a former membership.
#[derive(Debug)]
pub(super) struct Joining {
    from: VerifyingKey,
    invitation: Invitation,
    /// True if its sender was told that this node can't use it.
    is_reported: bool,
}

/// The log's entry at an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Logged {
    /// This node's copy is not that long.
    NotYet,
    /// An entry that is not a private commitment.
    Other,
    /// A private commitment.
    Commitment(PrivateCommitment),
}

impl GateExchange {
    /// Seals invitations for new members, and opens those that have arrived.
    pub(super) fn settle_invitations(&mut self, mail: &MailExchange, now: UnixSeconds, entropy: &mut StdRng) {
        let inviting = self.gates.iter().filter(|(_, held)| !held.unsent.is_empty());
        let ids: Vec<GateId> = inviting.map(|(id, _)| *id).collect();
        for id in ids {
            let Some(held) = self.gates.get_mut(&id) else { continue };
            for unsent in std::mem::take(&mut held.unsent) {
                self.send_invitation(&id, unsent, mail, now, entropy);
            }
        }
        for id in std::mem::take(&mut self.untried) {
            self.open_invitation(id, mail, now);
        }
    }

    /// Sends an invitation to the new members with a known prekey. For the others it waits.
    fn send_invitation(
        &mut self,
        id: &GateId,
        mut unsent: Unsent,
        mail: &MailExchange,
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) {
        let (mut ready, mut later) = (Vec::new(), Vec::new());
        for key in std::mem::take(&mut unsent.to) {
            let prekey = VerifyingKey::from_bytes(key).ok();
            match prekey.and_then(|owner| mail.key_for_invitations(&owner, now)) {
                Some(prekey) => ready.push((key, prekey.clone())),
                // The theft was reported while the change waited for the log.
                None if mail.is_stolen(&key) => {}
                None => later.push(key),
            }
        }
        for some in ready.chunks(MAX_RECIPIENTS) {
            let mut letter_id = LetterId([0; 16]);
            entropy.fill_bytes(&mut letter_id.0);
            let expires = now.0.saturating_add(ITEM_LIFE);
            let content = unsent.invitation.clone().into();
            let letter = Letter { id: letter_id, created: now.0, expires, content };
            let prekeys: Vec<_> = some.iter().map(|(_, prekey)| prekey.clone()).collect();
            let has_room = self.spool.has_room(self.key.verifying_key().as_bytes()).is_ok();
            match seal(&letter, &self.key, &prekeys, &self.context(), entropy) {
                Ok(sealed) if has_room => {
                    self.keep_own(spool::INVITATION, &sealed, now);
                }
                _ => later.extend(some.iter().map(|(key, _)| *key)),
            }
        }
        if let Some(held) = self.gates.get_mut(id) {
            held.is_dirty = true;
            if !later.is_empty() {
                held.unsent.push(Unsent { to: later, ..unsent });
            }
        }
    }

    fn open_invitation(&mut self, id: Digest, mail: &MailExchange, now: UnixSeconds) {
        let Some((spool::Kind::Invitation, bytes)) = self.spool.undone(&id) else { return };
        let opened = mail.open_sealed(spool::body(&bytes), &self.context());
        let opened = opened.filter(|opened| opened.letter.expires >= now.0);
        // An invitation that does not open is for another node, or only looks like an invitation.
        let Some(opened) = opened else {
            self.hear_of_trouble(spool::body(&bytes), mail);
            self.set_done(&id);
            return;
        };
        match Invitation::decode(&opened.letter.content) {
            // The gate would remove the thief, but keep whoever else the thief has invited.
            Ok(_) if mail.is_stolen(opened.author.as_bytes()) => {
                self.counts.refuse("bad_invitation");
                self.set_done(&id);
            }
            Ok(invitation) if self.joining.len() < MAX_JOINING => {
                self.joining.insert(id, Joining { from: opened.author, invitation, is_reported: false });
            }
            Ok(_) => self.counts.refuse("too_many_invitations"),
            Err(_) => {
                self.counts.refuse("bad_invitation");
                self.set_done(&id);
            }
        }
    }

    /// Joins the gates to which this node was invited, as far as the log here goes.
    ///
    /// Strangers see a gate's id too, and can name it in an invitation. Each of theirs that fails is reported to them,
    /// whatever the reason, or silence would tell them that this node has the gate.
    pub(super) fn join<E>(
        &mut self,
        logged: impl Fn(u64) -> Result<Logged, E>,
        now: UnixSeconds,
    ) -> Result<(), E> {
        let ids: Vec<Digest> = self.joining.keys().copied().collect();
        for id in ids {
            let Some(Joining { from, invitation, .. }) = self.joining.get(&id) else { continue };
            let held = self.gates.get(&invitation.gate());
            let present = held.and_then(|held| held.gate.as_ref());
            let is_of_member = present.is_some_and(|gate| gate.members().contains(from));
            // The epoch of this invitation is over here: joining would lead back to it, and nobody is there any
            // more.
            if held.is_some_and(|held| invitation.index() < held.cursor) {
                if !is_of_member {
                    self.report_unused(&id);
                }
                self.drop_invitation(&id, "invitation_over");
                continue;
            }
            if self.spool.undone(&id).is_none() {
                self.report_unused(&id);
                self.joining.remove(&id);
                continue;
            }
            if held.is_none() && self.gates.len() >= MAX_GATES {
                self.miss_invitation(&id, "too_many_gates", now);
                continue;
            }
            // A member that is invited again was removed before, and has yet to hear of that.
            let is_cut_off = held.is_some_and(|held| held.outage.is_cut_off());
            if present.is_some() && !is_cut_off {
                continue;
            }
            let logged = match logged(invitation.index())? {
                Logged::NotYet => continue,
                Logged::Other => None,
                Logged::Commitment(entry) => Some((CommitTag(*entry.tag.as_bytes()), entry.commitment)),
            };
            if present.is_some() {
                // The missed change may have removed the inviter, so the invitation waits until the owner forgets the gate.
                self.report_unused(&id);
                continue;
            }
            let from = *from;
            match self.packages.join(invitation, &from, logged) {
                Ok(joined) => {
                    let is_reported = self.joining.remove(&id).is_some_and(|joining| joining.is_reported);
                    self.set_done(&id);
                    let invited = self.spool.until(&id).map_or(now.0, spool::made);
                    let gate = joined.id();
                    self.has_joined(joined, from, invited, now);
                    if is_reported && let Some(held) = self.gates.get_mut(&gate) {
                        held.outage.note_told(&from, now);
                    }
                }
                Err(error) => self.miss_invitation(&id, reason(error), now),
            }
        }
        Ok(())
    }

    /// Has the sender of an invitation told, once, that this node can't use it.
    fn report_unused(&mut self, id: &Digest) {
        if let Some(joining) = self.joining.get_mut(id)
            && !std::mem::replace(&mut joining.is_reported, true)
        {
            self.unused_invitations.push((
                joining.from,
                joining.invitation.gate(),
                joining.invitation.index(),
            ));
        }
    }

    /// Drops an invitation, and has the reader and the sender told. It may be honest: its key package may have been used
    /// by another sender, or lost in a restore.
    fn miss_invitation(&mut self, id: &Digest, reason: &'static str, now: UnixSeconds) {
        let made = self.spool.until(id).map_or(now.0, spool::made);
        self.news.push(GateNews::Missed { from: made, until: now.0 });
        self.report_unused(id);
        self.drop_invitation(id, reason);
    }

    fn drop_invitation(&mut self, id: &Digest, reason: &'static str) {
        self.counts.refuse(reason);
        self.joining.remove(id);
        self.set_done(id);
    }

    /// Drops the invitations to a gate from before this place in the log.
    pub(super) fn drop_invitations(&mut self, gate: &GateId, before: u64) {
        let is_over =
            |joining: &Joining| joining.invitation.gate() == *gate && joining.invitation.index() < before;
        let over: Vec<Digest> =
            self.joining.iter().filter(|(_, joining)| is_over(joining)).map(|(id, _)| *id).collect();
        for id in over {
            self.drop_invitation(&id, "invitation_over");
        }
    }

    fn has_joined(&mut self, gate: Gate, from: VerifyingKey, invited: u32, now: UnixSeconds) {
        let (id, epoch, cursor) = (gate.id(), gate.epoch(), gate.next_place());
        let mut held = HeldGate::new(gate, cursor);
        held.numbering.joined = epoch;
        held.readers.joined = invited.min(now.0);
        let former = self.gates.remove(&id);
        let missed = former.as_ref().and_then(|former| former.outage.end(now));
        let may_have_been_member = missed.is_none() && epoch >= FIRST_RETURN;
        let unaware_since = may_have_been_member.then(|| former.as_ref().map_or(0, last_sign_of_membership));
        self.news.push(GateNews::Joined { gate: id, unaware_since });
        self.news.extend(missed);
        if let Some(former) = former {
            held.follow(former);
        } else if let Some((_, last)) = self.forgotten.iter().find(|(gate, _)| *gate == id) {
            held.last_note = *last;
        }
        held.note(GateNote { id: None, written: None, time: now.0, epoch, by: from, said: Said::Joined });
        self.gates.insert(id, held);
        self.counts.joined += 1;
        self.packages_dirty = true;
        self.spool.set_undone(id, epoch);
        self.feed_again(id, now);
    }

    fn context(&self) -> SealContext {
        let topic = Digest::of(b"jurat/v1/gate-invitation");
        SealContext { network: self.network, topic, epoch: 0 }
    }
}

/// Returns the last second at which this node is known to have been in a gate: its invitation, or the latest post it got.
fn last_sign_of_membership(held: &HeldGate) -> u32 {
    let written = held.notes.values().filter_map(|note| Some(note.written?.second.min(note.time)));
    written.fold(held.readers.joined, u32::max)
}

const fn reason(error: JoinError) -> &'static str {
    match error {
        JoinError::NotInLog => "invitation_not_in_log",
        JoinError::Welcome => "invitation_welcome",
        JoinError::NotAGate => "invitation_not_a_gate",
        JoinError::Stranger => "invitation_stranger",
    }
}

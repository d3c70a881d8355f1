//! Catching up after an absence: the bulletins and gate items in a member's sessions of reconciliation.

use jurat_bulletin::Refusal;
use jurat_crypto::Digest;
use jurat_gossip::{Misbehaved, ReconcileMessage, ReconcileSalt, Reply, SpreadId};
use jurat_pbft::{Now, ReplicaId};
use rand::Rng;

use super::{
    BulletinExchange, BulletinMessage,
    item::{self, GATE_ITEM, Item, NotTaken, POSTING},
};
use crate::EntryBytes;

/// Approximate size of the bulletins in one answer, in bytes; a single one may be longer.
const ANSWER_BYTES: usize = 1 << 20;

impl BulletinExchange {
    /// Begins a session with the next member that is due, unless one is in progress.
    pub(super) fn catch_up(&mut self, now: Now) {
        if let Some(member) = self.catching_up.turn(now.elapsed) {
            let salt = self.salt();
            let hello =
                self.catching_up.begin(member, self.items.keys().copied().collect(), salt, now.elapsed);
            self.ask(member, hello);
        }
        self.count_sessions();
    }

    /// Handles a question from a member.
    pub(super) fn asked(&mut self, from: ReplicaId, bytes: &[u8], now: Now) {
        let Ok(question) = ReconcileMessage::decode(bytes) else { return self.sent_bad(from, now) };
        let salt = self.salt();
        match self.catching_up.asked(
            from,
            question,
            || self.items.keys().copied().collect(),
            salt,
            now.elapsed,
        ) {
            Ok(Reply::Say(answer)) => {
                self.effects.send.push((from, BulletinMessage::Answer(EntryBytes(answer.encode().into()))));
            }
            Ok(Reply::Give { items, wanted }) => self.give(from, &items, wanted),
            Ok(Reply::Nothing) => self.count_sessions(),
            Err(Misbehaved) => self.sent_bad(from, now),
        }
    }

    /// Sends as many of the requested bulletins as fit.
    fn give(&mut self, to: ReplicaId, items: &[Digest], wanted: usize) {
        let (mut covered, mut bytes, mut postings) = (0, 0, Vec::new());
        for item in items.iter().take(wanted) {
            if let Some(encoded) = self.items.get(item).and_then(|item| self.body_of(item)) {
                if bytes > 0 && bytes + encoded.len() > ANSWER_BYTES {
                    break;
                }
                bytes += encoded.len();
                postings.push(EntryBytes(encoded.into()));
            }
            covered += 1;
        }
        // Unknown ids need no bulletin: count them as covered.
        if covered == items.len() {
            covered = wanted;
        }
        let covered = u32::try_from(covered).unwrap_or(u32::MAX);
        self.effects.send.push((to, BulletinMessage::Postings { covered, postings }));
    }

    /// Encodes an item as a body to spread.
    fn body_of(&self, item: &Item) -> Option<Vec<u8>> {
        match item {
            Item::Bulletin(key) => Some(item::body(POSTING, &self.board.retrieve(key)?.encode())),
            Item::Gate(id) => Some(item::body(GATE_ITEM, &self.gates.item(id)?)),
        }
    }

    /// Handles an answer from the member that was asked.
    pub(super) fn answered(&mut self, from: ReplicaId, bytes: &[u8], now: Now) {
        let next = self.catching_up.answered(from, ReconcileMessage::decode(bytes), now.elapsed);
        self.ask(from, next);
    }

    /// Handles requested bulletins.
    pub(super) fn fetched(&mut self, from: ReplicaId, covered: u32, postings: &[EntryBytes], now: Now) {
        let covered = covered as usize;
        if !self.catching_up.expects(from, covered, postings.len()) {
            return self.sent_bad(from, now);
        }

        let (mut fetched, mut refused) = (Vec::new(), false);
        for posting in postings {
            let taken = self.take_from(from, &posting.0, now);
            // It may have arrived another way in the meantime.
            if taken.as_ref().err().is_none_or(NotTaken::is_duplicate) {
                fetched.extend(item::name_of(&posting.0));
                if let Some(spreader) = &mut self.spreader {
                    spreader.met(SpreadId::of(&posting.0));
                }
                continue;
            }
            // One full topic must not keep this member from fetching the others.
            let is_full = matches!(taken, Err(NotTaken::Posting(Refusal::Full { .. })));
            if is_full && !self.board.has_capacity(posting.0.len()) {
                self.catching_up.finish(true, now.elapsed);
                return self.count_sessions();
            }
            refused = true;
        }

        let next = self.catching_up.fetched(covered, fetched, refused, now.elapsed);
        self.ask(from, next);
    }

    /// Sends a session's next question, unless the session has ended.
    fn ask(&mut self, member: ReplicaId, question: Option<ReconcileMessage>) {
        match question {
            Some(question) => {
                self.effects.send.push((member, BulletinMessage::Ask(EntryBytes(question.encode().into()))));
            }
            None => self.count_sessions(),
        }
    }

    const fn count_sessions(&mut self) {
        let sessions = self.catching_up.counts();
        self.counts.reconciled = sessions.completed;
        self.counts.unreconciled = sessions.failed;
    }

    fn salt(&mut self) -> ReconcileSalt {
        let mut salt = [0; 16];
        self.entropy.fill_bytes(&mut salt);
        ReconcileSalt(salt)
    }
}

//! Entries on the links: they are received, sent to the other members, and requested if missing.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::Digest;
use jurat_log::{Redaction, TILE_WIDTH};
use jurat_pbft::{Input, Recipient, ReplicaId, RequestDigest, Wanted};

use super::Core;
use crate::{Frame, Ledger, Limits, pool::Account};
use jurat_codec::EntryBytes;

/// Approximate size of the entries in one frame, in bytes. On a slow line, votes wait for the end of a frame.
const ENTRIES_FRAME_BYTES: usize = 64 * 1024;
/// Maximum number of entries read from one frame, so that no frame holds up votes. No release sends more.
const FRAME_ENTRIES: usize = 4096;
/// Maximum number of entries requested in one frame.
pub(super) const FETCH_LIMIT: usize = 2048;
/// Maximum number of bundles read in answer to one frame. The entries of a batch lie in at most nine.
const FETCH_BUNDLES: usize = 16;
/// Maximum size of the entries sent in answer to one frame, in bytes.
pub(super) const FETCH_ANSWER_BYTES: usize = 4 << 20;

/// Divides entries into the contents of frames.
pub(super) fn in_frames(entries: Vec<EntryBytes>) -> impl Iterator<Item = Vec<EntryBytes>> {
    let mut entries = entries.into_iter();
    std::iter::from_fn(move || {
        let mut frame = Vec::new();
        let mut bytes = 0;
        while bytes < ENTRIES_FRAME_BYTES
            && let Some(entry) = entries.next()
        {
            bytes += entry.0.len();
            frame.push(entry);
        }
        (!frame.is_empty()).then_some(frame)
    })
}

impl<L: Ledger> Core<L> {
    /// Returns a value for each leaf hash: false if the log lacks it, and true if the log may have it.
    pub(super) fn may_be_logged(&self, leaves: &[Digest]) -> Vec<bool> {
        let mut marks = self.ledger.may_have(leaves);
        marks.resize(leaves.len(), true);
        marks
    }

    /// Sends entries in frames of limited size. Stand-ins are left out, since they count only with a proof.
    pub(super) fn spread(&mut self, to: Recipient, mut entries: Vec<EntryBytes>) {
        entries.retain(|entry| Redaction::decode(&entry.0).is_none());
        self.effects.frames.extend(in_frames(entries).map(|part| (to, Frame::Entries(part))));
    }

    /// Removes known entries before their signatures are verified.
    pub(super) fn on_entries(&mut self, account: Account, entries: Vec<EntryBytes>) {
        let from = account.member();
        let (is_member, now) = (self.history.council().contains(from), self.now.elapsed);
        let has_room = self.has_room_in(account);
        let allowance = self.allowance(from);
        let allowed =
            entries.iter().take(FRAME_ENTRIES).take_while(|_| allowance.may_send_entry(now)).count();
        self.counters.overflowed_entries += (entries.len() - allowed) as u64;
        let (leaves, mut unknown) =
            (jurat_log::leaf_hashes(&entries[..allowed]), Vec::with_capacity(allowed));
        let mut decided = Vec::new();
        let mut seen = BTreeSet::new();
        let may_be_logged = self.may_be_logged(&leaves);
        for ((entry, leaf), may_be_logged) in entries.into_iter().zip(leaves).zip(may_be_logged) {
            // The counter is public, and must not show who submitted a private commitment.
            let counted = u64::from(jurat_log::PrivateCommitment::of_entry(&entry.0).is_none());
            if self.pool.get(&leaf).is_some() || seen.contains(&leaf) {
                // A former member still answers for the entries that it hands over.
                if is_member || self.history.seat(from).is_some() {
                    self.claim(account, leaf);
                }
                self.counters.repeated_entries += counted;
                continue;
            }
            if self.replica.is_wanted_for_decision(&RequestDigest(leaf)) {
                decided.push((leaf, entry));
                seen.insert(leaf);
                continue;
            }
            if self.checks.has(from, &leaf) {
                self.counters.repeated_entries += counted;
                continue;
            }
            let wanted = || self.replica.is_wanted(&RequestDigest(leaf));
            let bytes = entry.0.len();
            match if may_be_logged { self.ledger.index_of(&leaf) } else { Ok(None) } {
                // A damaged tile stops the member only if ordering needs it.
                Err(error) if wanted() => return self.halt(error),
                Ok(Some(_)) if !wanted() => self.counters.repeated_entries += counted,
                Ok(_)
                    if (is_member && has_room)
                        || wanted()
                        || (has_room && self.is_handed_over(from, bytes)) =>
                {
                    self.checks.begin(account, leaf, now);
                    unknown.push(entry);
                }
                Ok(_) | Err(_) => self.counters.overflowed_entries += 1,
            }
        }
        if !unknown.is_empty() {
            self.effects.check.push((from, unknown));
        }
        if !decided.is_empty() {
            self.pace.note_supply(now);
        }
        let held = self.hold_decided(decided);
        self.offer(held);
    }

    /// Returns true if this entry may come from a node that is not a member. A former member hands over the
    /// entries that were waiting there, but no more than it could have held.
    fn is_handed_over(&mut self, from: ReplicaId, bytes: usize) -> bool {
        let Limits { max_waiting_entries, max_waiting_bytes, .. } = self.limits;
        self.history.seat(from).is_some()
            && self.allowance(from).may_hand_over(bytes, max_waiting_entries, max_waiting_bytes)
    }

    pub(super) fn on_fetch_entries(&mut self, from: ReplicaId, leaves: &[Digest]) {
        let (now, lookups) = (self.now.elapsed, leaves.len().min(FETCH_LIMIT) as u64);
        if !self.allowance(from).may_look_up(lookups, FETCH_ANSWER_BYTES as u64, now) {
            self.counters.refused_fetches += 1;
            return;
        }
        // Logged entries are read in the order of their bundles, so that each file is read once.
        let mut by_bundle: BTreeMap<Option<u64>, Vec<&Digest>> = BTreeMap::new();
        for leaf in leaves.iter().take(FETCH_LIMIT) {
            match self.ledger.index_of(leaf) {
                Ok(index) => by_bundle
                    .entry(index.map(|index| index.value() / TILE_WIDTH as u64))
                    .or_default()
                    .push(leaf),
                Err(_) => self.counters.refused_fetches += 1,
            }
        }
        let mut names = Vec::new();
        let mut found = Vec::new();
        let mut bytes = 0;
        for leaf in by_bundle.into_values().take(FETCH_BUNDLES).flatten() {
            let entry = match self.pool.get(leaf) {
                Some(entry) => Some(entry.clone()),
                None => match self.ledger.entry(leaf) {
                    Ok(entry) => entry,
                    // The other members have what this one can't read.
                    Err(_) => {
                        self.counters.refused_fetches += 1;
                        break;
                    }
                },
            };
            bytes += entry.as_ref().map_or(0, |entry| entry.0.len());
            if bytes > FETCH_ANSWER_BYTES {
                break;
            }
            names.extend(entry.is_some().then_some(*leaf));
            found.extend(entry);
        }
        self.allowance(from).answered(bytes as u64, now);
        self.send_erased(from, &found);
        self.answer_with(from, names.into_iter().zip(found).collect());
    }

    pub(super) fn fetch(&mut self, want: Wanted) {
        let mut missing = Vec::new();
        for request in want.requests {
            if self.offer_waiting(request.0) {
                continue;
            }
            match self.ledger.index_of(&request.0) {
                Ok(Some(_)) if !self.may_name_again(&request) => {}
                Ok(Some(_)) => self.consensus(Input::Held(request)),
                Ok(None) => missing.push(request.0),
                Err(error) => return self.halt(error),
            }
        }
        if missing.is_empty() {
            return;
        }
        // An entry named by a proposal is probably still in transit from the member that received it, unless
        // a link broke. While catching up, however, nobody sends entries without a request, and a new view can't wait.
        let delay = if self.is_catching_up() || self.begins_view() { 0 } else { self.limits.fetch_delay };
        let due = self.now.elapsed + delay;
        // Requests keep their order, because the replica's first suggestion is its best.
        for (earlier, ..) in &mut self.fetches {
            *earlier = due.min(*earlier);
        }
        self.fetches.push((due, want.ask, missing));
    }

    pub(super) fn send_fetches(&mut self) {
        let now = self.now.elapsed;
        let due: Vec<_> = self.fetches.extract_if(.., |(due, ..)| *due <= now).collect();
        if due.is_empty() {
            return;
        }
        let is_busy = self.is_line_busy() && !self.begins_view();
        // The replica repeats its wishes with each status, so the requests that are held back can be dropped.
        if is_busy && self.replica.is_following() {
            return;
        }

        let primary = self.replica.primary();
        // A new view has one timeout in all, which a silent member must not use up.
        let patience = if self.begins_view() {
            self.limits.overdue / 4
        } else {
            self.limits.overdue.max(self.line_delay())
        };
        for (_, ask, mut missing) in due {
            missing.retain(|leaf| {
                // A primary that makes its copy wait only delays its own proposal, which it can do anyway.
                let is_coming = self.checks.has(ask, leaf) || self.checks.has(primary, leaf);
                let request = RequestDigest(*leaf);
                if is_busy {
                    // A vote can't wait for the line: its delay could cost an honest primary its view.
                    !is_coming
                        && self.replica.is_wanted(&request)
                        && !self.replica.is_wanted_for_decision(&request)
                } else if is_coming {
                    self.replica.is_wanted_for_decision(&request)
                } else {
                    self.replica.is_wanted(&request)
                }
            });
            missing.retain(|leaf| {
                self.requested.get(leaf).is_none_or(|(at, _)| at.saturating_add(patience) <= now)
            });
            if missing.first().is_some_and(|leaf| self.replica.is_wanted_for_decision(&RequestDigest(*leaf)))
            {
                self.pooled_from = None;
            }
            let ask = self.note_request(&missing, ask);
            for leaves in missing.chunks(FETCH_LIMIT) {
                self.effects.frames.push((Recipient::One(ask), Frame::FetchEntries(leaves.to_vec())));
            }
        }
    }

    /// Records a request, and returns the member to ask. A repeated one goes to the next member in turn: most of
    /// the replica's suggestions are skipped, and the remaining ones could all name the same silent member.
    fn note_request(&mut self, missing: &[Digest], suggested: ReplicaId) -> ReplicaId {
        let ask = missing.iter().find_map(|leaf| Some((leaf, self.requested.get(leaf)?))).and_then(
            |(leaf, (_, last))| {
                // Only the primary is sure to have the entries of a mere proposal.
                let primary = self.replica.primary();
                if *last != primary
                    && self.replica.is_connected(primary)
                    && !self.replica.is_wanted_by_quorum(&RequestDigest(*leaf))
                {
                    return Some(primary);
                }
                // The members of an ended epoch may all be retired, and unable to prove an erasure.
                let members = self.history.council().members().chain(self.present_council().members());
                members.filter(|id| self.replica.is_connected(*id)).min_by_key(|id| (id <= last, *id))
            },
        );
        let ask = ask.unwrap_or(suggested);
        self.requested.extend(missing.iter().map(|leaf| (*leaf, (self.now.elapsed, ask))));
        ask
    }

    fn begins_view(&self) -> bool {
        self.replica.is_changing_view() && self.replica.primary() == self.replica.id()
    }

    /// Returns true if this node lacks decisions, and not just because a liar claims to have some.
    pub(super) fn is_catching_up(&self) -> bool {
        let is_surely_behind =
            self.replica.is_following() || self.replica.reached() > self.replica.executed();
        self.is_behind_step() || (self.replica.is_behind() && is_surely_behind)
    }
}

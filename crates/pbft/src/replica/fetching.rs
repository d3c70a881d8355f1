//! Fetching of decisions that others have executed. Several members are asked at once, each for a different
//! range.
//!
//! A decision proves itself, so it does not matter which member sends it. But no member must be able to delay
//! this replica. A member may be slow, claim to be further ahead than it is, or send invalid data or only a
//! few decisions. If it does not send its whole range with all bodies in time, another member is asked for
//! the range. The slow member is asked again after a while, or earlier if no better one is available.
//!
//! Faulty members can't gain time by being late: the time grows only if f + 1 members were late, or all that
//! are ahead.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{Refusal, Replica, Serve};
use crate::{Message, Recipient, ReplicaId, Sequence};

/// Maximum number of decisions requested from a member at once.
const RANGE: u64 = 16;
/// Number of status intervals within which a member must send a range. At 10 Mbit/s, 1 MiB takes most of that.
const PATIENCE: u64 = 5;
/// Number of consecutive failures after which a member's waiting time stops growing, at `2^6` status
/// intervals.
const MAX_FAILURES: u32 = 6;
/// Maximum number of times that the patience doubles. The network may be too slow for the usual patience.
const MAX_DOUBLINGS: u32 = 4;
/// Number of later ranges that may arrive before the first one. After that, the member with the first range
/// is too slow if a quarter of its time has passed.
const OVERTAKEN: u32 = 4;
/// Size of fetched bodies that wait for earlier decisions, in bytes, above which only the next range is requested. A
/// killed node has to request these bodies again.
const MAX_BYTES_AHEAD: usize = 16 << 20;

/// A range requested from a member.
#[derive(Clone, Hash, Debug)]
struct Asked {
    from: Sequence,
    through: Sequence,
    /// Time of the request, plus the time that this replica has been too busy since.
    since: u64,
    /// Time of the first step that found the range late. The answer may already wait to be processed then.
    late_since: Option<u64>,
    /// Number of later ranges that have arrived since the request.
    overtaken: u32,
}

/// A member that failed to send a requested range.
#[derive(Clone, Hash, Debug)]
struct Failed {
    in_a_row: u32,
    /// Time until which other members are asked first.
    until: u64,
}

/// The speed of a member's earlier answers.
#[derive(Clone, Copy, Hash, Debug, Default)]
struct Pace {
    /// Number of times that the patience would have to be doubled for this member.
    doublings: u32,
    /// End of the last request that took more than a quarter of the patience, or was answered in part.
    slow_at: Option<u64>,
    /// End of the last request.
    ended_at: Option<u64>,
}

/// Requests for decisions, by member.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct Fetching {
    asked: BTreeMap<ReplicaId, Asked>,
    failed: BTreeMap<ReplicaId, Failed>,
    paces: BTreeMap<ReplicaId, Pace>,
    /// Number of times that the patience is doubled.
    doublings: u32,
    /// Time within which a member must send its range, in milliseconds.
    patience: u64,
}

impl Fetching {
    fn pace_of(&self, member: ReplicaId) -> Pace {
        self.paces.get(&member).copied().unwrap_or_default()
    }

    /// Sets the patience to the longest that f + 1 of the members ahead need, or all if they are fewer. It also
    /// applies to open requests, since a liar may have been the only member ahead when it was asked.
    fn set_patience(&mut self, ahead: &BTreeMap<ReplicaId, Sequence>, max_faulty: usize, interval: u64) {
        let mut needed: Vec<u32> = ahead.keys().map(|member| self.pace_of(*member).doublings).collect();
        needed.sort_unstable_by(|a, b| b.cmp(a));
        self.doublings = needed.get(max_faulty).or(needed.last()).copied().unwrap_or(0);
        self.patience = interval.saturating_mul(PATIENCE << self.doublings);
    }

    const fn is_slow(&self, asked: &Asked, now: u64) -> bool {
        now.saturating_sub(asked.since) >= self.patience / 4
    }

    /// Ends the request to a member, whatever its result.
    fn end(&mut self, member: ReplicaId, now: u64) -> Option<Asked> {
        let asked = self.asked.remove(&member)?;
        let is_slow = self.is_slow(&asked, now);
        let pace = self.paces.entry(member).or_default();
        pace.ended_at = Some(now);
        if is_slow {
            pace.slow_at = Some(now);
        }
        Some(asked)
    }

    /// Returns the member that was asked for this sequence.
    pub(super) fn asked_for(&self, sequence: Sequence) -> Option<ReplicaId> {
        let covers = |asked: &Asked| asked.from <= sequence && sequence <= asked.through;
        self.asked.iter().find(|(_, asked)| covers(asked)).map(|(member, _)| *member)
    }

    /// Forgets all requests without blaming anybody.
    pub(super) fn forget_requests(&mut self) {
        self.asked.clear();
    }

    /// Gives all members more time, because this replica was too busy to process their answers.
    pub(super) fn grant(&mut self, time: u64) {
        for asked in self.asked.values_mut() {
            asked.since = asked.since.saturating_add(time);
        }
    }

    /// Returns the member with the first range if its time is up and all messages received by then have been
    /// processed.
    ///
    /// Later ranges don't delay execution yet, and requesting them from another member would transfer them twice.
    fn late(&mut self, now: u64) -> Option<ReplicaId> {
        let (member, first) = self.asked.iter_mut().min_by_key(|(_, asked)| asked.from)?;
        let due = first.since.saturating_add(self.patience);
        let is_late = due <= now && *first.late_since.get_or_insert(now) < now;
        is_late.then_some(*member)
    }

    /// Records that a member has sent its range, or the beginning of it.
    fn succeed(&mut self, member: ReplicaId, now: u64) {
        if let Some(brought) = self.end(member, now) {
            // If answers arrive only just in time, a shorter patience would cause them to be sent twice.
            if !self.is_slow(&brought, now) {
                let pace = self.paces.entry(member).or_default();
                pace.doublings = pace.doublings.saturating_sub(1);
            }
            let earlier = self.asked.values_mut().filter(|asked| asked.from < brought.from);
            earlier.for_each(|asked| asked.overtaken += 1);
        }
        self.failed.remove(&member);
    }

    /// Returns the member that delays everything else, if others have been faster and it has had `min_patience`.
    fn straggler(&self, now: u64, min_patience: u64) -> Option<ReplicaId> {
        let (member, first) = self.asked.iter().min_by_key(|(_, asked)| asked.from)?;
        let has_had_time = self.is_slow(first, now) && now.saturating_sub(first.since) >= min_patience;
        (first.overtaken >= OVERTAKEN && has_had_time).then_some(*member)
    }

    fn fail(&mut self, member: ReplicaId, now: u64, interval: u64) {
        self.end(member, now);
        let failed = self.failed.entry(member).or_insert(Failed { in_a_row: 0, until: 0 });
        failed.until = now.saturating_add(interval.saturating_mul(1 << failed.in_a_row));
        failed.in_a_row = (failed.in_a_row + 1).min(MAX_FAILURES);
    }
}

impl Replica {
    /// Returns the connected members that claim to have executed more than was delivered here. Learners and
    /// former members don't count, because their answers would be refused.
    pub(super) fn members_ahead(&self) -> impl Iterator<Item = (ReplicaId, Sequence)> + '_ {
        let executed = |id| self.peers.statuses.get(id).map_or(Sequence(0), |status| status.executed);
        self.peers
            .connected
            .iter()
            .filter(|id| self.is_peer(**id) || self.is_following())
            .map(move |id| (*id, executed(id)))
            .filter(|(_, executed)| *executed > self.delivered)
    }

    /// Tells the replica how long an honest member's answer may take, in milliseconds. It takes nobody for slow before that.
    pub const fn expect_answers_within(&mut self, time: u64) {
        self.lag.min_patience = time.saturating_mul(4);
    }

    /// Starts to fetch decisions from other members, until none of them is ahead.
    pub(super) fn fetch_decisions(&mut self) {
        self.lag.fetching.get_or_insert_default();
        self.go_on_fetching();
    }

    /// Processes arrived decisions and requests more.
    pub(super) fn go_on_fetching(&mut self) {
        let Some(mut fetching) = self.lag.fetching.take() else { return };
        let ahead: BTreeMap<ReplicaId, Sequence> = self.members_ahead().collect();
        if ahead.is_empty() {
            return;
        }
        let now = self.now.elapsed;
        let interval = self.config.status_interval.max(1);
        for (member, asked) in fetching.asked.clone() {
            if (asked.from.0..=asked.through.0).map(Sequence).all(|sequence| self.is_here(sequence)) {
                fetching.succeed(member, now);
            }
        }
        fetching.set_patience(&ahead, self.council.max_faulty(), interval);
        let longest = interval.saturating_mul(PATIENCE << MAX_DOUBLINGS);
        let min_patience = self.lag.min_patience.min(longest);
        fetching.patience = fetching.patience.max(min_patience);
        if let Some(member) = fetching.late(now) {
            fetching.fail(member, now, interval);
            fetching.paces.entry(member).or_default().doublings = (fetching.doublings + 1).min(MAX_DOUBLINGS);
        }
        let mut questions = self.divide(&mut fetching, &ahead);
        let is_idle = |member: &ReplicaId| {
            !fetching.asked.contains_key(member)
                && fetching.failed.get(member).is_none_or(|failed| failed.until <= now)
        };
        if questions.is_empty()
            && ahead.keys().any(is_idle)
            && let Some(straggler) = fetching.straggler(now, min_patience)
        {
            fetching.fail(straggler, now, interval);
            questions = self.divide(&mut fetching, &ahead);
        }
        self.lag.fetching = Some(fetching);
        for (member, question) in questions {
            self.send(Recipient::One(member), question);
        }
    }

    /// Returns true if a decision was delivered or has everything needed for delivery.
    fn is_here(&self, sequence: Sequence) -> bool {
        let is_complete = |slot: &super::Slot| slot.deliverable().is_some();
        sequence <= self.delivered || self.slots.get(&sequence).is_some_and(is_complete)
    }

    /// Divides the sequences that nobody was asked for among the free members.
    fn divide(
        &self,
        fetching: &mut Fetching,
        ahead: &BTreeMap<ReplicaId, Sequence>,
    ) -> Vec<(ReplicaId, Message)> {
        let now = self.now.elapsed;
        let interval = self.config.status_interval.max(1);
        // Requests that merely wait to be ordered don't count: a busy council's would fill the space for good.
        let later = self.slots.range(self.delivered.next()..);
        let is_full = later.map(|(_, slot)| slot.fetched_bytes).sum::<usize>() > MAX_BYTES_AHEAD;
        let mut high = self.delivered.plus(if is_full { RANGE } else { self.config.window });
        // Decisions of the next epoch would be dropped, or requested again when that begins.
        if let Some((link, _)) = self.lag.links.first() {
            high = high.min(link.sequence());
        }
        if self.needs_confirmations() {
            high = high.min(self.confirmed());
        }
        let mut free: Vec<(u64, ReplicaId, Sequence)> = ahead
            .iter()
            .filter(|(member, _)| !fetching.asked.contains_key(member))
            .map(|(member, executed)| {
                let until = fetching.failed.get(member).map_or(0, |failed| failed.until);
                (if until > now { until } else { 0 }, *member, (*executed).min(high))
            })
            .collect();
        // The order rotates, so that a member that does not answer is not always asked first.
        let turn = usize::try_from(now / interval % free.len().max(1) as u64).unwrap_or(0);
        free.rotate_left(turn);
        // A member must not keep the first range by answering with a part of it whenever its turn comes.
        free.sort_by_key(|(until, member, _)| {
            let pace = fetching.pace_of(*member);
            (*until, pace.slow_at, pace.ended_at)
        });
        let is_open =
            |sequence: &Sequence| !self.is_here(*sequence) && fetching.asked_for(*sequence).is_none();
        let sequences = if free.is_empty() { 0..0 } else { self.delivered.0 + 1..high.0 + 1 };
        let open: Vec<Sequence> = sequences.map(Sequence).filter(is_open).collect();
        let mut open = &open[..];
        let mut questions = Vec::new();
        for (until, member, executed) in free {
            // Members that failed recently are asked only if no other request is open.
            if until > 0 && !fetching.asked.is_empty() {
                break;
            }
            let Some(from) = open.first().copied().filter(|from| *from <= executed) else { continue };
            let follows =
                |(sequence, place): &(&Sequence, u64)| sequence.0 == from.0 + place && **sequence <= executed;
            let count = open.iter().zip(0..RANGE).take_while(follows).count();
            let through = open[count - 1];
            open = &open[count..];
            fetching
                .asked
                .insert(member, Asked { from, through, since: now, late_since: None, overtaken: 0 });
            questions.push((member, Message::FetchDecided(from, through)));
        }
        questions
    }

    /// Ends a request after the member's complete answer. Decisions that it left out are requested again,
    /// from any member.
    ///
    /// The next range may have been requested as soon as the last decision arrived. An answer that begins
    /// elsewhere does not end that request.
    pub(super) fn on_answered(&mut self, member: ReplicaId, first: Option<Sequence>) {
        let Some(mut fetching) = self.lag.fetching.take() else { return };
        let answers = |asked: &&Asked| first.is_none_or(|first| first == asked.from);
        if let Some(asked) = fetching.asked.get(&member).filter(answers) {
            if !(asked.from.0..=asked.through.0).all(|sequence| self.is_here(Sequence(sequence))) {
                fetching.paces.entry(member).or_default().slow_at = Some(self.now.elapsed);
            }
            if self.is_here(asked.from) {
                fetching.succeed(member, self.now.elapsed);
            } else {
                fetching.fail(member, self.now.elapsed, self.config.status_interval.max(1));
            }
        }
        self.lag.fetching = Some(fetching);
    }

    /// Cancels the request to a disconnected member.
    pub(super) fn ask_others_instead_of(&mut self, member: ReplicaId) {
        if let Some(fetching) = &mut self.lag.fetching {
            fetching.end(member, self.now.elapsed);
        }
    }

    pub(super) fn on_fetch_decided(&mut self, from: ReplicaId, sequence: Sequence, through: Sequence) {
        if sequence > self.executed || sequence > through || sequence == Sequence(0) {
            return self.refuse(Refusal::NotNeeded);
        }
        let through = through.min(self.executed).min(sequence.plus(self.config.window - 1));
        if !self.peers.served.use_up(from, self.now.elapsed, through.0 - sequence.0 + 1) {
            return self.refuse(Refusal::Overflow);
        }
        self.ready.serve.push(Serve { to: from, from: sequence, through });
    }
}

//! Cosignatures of witnesses outside the council on the checkpoint that this node serves.
//!
//! The operator configures the policy that readers use. The node offers one certified checkpoint at a time, the
//! candidate, to all witnesses for which the policy has a URL. It serves the candidate as soon as that satisfies
//! the policy, without waiting for spare witnesses. Each witness has at most one request in flight.
//!
//! Public witnesses ration their requests, so each request is followed by an interval of rest. The next candidate waits
//! until the witnesses have rested, since they must all cosign the same one, and refuse one that is out of date.
//! A change of the council ends that rest once, because readers take every earlier checkpoint for stale.

mod request;
mod served;

use std::{
    collections::BTreeMap,
    error::Error,
    sync::Arc,
    time::{Duration, Instant},
};

use jurat_client::outgoing::Outgoing;
use jurat_gossip::Backoff;
use jurat_log::{
    Note, NoteKey, NoteSignature, Origin, TreeSize,
    witness::{NotCosigned, WitnessClient, is_inside},
};
use jurat_store::LogReader;
use tokio::{
    sync::watch,
    task::{JoinSet, spawn_blocking},
    time::{MissedTickBehavior, interval},
};
use tracing::warn;

pub(crate) use request::PlainSigner;
pub(crate) use served::Witnessed;

use request::{Cost, Requester};
use served::Served;

/// Interval between checks for a new checkpoint.
const PAUSE: Duration = Duration::from_secs(1);
/// Delay after a witness's first failure, in milliseconds.
const FIRST_REST: u64 = 500;
/// Longest delay after an outside witness's failures, in milliseconds, unless it or the interval asks for more.
const LONGEST_REST: u64 = 300_000;
/// Longest delay after the failures of a member or a follower of this log.
const LONGEST_INSIDE_REST: Duration = Duration::from_secs(30);
/// Number of intervals for which a resting witness delays the next candidate. A usual offer takes up to two requests,
/// since the witness first names the size at which another member left it.
const AWAITED_INTERVALS: u32 = 2;

/// An error that is logged, and whose step is then repeated.
type Failure = Box<dyn Error + Send + Sync>;

/// Requests cosignatures from the witnesses.
pub(crate) struct OutsideWitnesses {
    served: Arc<Served>,
    reader: LogReader,
    requester: Arc<Requester>,
    /// The rest that each request earns an outside witness.
    interval: Duration,
    /// The witnesses, by URL.
    peers: BTreeMap<String, Peer>,
    requests: JoinSet<Reply>,
    candidate: Option<Candidate>,
    /// The log's size at the last change of the council for which the witnesses' rest was ended.
    last_change: Option<TreeSize>,
    /// True if the present lack of cosignatures is in the node's log.
    has_warned: bool,
}

/// The checkpoint for which cosignatures are collected.
struct Candidate {
    /// The council's note. It identifies the candidate, since members may cosign one tree again.
    certified: Arc<str>,
    size: TreeSize,
    note: Note,
    is_served: bool,
}

/// A witness at one URL.
struct Peer {
    keys: Vec<NoteKey>,
    /// `None` while a request is in flight.
    client: Option<WitnessClient>,
    /// The last candidate that the witness has cosigned, or never will.
    settled: Option<Arc<str>>,
    backoff: Backoff,
    rests_until: Instant,
    /// The end of the pause that the witness has asked for.
    paused_until: Instant,
    asked: Instant,
    /// Duration of the last request that succeeded; zero before the first.
    took: Duration,
    /// The reason why the last request brought no cosignature.
    failure: Option<String>,
}

/// The result of offering one candidate to one witness.
struct Reply {
    url: String,
    certified: Arc<str>,
    client: WitnessClient,
    cost: Cost,
    lines: Result<Vec<NoteSignature>, Failure>,
}

impl OutsideWitnesses {
    /// Returns `None` if the node has no policy for its checkpoint. Only members have a `signer`.
    pub(crate) fn new(
        witnessed: &Witnessed,
        reader: LogReader,
        outgoing: Outgoing,
        signer: Option<Arc<PlainSigner>>,
        interval: Duration,
    ) -> Option<Self> {
        let served = witnessed.0.clone()?;
        let requester = Arc::new(Requester::new(served.clone(), reader.clone(), outgoing, signer));
        Some(Self {
            served,
            reader,
            requester,
            interval,
            peers: BTreeMap::new(),
            requests: JoinSet::new(),
            candidate: None,
            last_change: None,
            has_warned: false,
        })
    }

    /// Keeps the served checkpoint cosigned until `stop` changes. Does nothing without a policy.
    pub(crate) async fn run(witnesses: Option<Self>, mut stop: watch::Receiver<bool>) {
        let Some(mut witnesses) = witnesses else { return };
        let mut ticks = interval(PAUSE);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        loop {
            let step = tokio::select! {
                _ = ticks.tick() => witnesses.advance(),
                Some(reply) = witnesses.requests.join_next() => {
                    reply.map(|reply| witnesses.receive(reply)).map_err(Failure::from)
                }
                _ = stop.changed() => return,
            };
            witnesses.ask();
            if let Err(error) = step.and(witnesses.serve().await) {
                witnesses.warn(&error);
            }
        }
    }

    /// Makes the latest certified checkpoint the candidate, unless the present one may yet succeed. Witnesses that
    /// are slower than the log would otherwise never cosign the same checkpoint.
    fn advance(&mut self) -> Result<(), Failure> {
        self.end_rests_after_change()?;
        if let Some(candidate) = &self.candidate
            && lacks_only_rest(&self.peers, &candidate.certified, Instant::now())
        {
            self.served.excuse();
        }

        let is_promising = self.peers.values().any(|peer| peer.is_expected(Instant::now()));
        if self.candidate.as_ref().is_some_and(|candidate| !candidate.is_served) && is_promising {
            return Ok(());
        }
        if self.peers.values().any(|peer| peer.delays_candidate(self.interval, Instant::now())) {
            return Ok(());
        }

        let Some((size, certified)) = self.reader.latest_checkpoint()? else { return Ok(()) };
        let is_known = self.candidate.as_ref().is_some_and(|candidate| candidate.certified == certified);
        if is_known || Some(size) < self.served.size() {
            return Ok(());
        }

        if Some(size) > self.served.size() {
            self.served.fall_behind();
        }
        let note = Note::parse(certified.as_bytes())?;
        self.list_peers(&note);
        self.candidate = Some(Candidate { certified, size, note, is_served: false });
        Ok(())
    }

    /// Makes the working witnesses due at once, if the log has passed a change of the council that the served checkpoint lacks.
    fn end_rests_after_change(&mut self) -> Result<(), Failure> {
        let change = self.served.size_at_last_change();
        // A reply that is still on its way would begin another rest.
        if change <= self.last_change.max(self.served.size()) || self.awaits_reply() {
            return Ok(());
        }
        if self.reader.latest_checkpoint()?.map(|(size, _)| size) >= change {
            self.last_change = change;
            for peer in self.peers.values_mut().filter(|peer| peer.backoff.failures() == 0) {
                peer.rests_until = peer.paused_until;
            }
        }
        Ok(())
    }

    /// Makes the witnesses of a checkpoint's policy the peers. Members among them come and go.
    fn list_peers(&mut self, note: &Note) {
        self.peers.values_mut().for_each(|peer| peer.keys.clear());
        for witness in self.served.policy_for(note).witnesses() {
            if let Some(url) = &witness.url {
                self.peers.entry(url.to_string()).or_insert_with(Peer::new).keys.push(witness.vkey.clone());
            }
        }
        self.peers.retain(|_, peer| !peer.keys.is_empty());
    }

    /// Returns true if a request is in flight to a witness that did not fail last time.
    fn awaits_reply(&self) -> bool {
        self.peers.values().any(|peer| peer.client.is_none() && peer.backoff.failures() == 0)
    }

    /// Offers the candidate to each idle witness whose cosignature it lacks.
    fn ask(&mut self) {
        let Some(candidate) = &self.candidate else { return };
        for (url, peer) in self.peers.iter_mut().filter(|(_, peer)| peer.is_due(candidate)) {
            let Some(mut client) = peer.client.take() else { continue };
            peer.asked = Instant::now();
            // Members cosign any certified checkpoint if the old size is 0.
            if peer.is_inside(&self.served.origin) {
                client = WitnessClient::default();
            }

            let requester = self.requester.clone();
            let url = url.clone();
            let note = candidate.note.clone();
            let size = candidate.size;
            let certified = candidate.certified.clone();
            self.requests.spawn(async move {
                let mut cost = Cost::default();
                let lines = requester.ask(&mut client, &url, &note, size, &mut cost).await;
                Reply { url, certified, client, cost, lines }
            });
        }
    }

    fn receive(&mut self, reply: Reply) {
        let Some(peer) = self.peers.get_mut(&reply.url) else { return };
        peer.client = Some(reply.client);
        peer.failure = reply.lines.as_ref().err().map(ToString::to_string);
        let is_inside = peer.is_inside(&self.served.origin);
        let earned = if is_inside { Duration::ZERO } else { self.interval * reply.cost.requests };
        peer.paused_until = Instant::now() + reply.cost.retry_after;
        peer.rests_until = (peer.asked + earned).max(peer.paused_until);

        let lines = match reply.lines {
            Ok(lines) => lines,
            // Another member was quicker, which is no fault of the witness.
            Err(error) if matches!(error.downcast_ref(), Some(NotCosigned::Overtaken(_))) => Vec::new(),
            Err(_) => {
                let rest = Duration::from_millis(peer.backoff.failed(rand::random()));
                let rest = if is_inside { rest.min(LONGEST_INSIDE_REST) } else { rest };
                peer.rests_until = peer.rests_until.max(Instant::now() + rest);
                return;
            }
        };
        peer.backoff.succeeded();
        peer.took = peer.asked.elapsed();
        peer.settled = Some(reply.certified.clone());

        if let Some(candidate) =
            self.candidate.as_mut().filter(|candidate| candidate.certified == reply.certified)
        {
            candidate.is_served &= lines.is_empty();
            self.served.policy_for(&candidate.note).add_cosignatures(&mut candidate.note, lines);
        }
    }

    /// Serves the candidate if it satisfies the policy. Fails if it does not, and no reply is expected.
    async fn serve(&mut self) -> Result<(), Failure> {
        let Some(candidate) = self.candidate.as_mut().filter(|candidate| !candidate.is_served) else {
            return Ok(());
        };
        if let Err(error) = self.served.policy_for(&candidate.note).check(&candidate.note) {
            return if self.awaits_reply() { Ok(()) } else { Err(error.into()) };
        }

        let served = self.served.clone();
        let size = candidate.size;
        let note = candidate.note.to_string();
        spawn_blocking(move || served.replace(size, note)).await??;
        candidate.is_served = true;
        self.has_warned = false;
        Ok(())
    }

    fn warn(&mut self, error: &Failure) {
        if std::mem::replace(&mut self.has_warned, true) {
            return;
        }
        let failures = self
            .peers
            .values()
            .filter_map(|peer| Some(format!("; {}: {}", peer.keys.first()?.name(), peer.failure.as_ref()?)));
        let reason = error.to_string() + &failures.collect::<String>();
        warn!(reason, "the latest checkpoint lacks cosignatures that http.checkpoint_policy asks for");
    }
}

/// Returns true if all witnesses work, and one has yet to be asked for the candidate because it rests.
fn lacks_only_rest(peers: &BTreeMap<String, Peer>, certified: &Arc<str>, now: Instant) -> bool {
    peers.values().all(|peer| peer.backoff.failures() == 0)
        && peers.values().any(|peer| now < peer.rests_until && peer.settled.as_ref() != Some(certified))
}

impl Peer {
    fn new() -> Self {
        Self {
            keys: Vec::new(),
            client: Some(WitnessClient::default()),
            settled: None,
            backoff: Backoff::new(FIRST_REST, LONGEST_REST),
            rests_until: Instant::now(),
            paused_until: Instant::now(),
            failure: None,
            asked: Instant::now(),
            took: Duration::ZERO,
        }
    }

    /// Returns true if a reply is worth waiting for. A witness gets twice the time that it took last. So one that falls
    /// silent holds nothing up, and one that becomes slower misses a single candidate.
    fn is_expected(&self, now: Instant) -> bool {
        self.client.is_none() && self.backoff.failures() == 0 && now < self.asked + 2 * self.took
    }

    /// Returns true if the witness works, and will soon have rested.
    fn delays_candidate(&self, interval: Duration, now: Instant) -> bool {
        self.backoff.failures() == 0 && now < self.rests_until.min(self.asked + interval * AWAITED_INTERVALS)
    }

    /// Returns true for a member or a follower of the log, which rations nothing.
    fn is_inside(&self, origin: &Origin) -> bool {
        self.keys.iter().any(|key| is_inside(key.name(), origin))
    }

    fn is_due(&self, candidate: &Candidate) -> bool {
        let lines = candidate.note.signatures();
        let has_signed =
            |key: &NoteKey| lines.iter().any(|line| line.id() == key.id() && line.name() == key.name());
        self.settled.as_ref() != Some(&candidate.certified)
            && self.rests_until <= Instant::now()
            && !self.keys.iter().all(has_signed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_witness_is_waited_for_and_a_silent_one_is_not() {
        for (took, is_expected) in [(0, false), (50, false), (3_000, true)] {
            let peer = Peer { client: None, took: Duration::from_millis(took), ..Peer::new() };
            assert_eq!(peer.is_expected(peer.asked + PAUSE), is_expected, "{took}");
        }
    }

    #[test]
    fn a_resting_witness_delays_the_next_candidate_for_two_intervals_at_most() {
        let interval = Duration::from_mins(5);
        let mut peer = Peer::new();
        peer.rests_until = peer.asked + 7 * interval;
        let delays =
            |peer: &Peer, intervals: u32| peer.delays_candidate(interval, peer.asked + intervals * interval);
        assert!(delays(&peer, 1) && !delays(&peer, 2));

        let _ = peer.backoff.failed(0.0);
        assert!(!delays(&peer, 1));
    }

    #[test]
    fn an_earned_rest_raises_no_alarm_and_hides_no_failure() {
        let (now, certified) = (Instant::now(), Arc::<str>::from("a note"));
        let resting = || Peer { rests_until: now + PAUSE, ..Peer::new() };
        let is_excused = |peers: Vec<Peer>, at| {
            let named = peers.into_iter().enumerate().map(|(number, peer)| (number.to_string(), peer));
            lacks_only_rest(&named.collect(), &certified, at)
        };
        assert!(is_excused(vec![resting()], now) && !is_excused(vec![resting()], now + PAUSE));
        assert!(!is_excused(vec![Peer { settled: Some(certified.clone()), ..resting() }], now));

        let mut failing = resting();
        let _ = failing.backoff.failed(0.0);
        assert!(!is_excused(vec![resting(), failing], now));
    }
}

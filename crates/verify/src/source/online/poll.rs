//! The poll that ranks the nodes of a log for a view.
//!
//! All of the user's nodes are asked for their checkpoints, and only the first also gets the question. The largest one
//! that the anchor accepts is the target. Dates don't choose it, since an old checkpoint can be cosigned again.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use jurat_api::evidence::EvidenceQuery;
use jurat_client::{Client, ClientError, Lapse, Line, Role};
use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, Note};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout_at},
};

use super::offer::{Head, Offer, is_foreign};
use crate::{
    Anchor, Failure, Location,
    source::view::{Candidate, Ranking},
};

/// Time that the other nodes get once one has answered.
pub const GRACE: Duration = Duration::from_millis(1400);
/// Time that a preferred node gets to reach the target. The members of a busy council are always a little apart.
const MOMENT: Duration = Duration::from_millis(400);
/// Time that the nodes get if none shows as much as the client remembers. A follower asks its sources every two seconds.
const CATCHING_UP: Duration = Duration::from_secs(5);
/// Pause between the requests in that time.
const CATCHING_UP_PAUSE: Duration = Duration::from_millis(250);
/// Pause before a node that is behind is asked again.
const PAUSE: Duration = Duration::from_millis(50);
/// Time without an answer after which the spares are asked too, or a chosen node gives way to an equal one.
const PATIENCE: Duration = Duration::from_secs(2);
/// Number of round trips that a chosen node gets on top of that, for the sake of slow lines.
const ROUND_TRIPS: u32 = 4;
/// Time for which a silent node is not awaited again, so that the steps of one command wait for it only once.
const SILENCE: Duration = Duration::from_secs(10);

/// The state of a node, in the order in which nodes are asked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NodeRank {
    Current,
    Behind(Reverse<Head>),
    Unasked,
    Silent,
    Refused,
    Down,
}

struct Poll<'a> {
    location: &'a Location,
    client: &'a Client,
    anchor: Option<&'a Anchor>,
    /// The user's first node, with the questions that it gets.
    opening: Option<(usize, EvidenceQuery)>,
    /// See [`Ranking::is_first_a_node`].
    is_first_a_node: Option<bool>,
    requests: JoinSet<(usize, Result<Offer, ClientError>)>,
    /// The nodes that were asked, each with its answer once that has come.
    offers: BTreeMap<usize, Option<Result<Offer, ClientError>>>,
    heads: BTreeMap<usize, Head>,
    histories: Vec<CouncilHistory>,
    /// The least that a node must show once the council has changed. It certifies that checkpoint just after the change.
    last_change: Option<Head>,
    /// The least that a node must show, by the anchor's memory.
    remembered: u64,
    /// Time that the first good answer took.
    latency: Duration,
}

/// Puts a client's nodes in the order in which to ask them. Without an anchor, the first history serves as one.
///
/// Fails only if no node can be reached.
pub(super) async fn rank(
    location: &Location,
    client: &Client,
    anchor: Option<&Anchor>,
    opening: Option<EvidenceQuery>,
) -> Result<Ranking, Failure> {
    let servers = client.servers();
    let own = servers.with_role(Role::Own);
    let mut spares = servers.with_role(Role::Spare);
    if location.compares_all {
        spares.extend(servers.with_role(Role::StandIn));
    }
    let mut poll = Poll {
        location,
        client,
        anchor,
        is_first_a_node: (own.len() + spares.len() > 1).then_some(false),
        opening: own.first().copied().zip(opening),
        requests: JoinSet::new(),
        offers: BTreeMap::new(),
        heads: BTreeMap::new(),
        histories: Vec::new(),
        last_change: None,
        remembered: 0,
        latency: Duration::ZERO,
    };
    if own.len() + spares.len() < 2 {
        return poll.of_only_node().await;
    }

    let patience = if own.len() == servers.count() {
        None
    } else if own.iter().all(|node| poll.was_silent(*node)) {
        Some(PAUSE)
    } else {
        Some(Line::to(servers.preferred()).extend(PATIENCE, 0))
    };
    poll.ask(&own, patience).await;
    if !spares.is_empty() && poll.needs_spares() {
        poll.ask(&spares, None).await;
    }

    poll.await_remembered().await;
    let target = poll.best();
    poll.await_preferred(target.max(poll.last_change)).await;
    poll.finish(target)
}

impl Poll<'_> {
    /// Has nothing to compare, but saves a round trip if the caller needs both the history and the checkpoint.
    async fn of_only_node(mut self) -> Result<Ranking, Failure> {
        if self.anchor.and_then(Anchor::history).is_some() {
            let offer = Offer::fetch(self.client, self.anchor, self.opening_at(0), false).await?;
            self.note(0, Ok(offer));
            self.judge();
            self.await_remembered().await;
            self.await_preferred(self.last_change).await;
        }
        let only = self.candidate(0, 0, self.client, self.best());
        Ok(self.ranking_of(only))
    }

    fn ranking_of(&self, only: Candidate) -> Ranking {
        // A node whose checkpoint was refused may have another log, and gets no further question.
        if self.best().is_none() && !self.offers.is_empty() {
            only.cache.forgo_evidence();
        }
        Ranking {
            histories: self.offered_histories(),
            is_empty: self.is_empty(),
            is_first_a_node: self.is_first_a_node,
            ..Ranking::of(only)
        }
    }

    fn opening_at(&self, node: usize) -> Option<&EvidenceQuery> {
        self.opening.as_ref().filter(|(first, _)| *first == node).map(|(_, opening)| opening)
    }

    fn offered_histories(&self) -> Vec<CouncilHistory> {
        if self.histories.is_empty() {
            Vec::from_iter(self.offers.values().flatten().flatten().find_map(|offer| offer.history.clone()))
        } else {
            self.histories.clone()
        }
    }

    /// Returns a node for the view, with the responses that it need not give again.
    fn candidate(&self, node: usize, place: usize, client: &Client, target: Option<Head>) -> Candidate {
        let mut candidate = self.location.candidate(place, client);
        candidate.has_responded = self.heads.contains_key(&node);
        let Some(Some(Ok(offer))) = self.offers.get(&node) else { return candidate };
        if let Some(history) = &offer.history {
            candidate.history.get_or_init(|| Ok(history.clone()));
        }
        // A later node may be opened after a long time, when its checkpoint is stale.
        if let Some(note) = &offer.note
            && place == 0
            && target.is_some_and(|head| head.size > 0)
        {
            candidate.note.get_or_init(|| note.clone());
            candidate.cache.add_evidence(offer.evidence.as_deref().unwrap_or_default());
        }
        if offer.has_evidence() == Some(false) {
            candidate.cache.forgo_evidence();
        }
        candidate
    }

    fn best(&self) -> Option<Head> {
        self.heads.values().copied().max()
    }

    fn is_empty(&self) -> bool {
        let has_entries =
            |note: &Note| !Checkpoint::parse(note.text()).is_ok_and(|it| it.size().value() == 0);
        let mut answers = self.offers.values().flatten().flatten().peekable();
        answers.peek().is_some() && answers.all(|offer| !offer.note.as_ref().is_some_and(has_entries))
    }

    /// A node that may serve another log has not failed. The anchor may be the mistake, and its members must get nothing.
    fn needs_spares(&self) -> bool {
        if let Some(head) = self.best() {
            // A member that was cut off a minute ago still looks fresh.
            return !head.is_fresh || head.size < self.remembered || self.location.compares_all;
        }
        let ours = self.anchor.and_then(Anchor::history).map(CouncilHistory::genesis);
        let is_ours = |offer: &Offer| offer.history.as_ref().is_some_and(|it| Some(it.genesis()) == ours);
        self.offers.values().flatten().flatten().all(|offer| offer.note.is_none() || is_ours(offer))
    }

    fn was_silent(&self, node: usize) -> bool {
        matches!(self.client.servers().lapse(node), Some(Lapse::Silent(since)) if since.elapsed() < SILENCE)
    }

    fn request(&mut self, node: usize, delay: Duration) {
        let client = self.client.among(self.client.servers().only(node));
        let (anchor, opening) = (self.anchor.cloned(), self.opening_at(node).cloned());
        self.offers.entry(node).or_default();
        self.requests.spawn(async move {
            sleep(delay).await;
            (node, Offer::fetch(&client, anchor.as_ref(), opening.as_ref(), true).await)
        });
    }

    /// Asks some nodes at once. `patience` limits the wait for the first good answer, which a slow line may delay.
    async fn ask(&mut self, nodes: &[usize], patience: Option<Duration>) {
        for node in nodes {
            self.request(*node, Duration::ZERO);
        }
        let start = Instant::now();
        let deadline = patience.map(|patience| start + patience);
        while self.heads.is_empty() {
            if self.receive(deadline).await.is_none() {
                return;
            }
        }

        let answered = Instant::now();
        // After a stale answer, the spares need the time of the line too.
        let grace = GRACE + self.latency;
        self.latency = self.latency.max(answered - start);
        loop {
            let is_awaited =
                self.offers.iter().any(|(node, offer)| offer.is_none() && !self.was_silent(*node));
            if self.receive(Some(answered + if is_awaited { grace } else { PAUSE })).await.is_none() {
                break;
            }
        }
        for (node, offer) in &self.offers {
            if offer.is_none() && !self.was_silent(*node) {
                self.client.servers().leave_out(*node);
            }
        }
    }

    /// Asks the nodes that lag again, until one shows as much as the client remembers.
    async fn await_remembered(&mut self) {
        let deadline = Instant::now() + CATCHING_UP + self.latency;
        let mut asked = BTreeSet::new();
        while self.best().is_some_and(|head| head.size < self.remembered) {
            let lagging: Vec<_> = self.heads.keys().copied().filter(|node| asked.insert(*node)).collect();
            for node in lagging {
                self.request(node, CATCHING_UP_PAUSE);
            }
            let Some(node) = self.receive(Some(deadline)).await else { return };
            asked.remove(&node);
        }
    }

    /// Gives the user's first working node a moment to reach the target, unless it has missed the last one too.
    async fn await_preferred(&mut self, target: Option<Head>) {
        let servers = self.client.servers();
        let Some(node) = self.heads.keys().copied().find(|node| servers.lapse(*node) != Some(Lapse::Behind))
        else {
            return;
        };
        let deadline = Instant::now() + MOMENT;
        while matches!(self.rank(node, target), NodeRank::Behind(_)) {
            self.request(node, PAUSE);
            if self.receive(Some(deadline)).await.is_none() {
                return;
            }
        }
    }

    /// Notes the next answer, and returns its node. Returns `None` if none is left, or none comes in time.
    async fn receive(&mut self, deadline: Option<Instant>) -> Option<usize> {
        let next = self.requests.join_next();
        let ended = match deadline {
            Some(deadline) => timeout_at(deadline, next).await.ok()?,
            None => next.await,
        };
        let (node, offer) = ended?.ok()?;
        self.note(node, offer);
        self.judge();
        Some(node)
    }

    fn note(&mut self, node: usize, offer: Result<Offer, ClientError>) {
        if let Some(has_evidence) = offer.as_ref().ok().and_then(Offer::has_evidence) {
            self.is_first_a_node = Some(has_evidence);
            self.opening.take_if(|_| !has_evidence);
        }
        self.offers.insert(node, Some(offer));
    }

    /// Judges all offers again, since one node's history can show that another's signers have left the council.
    fn judge(&mut self) {
        let offers =
            self.offers.iter().filter_map(|(node, offer)| Some((*node, offer.as_ref()?.as_ref().ok()?)));
        let histories = offers.clone().filter_map(|(_, offer)| offer.history.as_ref());
        let mut anchor = self.anchor.cloned().or_else(|| Some(histories.clone().next()?.clone().into()));

        if let Some(anchor) = &mut anchor {
            self.histories = histories.filter(|history| !is_foreign(history, anchor)).cloned().collect();
            for history in &self.histories {
                // The caller reports a conflict when it learns these histories.
                let _ = anchor.extend(history.clone());
            }
        }
        self.remembered = anchor.as_ref().map_or(0, Anchor::remembered_size);
        let last_change = anchor.as_ref().and_then(Anchor::size_at_last_change);
        self.last_change = last_change.map(|size| Head { size: size.value(), is_fresh: false });
        self.heads = offers.filter_map(|(node, offer)| Some((node, offer.head(anchor.as_ref())?))).collect();
    }

    fn rank(&self, node: usize, target: Option<Head>) -> NodeRank {
        match (self.heads.get(&node), self.offers.get(&node)) {
            (Some(head), _) if Some(*head) >= target => NodeRank::Current,
            (Some(head), _) => NodeRank::Behind(Reverse(*head)),
            (None, None) => NodeRank::Unasked,
            (None, Some(None)) => NodeRank::Silent,
            (None, Some(Some(Ok(_)))) => NodeRank::Refused,
            (None, Some(Some(Err(_)))) => NodeRank::Down,
        }
    }

    fn finish(self, target: Option<Head>) -> Result<Ranking, Failure> {
        let servers = self.client.servers();
        let rank = |node: usize| self.rank(node, target);
        let mut order: Vec<usize> = (0..servers.count()).collect();
        let Some(Head { size, .. }) = target else {
            if order.iter().all(|node| rank(*node) == NodeRank::Down)
                && let Some(Some(Err(error))) = self.offers.get(&0)
            {
                return Err(Failure::unreachable(format!(
                    "{error} (all {} known nodes were tried)",
                    order.len()
                )));
            }
            // The caller's own checks say best what is wrong with these nodes.
            let client = self.client.among(servers.select(0, &order[1..]));
            return Ok(self.ranking_of(self.location.candidate(0, &client)));
        };

        for node in &order {
            match rank(*node) {
                NodeRank::Current => servers.set_lapse(*node, None),
                NodeRank::Behind(_) => servers.set_lapse(*node, Some(Lapse::Behind)),
                NodeRank::Refused | NodeRank::Down => servers.set_lapse(*node, Some(Lapse::Failed)),
                NodeRank::Unasked | NodeRank::Silent => {}
            }
        }

        // A node that has shown no checkpoint may know of a withdrawal that the others lack.
        let is_compared = |node: usize| rank(node) < NodeRank::Unasked;
        order.retain(|node| {
            if self.location.compares_all { is_compared(*node) } else { rank(*node) != NodeRank::Refused }
        });
        order.sort_by_key(|node| rank(*node));
        // Each client still turns to the later nodes if its own freezes or goes down.
        let node_at = |place: usize| {
            let equals = order[place..].iter().filter(|node| rank(**node) == NodeRank::Current).count();
            let later = servers.select(order[place], &order[place + 1..]);
            let client = self.client.among(later.with_equals(equals, PATIENCE + ROUND_TRIPS * self.latency));
            self.candidate(order[place], place, &client, target)
        };
        let stand_ins = servers.with_role(Role::StandIn);
        let is_worth_asking = |node: usize| rank(node) < NodeRank::Silent && !stand_ins.contains(&node);
        let others = (1..order.len()).filter(|place| is_worth_asking(order[*place])).map(node_at).collect();
        Ok(Ranking {
            first: node_at(0),
            others,
            size,
            histories: self.histories.clone(),
            is_empty: self.is_empty(),
            is_first_a_node: self.is_first_a_node,
        })
    }
}

//! The loop that delivers one request. It retries with backoff, and hedges: an overdue attempt stays open while the next
//! server is asked, since a busy council or a slow link looks like a server that holds its response back.

use std::{
    collections::BTreeSet,
    future::{pending, poll_fn},
    pin::Pin,
    task::Poll,
    time::Duration,
};

use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until},
};

use super::{Kind, Next, Role, Servers};
use crate::outgoing::{
    progress::Progress,
    reticulum::Line,
    silence::{Lapse, Probe, until_silent},
};

/// Number of attempts at a chosen server that limits the rate of requests, before another one learns the request.
const THROTTLED_ATTEMPTS: u32 = 4;
/// Bytes per second at which a submission is not overdue yet. A second copy would only compete for a slow link.
const SLOW_UPLOAD: usize = 16 << 10;
/// Time for which a response may stall before a server is asked that is not known to have the same checkpoint.
const LONGEST_STALL: Duration = Duration::from_secs(5);
/// Multiple of the usual time that a server gets to accept what another has refused, in case the council is busy.
const TURNS_AFTER_REFUSAL: u32 = 5;

/// A planned attempt. The earliest sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    due: Instant,
    /// True if the server has given way to the others. It then gets the whole time limit.
    was_silent: bool,
    /// Position of the server in the order of this request.
    rank: usize,
    /// Index of the server's URL.
    server: usize,
    /// Number of attempts at this server, including this one.
    attempts: u32,
}

/// An attempt that is under way.
#[derive(Clone)]
struct Attempt {
    turn: Turn,
    began: Instant,
    progress: Progress,
}

/// The attempts that are left for one request.
struct Schedule<'a> {
    servers: &'a Servers,
    kind: Kind,
    waiting: BTreeSet<Turn>,
    start: Instant,
    /// Time after the start within which a retry must begin.
    patience: Duration,
    /// Earliest time of any further attempt.
    paused_until: Instant,
    has_response: bool,
    /// Holds back new requests while a rate limit refuses this one.
    throttled: Option<watch::Receiver<()>>,
}

impl Servers {
    pub(super) async fn take_turns<T, F>(
        &self,
        kind: Kind,
        patience: Duration,
        probe: Option<&impl Probe>,
        mut send: impl FnMut(String, Progress) -> F,
    ) -> T
    where
        F: Future<Output = (T, Next)>,
    {
        self.throttled.closed().await;
        let mut schedule = Schedule::new(self, kind, patience);
        let mut open: Vec<(Attempt, _)> = Vec::new();
        let mut refusal = None;
        let mut failure = None;

        while !(open.is_empty() && schedule.waiting.is_empty()) {
            let newest = open.last().map(|(attempt, _)| attempt.clone());
            let (place, outcome) = tokio::select! {
                biased;
                ended = first_to_end(&mut open) => ended,
                turn = schedule.next_turn(newest) => {
                    schedule.waiting.remove(&turn);
                    let attempt = Attempt { turn, began: Instant::now(), progress: Progress::default() };
                    let request = send(self.urls[turn.server].clone(), attempt.progress.clone());
                    let limit = refusal.is_some().then(|| TURNS_AFTER_REFUSAL * schedule.usual_time(turn));
                    open.push((attempt, Box::pin(self.unless_silent(turn, probe, limit, request))));
                    continue;
                }
            };
            let turn = open.remove(place).0.turn;
            let Some((result, next)) = outcome else {
                schedule.after_silence(turn);
                continue;
            };

            // An overdue submission, or a response that has begun, may still succeed where a later attempt has failed.
            let is_negative_read =
                kind == Kind::Read && matches!(next, Next::Elsewhere | Next::Missing | Next::Refused);
            let overtakes = next == Next::Done
                || (is_negative_read
                    && open[..place].iter().all(|(overdue, _)| !overdue.progress.has_begun()));
            if overtakes {
                for (overdue, _) in open.drain(..place) {
                    self.set_lapse(overdue.turn.server, Some(Lapse::Failed));
                }
            }
            match next {
                Next::Done | Next::Refused if overtakes => {
                    self.prefer(turn.server);
                    return result;
                }
                Next::Refused => refusal = refusal.or(Some(result)),
                Next::Down => failure = failure.or(Some(result)),
                _ => failure = Some(result),
            }
            schedule.after_failure(turn, next);
        }
        // A turn leaves either a result or a later turn, and turns are dropped only after a result.
        refusal.or(failure).unwrap_or_else(|| unreachable!("there is at least one server"))
    }

    /// Awaits a request. Returns `None`, and drops the request, after `limit` or if the probe finds its server silent.
    async fn unless_silent<T>(
        &self,
        turn: Turn,
        probe: Option<&impl Probe>,
        limit: Option<Duration>,
        request: impl Future<Output = T>,
    ) -> Option<T> {
        let silence = async {
            let mut others = self.urls.clone();
            let url = others.remove(turn.server);
            match probe {
                Some(probe) if !turn.was_silent && !others.is_empty() => {
                    until_silent(probe, &url, &others).await;
                }
                _ => pending().await,
            }
        };
        tokio::select! {
            biased;
            result = request => Some(result),
            () = silence => None,
            () = sleep(limit.unwrap_or_default()), if limit.is_some() => None,
        }
    }
}

/// Returns the position and the result of the first request that ends.
async fn first_to_end<F: Future>(open: &mut [(Attempt, Pin<Box<F>>)]) -> (usize, F::Output) {
    poll_fn(|context| {
        for (place, (_, request)) in open.iter_mut().enumerate() {
            if let Poll::Ready(result) = request.as_mut().poll(context) {
                return Poll::Ready((place, result));
            }
        }
        Poll::Pending
    })
    .await
}

impl<'a> Schedule<'a> {
    fn new(servers: &'a Servers, kind: Kind, patience: Duration) -> Self {
        let start = Instant::now();
        let first_turn = |(rank, server)| Turn { due: start, was_silent: false, rank, server, attempts: 1 };
        let waiting = servers.in_order().into_iter().enumerate().map(first_turn).collect();
        Self {
            servers,
            kind,
            waiting,
            start,
            patience,
            paused_until: start,
            has_response: false,
            throttled: None,
        }
    }

    /// Returns the time within which a server should respond, if an equal one is left.
    fn usual_time(&self, turn: Turn) -> Duration {
        let bytes = if let Kind::Submission(bytes) = self.kind { bytes } else { 0 };
        let upload = Duration::from_secs((bytes / SLOW_UPLOAD) as u64);
        Line::to(&self.servers.urls[turn.server]).extend(self.servers.equals.1 + upload, bytes)
    }

    /// Returns the next turn when it is due, and the `newest` open attempt is overdue. That may be never.
    async fn next_turn(&self, newest: Option<Attempt>) -> Turn {
        let Some(mut next) = self.waiting.first() else { return pending().await };
        if let Some(Attempt { turn, began, progress }) = newest {
            if self.kind == Kind::Exclusive {
                return pending().await;
            }
            let usual = self.usual_time(turn);
            let equals = self.servers.equals_after(turn.server);
            if let Some(equal) = self.waiting.iter().find(|other| equals.contains(&other.server)) {
                next = equal;
                progress.until_overdue(Some(began + usual), usual).await;
            } else {
                progress.until_overdue(None, usual.max(LONGEST_STALL)).await;
            }
        }
        // Even a sleep of no length would wait for the timer's next tick.
        let due = next.due.max(self.paused_until);
        if due > Instant::now() {
            sleep_until(due).await;
        }
        *next
    }

    /// Keeps a silent server as the last resort.
    fn after_silence(&mut self, turn: Turn) {
        self.servers.set_lapse(turn.server, Some(Lapse::Silent(Instant::now())));
        if !self.has_response {
            self.waiting.insert(Turn { due: Instant::now(), was_silent: true, ..turn });
        }
    }

    /// Drops the turns that a failure has made pointless, and plans a retry if one may help.
    fn after_failure(&mut self, turn: Turn, next: Next) {
        let servers = self.servers;
        if next == Next::Down && servers.is_chosen {
            servers.set_lapse(turn.server, Some(Lapse::Failed));
        }
        self.has_response |= !matches!(next, Next::Down | Next::Again);
        self.waiting.retain(|other| {
            let is_within = |role: Role| servers.roles[other.server] <= role.max(servers.roles[turn.server]);
            match next {
                _ if other.was_silent && self.has_response => false,
                Next::Missing => is_within(Role::Own),
                Next::Elsewhere => is_within(Role::Spare),
                Next::Refused => {
                    self.kind != Kind::Read && servers.equals_after(turn.server).contains(&other.server)
                }
                _ => true,
            }
        });

        let Some(rest) = next.rest(turn.attempts) else { return };
        let due = Instant::now() + rest;
        let retry = Turn { was_silent: false, attempts: turn.attempts + 1, ..turn };
        // A reverse proxy that limits the rate names no time, unlike an overloaded node.
        let is_throttled = next == Next::Busy(Duration::ZERO);
        if is_throttled {
            self.throttled.get_or_insert_with(|| servers.throttled.subscribe());
        }
        if is_throttled && servers.is_chosen && turn.attempts < THROTTLED_ATTEMPTS {
            self.paused_until = due;
            self.waiting.insert(retry);
        } else if due - self.start < self.patience {
            self.waiting.insert(Turn { due, ..retry });
        }
    }
}

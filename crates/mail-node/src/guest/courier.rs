//! The task that visits one member. It goes at once if there is something to hand over, and otherwise at intervals.

use std::{sync::Arc, time::Duration};

use data_encoding::HEXLOWER;
use http_body_util::Full;
use hyper::{Request, StatusCode, body::Bytes, header};
use jurat_api::HostJson;
use jurat_client::{Answer, Line, http_url};
use jurat_council::MAX_HISTORY_BYTES;
use jurat_crypto::VerifyingKey;
use jurat_gossip::Backoff;
use jurat_http::headers::OCTETS;
use jurat_mail::{GuestRequest, Session, Ticket};
use serde::de::DeserializeOwned;
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep, timeout_at},
};

use super::{Guest, contacts::VisitError, files::FileProgress};
use crate::{
    bulletins::{Bulletins, fresh_entropy, seconds},
    guest::UNVOUCHED,
    http::guests::MAX_VISIT_BYTES,
};

const PATH: &str = "/api/v1/guests";
/// Time limit for a request and its answer.
const PATIENCE: Duration = Duration::from_mins(1);
/// Size of the replies that the time limit on a radio line allows for, in bytes.
const RADIO_REPLY_BYTES: usize = 16 << 10;
/// Pause between two visits, which keeps a guest within a member's limit.
const PAUSE: Duration = Duration::from_millis(100);
/// First and longest pause after failures, in milliseconds.
const RESTS: (u64, u64) = (500, 15_000);
/// Interval at which a guest without the log asks for changes of the council.
const COUNCIL_INTERVAL: Duration = Duration::from_hours(1);
/// Maximum length of a member's reason, in characters.
const REASON_CHARS: usize = 300;

pub(super) struct Courier {
    pub(super) guest: Arc<Guest>,
    pub(super) bulletins: Arc<Bulletins>,
    pub(super) url: String,
    pub(super) transfers: FileProgress,
    /// The progress with the member that last answered at the URL. It outlasts a broken line.
    session: Option<(VerifyingKey, Session)>,
    backoff: Backoff,
    council_due: Instant,
}

impl Courier {
    pub(super) fn new(guest: &Arc<Guest>, bulletins: &Arc<Bulletins>, url: &str) -> Self {
        Self {
            guest: guest.clone(),
            bulletins: bulletins.clone(),
            url: url.into(),
            transfers: FileProgress::default(),
            session: None,
            backoff: Backoff::new(RESTS.0, RESTS.1),
            council_due: Instant::now(),
        }
    }

    pub(super) async fn run(mut self) {
        loop {
            let ended = self.keep_visiting().await;
            self.guest.following.contacts().note(&self.url, ended);
            sleep(Duration::from_millis(self.backoff.failed(rand::random()))).await;
        }
    }

    /// Visits the member until a request fails.
    async fn keep_visiting(&mut self) -> Result<(), VisitError> {
        let mut stored = self.bulletins.stored();
        let host: HostJson =
            serde_json::from_slice(&self.ask(PATH, None, MAX_VISIT_BYTES).await?).map_err(failed)?;
        let mut poll_at = Instant::now();
        loop {
            self.learn_of_council().await?;
            let member =
                self.seated(&host).ok_or_else(|| failed("the node there is not a member of the council"))?;
            self.check_not_stolen(member).await?;
            let polls = Instant::now() >= poll_at;
            if polls {
                poll_at = Instant::now() + self.guest.interval;
            }

            // Words go before each part of a file.
            stored.mark_unchanged();
            if self.visit(member, polls).await? {
                sleep(PAUSE).await;
            } else if self.move_files(&member).await? {
                self.backoff.succeeded();
            } else {
                self.note_silent().await;
                let _ = timeout_at(poll_at, stored.changed()).await;
            }
        }
    }

    fn seated(&self, host: &HostJson) -> Option<VerifyingKey> {
        let history = self.guest.history.borrow();
        let mut members = history.members_of(history.epoch()).map(|seat| *seat.member.link.key());
        members.find(|key| HEXLOWER.encode(key.as_bytes()) == host.address)
    }

    /// Refuses a member whose key is reported stolen. Its thief could open each visit, and drop what was handed over.
    async fn check_not_stolen(&self, member: VerifyingKey) -> Result<(), VisitError> {
        let is_stolen =
            self.bulletins.call(move |exchange, _| exchange.stolen_keys().contains(member.as_bytes()));
        if is_stolen.await.ok_or_else(stopping)? {
            return Err(failed(
                "its key is reported stolen; name another member, or its successor, with 'jurat peer add'",
            ));
        }
        Ok(())
    }

    async fn learn_of_council(&mut self) -> Result<(), VisitError> {
        if self.guest.has_log || Instant::now() < self.council_due {
            return Ok(());
        }
        let json = self.ask("/api/v1/council", None, MAX_HISTORY_BYTES).await?;
        let following = self.guest.following.clone();
        spawn_blocking(move || following.adopt_history(&json)).await.map_err(failed)?.map_err(failed)?;
        self.council_due = Instant::now() + COUNCIL_INTERVAL;
        Ok(())
    }

    /// Makes a visit. Returns false if there was no reason for one.
    async fn visit(&mut self, member: VerifyingKey, polls: bool) -> Result<bool, VisitError> {
        let known = self.session.take().filter(|(known, _)| *known == member);
        let mut session = known.map_or_else(|| Session::new(member), |(_, session)| session);
        let begun = self
            .bulletins
            .call(move |exchange, now| (exchange.begin_visit(&mut session, polls, now), session));
        let (visit, mut session) = begun.await.ok_or_else(stopping)?;

        let reply = match visit {
            Some(visit) => self.send(&member, &GuestRequest::Mail(visit)).await.map(Some),
            None => Ok(None),
        };
        let Ok(Some(reply)) = reply else {
            self.session = Some((member, session));
            return reply.map(|_| false);
        };

        let ended = self.bulletins.call(move |exchange, now| {
            exchange.end_visit(&mut session, reply, now);
            (member, session)
        });
        self.session = ended.await;
        self.backoff.succeeded();
        self.guest.following.contacts().note(&self.url, Ok(()));
        // The log comes over the same line, and must not wait for a back-off of its own.
        if polls {
            self.guest.following.has_reached(&self.url);
        }
        Ok(true)
    }

    async fn note_silent(&self) {
        let silent =
            self.bulletins.call(|exchange, now| exchange.silent_members(now)).await.unwrap_or_default();
        let history = self.guest.history.borrow();
        let seats = silent.iter().filter_map(|key| history.seat_with_link(key));
        self.guest.following.contacts().note_silent(seats.map(|seat| seat.member.name.to_string()).collect());
    }

    /// Sends a sealed request, and opens the reply.
    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        member: &VerifyingKey,
        errand: &GuestRequest,
    ) -> Result<T, VisitError> {
        let now = seconds(self.guest.clock.now());
        let sealed = Ticket::seal(
            errand,
            (&self.guest.key, member),
            self.bulletins.rules.network,
            now,
            &mut fresh_entropy(),
        );
        let (ticket, request) = sealed.ok_or_else(|| failed("nothing can be sealed to the member's key"))?;
        let reply = self.ask(PATH, Some(request), MAX_VISIT_BYTES).await?;
        ticket.open_reply(&reply).ok_or_else(|| failed("the reply is not the member's"))
    }

    async fn ask(&self, path: &str, body: Option<Vec<u8>>, limit: usize) -> Result<Bytes, VisitError> {
        let url = format!("{}{path}", http_url(&self.url));
        let patience = Line::to(&url).extend(PATIENCE, RADIO_REPLY_BYTES + body.as_ref().map_or(0, Vec::len));
        let request = match body {
            Some(body) => Request::post(url).header(header::CONTENT_TYPE, OCTETS).body(Full::from(body)),
            None => Request::get(url).body(Full::default()),
        };

        let (status, body) =
            self.guest.outgoing.exchange(request.map_err(failed)?, patience, limit).await.map_err(failed)?;
        if status.is_success() {
            return Ok(body);
        }
        let reason = Answer::new(status, body).refusal().to_string();
        let reason: String =
            reason.chars().filter(|letter| !letter.is_control()).take(REASON_CHARS).collect();
        Err(match status {
            StatusCode::FORBIDDEN if reason.contains(UNVOUCHED) => VisitError::Unvouched(reason),
            StatusCode::FORBIDDEN => VisitError::Refused(reason),
            StatusCode::NOT_FOUND => failed("it takes no guests: it is not a member"),
            _ => VisitError::Failed(reason),
        })
    }
}

pub(super) fn failed(error: impl std::fmt::Display) -> VisitError {
    VisitError::Failed(error.to_string())
}

fn stopping() -> VisitError {
    failed("this node stops")
}

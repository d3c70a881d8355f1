//! The detection of a frozen server, which accepts connections and never answers.
//!
//! The time that a request takes proves nothing: its line may be slow, or the council may be busy with it. So a second,
//! trivial request tests the server. It counts as silent only if it leaves that unanswered while another server answers.

use std::{
    collections::BTreeMap,
    future::pending,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use http_body_util::Full;
use hyper::Request;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{Outgoing, failover::Next, password::without_passwords, reticulum::Line};

/// Time before a server is tested, and again before the others are.
const QUIET: Duration = Duration::from_secs(1);

/// A test whether a server answers at all.
pub(crate) trait Probe: Clone + Send + Sync + 'static {
    /// Returns true if the server at a URL answers. This has no time limit.
    fn answers(self, server: String) -> impl Future<Output = bool> + Send + 'static;
}

impl Probe for Outgoing {
    async fn answers(self, server: String) -> bool {
        // Every node and every copy of a log has this path, and no reverse proxy keeps it to itself.
        let Ok(request) = Request::get(format!("{server}/checkpoint")).body(Full::default()) else {
            return false;
        };
        // A refusal is a sign of life, unless it comes from a gateway that can't reach its server.
        self.send(request).await.is_ok_and(|answer| Next::after(&answer) != Next::Again)
    }
}

/// Returns when `server` is found silent, which may be never.
pub(super) async fn until_silent(probe: &impl Probe, server: &str, others: &[String]) {
    let quiet = Line::to(server).extend(QUIET, 0);
    loop {
        sleep(quiet).await;
        let has_answered = async {
            if !probe.clone().answers(server.into()).await {
                pending::<()>().await;
            }
        };
        let is_outpaced = async {
            sleep(quiet).await;
            let asked = Instant::now();
            until_one_answers(probe, others).await;
            // If the others were slow too, the line is the likely cause, and this server gets more time.
            sleep(2 * asked.elapsed()).await;
        };
        tokio::select! {
            biased;
            () = has_answered => {}
            () = is_outpaced => return,
        }
    }
}

async fn until_one_answers(probe: &impl Probe, servers: &[String]) {
    let mut probes: JoinSet<bool> =
        servers.iter().map(|server| probe.clone().answers(server.clone())).collect();
    while let Some(answers) = probes.join_next().await {
        if matches!(answers, Ok(true)) {
            return;
        }
    }
    pending::<()>().await;
}

/// The reason why a server is asked last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lapse {
    /// It lacks a checkpoint that another server has.
    Behind,
    /// It has failed, or serves another log.
    Failed,
    /// It was found silent at this time.
    Silent(Instant),
}

/// The lapses of the servers that have not answered since. Clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct Lapses(Arc<Mutex<BTreeMap<String, Lapse>>>);

impl Lapses {
    pub(super) fn of(&self, server: &str) -> Option<Lapse> {
        self.servers().get(&without_passwords(server)).copied()
    }

    pub(super) fn set(&self, server: &str, lapse: Option<Lapse>) {
        match lapse {
            Some(lapse) => self.servers().insert(without_passwords(server), lapse),
            None => self.servers().remove(&without_passwords(server)),
        };
    }

    fn servers(&self) -> MutexGuard<'_, BTreeMap<String, Lapse>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

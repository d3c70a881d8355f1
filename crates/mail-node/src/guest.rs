//! A guest: a follower that also has mail and gates. It accepts no connection for them, and visits every member that it
//! knows, so that none of them can withhold anything alone.

mod contacts;
mod courier;
mod files;
mod followed_log;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jurat_client::{is_url, outgoing::Outgoing};
use jurat_config::{Config, DataError, duration, mail_files::GapMark};
use jurat_council::CouncilHistory;
use jurat_crypto::{KeyUse, Seed, SigningKey};
use jurat_engine::{Clock, unix_millis};
use jurat_store::{BulletinStore, DataDir};
use tokio::{
    sync::watch,
    task::{AbortHandle, JoinSet, spawn_blocking},
    time::sleep,
};

use crate::bulletins::{Bulletins, MailStartError, NodeRole, OwnerAccess};
pub use contacts::{ContactAlarm, Contacts};
use courier::Courier;
pub use followed_log::FollowedLog;

/// A member's reason to refuse a guest that is not enrolled yet. In 0.1.6 only these words tell it from a revoked key's
/// refusal, so they never change.
pub(crate) const UNVOUCHED: &str = "no federation vouches for the node's key";
/// Interval at which a guest looks at its sources and its copy of the log.
const LOOK: Duration = Duration::from_secs(1);

/// State shared by a guest's couriers and its thread for mail.
pub struct Guest {
    pub(crate) following: Arc<dyn FollowedLog>,
    pub(crate) history: watch::Receiver<Arc<CouncilHistory>>,
    pub(crate) clock: Clock,
    pub(crate) has_log: bool,
    /// The error of the disk that stops the node.
    pub(crate) failure: watch::Sender<Option<String>>,
    key: SigningKey,
    outgoing: Outgoing,
    /// Time between two visits to a member while nothing happens.
    interval: Duration,
    leases: files::Leases,
}

impl Guest {
    /// Starts mail and gates. The returned future runs them until `stop` changes or the disk fails.
    pub fn start(
        config: &Config,
        (dir, seed): (&DataDir, &Seed),
        following: Arc<dyn FollowedLog>,
        outgoing: Outgoing,
        stop: watch::Receiver<bool>,
    ) -> Result<impl Future<Output = Result<(), String>> + use<>, MailStartError> {
        let no_council =
            "a guest has to know the council: add its log again with 'jurat mirror add --council'";
        let history = following.histories().ok_or_else(|| DataError::Refused(no_council.into()))?;
        let board = (history.borrow().genesis().rules(), config.bulletins.limits(), &config.mail);
        let guest = Arc::new(Self {
            following,
            history,
            clock: Clock::start(),
            has_log: !config.mail.without_log,
            failure: watch::Sender::default(),
            key: seed.signing_key(KeyUse::Link),
            outgoing,
            interval: duration(config.mirror.interval.max(1)),
            leases: files::Leases::default(),
        });

        BulletinStore::check_file(dir.path())?;
        GapMark::of(dir).adopt(config)?;
        let access = OwnerAccess::bind(config)?;
        let owner = (config.name.to_string(), guest.key.clone());
        let (bulletins, thread) = Bulletins::start(dir, board, owner, NodeRole::Guest(guest.clone()))?;
        let owner = tokio::spawn(access.serve(dir.path(), bulletins.clone(), stop.clone())?);
        let address = data_encoding::HEXLOWER.encode(guest.key.verifying_key().as_bytes());
        tracing::info!(address, "this node is a guest");

        Ok(async move {
            let ended = guest.supervise(&bulletins, stop).await;
            bulletins.stop();
            owner.abort();
            let _ = spawn_blocking(move || thread.join()).await;
            ended
        })
    }

    /// Keeps one courier for each source of the log.
    async fn supervise(
        self: Arc<Self>,
        bulletins: &Arc<Bulletins>,
        mut stop: watch::Receiver<bool>,
    ) -> Result<(), String> {
        let mut tasks = JoinSet::new();
        let mut couriers: BTreeMap<String, AbortHandle> = BTreeMap::new();
        let mut round = unix_millis();
        loop {
            let following = self.following.clone();
            if let Ok(Some(sources)) = spawn_blocking(move || following.sources()).await {
                for (url, courier) in couriers.extract_if(.., |url, _| !sources.contains(url)) {
                    courier.abort();
                    self.following.contacts().forget(&url);
                }
                for url in sources.into_iter().filter(|source| is_url(source)) {
                    couriers
                        .entry(url)
                        .or_insert_with_key(|url| tasks.spawn(Courier::new(&self, bulletins, url).run()));
                }
            }
            while tasks.try_join_next().is_some() {}
            self.note_round(&mut round);

            if let Some(failure) = self.failure.borrow().clone() {
                return Err(failure);
            }
            tokio::select! {
                () = sleep(LOOK) => {}
                _ = stop.changed() => return Ok(()),
            }
        }
    }

    /// Notes that the copy of the log is current, if the mirror has finished a round since `last`. The mirror's own clock
    /// stands still while a laptop sleeps, so it can't tell the age of a round.
    fn note_round(&self, last: &mut u64) {
        if let Some(success) = self.following.last_complete_round().filter(|success| success > last) {
            *last = success;
            self.following.contacts().note_current_log();
        }
    }

    /// Returns the age up to which news from the members counts as current.
    pub(crate) fn freshness(&self) -> Duration {
        Duration::from_mins(1) + 2 * self.interval
    }

    /// Returns an alarm while the copy of the log has stopped at a withheld entry. Gates can't skip it, since nothing
    /// proves that it is not a member's removal.
    pub(crate) fn stall(&self) -> Option<String> {
        let alarm = "gates and ordered messages wait for a withheld log entry, and after a week posts may be lost: \
                     ask the log's operator to erase the entry, or to serve it again";
        (self.has_log && self.following.is_stalled()).then(|| alarm.into())
    }

    /// Returns the reason not to create a gate or to post. A copy that is behind may lack a member's removal.
    pub(crate) fn check_log(&self) -> Result<(), String> {
        if !self.has_log {
            return Err("gates need the log: remove mail.without_log from node.toml".into());
        }
        if let Some(alarm) = self.stall() {
            return Err(alarm);
        }
        if !self.following.contacts().was_log_current_within(self.freshness()) {
            return Err(
                "this node's copy of the log is not up to date, and may lack a removal; try again when it is"
                    .into(),
            );
        }
        Ok(())
    }
}

//! A node outside a council that follows its log. It mirrors the log, serves it like a member, cosigns it as
//! a witness after verification, and passes submissions on to the council.
//!
//! It never relies on a source's word: the mirror verifies everything that it stores, the index is built from
//! that copy, and the council's receipts are checked before they are passed on.

mod copy;
mod council_nodes;
mod guest;
mod passing_on;
mod routes;
mod rules;

use std::{
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64},
    },
    time::Instant,
};

use jurat_api::{
    RecoveryStatus,
    status_json::{FollowingStatus, Status},
};
use jurat_backup::{Destination, PublishProgress, Publisher};
use jurat_config::{Config, DataWatch, LastRun, duration, last_stop, tell_conversion};
use jurat_content::PhotoLists;
use jurat_council::Member;
use jurat_crypto::{Digest, NetworkId, Seed};
use jurat_engine::{DiskSpace, Receipts, version};
use jurat_http::{Bodies, HttpStats, Routes, listen, serve_with};
use jurat_log::{Origin, TreeSize};
use jurat_mail_node::{Contacts, Guest};
use jurat_store::{DataDir, DataDirError, LogError, LogStore, MirroredLog, ScratchFs, StdFs, WriteMonitor};
use tokio::{sync::watch, task::JoinSet};
use tracing::info;

pub(crate) use council_nodes::CouncilNodes;
pub(crate) use rules::Rules;

use super::{
    Listening, LogShown, MAX_MIRRORS, Outgoing, RunError,
    http::{self, LogView},
    mirror::Mirrors,
    outside_witnesses::{OutsideWitnesses, Witnessed},
    problems::{self, Alarm, OwnDirectory, Position, problem_of_disk, problems_of_status},
    sockets::{local_address, reach_proxy},
    witness::{NodeWitness, WitnessedLog, follower_witness},
};
use copy::{Copy, keep_copying};

/// State shared by a follower's request handlers.
pub(crate) struct Following {
    name: String,
    origin: Origin,
    started: Instant,
    data: PathBuf,
    patience: Arc<WriteMonitor>,
    disk: problems::DiskWatch,
    directory: OwnDirectory,
    /// An alarm about the withheld entry at which the copy has stopped.
    waits_for: watch::Sender<Option<String>>,
    pub(crate) log: LogView,
    pub(crate) receipts: Receipts,
    pub(crate) rules: Rules,
    pub(crate) witness: NodeWitness,
    pub(crate) mirrors: Mirrors,
    /// Progress of publishing, if the node publishes its copy.
    pub(crate) publishing: Option<PublishProgress>,
    pub(crate) council: CouncilNodes,
    pub(crate) contacts: Contacts,
    pub(crate) bodies: Bodies,
    pub(crate) http_stats: Arc<HttpStats>,
    /// Number of entries that were passed on to the council.
    pub(crate) passed_on: AtomicU64,
    /// True once the council has turned a writer away. From then on this node leaves signatures to the council, which
    /// refuses strangers without checking any.
    council_screens: AtomicBool,
}

/// Runs a follower or a guest until `stop` changes. Calls `ready` once it listens.
pub(crate) async fn run_follower(
    config: Config,
    record: Option<LastRun>,
    seed: Seed,
    stop: watch::Receiver<bool>,
    ready: impl FnOnce(Listening),
) -> Result<(), RunError> {
    jurat_config::Restored::check(&config)?;
    config.check_private()?;
    let outgoing = Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout())?;
    reach_proxy(&config.outgoing).await?;
    let place = Destination::of(&config, &outgoing)?;
    let followed_log = config.followed().ok().flatten();
    let mirrors = Mirrors::following(followed_log, config.mirrors.clone(), &config.mirror, outgoing.clone());
    let log = followed(&config, &mirrors)?;
    let origin = log.origin().clone();
    let dir = open_data(&config, &origin, &seed)?;
    let http_listener = listen("HTTP", config.http.listen, "--http-listen")?;
    let listening = Listening { http: local_address(&http_listener)?, peer: None };

    let (stop_tasks, stopped) = watch::channel(false);
    let (routes, supply_routes) = Routes::later();
    let http_stats = Arc::<HttpStats>::default();
    let http_task = tokio::spawn(serve_with(
        http_listener,
        routes,
        http::cors::AllowReads,
        config.http.max_connections,
        http_stats.clone(),
        stopped.clone(),
    ));

    let store = open_log(&dir, || tell_conversion(dir.path()))?;
    let directory = OwnDirectory::new(&config, record.as_ref());
    let visitors = http::VisitorFilter::new(&config, record.as_ref(), listening.http);
    let _record = record.and_then(|record| record.keep(listening.http, &config.data));
    let reader = store.reader();
    let rules = Rules::new(&log, &mirrors).map_err(RunError::Stopped)?;
    let witness = follower_witness(&origin, &config.name, &seed).map_err(RunError::Stopped)?;
    let followed_log = WitnessedLog::Followed(origin.clone(), rules.first_keys().into(), reader.clone());
    let patience = duration(config.http.receipt_timeout.max(1));
    let witnessed = Witnessed::open(&config, &origin, &reader, rules.cosigners())?;
    let outside = OutsideWitnesses::new(
        &witnessed,
        reader.clone(),
        outgoing.clone(),
        None,
        duration(config.http.witness_interval),
    );
    let photos = PhotoLists::new(reader.clone(), &config.data);
    let publisher = place.map(|place| {
        Publisher::new(
            place,
            &config,
            reader.clone(),
            rules.cosigners().clone(),
            witnessed.for_publisher(),
            photos.clone(),
        )
    });
    let following = Arc::new(Following {
        data: config.data.clone(),
        patience: dir.write_monitor(),
        disk: problems::DiskWatch::new(&dir),
        directory,
        name: config.name.to_string(),
        origin,
        started: Instant::now(),
        waits_for: watch::Sender::new(None),
        receipts: Receipts::naming(reader.clone(), rules.cosigners().clone()),
        log: LogView {
            empty_checkpoint: None,
            witnessed,
            reader,
            minimum_index: TreeSize::new(config.http.minimum_index).unwrap_or(TreeSize::MAX),
            withheld: jurat_config::WithheldFile::of(&config),
            photos: photos.clone(),
            first_registry: rules
                .history()
                .and_then(|history| history.genesis().registry().ok())
                .map(Arc::new),
        },
        rules,
        witness: NodeWitness::new(witness, followed_log, config.witness.clone()),
        mirrors: mirrors.clone(),
        publishing: publisher.as_ref().map(Publisher::progress),
        council: CouncilNodes::new(log.sources(), outgoing.clone(), patience),
        contacts: Contacts::default(),
        bodies: Bodies::default(),
        http_stats,
        passed_on: AtomicU64::default(),
        council_screens: AtomicBool::default(),
    });
    let publisher_thread = publisher.map(|publisher| publisher.start(stopped.clone())).transpose()?;
    last_stop::clear(&config);
    let news = mirrors.news();
    let guest = config
        .mail
        .guest
        .then(|| Guest::start(&config, (&dir, &seed), following.clone(), outgoing, stopped.clone()));
    let mut tasks: JoinSet<_> = guest.transpose()?.into_iter().collect();
    let (data_watch, mut stop) = DataWatch::start(&config.data, stop)?;
    let mirror_task: JoinSet<_> =
        (!config.mail.without_log).then(|| mirrors.run(stopped.clone())).into_iter().collect();
    let outside_task = tokio::spawn(OutsideWitnesses::run(outside, stopped.clone()));
    let copying = keep_copying(Copy::new(following.clone(), store)?, news, stopped.clone());
    tasks.spawn(copying);
    let photos_task = tokio::spawn(photos.keep_current(stopped.clone()));
    let watched = following.clone();
    let look = move || std::future::ready(watched.whole_status().problems);
    let problems_task = tokio::spawn(problems::keep_logging(look, stopped.clone()));
    supply_routes(routes::router(&following, &visitors));
    info!(name = %following.name, log = %following.origin, http = %listening.http, "follower runs");
    following.patience.set(true);
    ready(listening);
    let mut ended = tokio::select! {
        _ = stop.changed() => Vec::new(),
        Some(first) = tasks.join_next() => vec![first],
    };
    following.patience.set(false);
    let _ = stop_tasks.send(true);
    let _ = tokio::join!(mirror_task.join_all(), outside_task, http_task, problems_task, photos_task);
    while let Some(next) = tasks.join_next().await {
        ended.push(next);
    }
    Publisher::join(publisher_thread).await;
    info!("follower stopped");
    let loss = data_watch.finish().map(|loss| Ok(Err(loss)));
    loss.into_iter()
        .chain(ended)
        .try_for_each(|task| task.map_err(|error| error.to_string())?)
        .map_err(RunError::Stopped)
        .inspect_err(|reason| last_stop::record(&config, reason, last_stop::Suspect::Unknown))
}

/// Checks a follower's files without starting it, and that its data belongs to the node with this seed. Returns the origin of
/// the followed log.
pub fn check_follower(config: &Config, seed: &Seed) -> Result<String, RunError> {
    jurat_config::Restored::check(config)?;
    config.check_private()?;
    let outgoing = Outgoing::new(&config.outgoing.of_client(), config.mirror.timeout())?;
    Destination::of(config, &outgoing)?;
    let mirrors = Mirrors::new(config.mirrors.clone(), &config.mirror, outgoing);
    config.checkpoint_policy()?;
    let log = followed(config, &mirrors)?;
    Rules::new(&log, &mirrors).map_err(RunError::Stopped)?;
    let network = network_of(log.origin());
    let own = own_key(config, log.origin(), seed)?;
    DataDir::check_owner(&StdFs, &config.data, network, &own).map_err(|error| unusable(config, error))?;
    match DataDir::open_existing(Arc::new(ScratchFs::default()), &config.data, network) {
        Ok(None) | Err(DataDirError::InUse { .. }) => {}
        Ok(Some(dir)) => drop(open_log(&dir, || ())?),
        Err(error) => return Err(unusable(config, error)),
    }
    Ok(log.origin().to_string())
}

/// Returns the mirrored copy of the followed log.
fn followed(config: &Config, mirrors: &Mirrors) -> Result<MirroredLog, RunError> {
    let origin = config.followed()?.ok_or_else(|| RunError::Stopped("follow is not set".into()))?;
    let log = mirrors.added(&origin).map_err(|error| RunError::Stopped(error.to_string()))?;
    log.ok_or_else(|| {
        RunError::Stopped(format!(
            "the log {origin} is not among the {MAX_MIRRORS} that are mirrored at most: add it with 'jurat mirror add'"
        ))
    })
}

/// Opens the index of the copy, which belongs to this node alone.
fn open_data(config: &Config, origin: &Origin, seed: &Seed) -> Result<DataDir, RunError> {
    let own = own_key(config, origin, seed)?;
    DataDir::open_for(Arc::new(StdFs), &config.data, network_of(origin), &own)
        .map_err(|error| unusable(config, error))
}

/// Replaces the advice for members, whose data can't be rebuilt. The directory may be a member's, so it must stay.
fn unusable(config: &Config, error: DataDirError) -> RunError {
    let fault = match &error {
        DataDirError::Marker { .. } => "has a missing or damaged file `format`".into(),
        DataDirError::OtherNode { found, .. } => format!("belongs to {found}, and each node has its own"),
        DataDirError::OtherNetwork { .. } => "belongs to a node of another log, or to a member".into(),
        _ => return error.into(),
    };
    RunError::Stopped(format!(
        "data directory {} {fault}: name this follower's own, or an empty one, which is filled from the copy of the log",
        config.data.display()
    ))
}

/// Returns the key that identifies the follower as the owner of its data.
fn own_key(config: &Config, origin: &Origin, seed: &Seed) -> Result<jurat_crypto::Vkey, RunError> {
    let own = Member::of_seed(config.name.clone(), origin, seed);
    own.map(|own| own.link).map_err(|error| RunError::Stopped(error.to_string()))
}

/// Returns the network of a follower's data. A follower that has only the log's policy does not know the genesis, so
/// the log's name stands for the network.
fn network_of(origin: &Origin) -> NetworkId {
    NetworkId(Digest::of(origin.as_str().as_bytes()))
}

/// Opens the follower's log, after verifying the checksums of its index.
fn open_log(dir: &DataDir, when_verified: impl FnOnce()) -> Result<LogStore, RunError> {
    match LogStore::check_index(dir.path()).map(|()| when_verified()).and_then(|()| LogStore::open(dir)) {
        Ok((store, _)) => Ok(store),
        Err(LogError::NoIndex { path } | LogError::Index { path, .. })
            if jurat_store::BulletinStore::path(dir).exists() =>
        {
            Err(RunError::Stopped(format!(
                "the index {} is missing or damaged: remove it and the directory log beside it, but nothing else, which holds this guest's mail",
                path.display()
            )))
        }
        // A follower's index can be rebuilt, unlike a member's.
        Err(LogError::NoIndex { path } | LogError::Index { path, .. }) => Err(RunError::Stopped(format!(
            "the index {} is missing or damaged: remove {}, which is rebuilt from the copy of the log",
            path.display(),
            dir.path().display()
        ))),
        Err(error) => Err(error.into()),
    }
}

impl Following {
    /// Returns the state of the followed log's mirror.
    pub(crate) fn shown(&self) -> Option<LogShown> {
        self.mirrors.log(self.origin.as_str())
    }

    /// Returns true if the copy must not grow.
    fn lacks_room(&self) -> bool {
        self.patience.is_waiting() || DiskSpace::of(&self.data).is_some_and(DiskSpace::is_full)
    }

    /// Returns alarms that need the operator's attention.
    pub(crate) fn alarms(&self) -> Vec<Alarm> {
        let mut alarms: Vec<_> =
            http::fork_alarms(&self.mirrors, &self.witness).into_iter().map(Alarm::other).collect();
        alarms.extend(self.lacks_room().then(|| Alarm::other(http::writers::DISK_ALARM.into())));
        alarms.extend(self.contacts.alarm().map(Alarm::from));
        alarms.extend(self.log.alarms());
        let of_copies = [
            self.publishing.as_ref().and_then(PublishProgress::alarm),
            self.waits_for.borrow().clone(),
            self.shown().and_then(|log| log.error).map(|error| format!("the log is not mirrored: {error}")),
        ];
        alarms.extend(of_copies.into_iter().flatten().map(Alarm::other));
        alarms
    }

    /// Returns the answer to `GET /status`.
    pub(crate) fn whole_status(&self) -> Status {
        let alarms = self.alarms();
        let status = self.status(&alarms);
        let mut found = problems_of_status(&status, &alarms);
        found.extend(self.disk.problem());
        found.extend(
            self.publishing
                .as_ref()
                .and_then(|copy| copy.problem_of_withheld(&self.log.withheld, &self.log.reader)),
        );
        found.extend(DiskSpace::of(&self.data).and_then(problem_of_disk));
        found.extend(problems::of_mirrors(&self.mirrors, &status.origin));
        let copy_disk = self.publishing.as_ref().and_then(|copy| copy.report().disk);
        found.extend(self.directory.safeguards(Position::Follower).of_files(None, copy_disk));
        self.directory.complete(Status { problems: found, ..status })
    }

    /// Returns the status without the list of problems. Fields that only members have are 0 or empty.
    pub(crate) fn status(&self, alarms: &[Alarm]) -> Status {
        let head = self.log.reader.head();
        let shown = self.shown();
        let largest = shown.iter().flat_map(|log| &log.sources).filter_map(|source| source.log_size).max();
        let certified = self.log.reader.latest_checkpoint().ok().flatten();
        let following = FollowingStatus {
            lag: largest.map(|largest| largest.saturating_sub(head.size.value())),
            last_success: shown.as_ref().and_then(|log| log.last_success).map(jurat_client::time::rfc3339),
            sources: shown.as_ref().map_or_default(|log| log.sources.clone()),
        };
        Status {
            name: self.name.clone(),
            origin: self.origin.to_string(),
            network: self.rules.history().map(|history| history.genesis().network().to_string()),
            role: "follower".into(),
            log_size: head.size.value(),
            root: head.root.to_string(),
            certified_size: certified.map_or(0, |(size, _)| size.value()),
            epoch: shown.and_then(|log| log.epoch).unwrap_or(0),
            view: 0,
            changing_view: false,
            left_out: false,
            sequence: 0,
            stable_sequence: 0,
            high_watermark: 0,
            primary: String::new(),
            has_quorum: false,
            quorum: 0,
            waiting_entries: 0,
            waiting_for: Vec::new(),
            view_changes: 0,
            last_view_change: None,
            clock: None,
            alarms: Alarm::texts(alarms),
            following: Some(following),
            publishing: self.publishing.as_ref().map(|publishing| publishing.report().status),
            learner: None,
            recovery: RecoveryStatus::default(),
            problems: Vec::new(),
            members: Vec::new(),
            uptime: self.started.elapsed().as_secs(),
            version: version().into(),
            protocol: None,
            registry_rules: None,
        }
    }
}

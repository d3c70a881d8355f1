//! A solo node with a real log store and the real publisher, whose batches the simulation decides and signs.

use std::{
    fs,
    path::Path,
    sync::{Arc, LazyLock},
    time::Duration,
};

use jurat_client::{Servers, outgoing::Outgoing};
use jurat_config::{Config, NewCopy, NodeFiles, Withheld, layout::RELEASED};
use jurat_content::PhotoLists;
use jurat_council::{CouncilHistory, Genesis, Member, MemberName, RulesVersion};
use jurat_crypto::{KeyUse, Seed};
use jurat_engine::{Cosigners, Replication, ReplicationMode};
use jurat_log::{
    BatchStamp, Checkpoint, Cosignature, Note, Origin, TreeSize, UnixMillis, UnixSeconds, leaf_hash,
};
use jurat_pbft::{
    BatchTime, CommitProof, Phase, ReplicaId, RequestDigest, Sequence, Statement as _, View, Vote,
};
use jurat_store::{DataDir, LogEntry, LogReader, LogStore, MemFs};
use jurat_trust::{OrderedTime, Registry};
use tempfile::TempDir;
use tokio::{
    runtime::{Builder, Runtime},
    sync::watch,
};

use super::{
    disk::ROOT,
    store::{Client, Cloud, Job},
};
use crate::publisher::{
    Destination, PublishProgress, Publisher, bucket::Bucket, commit::Committed, destination::PublishError,
    directory::Directory, s3::BucketFolder, source::Source, transport::Endpoint, upkeep::Upkeep,
};

/// The publisher takes a runtime and a folder for a real bucket. A simulated one uses neither.
static UNUSED: LazyLock<(Runtime, BucketFolder)> = LazyLock::new(|| {
    let (url, patience) = (Servers::parse("http://127.0.0.1:1/copy").unwrap(), Duration::ZERO);
    let outgoing = Outgoing::new(&config().outgoing.of_client(), patience).unwrap();
    let endpoint = Endpoint { outgoing, url, patience, is_synchronous: true };
    (
        Builder::new_current_thread().build().unwrap(),
        BucketFolder::new(toml::from_str("to = ''").unwrap(), endpoint),
    )
});

fn config() -> Config {
    let settings = "name = 'solo'
                    http = { listen = '127.0.0.1:0' }
                    peer = { listen = '127.0.0.1:0', addresses = {} }";
    toml::from_str(settings).unwrap()
}

/// Returns the settings of a node that has its files in a directory.
pub(super) fn config_in(dir: &Path) -> Config {
    let Config { key, council, witness, data, .. } = config();
    let [key, council, witness, data] = [key, council, witness, data].map(|path| dir.join(path));
    Config { key, council, witness, data, ..config() }
}

/// A decided batch.
pub(super) struct Batch {
    pub(super) entries: Vec<Vec<u8>>,
    pub(super) time: u64,
    pub(super) checkpoint: Checkpoint,
    note: Arc<str>,
    record: Vec<u8>,
}

/// A deliberate bug, which the invariants must find.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Bug {
    /// The node publishes as a council's member does, with tiles that overwrite.
    Overwrites,
    /// Clones share a store without conditions.
    SharesAnyStore,
    /// The node writes a name again at once.
    Hurries,
    /// The node doesn't scrub.
    Trusts,
    /// The node doesn't report the damage that it can't repair.
    Conceals,
    /// The node has no upkeep, so it leaves earlier bundles as they are.
    Neglects,
}

/// The key and the history that all clones share.
pub(super) struct Identity {
    seed: Seed,
    pub(super) member: Member,
    pub(super) history: Arc<CouncilHistory>,
}

impl Identity {
    pub(super) fn new() -> Arc<Self> {
        let origin = Origin::new("log.example/solo").unwrap();
        let seed = Seed::from_bytes([7; 32]);
        let member = Member::of_seed(MemberName::new("solo").unwrap(), &origin, &seed).unwrap();
        let genesis = Genesis::founded_with(RulesVersion::LATEST, origin, vec![member.clone()]).unwrap();
        Arc::new(Self { seed, member, history: Arc::new(CouncilHistory::new(genesis).unwrap()) })
    }

    pub(super) fn files(&self) -> NodeFiles {
        let genesis = self.history.genesis().clone();
        NodeFiles { genesis, council: None, seed: self.seed.clone(), member: self.member.clone() }
    }

    fn sign(&self, checkpoint: &Checkpoint, time: u64) -> Arc<str> {
        let text = checkpoint.to_text();
        let signature = text.sign(self.member.log.name().clone(), &self.seed.signing_key(KeyUse::Log));
        let mut note = Note::new(text, signature);
        let key = self.seed.signing_key(KeyUse::Cosign);
        let cosignature = Cosignature::sign(checkpoint, &key, UnixSeconds::new(time / 1_000).unwrap());
        note.add(cosignature.to_line(self.member.cosign.name().clone(), key.verifying_key())).unwrap();
        note.to_string().into()
    }

    /// Returns the record of a batch's decision, with the commit certificate that a restore verifies.
    fn decide(&self, sequence: Sequence, entries: &[Vec<u8>], time: u64) -> Vec<u8> {
        let requests = entries.iter().map(|entry| RequestDigest(leaf_hash(entry))).collect();
        let decided = jurat_pbft::Batch { time: BatchTime(time), requests };
        let (view, batch, council) = (View(0), decided.digest(), self.history.council());
        let vote = Vote { phase: Phase::Commit, view, sequence, batch };
        let signer = ReplicaId(0);
        let mut body =
            [&0_u64.to_be_bytes()[..], council.digest().as_bytes(), &signer.0.to_be_bytes()].concat();
        vote.layout(&mut body);
        let signature = vote.domain().sign(&self.seed.signing_key(KeyUse::Vote), council.network(), &body);
        jurat_codec::encode(&(
            decided,
            CommitProof { view, sequence, batch, commits: vec![(signer, signature)] },
        ))
    }
}

pub(super) struct Node {
    pub(super) id: usize,
    pub(super) batches: Vec<Arc<Batch>>,
    /// The number of batches whose checkpoints the node has released.
    pub(super) released: usize,
    /// The operator's list.
    config: Config,
    store: LogStore,
    registry: Registry,
    pub(super) identity: Arc<Identity>,
    cloud: Cloud,
    bug: Option<Bug>,
    process: Option<Process>,
    _dir: TempDir,
}

/// The state that a crash loses.
struct Process {
    publisher: Publisher,
    replication: Arc<Replication>,
    upkeep: Upkeep,
    rounds: watch::Receiver<Option<Committed>>,
    /// The result of the last round, until the simulation takes it.
    outcome: Option<Result<(), PublishError>>,
}

impl Node {
    pub(super) fn new(id: usize, identity: &Arc<Identity>, cloud: &Cloud, bug: Option<Bug>) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let config = config_in(dir.path());
        let data =
            DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), identity.history.genesis().network());
        let store = LogStore::open(&data.unwrap()).unwrap().0;
        let registry = identity.history.genesis().registry().unwrap();
        let (identity, cloud) = (identity.clone(), cloud.clone());
        Self {
            id,
            batches: Vec::new(),
            released: 0,
            config,
            store,
            registry,
            identity,
            cloud,
            bug,
            process: None,
            _dir: dir,
        }
    }

    /// Creates a node with the same key that has some batches, of which it has released the first.
    pub(super) fn with_batches(&self, id: usize, batches: &[Arc<Batch>], released: usize) -> Self {
        let mut node = Self::new(id, &self.identity, &self.cloud, self.bug);
        for batch in batches {
            node.append(&batch.entries, batch.time, &batch.record);
            node.batches.push(batch.clone());
        }
        node.release(released);
        node
    }

    /// Copies the node's disk.
    pub(super) fn cloned(&self, id: usize) -> Self {
        let clone = self.with_batches(id, &self.batches, self.released);
        for path in [Withheld::path, |config: &Config| RELEASED.path(config)] {
            let _ = fs::copy(path(&self.config), path(&clone.config));
        }
        clone
    }

    fn append(&mut self, entries: &[Vec<u8>], time: u64, record: &[u8]) -> Checkpoint {
        let sequence = self.batches.len() as u64 + 1;
        let entries = entries.iter().map(|entry| LogEntry::new(entry.as_slice()).unwrap()).collect();
        let (time, record) = (UnixMillis(time), record.into());
        let head = self.store.append(jurat_store::Batch { sequence, time, record, entries }).unwrap();
        self.registry.advance(OrderedTime(time.0)).unwrap();
        let stamp = BatchStamp { epoch: 0, sequence, time, registry: self.registry.settle() };
        let origin = self.identity.history.genesis().origin().clone();
        Checkpoint::stamped(origin, head.size, head.root, stamp, &head.subjects)
    }

    /// Decides a batch, whose checkpoint then waits for the copy.
    pub(super) fn decide(&mut self, entries: Vec<Vec<u8>>, time: u64) {
        let record = self.identity.decide(Sequence(self.batches.len() as u64 + 1), &entries, time);
        let checkpoint = self.append(&entries, time, &record);
        let note = self.identity.sign(&checkpoint, time);
        self.batches.push(Arc::new(Batch { entries, time, checkpoint, note, record }));
    }

    /// Stores the checkpoints of the first batches, and applies the erasures among them.
    pub(super) fn release(&mut self, count: usize) {
        let batches = &self.batches[self.released.min(count)..count];
        for batch in batches {
            self.store.reader().put_checkpoint(batch.checkpoint.size(), &batch.note).unwrap();
        }
        if batches.iter().flat_map(|batch| &batch.entries).any(|entry| super::erased_by(entry).is_some()) {
            self.store.plan_flush(Vec::new(), None).unwrap().unwrap().write().unwrap();
            self.store.obey_erasures().unwrap();
        }
        self.released = self.released.max(count);
    }

    /// Returns the number of entries whose checkpoints the node has released.
    pub(super) fn acknowledged(&self) -> usize {
        self.batches[..self.released].iter().map(|batch| batch.entries.len()).sum()
    }

    pub(super) fn log(&self) -> LogReader {
        self.store.reader()
    }

    pub(super) fn withheld(&self) -> Withheld {
        Withheld::read(&Withheld::path(&self.config)).unwrap()
    }

    /// Changes the operator's list, as `jurat log withhold` does.
    pub(super) fn set_withheld(&self, list: &Withheld) {
        let record = RELEASED.path(&self.config);
        for index in self.withheld().0.keys().filter(|index| !list.0.contains_key(index)) {
            fs::write(&record, format!("{}{index}\n", fs::read_to_string(&record).unwrap_or_default()))
                .unwrap();
        }
        fs::write(Withheld::path(&self.config), list.to_text()).unwrap();
    }

    /// Lets the node start a copy in an empty place.
    pub(super) fn allow_new_copy(&self) {
        fs::write(NewCopy::of(&self.config).0, "").unwrap();
    }

    pub(super) fn crash(&mut self) {
        self.process = None;
    }

    pub(super) fn progress(&self) -> &PublishProgress {
        &self.process.as_ref().unwrap().publisher.progress
    }

    /// Returns the problem that the node's status would show.
    pub(super) fn problem(&self) -> Option<String> {
        let process = self.process.as_ref()?;
        process.replication.outage().or_else(|| process.publisher.progress.report().damage)
    }

    pub(super) fn take_outcome(&mut self) -> Option<Result<(), PublishError>> {
        self.process.as_mut()?.outcome.take()
    }

    /// Gives the publisher the waiting checkpoints. Returns the number of batches that it has let the node acknowledge.
    pub(super) fn offer(&self) -> usize {
        let Some(process) = &self.process else { return self.released };
        let waiting = self.batches[self.released..].iter();
        let watermark =
            process.replication.offer(waiting.map(|batch| (batch.checkpoint.size(), batch.note.clone())));
        self.batches.partition_point(|batch| batch.checkpoint.size() <= watermark)
    }

    /// Starts the node's process, unless it is running.
    pub(super) fn start(&mut self) {
        if self.process.is_some() {
            return;
        }
        let mut state = self.cloud.state();
        let place = match &state.disk {
            Some(disk) => {
                let mut directory = Directory::at(ROOT.into());
                directory.vfs = Arc::new(disk.clone());
                Destination::Directory(directory)
            }
            None => Destination::Bucket(UNUSED.1.clone(), Bucket::default()),
        };
        let log = self.store.reader();
        let cosigners = Cosigners::Council(watch::channel(self.identity.history.clone()).1);
        let photos = PhotoLists::new(log.clone(), &self.config.data);
        let source = Source::new(&self.config, log.clone(), cosigners.clone(), photos.clone());

        let overwrites = self.bug == Some(Bug::Overwrites);
        let mode = if overwrites { ReplicationMode::Asynchronous } else { ReplicationMode::Synchronous };
        let stored =
            self.batches[..self.released].last().map_or(TreeSize::EMPTY, |last| last.checkpoint.size());
        let replication = Arc::new(Replication::without_driver(mode, stored));
        let mut publisher = Publisher::new(
            place,
            &self.config,
            log,
            cosigners,
            Box::new(LogReader::latest_checkpoint),
            photos,
        )
        .replicating(Some(replication.clone()), Some(true), None);

        let progress = publisher.progress();
        if let Destination::Bucket(_, bucket) = &mut publisher.place {
            bucket.simulated =
                Some(Client { cloud: self.cloud.clone(), node: self.id, progress: progress.clone() });
            bucket.is_synchronous &= self.bug != Some(Bug::Hurries);
        }
        // The publisher's own upkeep has the real time, and entropy that no seed repeats.
        let upkeep = Upkeep::new(source, progress, state.now, rand::RngExt::random(&mut state.rng));
        let rounds = publisher.rounds.subscribe();
        self.process = Some(Process { publisher, replication, upkeep, rounds, outcome: None });
    }

    /// Returns the work of the node's two threads: a round, and a step of the upkeep.
    pub(super) fn jobs(&mut self) -> [Job<'_>; 2] {
        self.start();
        self.offer();
        let Process { publisher, upkeep, rounds, outcome, .. } = self.process.as_mut().unwrap();
        let (mut place, progress) = (publisher.place.clone(), publisher.progress());
        let (node, bug, cloud, tasks) = (self.id, self.bug, &self.cloud, UNUSED.0.handle());

        let round = move || {
            let (_running, stop) = watch::channel(false);
            cloud.state().lend_disk(node);
            *outcome = Some(publisher.round(tasks, &stop));
        };
        let tend = move || {
            let (_running, stop) = watch::channel(false);
            cloud.state().lend_disk(node);
            let mut open = || place.open(true, &progress, tasks, &stop);
            if bug != Some(Bug::Neglects) {
                upkeep.step(&mut open, rounds, bug != Some(Bug::Trusts), || cloud.state().now);
            }
            if bug == Some(Bug::Conceals) {
                progress.set_damage(None);
            }
        };
        [Box::new(round), Box::new(tend)]
    }
}

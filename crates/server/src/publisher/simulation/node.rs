//! A solo node with a real log store and the real publisher, whose batches the simulation decides and signs.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    sync::{Arc, Mutex},
};

use jurat_crypto::{Digest, KeyUse, Seed};
use jurat_engine::Cosigners;
use jurat_log::{BatchStamp, Checkpoint, Cosignature, Note, Origin, TreeSize, UnixMillis, UnixSeconds};
use jurat_member::{CouncilHistory, Genesis, Member, MemberName, RulesVersion};
use jurat_store::{DataDir, LogEntry, LogStore, MemFs};
use tempfile::TempDir;
use tokio::sync::watch;

use super::store::{Client, Cloud, Job};
use crate::{
    Config,
    directory::layout::RELEASED,
    photos::PhotoLists,
    publisher::{
        CHECKPOINT, MAX_RESTARTS, Progress,
        bucket::Bucket,
        commit::{Committed, Committer},
        place::{PublishError, Writer},
        source::Source,
        upkeep::Upkeep,
    },
    redactions::Withheld,
};

/// A decided batch.
pub(super) struct Batch {
    pub(super) entries: Vec<Vec<u8>>,
    pub(super) time: u64,
    pub(super) checkpoint: Checkpoint,
    note: Arc<str>,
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
}

/// The key and the history that all clones share.
pub(super) struct Identity {
    seed: Seed,
    member: Member,
    history: Arc<CouncilHistory>,
}

impl Identity {
    pub(super) fn new() -> Arc<Self> {
        let origin = Origin::new("log.example/solo").unwrap();
        let seed = Seed::from_bytes([7; 32]);
        let member = Member::of_seed(MemberName::new("solo").unwrap(), &origin, &seed).unwrap();
        let genesis = Genesis::founded_with(RulesVersion::LATEST, origin, vec![member.clone()]).unwrap();
        Arc::new(Self { seed, member, history: Arc::new(CouncilHistory::new(genesis).unwrap()) })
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
}

pub(super) struct Node {
    pub(super) id: usize,
    pub(super) batches: Vec<Arc<Batch>>,
    /// The number of batches whose checkpoints the node has released.
    pub(super) released: usize,
    /// The operator's list.
    config: Config,
    store: LogStore,
    identity: Arc<Identity>,
    cloud: Cloud,
    bug: Option<Bug>,
    process: Option<Process>,
    _dir: TempDir,
}

/// The state that a crash loses.
struct Process {
    source: Source,
    committer: Committer,
    upkeep: Upkeep,
    bucket: Bucket,
    progress: Progress,
    /// The last round, and whether the upkeep has yet to see it.
    round: Mutex<(Option<Committed>, bool)>,
    /// The result of the last round, until the simulation takes it.
    outcome: Option<Result<TreeSize, PublishError>>,
}

impl Node {
    pub(super) fn new(id: usize, identity: &Arc<Identity>, cloud: &Cloud, bug: Option<Bug>) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut config: Config = toml::from_str("name = 'solo'\n[http]\nlisten = '127.0.0.1:0'").unwrap();
        config.witness = dir.path().join("witness");
        config.data = dir.path().join("data");
        let data =
            DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), identity.history.genesis().network());
        let store = LogStore::open(&data.unwrap()).unwrap().0;
        let (identity, cloud) = (identity.clone(), cloud.clone());
        Self {
            id,
            batches: Vec::new(),
            released: 0,
            config,
            store,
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
            node.append(&batch.entries, batch.time);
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

    fn append(&mut self, entries: &[Vec<u8>], time: u64) -> Checkpoint {
        let sequence = self.batches.len() as u64 + 1;
        let entries = entries.iter().map(|entry| LogEntry::new(entry.as_slice()).unwrap()).collect();
        let (time, record) = (UnixMillis(time), time.to_be_bytes().into());
        let head = self.store.append(jurat_store::Batch { sequence, time, record, entries }).unwrap();
        let stamp = BatchStamp { epoch: 0, sequence, time, registry: Digest::of(b"") };
        let origin = self.identity.history.genesis().origin().clone();
        Checkpoint::stamped(origin, head.size, head.root, stamp, &head.subjects)
    }

    /// Decides a batch, whose checkpoint then waits for the copy.
    pub(super) fn decide(&mut self, entries: Vec<Vec<u8>>, time: u64) {
        let checkpoint = self.append(&entries, time);
        let note = self.identity.sign(&checkpoint, time);
        self.batches.push(Arc::new(Batch { entries, time, checkpoint, note }));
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

    pub(super) fn crash(&mut self) {
        self.process = None;
    }

    pub(super) fn progress(&self) -> &Progress {
        &self.process.as_ref().unwrap().progress
    }

    /// Returns the problem that the node's status would show.
    pub(super) fn problem(&self) -> Option<String> {
        self.progress().report().damage
    }

    /// Returns true if the real publisher would make a round although the log is idle.
    pub(super) fn wants_round(&self) -> bool {
        self.process.as_ref().is_none_or(|process| {
            process.progress.has_request()
                || process.source.has_new_redactions()
                || process.round.lock().unwrap().0.is_none()
        })
    }

    pub(super) fn take_outcome(&mut self) -> Option<Result<TreeSize, PublishError>> {
        self.process.as_mut()?.outcome.take()
    }

    fn start(&self) -> Process {
        let source = || {
            let log = self.store.reader();
            let cosigners = Cosigners::Council(watch::channel(self.identity.history.clone()).1);
            Source::new(&self.config, log.clone(), cosigners, PhotoLists::new(log, &self.config.data))
                .exclusive()
        };
        let progress = Progress::new(String::new());
        let mut bucket = Bucket::default();
        bucket.is_synchronous = self.bug != Some(Bug::Hurries);
        let (now, entropy) = {
            let mut state = self.cloud.state();
            (state.now, rand::RngExt::random(&mut state.rng))
        };
        Process {
            source: source(),
            committer: Committer::default(),
            upkeep: Upkeep::new(source(), progress.clone(), now, entropy),
            bucket,
            progress,
            round: Mutex::default(),
            outcome: None,
        }
    }

    /// Returns the work of the node's two threads: a round, and a step of the upkeep.
    pub(super) fn jobs(&mut self) -> [Job<'_>; 2] {
        let started = self.process.take().unwrap_or_else(|| self.start());
        let Process { source, committer, upkeep, bucket, progress, round, outcome } =
            self.process.insert(started);
        let (bucket, progress, round, cloud) = (&*bucket, &*progress, &*round, &self.cloud);
        let (node, bug) = (self.id, self.bug);
        let open = move || bucket.open(Client { cloud: cloud.clone(), node, progress: progress.clone() });

        let waiting =
            self.batches[self.released..].iter().map(|batch| (batch.checkpoint.size(), batch.note.clone()));
        source.unreplicated.checkpoints = waiting.collect::<BTreeMap<_, _>>();
        let last = self.batches.last().unwrap();
        let commit = move || {
            let (_running, stop) = watch::channel(false);
            let mut attempt = || {
                if bug == Some(Bug::Overwrites) {
                    return overwrite(source, &mut open(), last, &stop).map(|()| None);
                }
                progress.take_request().into_iter().for_each(|flawed| committer.recheck(flawed));
                committer
                    .commit(source, &mut open(), &last.note, &last.checkpoint, TreeSize::EMPTY, &stop)
                    .map(Some)
            };
            let mut attempts = std::iter::repeat_with(&mut attempt).take(MAX_RESTARTS as usize);
            let result = attempts.find(|result| !matches!(result, Err(PublishError::Overtaken(_))));
            let result = result.unwrap_or_else(|| Err(PublishError::Overtaken(String::new())));
            *round.lock().unwrap() = (result.as_ref().ok().cloned().flatten(), true);
            *outcome = Some(result.map(|_| last.checkpoint.size()));
        };
        let tend = move || {
            let (seen, is_new) = {
                let mut round = round.lock().unwrap();
                (round.0.clone(), std::mem::take(&mut round.1))
            };
            let Some(seen) = seen else { return };
            let mut open = || Ok(Box::new(open()) as Box<dyn Writer>);
            let now = || cloud.state().now;
            upkeep.tend(&mut open, &seen, is_new, now());
            if bug != Some(Bug::Trusts) {
                upkeep.scrub(&mut open, &seen, now());
            }
        };
        [Box::new(commit), Box::new(tend)]
    }
}

/// Makes the writes of a round that is not synchronous.
fn overwrite(
    source: &mut Source,
    writer: &mut dyn Writer,
    last: &Batch,
    stop: &watch::Receiver<bool>,
) -> Result<(), PublishError> {
    let there = source.there(writer, last.checkpoint.origin())?;
    source.redact(writer, &there)?;
    source.copy(writer, there.shown, last.checkpoint.size(), stop)?;
    source.add_decisions(writer, there.shown, last.checkpoint.size(), stop)?;
    writer.put_page(CHECKPOINT, last.note.as_bytes().into())
}

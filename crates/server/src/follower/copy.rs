//! The indexed copy of the followed log. Verified entries are read from the mirror's copy and appended to the
//! store that answers searches and proofs.
//!
//! The whole store is derived from the mirror's copy, so it can continue after a crash at any point.

use std::{
    panic::resume_unwind,
    sync::Arc,
    thread::{self, JoinHandle},
};

use jurat_crypto::Digest;
use jurat_engine::unix_millis;
use jurat_log::{
    Checkpoint, LeafIndex, Note, Redaction, TILE_WIDTH, TileCoord, TileKind, TreeSize, UnixMillis,
    redaction::may_have_redactions, split_bundle,
};
use jurat_mail_node::FollowedLog as _;
use jurat_store::{Batch, LogEntry, LogError, LogStore};
use tokio::sync::watch;
use tracing::{error, info};

use super::Following;
use crate::witness::WitnessError;

/// Number of bytes in memory at which the store is flushed.
const FLUSH_AT: usize = 32 << 20;
/// Approximate number of bytes in memory for the hashes and rows of an entry.
const BYTES_BESIDE_ENTRY: usize = 200;

/// An error updating the copy. The node stops, since it must not answer from a disk that it can't trust.
#[derive(Debug, thiserror::Error)]
pub(super) enum CopyError {
    /// The disk is almost full. The copy waits for room.
    #[error("the disk is almost full")]
    NoRoom,
    #[error("the node is stopping")]
    Stopping,
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("the copy of the log: {0}")]
    Disk(#[from] jurat_store::DiskError),
    #[error("the copy of the log is damaged: {0}; remove the log's directory in mirrors to mirror it again")]
    Damaged(String),
    #[error(
        "the index has another root of {0} entries than the copy of the log: remove the node's data directory, which is rebuilt from the copy; on a guest, remove only log and index.redb in it"
    )]
    OtherRoot(TreeSize),
}

/// Appends the mirror's verified entries to the store.
pub(super) struct Copy {
    following: Arc<Following>,
    origin: Digest,
    store: LogStore,
    /// Upper bound for the time of the last batch. Times never go back.
    last_time: UnixMillis,
    /// The thread that stores earlier entries while more are taken.
    flushing: Option<JoinHandle<Result<(), LogError>>>,
}

/// The latest state published by the mirror.
struct Published {
    note: Note,
    checkpoint: Checkpoint,
}

impl Copy {
    pub(super) fn new(following: Arc<Following>, store: LogStore) -> Result<Self, LogError> {
        let reader = store.reader();
        let last = reader.head().size.value().checked_sub(1).and_then(|last| LeafIndex::new(last).ok());
        let last_time =
            last.map_or(Ok(UnixMillis(0)), |last| reader.batch_of(last).map(|batch| batch.time))?;
        let origin = Digest::of(following.origin.as_str().as_bytes());
        Ok(Self { following, origin, store, last_time, flushing: None })
    }

    /// Appends everything that the mirror has published.
    fn catch_up(&mut self, stop: &watch::Receiver<bool>) -> Result<(), CopyError> {
        if let Err(reason) = self.following.rules.learn(&self.following.mirrors) {
            error!(reason, "the council's history can't be taken up");
        }
        self.learn_of_nodes();
        let mut missed = None;
        while let Some(published) = self.published()? {
            let (size, head) = (published.checkpoint.size(), self.store.reader().head());
            if may_have_redactions(&published.checkpoint)
                && !self.following.mirrors.keeps_erased(&self.following.origin)?
            {
                self.store.obey_erasures()?;
            }
            // The copy was removed and is being mirrored again. It will reach this size again.
            if size < head.size {
                return Ok(());
            }
            let latest = self.store.reader().latest_checkpoint()?;
            if let Some((_, served)) = latest.filter(|(latest, _)| size == head.size && *latest == size) {
                if head.root != *published.checkpoint.root() {
                    return Err(CopyError::OtherRoot(size));
                }
                // Members cosign an idle log again. Receipts keep the first cosignatures.
                if Note::parse(served.as_bytes()).is_ok_and(|served| served.text() == published.note.text()) {
                    self.store.reader().refresh_checkpoint(size, &published.note.to_string());
                }
                return Ok(());
            }
            let taken = self.take_entries(&published, stop);
            self.end_flush()?;
            match taken? {
                None if self.following.is_stalled() => return Ok(()),
                None if self.certify(&published)? => {}
                // Keep serving the last true checkpoint until there is a new one.
                None => return Ok(()),
                // Meanwhile, the mirror has grown and removed partial tiles.
                Some(_) if missed != Some(size) => missed = Some(size),
                Some(missing) => return Err(CopyError::Damaged(format!("there is no {}", missing.path()))),
            }
        }
        Ok(())
    }

    /// Updates the nodes to which submissions are passed on, since the operator may have changed them.
    fn learn_of_nodes(&self) {
        let following = &self.following;
        let Ok(Some(log)) = following.mirrors.added(&following.origin) else { return };
        let takers = following.mirrors.takers(&log);
        following.council.replace(if takers.is_empty() { log.sources() } else { &takers });
    }

    fn published(&self) -> Result<Option<Published>, CopyError> {
        let Some(note) = self.following.mirrors.checkpoint(&self.origin)? else { return Ok(None) };
        let damaged = |error: &dyn std::fmt::Display| CopyError::Damaged(error.to_string());
        let note = Note::parse(&note).map_err(|error| damaged(&error))?;
        let checkpoint = Checkpoint::parse(note.text()).map_err(|error| damaged(&error))?;
        Ok(Some(Published { note, checkpoint }))
    }

    /// Appends the entries up to a checkpoint, or up to a withheld one. Returns the first missing bundle, if there is one.
    fn take_entries(
        &mut self,
        published: &Published,
        stop: &watch::Receiver<bool>,
    ) -> Result<Option<TileCoord>, CopyError> {
        let Published { note, checkpoint } = published;
        let size = checkpoint.size();
        let ordered = self.following.rules.cosigners().batch_time(note, checkpoint);
        let time = ordered.unwrap_or(UnixMillis(unix_millis())).max(self.last_time);
        let mut unplanned = self.store.reader().unflushed_bytes();
        loop {
            let head = self.store.reader().head();
            let from = head.size.value();
            let bundle = from / TILE_WIDTH as u64;
            let coord = TileCoord::in_tree(TileKind::Entries, bundle, size).filter(|_| head.size < size);
            let Some(coord) = coord else { return Ok(None) };
            if *stop.borrow() {
                return Err(CopyError::Stopping);
            }
            if self.following.lacks_room() {
                return Err(CopyError::NoRoom);
            }
            let mirrors = &self.following.mirrors;
            let (stored, bytes) = match mirrors.tile(&self.origin, coord)? {
                Some((bytes, _)) => (coord, bytes),
                None => match mirrors.tile(&self.origin, coord.full())? {
                    Some((bytes, _)) => (coord.full(), bytes),
                    None => return Ok(Some(coord)),
                },
            };
            let damaged =
                |error: &dyn std::fmt::Display| CopyError::Damaged(format!("{}: {error}", stored.path()));
            let entries = split_bundle(stored, &bytes).map_err(|error| damaged(&error))?;
            let known = usize::try_from(from % TILE_WIDTH as u64).unwrap_or(0);
            let items = entries.into_iter().take(coord.width()).skip(known);
            let is_of_council = may_have_redactions(checkpoint);
            if is_of_council && self.must_wait(items.clone()) {
                return Ok(None);
            }
            let entries =
                items.map(|item| if is_of_council { LogEntry::stored(item) } else { LogEntry::new(item) });
            let entries = entries.collect::<Result<Vec<_>, _>>()?;
            let sequence = head.sequence.map_or(0, |last| last + 1);
            self.store.append(Batch { sequence, time, record: Arc::from([]), entries })?;
            self.last_time = time;

            unplanned += bytes.len() + TILE_WIDTH * BYTES_BESIDE_ENTRY;
            if unplanned > FLUSH_AT {
                unplanned = 0;
                self.begin_flush()?;
            }
        }
    }

    /// Returns true, with an alarm, if one of these entries is withheld. A follower vouches for the subject map, so it
    /// can't take a source's word for an entry's keys.
    fn must_wait<'a>(&self, items: impl Iterator<Item = &'a [u8]>) -> bool {
        let withheld = items.filter_map(Redaction::decode).find(|redaction| redaction.decision().is_none());
        let alarm = withheld.as_ref().map(|withheld| {
            format!(
                "the copy has stopped until a source serves a missing entry ('jurat peer add'), or the council erases it: {withheld}"
            )
        });
        self.following.waits_for.send_replace(alarm);
        withheld.is_some()
    }

    /// Cosigns and then serves the checkpoint of all appended entries. Returns false and does neither if the
    /// checkpoint misstates which files were attested.
    fn certify(&mut self, published: &Published) -> Result<bool, CopyError> {
        let Published { note, checkpoint } = published;
        let (reader, size) = (self.store.reader(), checkpoint.size());
        if reader.head().root != *checkpoint.root() {
            return Err(CopyError::OtherRoot(size));
        }
        if let Err(WitnessError::FalseSubjects { .. }) =
            self.following.witness.compare_with_copy(note, checkpoint)
        {
            return Ok(false);
        }
        let proof = |old| reader.consistency_proof(old, size).map_err(|error| error.to_string());
        let keys = self.following.rules.keys(checkpoint);
        match self.following.witness.cosign_followed(note, size, keys, proof) {
            Ok(cosigned) => info!(%size, cosigned, "follows the log"),
            Err(reason) => error!(%size, reason, "a checkpoint of the followed log can't be cosigned"),
        }
        reader.put_checkpoint(size, &note.to_string())?;
        self.flush()?;
        Ok(true)
    }

    /// Starts a flush on another thread, once the previous one has ended.
    fn begin_flush(&mut self) -> Result<(), LogError> {
        self.end_flush()?;
        let Some(plan) = self.store.plan_flush(Vec::new(), None)? else { return Ok(()) };
        self.flushing = thread::Builder::new().name("store".into()).spawn(|| plan.write().map(drop)).ok();
        if self.flushing.is_some() { Ok(()) } else { self.flush() }
    }

    fn end_flush(&mut self) -> Result<(), LogError> {
        self.flushing
            .take()
            .map_or(Ok(()), |thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic)))
    }

    fn flush(&mut self) -> Result<(), LogError> {
        match self.store.plan_flush(Vec::new(), None)? {
            Some(plan) => plan.write().map(drop),
            None => Ok(()),
        }
    }
}

/// Appends everything that the mirror publishes, until `stop` changes. Fails with a message.
pub(super) async fn keep_copying(
    mut copy: Copy,
    mut news: watch::Receiver<u64>,
    mut stop: watch::Receiver<bool>,
) -> Result<(), String> {
    loop {
        let stopping = stop.clone();
        let caught_up = tokio::task::spawn_blocking(move || match copy.catch_up(&stopping) {
            Err(CopyError::Stopping) => Ok((copy, false)),
            Err(CopyError::NoRoom) => Ok((copy, true)),
            outcome => outcome.map(|()| (copy, false)),
        });
        let lacks_room;
        (copy, lacks_room) =
            caught_up.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
        tokio::select! {
            _ = news.changed() => {}
            () = tokio::time::sleep(std::time::Duration::from_secs(1)), if lacks_room => {}
            _ = stop.changed() => return Ok(()),
        }
    }
}

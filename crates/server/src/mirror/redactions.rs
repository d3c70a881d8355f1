//! Erased and withheld entries in the copy of a council's log.
//!
//! Sources may send stand-ins. Before a checkpoint is published, each one is replaced with the stand-in that follows
//! from a decision in the log, or with the entry from another source, or else is marked as withheld and asked for again
//! later. An interrupted round stores its bundles again, so only the list of withheld entries has to be durable.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    time::{Duration, Instant},
};

use jurat_crypto::Digest;
use jurat_gossip::FollowOutput;
use jurat_log::{
    Checkpoint, Erasure, LeafIndex, MAX_ENTRY_BYTES, Redaction, TILE_WIDTH, TileCoord, TileKind, TreeSize,
    leaf_hash,
    redaction::{bundle_items, bundle_widths, item_hash, may_have_redactions, rewrite_bundle},
};
use jurat_store::{DiskError, MirrorWriter};
use rand::seq::SliceRandom as _;
use tokio::{runtime::Handle, task::JoinHandle, time::timeout_at};
use tracing::warn;

use super::{Getter, Source};

/// File with the numbers of the bundles that lack a withheld entry, one on each line.
const INCOMPLETE: &str = "incomplete";
/// Maximum size of that file, in bytes: enough for every bundle of two billion entries.
const MAX_INCOMPLETE_BYTES: usize = 64 << 20;
/// Empty file whose presence says that all decisions under the copy's checkpoint are carried out.
const ALL_ERASED: &str = "all-erased";
/// Maximum size of a bundle, in bytes.
const MAX_BUNDLE_BYTES: usize = TILE_WIDTH * (2 + MAX_ENTRY_BYTES);
/// Number of bundles for which a source is asked at once.
const AT_ONCE: usize = 8;
/// Time after which the sources are asked for withheld entries again.
const RETRY: Duration = Duration::from_mins(5);

/// Entries by their leaf hashes.
type Bodies = BTreeMap<Digest, Vec<u8>>;

/// The sources that may have an entry which another one withholds.
pub(super) struct Suppliers<'a> {
    pub(super) sources: Vec<&'a Source>,
    pub(super) getter: &'a Getter,
    pub(super) tasks: &'a Handle,
}

/// The work on one copy's stand-ins.
pub(super) struct Redactions {
    /// The stand-ins that follow from the decisions of this round.
    decided: BTreeMap<LeafIndex, Redaction>,
    /// Bundles that arrived with stand-ins in this round.
    unchecked: BTreeSet<u64>,
    /// Bundles that lack a withheld entry.
    incomplete: BTreeSet<u64>,
    next_retry: Instant,
}

impl Redactions {
    pub(super) fn open(writer: &mut MirrorWriter, head: Option<&Checkpoint>) -> Result<Self, DiskError> {
        let list = writer.page(INCOMPLETE, MAX_INCOMPLETE_BYTES)?.unwrap_or_default();
        let incomplete: BTreeSet<u64> =
            String::from_utf8_lossy(&list).lines().filter_map(|line| line.parse().ok()).collect();
        let mut redactions = Self {
            decided: BTreeMap::new(),
            unchecked: BTreeSet::new(),
            incomplete: incomplete.clone(),
            next_retry: Instant::now(),
        };

        // A withheld decision may have arrived just before a crash. Its bundle is listed until it is carried out.
        let size = head.map_or(TreeSize::EMPTY, Checkpoint::size);
        redactions.obey(writer, incomplete.iter().filter_map(|number| bundle_at(*number, size)), size)?;
        Ok(redactions)
    }

    /// Does the work that has to precede an output of the follower.
    pub(super) fn prepare(
        &mut self,
        writer: &mut MirrorWriter,
        output: &FollowOutput,
        suppliers: &Suppliers<'_>,
    ) -> Result<(), DiskError> {
        match output {
            FollowOutput::Store { coord, bytes } if coord.kind() == TileKind::Entries => {
                self.note(*coord, bytes);
            }
            FollowOutput::Publish { note, old, new } if old < new => {
                if Checkpoint::parse(note.text()).is_ok_and(|checkpoint| may_have_redactions(&checkpoint)) {
                    self.settle(writer, *old, *new, suppliers)?;
                }
                self.decided.clear();
                self.unchecked.clear();
            }
            _ => {}
        }
        Ok(())
    }

    /// Notes the decisions and stand-ins of a bundle that is being stored.
    fn note(&mut self, coord: TileCoord, bytes: &[u8]) {
        for (index, item) in bundle_items(coord, bytes).unwrap_or_default() {
            self.note_decision(index, item);
            self.unchecked.extend(Redaction::decode(item).map(|_| coord.index()));
        }
    }

    fn note_decision(&mut self, index: LeafIndex, item: &[u8]) {
        if let Some(erasure) = Erasure::decode(item) {
            self.decided.entry(erasure.tombstone.index).or_insert_with(|| erasure.logged_at(index));
        }
    }

    /// Settles the bundles that the copy gained since size `old`.
    fn settle(
        &mut self,
        writer: &mut MirrorWriter,
        old: TreeSize,
        size: TreeSize,
        suppliers: &Suppliers<'_>,
    ) -> Result<(), DiskError> {
        if old == TreeSize::EMPTY {
            writer.put_page(ALL_ERASED, b"")?;
        }

        let unchecked = mem::take(&mut self.unchecked);
        let listed = self.incomplete.clone();
        for coord in unchecked.iter().filter_map(|number| bundle_at(*number, size)) {
            let earlier = bundle_at(coord.index(), old).map(|earlier| stored_bodies(writer, earlier));
            let mut known = earlier.transpose()?.unwrap_or_default();
            self.rewrite(writer, coord, size, |_, item| {
                let redaction = Redaction::decode(item)?;
                Some(
                    known
                        .remove(&redaction.tombstone.leaf_hash)
                        .unwrap_or_else(|| redaction.unproven().encode()),
                )
            })?;
        }
        self.erase(writer, size)?;
        self.complete(writer, &unchecked, size, suppliers)?;
        self.store_list(writer, &listed)
    }

    /// Carries out the decisions that the copy passed while it kept erased entries, or under an older program.
    pub(super) fn erase_overdue(
        &mut self,
        writer: &mut MirrorWriter,
        head: &Checkpoint,
    ) -> Result<(), DiskError> {
        if !may_have_redactions(head) || writer.page(ALL_ERASED, 1)?.is_some() || writer.keeps_erased()? {
            return Ok(());
        }

        self.obey(writer, TileCoord::entry_tiles(head.size()), head.size())?;
        writer.put_page(ALL_ERASED, b"")
    }

    /// Carries out the decisions in these stored bundles.
    fn obey(
        &mut self,
        writer: &mut MirrorWriter,
        bundles: impl Iterator<Item = TileCoord>,
        size: TreeSize,
    ) -> Result<(), DiskError> {
        for coord in bundles {
            let bundle = writer.tile_or_redacted(coord)?.unwrap_or_default();
            for (index, item) in bundle_items(coord, &bundle).unwrap_or_default() {
                self.note_decision(index, item);
            }
        }
        self.erase(writer, size)
    }

    /// Asks for withheld entries again, if that is due.
    pub(super) fn retry(
        &mut self,
        writer: &mut MirrorWriter,
        size: TreeSize,
        suppliers: &Suppliers<'_>,
    ) -> Result<(), DiskError> {
        if self.incomplete.is_empty() || Instant::now() < self.next_retry {
            return Ok(());
        }
        self.next_retry = Instant::now() + RETRY;

        let listed = self.incomplete.clone();
        self.complete(writer, &listed, size, suppliers)?;
        self.store_list(writer, &listed)
    }

    /// Carries out the noted decisions, in every version of their entries' bundles.
    fn erase(&mut self, writer: &mut MirrorWriter, size: TreeSize) -> Result<(), DiskError> {
        let mut decided = mem::take(&mut self.decided);
        // A failed round may have left decisions beyond the checkpoint.
        decided.retain(|_, erased| erased.decision().is_some_and(|decision| size.contains(decision)));
        let keeps = !decided.is_empty() && writer.keeps_erased()?;
        if keeps {
            writer.remove_file(ALL_ERASED)?;
        }

        let bundles: BTreeSet<u64> = decided.keys().map(|index| index.value() / TILE_WIDTH as u64).collect();
        for coord in bundles.into_iter().flat_map(bundle_widths) {
            self.rewrite(writer, coord, size, |index, item| {
                let erased =
                    decided.get(&index).filter(|erased| erased.tombstone.leaf_hash == item_hash(item))?;
                (!keeps || Redaction::decode(item).is_some()).then(|| erased.encode())
            })?;
        }
        Ok(())
    }

    /// Asks the sources for the withheld entries of these bundles, for a limited time. The order is random, so that a
    /// slow source can't use up that time again and again. After any success, the rest is asked for without a pause.
    fn complete(
        &mut self,
        writer: &mut MirrorWriter,
        bundles: &BTreeSet<u64>,
        size: TreeSize,
        suppliers: &Suppliers<'_>,
    ) -> Result<(), DiskError> {
        let patience = suppliers.sources.iter().map(|source| suppliers.getter.patience(source)).max();
        let deadline = Instant::now() + patience.unwrap_or_default();
        let mut sources = suppliers.sources.clone();
        let mut coords: Vec<_> = bundles.iter().filter_map(|number| bundle_at(*number, size)).collect();
        sources.shuffle(&mut rand::rng());
        coords.shuffle(&mut rand::rng());

        let lacking = self.incomplete.len();
        for (group, source) in
            coords.chunks(AT_ONCE).flat_map(|group| sources.iter().map(move |source| (group, *source)))
        {
            if Instant::now() >= deadline {
                break;
            }
            let wanted = group.iter().filter(|coord| self.incomplete.contains(&coord.index()));
            let downloads: Vec<_> =
                wanted.map(|coord| (*coord, suppliers.download(source, *coord, deadline))).collect();
            for (coord, download) in downloads {
                let Ok(Some(bundle)) = suppliers.tasks.block_on(download) else { continue };
                let mut bodies = bodies(coord, &bundle);
                self.rewrite(writer, coord, size, |_, item| {
                    bodies.remove(&withheld(item)?.tombstone.leaf_hash)
                })?;
            }
        }

        if self.incomplete.len() < lacking {
            self.next_retry = Instant::now();
        }
        self.erase(writer, size)
    }

    /// Replaces items of a stored bundle, if it exists, and records whether the copy of this size still lacks any.
    fn rewrite(
        &mut self,
        writer: &mut MirrorWriter,
        coord: TileCoord,
        size: TreeSize,
        mut replace: impl FnMut(LeafIndex, &[u8]) -> Option<Vec<u8>>,
    ) -> Result<(), DiskError> {
        let stored = writer.tile_or_redacted(coord)?;
        // A restored entry may be a decision.
        let replace = |index, item: &[u8]| replace(index, item).inspect(|new| self.note_decision(index, new));
        let Some(bundle) = stored.and_then(|bundle| rewrite_bundle(coord, &bundle, replace)) else {
            return Ok(());
        };
        writer.replace_bundle(coord, &bundle)?;

        if bundle_at(coord.index(), size) == Some(coord) {
            if bundle_items(coord, &bundle).iter().flatten().any(|(_, item)| withheld(item).is_some()) {
                self.incomplete.insert(coord.index());
            } else {
                self.incomplete.remove(&coord.index());
            }
        }
        Ok(())
    }

    fn store_list(&self, writer: &mut MirrorWriter, before: &BTreeSet<u64>) -> Result<(), DiskError> {
        if self.incomplete == *before {
            return Ok(());
        }
        if let Some(bundle) = self.incomplete.difference(before).next() {
            warn!(bundle, "the sources of a mirrored log withhold an entry: add a source that serves it");
        }
        let list: String = self.incomplete.iter().map(|number| format!("{number}\n")).collect();
        writer.put_page(INCOMPLETE, list.as_bytes())
    }
}

impl Suppliers<'_> {
    /// Begins to download a source's bundle.
    fn download(&self, source: &Source, coord: TileCoord, deadline: Instant) -> JoinHandle<Option<Vec<u8>>> {
        let getter = self.getter.clone();
        let source = source.clone();
        self.tasks.spawn(async move {
            let path = coord.path();
            timeout_at(deadline.into(), getter.get(&source, &path, MAX_BUNDLE_BYTES)).await.ok()?.ok()?
        })
    }
}

fn bundle_at(number: u64, size: TreeSize) -> Option<TileCoord> {
    TileCoord::in_tree(TileKind::Entries, number, size)
}

fn withheld(item: &[u8]) -> Option<Redaction> {
    Redaction::decode(item).filter(|redaction| redaction.decision().is_none())
}

fn stored_bodies(writer: &MirrorWriter, coord: TileCoord) -> Result<Bodies, DiskError> {
    Ok(bodies(coord, &writer.tile_or_redacted(coord)?.unwrap_or_default()))
}

fn bodies(coord: TileCoord, bundle: &[u8]) -> Bodies {
    bundle_items(coord, bundle)
        .into_iter()
        .flatten()
        .map(|(_, item)| (leaf_hash(item), item.to_vec()))
        .collect()
}

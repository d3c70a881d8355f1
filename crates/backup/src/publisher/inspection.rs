//! The comparison of a synchronous copy's files with the node's own data, and their repair.

use std::collections::BTreeSet;

use jurat_config::Withheld;
use jurat_content::StoredBatch;
use jurat_council::CouncilHistory;
use jurat_log::{
    Note, Redaction, TILE_WIDTH, TileCoord, TileKind, TreeSize, leaf_hash,
    lookup::LOOKUP_RUN,
    redaction::{Cause, bundle_items, bundle_widths, redacted_path},
};
use jurat_store::LogError;

use super::{
    CHECKPOINT, HISTORY, PAGE,
    commit::{Committed, has_same_entries},
    destination::{Fetched, PublishError, Writer, tile_at},
    mode::Writers,
    redaction_list::{LIST, has_rows, is_list},
    source::Source,
    tip::{FenceRecord, file_of},
};
use crate::batches::{PUBLISHED_BATCHES, published_path, read_run};

/// The files that belong to no part of the log.
pub(super) const PAGES: [&str; 4] = [CHECKPOINT, LIST, HISTORY, PAGE];
/// Maximum number of files that are read at once. Each may be a bundle of the largest size.
pub(super) const FILES_AT_ONCE: usize = 16;

/// A fault in one file of the copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Fault {
    #[error("is missing")]
    Missing,
    #[error("is damaged")]
    Damaged,
    #[error("is outdated")]
    Outdated,
    #[error("has an entry that is withheld or erased")]
    Exposed,
    #[error("withholds an entry that the node's list lacks")]
    Withholds,
}

/// The way to repair a file.
enum Remedy {
    Store(Vec<u8>),
    Remove,
    /// Only a round of the commit protocol may write the file.
    Commit,
    /// The node withholds these entries too.
    Adopt(Withheld),
}

/// A file that is not as it should be.
pub(super) struct Flaw {
    pub(super) file: Fetched,
    pub(super) fault: Fault,
    remedy: Remedy,
}

/// The result of a repair.
pub(super) enum Repair {
    /// The files are repaired, except these, which need a round of the commit protocol.
    Done(Vec<String>),
    /// Nothing was written, because the copy's checkpoint or the redactions have changed since the last round.
    Outdated,
}

/// Returns a name, and that of the same bundle with or without stand-ins. Whether one is right depends on the other.
pub(super) fn with_twin(name: &str) -> Vec<String> {
    match tile_at(name) {
        Some(coord) if coord.kind() == TileKind::Entries => vec![redacted_path(coord), coord.path()],
        _ => vec![name.into()],
    }
}

/// Returns the names of all versions of a bundle. Those that a log of `size` entries needs come first.
pub(super) fn versions_of(bundle: u64, size: TreeSize) -> Vec<String> {
    let needed = TileCoord::in_tree(TileKind::Entries, bundle, size);
    let others = bundle_widths(bundle).filter(|coord| Some(*coord) != needed);
    needed.into_iter().chain(others).flat_map(|coord| with_twin(&coord.path())).collect()
}

impl Source {
    /// Returns the number of sections in a copy. A section has the files of all kinds that have its number.
    pub(super) fn sections(&self, size: TreeSize) -> Result<u64, LogError> {
        Ok(size.value().div_ceil(TILE_WIDTH as u64).max(self.sequence_at(size)?.div_ceil(PUBLISHED_BATCHES)))
    }

    /// Returns the files of a section that a restore or a reader needs. A bundle is named without its twin.
    pub(super) fn section(&self, number: u64, size: TreeSize) -> Result<Vec<String>, LogError> {
        let hashes =
            (0..u8::MAX).map_while(|level| TileCoord::in_tree(TileKind::Hashes(level), number, size));
        let tiles = TileCoord::in_tree(TileKind::Entries, number, size).into_iter().chain(hashes);
        let mut names: Vec<_> =
            tiles.filter(|tile| !tile.may_be_pruned(self.minimum)).map(TileCoord::path).collect();
        if number * PUBLISHED_BATCHES < self.sequence_at(size)? {
            names.push(published_path(number));
        }
        if self.has_lookup_files(number, size) {
            names.extend((0..=u8::MAX).map(|first| format!("find/{number}/{first:02x}")));
        }
        Ok(names)
    }

    /// Returns true if a published log of this size has look-up files for a run.
    pub(super) fn has_lookup_files(&self, run: u64, size: TreeSize) -> bool {
        let end = run.saturating_add(1).saturating_mul(LOOKUP_RUN);
        end <= size.value() && end > self.minimum.value()
    }

    /// Reads some files. Returns the flawed ones, and the number of bytes that were read.
    pub(super) fn inspect_all(
        &mut self,
        writer: &mut dyn Writer,
        names: &[String],
        round: &Committed,
    ) -> Result<(Vec<Flaw>, usize), PublishError> {
        let files = writer.fetch(names)?;
        let bytes = files.iter().map(|file| file.bytes().len()).sum();
        let flaws = files.into_iter().filter_map(|file| self.inspect(file, round).transpose());
        Ok((flaws.collect::<Result<_, _>>()?, bytes))
    }

    /// Compares a file with what it should be after a round.
    pub(super) fn inspect(&mut self, file: Fetched, round: &Committed) -> Result<Option<Flaw>, PublishError> {
        let number_in = |folder| file.name.strip_prefix(folder)?.split('/').next()?.parse::<u64>().ok();
        let found = if let Some(coord) = tile_at(&file.name) {
            self.inspect_tile(&file, coord, round.size)?
        } else if let Some(number) = number_in("decisions/") {
            self.inspect_decisions(&file, number, round.size)?
        } else if let Some(run) = number_in("find/").filter(|run| self.has_lookup_files(*run, round.size)) {
            self.inspect_lookup(&file, run)?
        } else if file.name.starts_with("photos/") {
            self.inspect_photos(&file, round.size).map(|(fault, content)| (fault, Remedy::Store(content)))
        } else {
            self.inspect_page(&file, round).map(|fault| (fault, Remedy::Commit))
        };
        Ok(found.map(|(fault, remedy)| Flaw {
            fault: if file.content.is_none() { Fault::Missing } else { fault },
            remedy,
            file,
        }))
    }

    fn inspect_page(&self, file: &Fetched, round: &Committed) -> Option<Fault> {
        match &*file.name {
            CHECKPOINT => match self.shown(file.content.as_deref(), &round.origin, Writers::Synchronous) {
                Ok(_) if self.certified(file.bytes()).is_none() => Some(Fault::Damaged),
                Ok(shown) => (shown < round.size).then_some(Fault::Outdated),
                Err(_) => Some(Fault::Damaged),
            },
            LIST if has_rows(file.bytes(), &round.rows.all) => None,
            LIST => Some(if is_list(file.bytes()) { Fault::Outdated } else { Fault::Damaged }),
            HISTORY => {
                let own = self.history()?;
                let is_sound =
                    CouncilHistory::from_json(file.bytes()).is_ok_and(|found| found.continues(&own));
                (!is_sound).then_some(Fault::Damaged)
            }
            PAGE => {
                let is_sound = self.pages().1.iter().any(|(_, content)| content == file.bytes());
                (!is_sound).then_some(Fault::Outdated)
            }
            _ => None,
        }
    }

    fn inspect_tile(
        &self,
        file: &Fetched,
        coord: TileCoord,
        size: TreeSize,
    ) -> Result<Option<(Fault, Remedy)>, PublishError> {
        let is_needed = TileCoord::in_tree(coord.kind(), coord.index(), size) == Some(coord)
            && !coord.may_be_pruned(self.minimum);
        if !is_needed && file.content.is_none() {
            return Ok(None);
        }
        let unknown = self.unknown_withholdings(file, coord)?;
        if !unknown.0.is_empty() {
            return Ok(Some((Fault::Withholds, Remedy::Adopt(unknown))));
        }
        if !coord.is_within(size) {
            return Ok(self.exposes(file, coord).then_some((Fault::Exposed, Remedy::Commit)));
        }

        let (path, own) = self.file(coord)?;
        let is_right_name = path == file.name;
        if file.content.as_ref() == is_right_name.then_some(&own) {
            return Ok(None);
        }
        let fault = if self.exposes(file, coord) {
            Fault::Exposed
        } else if has_same_entries(file, &own) || !is_needed {
            Fault::Outdated
        } else {
            Fault::Damaged
        };
        Ok(Some((fault, if is_needed && is_right_name { Remedy::Store(own) } else { Remedy::Remove })))
    }

    /// Returns true if a bundle has an entry that the copy must not have.
    pub(super) fn exposes(&self, file: &Fetched, coord: TileCoord) -> bool {
        if coord.kind() != TileKind::Entries || !self.withheld.touches(coord.index()) {
            return false;
        }
        bundle_items(coord, file.bytes()).unwrap_or_default().into_iter().any(|(index, item)| {
            self.withheld.0.contains_key(&index) && self.log.leaf_hash(index).ok() == Some(leaf_hash(item))
        })
    }

    /// Returns the entries that a bundle withholds, of which this node knows nothing. The copy's list may be lost, and the
    /// node may be a snapshot or a clone.
    pub(super) fn unknown_withholdings(
        &self,
        file: &Fetched,
        coord: TileCoord,
    ) -> Result<Withheld, PublishError> {
        let mut found = Withheld::default();
        if file.name == coord.path() {
            return Ok(found);
        }
        for (index, item) in bundle_items(coord, file.bytes()).unwrap_or_default() {
            if !self.withheld.0.contains_key(&index)
                && let Ok(leaf) = self.log.leaf_hash(index)
                && let Some(Redaction { cause: Cause::Withheld(reason), .. }) =
                    Redaction::of_leaf(item, index.value(), &leaf)
            {
                found.0.insert(index, reason);
            }
        }
        Ok(self.forgotten(found)?)
    }

    fn inspect_decisions(
        &mut self,
        file: &Fetched,
        number: u64,
        size: TreeSize,
    ) -> Result<Option<(Fault, Remedy)>, PublishError> {
        let last = self.sequence_at(size)?;
        if number > file_of(last) {
            return Ok(None);
        }
        let published: Vec<_> = read_run(file.bytes()).collect();
        let before = number * PUBLISHED_BATCHES;
        for sequence in before + 1..=last.min(before + PUBLISHED_BATCHES) {
            let Some(own) = StoredBatch::of(&self.log, sequence)? else { continue };
            let found = published.iter().find(|batch| batch.sequence == sequence);
            if own.first < self.minimum.value() || found.is_some_and(|found| restores(found, &own)) {
                continue;
            }
            if last < before + PUBLISHED_BATCHES {
                return Ok(Some((Fault::Damaged, Remedy::Commit)));
            }
            let mut content = self.decisions(number, last, || Ok(file.bytes().to_vec()))?;
            content.extend(FenceRecord::all_in(file.bytes()).flat_map(|void| void.to_line()));
            return Ok(Some((Fault::Damaged, Remedy::Store(content))));
        }
        Ok(None)
    }

    fn inspect_lookup(&mut self, file: &Fetched, run: u64) -> Result<Option<(Fault, Remedy)>, PublishError> {
        // The files of a run are inspected one after the other, and each depends on all of its entries.
        if self.last_lookup.as_ref().is_none_or(|(known, _)| *known != run) {
            self.last_lookup = Some((run, self.lookup_files(run)?));
        }
        let own = self.last_lookup.iter().flat_map(|(_, files)| files).find(|(name, _)| *name == file.name);
        let own = own.filter(|(_, content)| file.content.as_ref() != Some(content));
        // An erased entry has fewer search terms.
        Ok(own.map(|(_, content)| (Fault::Outdated, Remedy::Store(content.clone()))))
    }

    /// Repairs files, but only if the copy is still as a round of this node has left it.
    pub(super) fn repair(
        &mut self,
        writer: &mut dyn Writer,
        mut flaws: Vec<Flaw>,
        round: &Committed,
    ) -> Result<Repair, PublishError> {
        let tip = self.tip(writer, &round.origin, round.size)?;
        for flaw in &flaws {
            if let Remedy::Adopt(entries) = &flaw.remedy {
                self.adopt(entries.clone())?;
            }
        }
        if tip.shown < round.size || self.rows_for(&tip.list)? != round.rows {
            return Ok(Repair::Outdated);
        }

        // A bundle is stored under its right name before it loses the other.
        flaws.sort_by_key(|flaw| matches!(flaw.remedy, Remedy::Remove));
        let mut removed = BTreeSet::new();
        let mut left = Vec::new();
        for Flaw { mut file, remedy, .. } in flaws {
            match remedy {
                Remedy::Store(content) => writer.swap(&mut file, content)?,
                Remedy::Remove => drop(removed.insert(file.name)),
                Remedy::Commit | Remedy::Adopt(_) => left.push(file.name),
            }
        }
        writer.remove(removed.into_iter().collect())?;
        writer.flush()?;
        Ok(Repair::Done(left))
    }
}

/// Returns true if a published batch has everything that the node knows of it. Its cosignature may have another date.
fn restores(published: &StoredBatch, own: &StoredBatch) -> bool {
    let text =
        |batch: &StoredBatch| Some(Note::parse(batch.checkpoint.as_ref()?.as_bytes()).ok()?.text().clone());
    let decision = |batch: &StoredBatch| (batch.first, batch.end, batch.time, batch.record.clone());
    // An index that was rebuilt from tiles has nothing better.
    own.record.is_empty()
        || (decision(published) == decision(own)
            && (own.checkpoint.is_none() || text(published) == text(own)))
}

//! The check of a stopped node's whole synchronous copy, and its repair.

use std::{collections::BTreeSet, sync::Arc, time::Instant};

use jurat_api::PhotoSigners;
use jurat_config::{Config, DataError, NewCopy};
use jurat_content::PhotoLists;
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_engine::Cosigners;
use jurat_log::{Checkpoint, Note, TILE_WIDTH, TileCoord, TileKind, TreeSize, redaction::redacted_path};
use jurat_store::LogReader;
use tokio::sync::watch;

use super::{
    CHECKPOINT, Destination, PAGE,
    commit::{Committed, Committer, Start},
    destination::{Fetched, PublishError, tile_at},
    inspection::{FILES_AT_ONCE, Fault, PAGES, versions_of, with_twin},
    mode::Writers,
    offline::{CopyAccessError, Offline},
    redaction_list::{LIST, rows_in},
    source::Source,
    upkeep::Upkeep,
};
use crate::{
    batches::published_path,
    comparison::{Branch, Relation, compare, last_index},
};

/// Number of rounds in a repair: one for the copy's end, and one each for what the files around it have shown.
const REPAIR_ROUNDS: u32 = 3;

const LOST_CHECKPOINT: &str =
    "is missing: start the node, which puts it back if the decisions there are its own";
const FORKED: &str = "contradicts this node's log, so a clone has the copy: leave this node stopped, or run 'jurat council rejoin'";

/// The state of a synchronous copy.
#[derive(Debug, Default)]
pub struct CopyReport {
    /// Number of files that were read.
    pub files: u64,
    /// Number of flawed files that were repaired.
    pub repaired: u64,
    /// The name and the fault of each flawed file.
    pub findings: Vec<(String, String)>,
    /// The size of the copy, if it is ahead of the stored log. Its last bundles are then only known to exist.
    pub ahead: Option<u64>,
    /// True if the checkpoint is missing or damaged, or the copy is another writer's, so that nothing was compared or may be written.
    pub is_unusable: bool,
}

/// Reads a stopped solo node's copy whole, and compares it with the node's log. Only a `repair` writes to it.
pub fn audit_copy(
    config: &Config,
    log: &LogReader,
    history: &CouncilHistory,
    repair: bool,
) -> Result<CopyReport, CopyAccessError> {
    let failed = |error: PublishError| CopyAccessError::Failed(error.to_string());
    let Some((mut place, offline)) = Offline::of(config)? else { return Ok(CopyReport::default()) };
    let Some((size, note)) = log.latest_checkpoint().map_err(DataError::from)? else {
        return Ok(CopyReport::default());
    };
    let latest = Note::parse(note.as_bytes()).ok().and_then(|note| Checkpoint::parse(note.text()).ok());
    let latest = latest.ok_or(PublishError::Damaged(size)).map_err(failed)?;
    place.make_synchronous();

    let (_history, cosigners) = watch::channel(Arc::new(history.clone()));
    // The lists store files, and the node's directory may be another user's.
    let scratch = tempfile::tempdir()?;
    let photos = PhotoLists::new(log.clone(), scratch.path());
    photos.read_all().map_err(DataError::from)?;
    let source = || Source::new(config, log.clone(), Cosigners::Council(cosigners.clone()), photos.clone());
    let mut audit = Audit { place, offline, note, latest };
    let mut report = audit.check(source(), NewCopy::of(config).is_allowed()).map_err(failed)?;
    if repair && !report.findings.is_empty() && report.ahead.is_none() && !report.is_unusable {
        audit.repair(source(), source()).map_err(failed)?;
        let mut flawed: BTreeSet<_> = report.findings.into_iter().map(|(name, _)| name).collect();
        report = audit.check(source(), false).map_err(failed)?;
        for (name, _) in &report.findings {
            flawed.remove(name);
        }
        report.repaired = flawed.len() as u64;
    }
    Ok(report)
}

struct Audit {
    place: Destination,
    offline: Offline,
    /// The signed text of the node's latest checkpoint.
    note: Arc<str>,
    latest: Checkpoint,
}

impl Audit {
    fn fetch(&mut self, names: &[String]) -> Result<Vec<Fetched>, PublishError> {
        self.place.fetch(names, &self.offline.progress, self.offline.tasks(), &self.offline.stop)
    }

    fn has(&mut self, name: &str) -> Result<bool, PublishError> {
        Ok(self.fetch(&[name.into()])?.iter().any(|file| file.content.is_some()))
    }

    /// Compares the log with a longer copy, whose checkpoint doesn't show its root at the log's size.
    fn relation_to_longer(&mut self, log: &LogReader, shown: TreeSize) -> Result<Relation, PublishError> {
        let mut node = Branch::of_size(log.head().size);
        let mut copy = Branch::of_size(shown);
        let width = TILE_WIDTH as u64;
        if let Some(last) = last_index(node.size)
            && let Some(tile) = TileCoord::in_tree(TileKind::Hashes(0), last.value() / width, shown)
        {
            let place = usize::try_from(last.value() % width).unwrap_or(usize::MAX);
            let hashes = self.fetch(&[tile.path()])?.pop().and_then(|file| file.content).unwrap_or_default();
            copy.leaf = hashes.as_chunks().0.get(place).copied().map(Digest::from_bytes);
            node.leaf = Some(log.leaf_hash(last)?);
        }
        Ok(compare(&node, Some(&copy)))
    }

    fn check(&mut self, mut source: Source, may_be_empty: bool) -> Result<CopyReport, PublishError> {
        let own = self.latest.clone();
        let mut report = CopyReport::default();
        let [checkpoint, list] = [CHECKPOINT, LIST].map(|name| self.fetch(&[name.into()]));
        let checkpoint = checkpoint?.pop().and_then(|file| file.content);

        // A node that was killed has its last batches only in its journal.
        let certified = checkpoint.as_ref().and_then(|note| source.certified(note));
        let is_certified = certified.is_some();
        let ahead = certified.map(|shown| shown.size()).filter(|shown| *shown > source.log.head().size);
        let shown = match ahead
            .map_or_else(|| source.shown(checkpoint.as_deref(), own.origin(), Writers::Synchronous), Ok)
        {
            Ok(TreeSize::EMPTY) if may_be_empty => return Ok(report),
            Ok(TreeSize::EMPTY) if self.has(&published_path(0))? => Err(LOST_CHECKPOINT.into()),
            Ok(TreeSize::EMPTY) => Err(PublishError::Missing.to_string()),
            Ok(shown)
                if ahead.is_some() && self.relation_to_longer(&source.log, shown)? == Relation::Forked =>
            {
                Err(FORKED.into())
            }
            Err(PublishError::OtherHistory(_)) if is_certified => Err(FORKED.into()),
            shown => shown.map_err(|error| error.to_string()),
        };
        let shown = match shown {
            Ok(shown) => shown,
            Err(fault) => {
                return Ok(CopyReport {
                    findings: vec![(CHECKPOINT.into(), fault)],
                    is_unusable: true,
                    ..report
                });
            }
        };
        let found = source.examine_copy(Writers::Synchronous, |name| {
            Ok(self.fetch(&[name.into()])?.pop().and_then(|file| file.content))
        });
        let decided = match found {
            Err(PublishError::Behind(size)) if size > source.log.head().size => Some(size),
            Err(fork @ (PublishError::Forked | PublishError::Behind(_))) => {
                let findings = vec![("decisions".into(), fork.to_string())];
                return Ok(CopyReport { findings, is_unusable: true, ..report });
            }
            _ => None,
        };
        report.ahead = ahead.or(decided).map(TreeSize::value);
        if shown < own.size() {
            report.findings.push((CHECKPOINT.into(), Fault::Outdated.to_string()));
        }

        let rows = source.merge_rows(&rows_in(list?.first().map_or_default(Fetched::bytes)))?;
        source.obey(&rows);
        let size = shown.min(source.log.head().size);
        let round =
            Committed { origin: own.origin().clone(), size, start: Start::default(), rows, is_listed: true };
        for signers in self.fetch(&[PhotoSigners::PATH.into()])? {
            source.photos.assume(&signers, size);
        }
        in_chunks(&mut source, size, |source, names| {
            for file in self.fetch(names)? {
                report.files += 1;
                let Some(flaw) = source.inspect(file, &round)? else { continue };
                let name = flaw.file.name;
                let is_last = tile_at(&name).is_some_and(|tile| !tile.is_full()) || name == CHECKPOINT;
                // The journal may have a later erasure, and each release has another page.
                let is_excused = (ahead.is_some() && (is_last || flaw.fault == Fault::Outdated))
                    || (name == PAGE && flaw.fault == Fault::Outdated);
                if !is_excused {
                    report.findings.push((name, flaw.fault.to_string()));
                }
            }
            Ok(())
        })?;

        for tile in TileCoord::new_entry_tiles(size, shown).chain(TileCoord::new_tree_tiles(size, shown)) {
            report.files += 1;
            if self.fetch(&[tile.path(), redacted_path(tile)])?.iter().all(|file| file.content.is_none()) {
                report.findings.push((tile.path(), Fault::Missing.to_string()));
            }
        }
        Ok(report)
    }

    /// Does what the running node would do in a whole pass.
    fn repair(&mut self, mut source: Source, for_upkeep: Source) -> Result<(), PublishError> {
        let Offline { progress, stop, .. } = &self.offline;
        let mut writer = self.place.open(true, progress, self.offline.tasks(), stop)?;
        let mut committer = Committer::default();
        let mut upkeep = Upkeep::new(for_upkeep, progress.clone(), Instant::now(), 0);
        for _ in 0..REPAIR_ROUNDS {
            let round = committer.commit(
                &mut source,
                &mut *writer,
                &self.note,
                &self.latest,
                TreeSize::EMPTY,
                stop,
            )?;
            upkeep.follow(&mut *writer, &round)?;
            in_chunks(&mut source, round.size, |_, names| upkeep.check(&mut *writer, names, &round))?;
            let Some(flawed) = progress.take_request() else { break };
            committer.recheck(flawed);
        }
        Ok(())
    }
}

/// Calls a function with the names of all files that a copy has or must not have, some at a time.
fn in_chunks(
    source: &mut Source,
    size: TreeSize,
    mut visit: impl FnMut(&mut Source, &[String]) -> Result<(), PublishError>,
) -> Result<(), PublishError> {
    let mut groups: Vec<Vec<String>> = PAGES.map(with_twin).into();
    let mut photos = BTreeSet::new();
    let mut sections = 0..source.sections(size)?;
    loop {
        let next = sections.next();
        if let Some(number) = next {
            let mut names = source.section(number, size)?;
            if source.withheld.touches(number) {
                let versions = versions_of(number, size);
                names.retain(|name| !versions.contains(name));
                groups.extend(versions.chunks(2).map(<[String]>::to_vec));
            }
            // Several runs may name the same file.
            names.extend(source.photo_files(number).into_iter().filter(|name| photos.insert(name.clone())));
            groups.extend(names.iter().map(|name| with_twin(name)));
        }
        // A group has at most two files.
        while groups.len() >= FILES_AT_ONCE / 2 || (next.is_none() && !groups.is_empty()) {
            let names: Vec<_> = groups.drain(..groups.len().min(FILES_AT_ONCE / 2)).flatten().collect();
            visit(source, &names)?;
        }
        if next.is_none() {
            return Ok(());
        }
    }
}

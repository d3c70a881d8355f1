//! The check that keeps a new manifest from vouching for a withdrawn file.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use crate::{
    Digest, Event, Failure, Flaw, Warning,
    changes::Entry,
    event::Reporter,
    standing::{
        admission::{no_lookups, unknown_past, unshown_past},
        contents::Retraction,
        held::Held,
        replacements::not_checked,
    },
    trust::Inquiry,
};

const NO_LIST: &str = "no node lists withdrawn statements; name one of this version";

/// A manifest that is on the disk, and not yet signed.
#[expect(clippy::struct_excessive_bools, reason = "three facts and two options, all independent")]
pub(crate) struct Written {
    /// The file or folder that it describes.
    pub(super) root: PathBuf,
    /// The files in it that were attested with other content before.
    pub(crate) changed: Vec<PathBuf>,
    /// The things that it vouches for. There are none if the manifest is attested already.
    pub(super) vouched: Vec<Vouched>,
    /// The earlier contents of its files, whose withdrawal doesn't cover the present ones.
    pub(super) earlier: Vec<(PathBuf, Digest)>,
    pub(super) is_new: bool,
    /// True if no request may tell the node which files it has.
    pub(super) is_private: bool,
    /// True if it lies beside manifests of other content.
    pub(super) is_further: bool,
    pub(super) is_routine: bool,
    pub(super) vouches_again: bool,
}

/// A file in a manifest, or the folder's last manifest.
pub(super) struct Vouched {
    pub(super) path: PathBuf,
    pub(super) digest: Digest,
    /// The entries of its public receipts at hand.
    pub(super) entries: Vec<Arc<Entry>>,
    /// The entry of the signer's last manifest, if that lists it too. An older withdrawal was overruled then.
    pub(super) listed_by: Option<u64>,
    /// True for a file in a private manifest. With a receipt, the log is read from its entry on, so that no request names it.
    pub(super) is_unnamed: bool,
}

impl Vouched {
    fn first(&self) -> Option<(u64, &Path)> {
        self.entries.iter().map(|it| (it.index, it.receipt.as_path())).min()
    }

    fn held(&self) -> Held<'_> {
        let Self { digest, listed_by, is_unnamed, .. } = *self;
        Held { digest, receipts: self.entries.iter().map(Arc::as_ref).collect(), listed_by, is_unnamed }
    }
}

impl Written {
    /// Returns the withdrawals that the manifest at a path overrules, or `None` if a routine run skips it.
    pub(crate) fn admit(
        &self,
        path: &Path,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Result<Option<Vec<Warning>>, Failure> {
        let mut obstacles = self.obstacles(inquiry, reporter).inspect_err(|_| self.discard(path))?;
        if obstacles.is_empty() || self.vouches_again {
            reporter.warn_of(self.is_further.then(|| Warning::FurtherManifest(path.into())));
            return Ok(Some(obstacles.into_iter().map(|(_, it)| it.overruled()).collect()));
        }

        self.discard(path);
        if !self.is_routine {
            for (file, _) in &obstacles {
                reporter.tell(Event::Refused { file: (*file).into(), flaw: Flaw::Withdrawn });
            }
        }
        let refused = if self.is_routine { None } else { obstacles.pop() };
        reporter.warn_of(obstacles.into_iter().map(|(_, obstacle)| obstacle));
        refused.map_or(Ok(None), |(_, obstacle)| Err(obstacle.refusal()))
    }

    /// Nothing was sent, so even a salt is worth nothing. Without a receipt, the manifest would spoil its files' verdicts.
    fn discard(&self, path: &Path) {
        if self.is_new {
            let _ = fs::remove_file(path);
        }
    }

    fn retractions(
        &self,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Result<BTreeMap<Digest, Retraction>, Failure> {
        let (unreceipted, public): (Vec<_>, Vec<_>) =
            self.vouched.iter().partition(|it| it.entries.is_empty());
        let (unnamed, named): (Vec<_>, Vec<_>) = public.iter().copied().partition(|it| it.is_unnamed);
        let mut contents: BTreeSet<_> = named.iter().map(|it| it.digest).collect();
        contents.extend(self.earlier.iter().map(|(_, content)| *content));
        let mut found = inquiry.retractions(&contents)?;
        if let Some((start, _)) = unnamed.iter().filter_map(|it| it.first()).min() {
            found.extend(
                inquiry.retractions_by_reading(&unnamed.iter().map(|it| it.digest).collect(), start)?,
            );
        }

        // A copy has the standing of the file whose receipt is at hand.
        let mut unknown: BTreeSet<_> = unreceipted.iter().map(|it| it.digest).collect();
        for known in &public {
            unknown.remove(&known.digest);
        }
        if !unknown.is_empty() {
            match inquiry.retractions_by_listing(&unknown, self.is_private)? {
                Some(listed) => found.extend(listed),
                None => reporter
                    .warn(Warning::NotChecked { files: vec![self.root.clone()], reason: NO_LIST.into() }),
            }
        }
        Ok(found)
    }

    fn obstacles(
        &self,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Result<Vec<(&Path, Warning)>, Failure> {
        if !self.vouches_again {
            inquiry.demand_entries(self.vouched.iter().filter_map(Vouched::first).collect())?;
        }
        let explain = |failure: Failure| {
            if failure.is_inconclusive() { unknown_past(&self.root, &failure) } else { failure }
        };
        let retractions = self.retractions(inquiry, reporter).map_err(explain)?;
        let is_open = |it: &&Vouched| {
            !self.vouches_again
                && !it.entries.is_empty()
                && matches!(retractions.get(&it.digest), Some(Retraction::Unknown(_)))
        };
        let open: Vec<_> = self.vouched.iter().filter(is_open).map(Vouched::held).collect();
        let cleared = inquiry.cleared(&open).map_err(explain)?;

        let mut gaps = Vec::new();
        let mut named = BTreeSet::new();
        for (file, content) in &self.earlier {
            match retractions.get(content) {
                Some(Retraction::Withdrawn { reason, .. }) if named.insert(file) => {
                    reporter.warn(Warning::WasWithdrawn { file: file.clone(), reason: reason.clone() });
                }
                Some(Retraction::Unknown(gap)) => gaps.push((file.clone(), gap.clone())),
                _ => {}
            }
        }

        let mut obstacles = Vec::new();
        for Vouched { path, digest, listed_by, .. } in &self.vouched {
            let (index, reason) = match retractions.get(digest) {
                Some(Retraction::Withdrawn { by, reason }) => (by, reason.clone()),
                Some(Retraction::Hidden { index, is_erased }) => (
                    index,
                    Some(format!("entry {index} is {}", if *is_erased { "erased" } else { "withheld" })),
                ),
                Some(Retraction::Unknown(gap)) if self.vouches_again => {
                    gaps.push((path.clone(), gap.clone()));
                    continue;
                }
                Some(Retraction::Unknown(_)) if cleared.contains(digest) => continue,
                Some(Retraction::Unknown(gap)) => {
                    let doubt = Warning::MayBeWithdrawn { file: path.clone(), reason: gap.to_string() };
                    obstacles.push((path.as_path(), doubt));
                    continue;
                }
                Some(Retraction::Unshown) if self.vouches_again => {
                    gaps.push((path.clone(), no_lookups()));
                    continue;
                }
                Some(Retraction::Unshown) => return Err(unshown_past(path, &no_lookups())),
                None => continue,
            };
            if listed_by.is_none_or(|manifest| manifest < *index) {
                obstacles.push((path.as_path(), Warning::ListsWithdrawn { file: path.clone(), reason }));
            }
        }
        gaps.dedup_by(|(one, _), (other, _)| one == other);
        reporter.warn_of(not_checked(gaps));
        Ok(obstacles)
    }
}

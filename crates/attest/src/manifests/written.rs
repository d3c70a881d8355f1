//! The check that keeps a new manifest from vouching for a withdrawn file.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use crate::{
    Claim, Digest, Event, Failure, Flaw, Warning,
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

/// A manifest that is written, and not yet signed.
#[expect(clippy::struct_excessive_bools, reason = "two facts and two options, all independent")]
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
    /// Describes the manifest of one content, which is only in memory.
    pub(crate) fn of_content(file: &Path, digest: Digest, claim: &Claim) -> Self {
        let is_private = claim.is_private();
        let only = Vouched {
            path: file.into(),
            digest,
            entries: Vec::new(),
            listed_by: None,
            is_unnamed: is_private,
        };
        Self {
            root: file.into(),
            changed: Vec::new(),
            vouched: vec![only],
            earlier: Vec::new(),
            is_new: false,
            is_private,
            is_routine: false,
            vouches_again: claim.vouches_again,
        }
    }

    /// Returns the withdrawals that the manifest at a path overrules, or `None` if a routine run skips it.
    pub(crate) fn admit(
        &self,
        path: &Path,
        inquiry: &Inquiry,
        reporter: &Reporter<'_>,
    ) -> Result<Option<Vec<Warning>>, Failure> {
        let mut obstacles = self.obstacles(inquiry, reporter).inspect_err(|_| self.discard(path))?;
        if obstacles.is_empty() || self.vouches_again {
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

        // All empty files have one digest, so without a receipt nothing says that this is the withdrawn one.
        let empty = Digest::of(b"");
        let unasked = unreceipted.iter().filter(|it| it.digest != empty).chain(&unnamed).map(|it| it.digest);
        let unasked: BTreeSet<_> = unasked.filter(|it| !contents.contains(it)).collect();
        let unchecked = |reason: String| {
            reporter.warn(Warning::NotChecked { files: vec![self.root.clone()], reason });
            BTreeMap::new()
        };
        // The list goes first. Its responses are cached, so the reading below sends no request that singles out a file.
        let listed = match inquiry.retractions_by_listing(&unasked, self.is_private) {
            Err(failure) if self.vouches_again && failure.is_inconclusive() => unchecked(failure.to_string()),
            listed => listed?.unwrap_or_else(|| unchecked(NO_LIST.into())),
        };
        if let Some((start, _)) = unnamed.iter().filter_map(|it| it.first()).min() {
            found.extend(
                inquiry.retractions_by_reading(&unnamed.iter().map(|it| it.digest).collect(), start)?,
            );
        }

        // The reading begins at a receipt, and so misses the withdrawal of an earlier statement.
        let with_receipts: BTreeSet<_> = public.iter().map(|it| it.digest).collect();
        found.extend(listed.into_iter().filter(|(content, retraction)| {
            matches!(retraction, Retraction::Withdrawn { .. }) || !with_receipts.contains(content)
        }));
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
            let (index, obstacle) = match retractions.get(digest) {
                Some(Retraction::Withdrawn { by, reason }) => {
                    (by, Warning::ListsWithdrawn { file: path.clone(), reason: reason.clone() })
                }
                Some(Retraction::Hidden { index, is_erased }) => {
                    let reason =
                        format!("entry {index} is {}", if *is_erased { "erased" } else { "withheld" });
                    (index, Warning::MayBeWithdrawn { file: path.clone(), reason })
                }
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
                obstacles.push((path.as_path(), obstacle));
            }
        }
        gaps.dedup_by(|(one, _), (other, _)| one == other);
        reporter.warn_of(not_checked(gaps));
        Ok(obstacles)
    }
}

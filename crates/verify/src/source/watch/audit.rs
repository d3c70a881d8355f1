//! One pass over a whole log, for all that was signed in one name.

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::Arc,
};

use jurat_crypto::Digest;
use jurat_log::Attestation;

use super::{
    expected::Expected,
    keys::{Concern, KeySet, Watched},
};
use crate::{
    Anchor, Extent, Failure, Found, Listing, Missing, Source,
    rules::withdrawal::WithdrawalStatus,
    source::{
        lookup::{EntrySource, Lookup},
        query::Age,
        subject_index::SubjectIndex,
        tiles::scan,
        view::View,
    },
};

/// Statements with their indexes in the log.
type Statements = VecDeque<(u64, Attestation)>;

/// Lists what a key and its successors, or a federation, have signed, the newest first. This is `jurat find --expect`.
///
/// It reads every entry, so no source can leave one out.
#[derive(Debug)]
pub struct Audit {
    anchor: Anchor,
    watched: Watched,
    expected: Option<Expected>,
    limit: usize,
}

impl Audit {
    /// Creates an audit that lists every statement and withdrawal.
    pub fn new(anchor: Anchor, watched: impl Into<Watched>) -> Self {
        Self { anchor, watched: watched.into(), expected: None, limit: usize::MAX }
    }

    /// Lists only the statements that stand, and that are about something besides these files, each a name and a SHA-256
    /// digest. If there is none and the [extent is proven](Extent::is_proven), nothing else stands in this name.
    ///
    /// Once a file was signed under a listed name, each further name of it has to be listed too, and `-` stands for none.
    /// After a withdrawal or an erased entry about a file, each new statement about it needs a line whose name is `entry` and
    /// its index, as in `entry 12`, up to the first plain one.
    #[must_use]
    pub fn expecting(self, files: impl IntoIterator<Item = (PathBuf, Digest)>) -> Self {
        Self { expected: Some(Expected::new(files)), ..self }
    }

    /// Stops at this number of results.
    #[must_use]
    pub fn limit(self, limit: usize) -> Self {
        Self { limit, ..self }
    }

    /// Reads the log of a node or a copy. Each withheld entry is reported too, since it could be anyone's.
    pub fn run(&self, source: impl Source, mut report: impl FnMut(Found)) -> Result<Extent, Failure> {
        let view = View::of(Arc::new(source), Some(&self.anchor))?;
        let mut anchor = self.anchor.clone();
        view.update(&mut anchor)?;
        let mut lookup = view.open_files(|node| Lookup::of_log(node, Some(&anchor)))?;
        let age = Age::against(&lookup, Some(&anchor), &mut report);

        let mut expected = self.expected.clone();
        let (statements, withheld) = self.scan(&mut lookup, expected.as_mut())?;
        let mut audited = describe(&statements, expected.as_ref(), &lookup)?;
        // Only the registry tells whether a withdrawal by another key is an admin's.
        if let Some(history) = anchor.history()
            && withheld.is_empty()
            && !audited.is_proven
        {
            let replayed = view.open_files(|node| Lookup::replay(node, &anchor, history))?;
            audited = describe(&statements, expected.as_ref(), &replayed)?;
        }

        let Audited { mut listings, knows_all_returns, .. } = audited;
        if self.expected.is_some() {
            listings.retain(|listing| !listing.has_proven_status() || listing.is_withdrawn() == Some(false));
        }
        let extent = age.extent(
            listings.len().min(self.limit),
            listings.len() > self.limit,
            !withheld.is_empty(),
            knows_all_returns,
        );
        listings.into_iter().take(self.limit).map(Found::from).for_each(&mut report);
        withheld.into_iter().map(Found::Missing).for_each(report);
        Ok(extent)
    }

    /// Returns the statements that may be listed and the withheld entries, the oldest first.
    fn scan(
        &self,
        lookup: &mut Lookup,
        mut expected: Option<&mut Expected>,
    ) -> Result<(Statements, Vec<Missing>), Failure> {
        let (mut statements, mut withheld) = (VecDeque::new(), Vec::new());
        let (mut keys, mut seen) = (KeySet::new(self.watched.clone()), SubjectIndex::default());
        scan::each_entry(&mut lookup.log, 0, |index, entry| {
            seen.note(index, entry);
            keys.read(index, entry, |concern| match concern {
                Concern::Statement(statement) => {
                    let is_expected = expected.as_mut().is_some_and(|list| list.read(index, &statement));
                    statements.extend((!is_expected).then_some((index, statement)));
                }
                Concern::Missing(redaction) if redaction.decision().is_none() => {
                    withheld.push(Missing::of(&redaction));
                }
                Concern::Missing(erased) if let Some(list) = &mut expected => {
                    list.read_erased(index, &erased.tombstone);
                }
                _ => {}
            });
            // Any unexpected statement may be the only one that stands. In a plain list, one more shows that it is cut.
            if self.expected.is_none() && statements.len().saturating_sub(1) > self.limit {
                statements.pop_front();
            }
            Ok(())
        })?;
        lookup.claims = EntrySource::All(seen);
        keys.lack().map_or(Ok((statements, withheld)), |lack| Err(Failure::Usage(lack)))
    }
}

struct Audited {
    /// The newest comes first.
    listings: Vec<Listing>,
    /// True if the log itself shows all withdrawals on which the listings rest.
    is_proven: bool,
    /// False if a listed file's statement may have been withdrawn before its next one.
    knows_all_returns: bool,
}

/// Looks up the statements, and those that bring a listed file back.
fn describe(
    statements: &Statements,
    expected: Option<&Expected>,
    lookup: &Lookup,
) -> Result<Audited, Failure> {
    let (mut is_proven, mut knows_all_returns) = (true, true);
    let withdrawn_at = |index, id: &Digest| {
        if matches!(&lookup.claims, EntrySource::All(seen) if seen.about(id).is_empty()) {
            return Ok(None);
        }
        let found = lookup.withdrawal(&lookup.attestation(index)?);
        knows_all_returns &= found.status != WithdrawalStatus::Unknown;
        is_proven &= knows_all_returns && !found.is_hearsay;
        Ok((found.status == WithdrawalStatus::Withdrawn).then(|| found.index.unwrap_or(index).max(index)))
    };
    let revivals = expected.map(|list| list.revivals(withdrawn_at)).transpose()?;

    let listing =
        |index, statement: &Attestation| (index, Listing::looked_up(index, statement, None, lookup));
    let mut listings: BTreeMap<_, _> =
        statements.iter().map(|(index, statement)| listing(*index, statement)).collect();
    for index in revivals.into_iter().flatten() {
        listings.extend([listing(index, &lookup.attestation(index)?)]);
    }
    is_proven &= listings.values().all(Listing::has_proven_status);
    Ok(Audited { listings: listings.into_values().rev().collect(), is_proven, knows_all_returns })
}

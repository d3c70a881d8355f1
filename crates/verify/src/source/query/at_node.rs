//! Search for attestations in a node's index. Its results are compared with the log's entries.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jurat_api::{RedactedEntry, log_json::FoundAttestation, time::rfc3339, url::escape};
use jurat_crypto::{Digest, Vkey};
use jurat_log::{Redaction, TreeSize};
use jurat_text::printable;

use super::{Age, Extent, Found, Listing, Missing, Query, Warning, missing};
use crate::{
    Failure,
    rules::{advice::Advice, anchor::checkpoint, statement::unix_millis},
    source::{
        lookup::{EntrySource, Hit, Lookup, Node, by_attestor},
        search::SearchTarget,
        subject_index::SubjectIndex,
        tiles::scan::{each_entry, signed_by},
        view::{Candidate, View},
    },
};

const NOT_PROVEN: &str = "this list is not proven complete: entries may be missing";

/// The uses of a key in a log.
#[derive(Default)]
struct Uses {
    /// One query for each name under which the key signed.
    queries: BTreeSet<String>,
    /// The last entries that the key signed.
    indexes: VecDeque<u64>,
    /// The last stand-ins that name the key, or are withheld.
    redacted: BTreeMap<u64, Redaction>,
    has_withheld: bool,
}

/// The worth of one node's results.
#[derive(Clone, Copy)]
struct NodeResults {
    extent: Extent,
    /// Number of results that the log confirms.
    confirmed: usize,
    /// True if the node has proven all that another could.
    is_final: bool,
}

/// Reports the results of the first node that proves them, or else of the one for which the log confirms the most.
pub(super) fn search(query: &Query, view: &View, report: &mut dyn FnMut(Found)) -> Result<Extent, Failure> {
    if view.count() == 1 {
        return Ok(search_at(query, view, view.first(), report)?.extent);
    }
    let mut fullest: Option<(Vec<Found>, NodeResults)> = None;
    let worth = |answer: &NodeResults| (answer.is_final, answer.confirmed, answer.extent.is_proven);
    let collect = |node: &Candidate| {
        let mut results = Vec::new();
        let answer = search_at(query, view, node, &mut |found| results.push(found))?;
        if fullest.as_ref().is_none_or(|(_, best)| worth(&answer) > worth(best)) {
            fullest = Some((results, answer));
        }
        Ok::<_, Failure>(answer.is_final)
    };
    view.read(collect, |is_final| *is_final)?;
    let (results, answer) = fullest.ok_or_else(|| Failure::unreachable("no node has answered"))?;
    results.into_iter().for_each(report);
    Ok(answer.extent)
}

/// Reports the results of one node.
fn search_at(
    query: &Query,
    view: &View,
    candidate: &Candidate,
    report: &mut dyn FnMut(Found),
) -> Result<NodeResults, Failure> {
    let (what, node) = (&query.what, Node::new(candidate.source.clone()));
    // The search goes on if the log can't be opened, so a node that is down or asks for a long wait must fail here.
    node.search(&what.query(), 1)?;
    let anchor = view.anchor()?;
    // A node's index also answers while the node serves no checkpoint, and for entries that it hides.
    let mut lookup = match view.open(candidate) {
        Err(failure) if failure.is_inconclusive() && anchor.is_none() => Err(failure.to_string()),
        lookup => Ok(lookup?),
    };
    let age = match &mut lookup {
        Ok(lookup) => Age::of(lookup, anchor, || candidate.history(), report),
        Err(_) if view.target() == 0 && shows_empty_log(candidate) => Age::Undatable,
        Err(_) => Age::Doubtful,
    };

    let mut uses = Uses { queries: [what.query()].into(), ..Uses::default() };
    let gap = match (what, &mut lookup) {
        (SearchTarget::File(_), _) => None,
        (SearchTarget::Attestor(_), Err(reason)) => Some(reason.clone()),
        (SearchTarget::Attestor(attestor), Ok(lookup)) => match uses.scan(lookup, attestor, query.limit) {
            Err(failure) if failure.is_inconclusive() => Some(failure.to_string()),
            scanned => scanned.map(|()| None)?,
        },
    };
    let mut found = uses.search(&node, query)?;
    for (index, redaction) in &uses.redacted {
        if !what.matches_redacted(redaction) {
            missing::warn_if_withheld(redaction, report);
        } else if !query.has_range() {
            // The entry may have been signed under a name for which no query asks.
            found.entry(*index).or_insert_with(|| Hit::Redacted(redaction.into()));
        }
    }
    if let Some(gap) = &gap {
        report(incomplete(&format!("entries that this key signed may be missing: {gap}")));
    }

    let is_cut = found.len() > query.limit;
    let is_whole = match (what, &lookup) {
        (_, Err(_)) => age == Age::Undatable && found.is_empty(),
        // The scan has found the key's entries, but only the node knows their times.
        (SearchTarget::Attestor(_), Ok(_)) => gap.is_none() && uses.left_out(&found, query.limit).is_none(),
        // An empty list claims nothing, so its proof only decides whether another node is asked.
        (SearchTarget::File(_), Ok(_))
            if is_cut || query.has_range() || (found.is_empty() && view.count() == 1) =>
        {
            false
        }
        (SearchTarget::File(digest), Ok(lookup)) => {
            let is_whole = is_proven_whole(&found, digest, &node, lookup);
            if !is_whole {
                report(incomplete(&format!("{NOT_PROVEN}; {}", Advice::OtherSource)));
            }
            is_whole
        }
    };
    let extent = age.extent(found.len().min(query.limit), is_cut, uses.has_withheld, is_whole);

    let mut hits: Vec<_> = found.into_values().collect();
    if matches!(what, SearchTarget::Attestor(_)) {
        hits.reverse();
    }
    let hits = hits.into_iter().take(query.limit);
    let mut doubt = None;
    let confirmed = Lookup::relied_on(lookup.as_ref().ok(), || report_all(hits, what, &lookup, report))
        .noting_gap(&mut doubt)?;
    let is_final =
        (extent.is_proven || extent.lacks_only_date) && confirmed == extent.count && doubt.is_none();
    Ok(NodeResults { extent, confirmed, is_final })
}

/// Reports a node's results as the log shows them, and returns the number that it confirms.
fn report_all(
    hits: impl Iterator<Item = Hit>,
    what: &SearchTarget,
    lookup: &Result<Lookup, String>,
    report: &mut dyn FnMut(Found),
) -> Result<usize, Failure> {
    let mut confirmed = 0;
    for found in hits {
        let result = match (found, lookup) {
            (Hit::Served(found), Ok(lookup)) => confirm(found, what, lookup)?.into(),
            (Hit::Served(found), Err(reason)) => Listing::unconfirmed(found, reason)?.into(),
            (Hit::Redacted(entry), lookup) => unserved(&entry, what, lookup.as_ref().ok())?,
        };
        confirmed += usize::from(match &result {
            Found::Statement(listing) => listing.is_confirmed(),
            Found::Missing(missing) => missing.is_erased(),
            Found::Operation(_) | Found::Change(_) | Found::Warning(_) => false,
        });
        report(result);
    }
    Ok(confirmed)
}

fn shows_empty_log(node: &Candidate) -> bool {
    let note = node.source.ask("checkpoint").unwrap_or_default();
    checkpoint(&String::from_utf8_lossy(&note)).is_some_and(|shown| shown.size() == TreeSize::EMPTY)
}

fn incomplete(words: &str) -> Found {
    Found::Warning(Warning::Incomplete(printable(words)))
}

/// Returns true if the subject map shows that the node left out no entry, such as one that debunks the file.
fn is_proven_whole(found: &BTreeMap<u64, Hit>, digest: &Digest, node: &Node, lookup: &Lookup) -> bool {
    node.entries_about(digest, None, &lookup.log.checkpoint).is_ok_and(|list| {
        list.shortfall.is_none() && list.indexes.iter().all(|index| found.contains_key(index))
    })
}

fn confirm(found: FoundAttestation, what: &SearchTarget, lookup: &Lookup) -> Result<Listing, Failure> {
    let attestation = match lookup.attestation(found.index) {
        Err(failure) if failure.is_inconclusive() => return Listing::unconfirmed(found, failure.message()),
        attestation => attestation?,
    };
    if !what.matches(&attestation) {
        return Err(Failure::CheckFailed(format!(
            "the node lists entry {}, which does not match",
            found.index
        )));
    }
    Ok(Listing::looked_up(found.index, &attestation, Some(found.batch_time), lookup))
}

/// Returns a result that the node does not serve, as the log shows it. Another server may have supplied the entry.
fn unserved(listed: &RedactedEntry, what: &SearchTarget, lookup: Option<&Lookup>) -> Result<Found, Failure> {
    let index = listed.index;
    let Some(lookup) = lookup.filter(|lookup| index < lookup.size()) else {
        return Ok(incomplete(&format!(
            "the node does not serve entry {index}, and says: {}",
            listed.reason
        )));
    };

    let mismatch = || Failure::CheckFailed(format!("the node lists entry {index}, which does not match"));
    match lookup.redaction(index)? {
        Some(redaction) if what.matches_redacted(&redaction) => Ok(Found::Missing(Missing::of(&redaction))),
        Some(_) => Err(mismatch()),
        None => {
            let attestation = Some(lookup.attestation(index)?).filter(|found| what.matches(found));
            Ok(Listing::looked_up(index, &attestation.ok_or_else(mismatch)?, None, lookup).into())
        }
    }
}

impl Uses {
    fn scan(&mut self, lookup: &mut Lookup, attestor: &Vkey, limit: usize) -> Result<(), Failure> {
        let mut seen = SubjectIndex::default();
        each_entry(&mut lookup.log, 0, |index, entry| {
            seen.note(index, entry);
            if let Some(redaction) = Redaction::decode(entry)
                && (redaction.decision().is_none()
                    || redaction.tombstone.signer == *attestor.key().as_bytes())
            {
                self.has_withheld |= redaction.decision().is_none();
                self.redacted.insert(index, redaction);
                if self.redacted.len() - 1 > limit {
                    self.redacted.pop_first();
                }
            }
            if let Some(attestation) = signed_by(attestor.key(), entry) {
                self.queries.insert(by_attestor(attestation.attestor()));
                self.indexes.push_back(index);
                if self.indexes.len() - 1 > limit {
                    self.indexes.pop_front();
                }
            }
            Ok(())
        })?;
        lookup.claims = EntrySource::All(seen);
        Ok(())
    }

    /// Merges the results of all queries. It keeps one more than the limit, which shows that there are more.
    fn search(&self, node: &Node, query: &Query) -> Result<BTreeMap<u64, Hit>, Failure> {
        let times = [("since", query.since), ("until", query.until)];
        let times: String = times
            .iter()
            .filter_map(|(name, time)| Some(format!("&{name}={}", escape(&rfc3339(unix_millis((*time)?).0)))))
            .collect();
        let limit = query.limit.saturating_add(1);

        // The scan has shown where the key's last entries begin. Only the node knows which are in a period.
        let first = self.indexes.front().filter(|_| times.is_empty() && self.indexes.len() == limit);
        let after = first.and_then(|index| index.checked_sub(1));

        let mut found = BTreeMap::new();
        for term in &self.queries {
            let term = format!("{term}{times}");
            let hits = match query.what {
                SearchTarget::File(_) => node.search(&term, limit)?,
                SearchTarget::Attestor(_) => node.search_last(&term, after, limit)?,
            };
            found.extend(hits.into_iter().map(|one| (one.index(), one)));
            while found.len() > limit {
                found.pop_first();
            }
        }
        match self.left_out(&found, query.limit).filter(|_| times.is_empty()) {
            Some(index) => Err(Failure::CheckFailed(format!(
                "the node leaves out entry {index}, which this key signed: {}",
                Advice::ReadFiles
            ))),
            None => Ok(found),
        }
    }

    /// Returns an entry of the key that the results lack, unless newer results fill the list.
    fn left_out(&self, found: &BTreeMap<u64, Hit>, limit: usize) -> Option<u64> {
        let oldest = found.keys().next().filter(|_| found.len() > limit);
        self.indexes.iter().copied().find(|index| Some(index) >= oldest && !found.contains_key(index))
    }
}

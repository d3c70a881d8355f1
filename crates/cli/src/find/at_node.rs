//! Search for attestations in a node's index. Its results are compared with the log's entries.

use std::collections::{BTreeMap, BTreeSet};

use jurat_client::url::escape;
use jurat_crypto::{Digest, Vkey};
use jurat_log::internal::Redaction;
use jurat_server::{FoundAttestation, internal::RedactedEntry};
use jurat_verify::internal::{Claims, Hit, Lookup, Node, Seen, by_attestor, each_entry, signed_by};

use super::{Arguments, Listed, What, redacted, row::Row};
use crate::{
    Failure,
    log_source::{self, lookup_at_node, warn_if_stale},
    names::printable,
    output::Output,
};

/// The uses of a key in a log.
#[derive(Default)]
struct Uses {
    /// One query for each name under which the key signed.
    queries: BTreeSet<String>,
    /// The first entries that the key signed.
    indexes: Vec<u64>,
    /// The first stand-ins that name the key, or are withheld.
    redacted: BTreeMap<u64, Redaction>,
}

/// Prints the results of a node.
pub(super) fn run(arguments: &Arguments, url: &str, what: &What, output: Output) -> Result<Listed, Failure> {
    let node = log_source::node(url)?;
    // The search goes on if the log can't be opened, so a node that is down or asks for a long wait must fail here.
    node.search(&what.query(), 1)?;
    let anchor = arguments.anchor(url.as_ref())?;
    // A node's index also answers while the node serves no checkpoint, and for entries that it hides.
    let mut lookup = match lookup_at_node(url, anchor.as_ref()) {
        Err(Failure::Unreachable(reason)) if anchor.is_none() => Err(reason),
        lookup => Ok(lookup?),
    };
    if let Ok(lookup) = &lookup {
        warn_if_stale(lookup, output);
    }

    let mut uses = Uses { queries: [what.query()].into(), ..Uses::default() };
    let gap = match (what, &mut lookup) {
        (What::File(_), _) => None,
        (What::Attestor(_), Err(reason)) => Some(reason.clone()),
        (What::Attestor(attestor), Ok(lookup)) => match uses.scan(lookup, attestor, arguments.limit) {
            Err(Failure::Unreachable(reason)) => Some(reason),
            scanned => scanned.map(|()| None)?,
        },
    };
    let mut found = uses.search(&node, arguments)?;
    for (index, redaction) in &uses.redacted {
        if !what.matches_redacted(redaction) {
            redacted::report(redaction, false, output);
        } else if arguments.since.is_none() && arguments.until.is_none() {
            // The entry may have been signed under a name for which no query asks.
            found.entry(*index).or_insert_with(|| Hit::Redacted(redaction.into()));
        }
    }
    if let Some(gap) = gap {
        output.complain(&format!("entries that this key signed under other names may be missing: {gap}"));
    }

    let has_gap = uses.redacted.values().any(|redaction| redaction.decision().is_none());
    let listed =
        Listed { shown: found.len().min(arguments.limit), is_cut: found.len() > arguments.limit, has_gap };
    let looks_whole =
        !found.is_empty() && !listed.is_cut && arguments.since.is_none() && arguments.until.is_none();
    if looks_whole
        && let (What::File(digest), Ok(lookup)) = (what, &lookup)
        && !is_proven_whole(&found, digest, &node, lookup)
    {
        output
            .complain("this list is not proven complete: entries may be missing; try another node, or --log");
    }

    for found in found.into_values().take(arguments.limit) {
        match (found, &lookup) {
            (Hit::Served(found), Ok(lookup)) => confirm(found, what, lookup)?.print(output),
            (Hit::Served(found), Err(reason)) => Row::unconfirmed(found, reason)?.print(output),
            (Hit::Redacted(entry), lookup) => show_redacted(&entry, what, lookup.as_ref().ok(), output)?,
        }
    }
    Ok(listed)
}

/// Returns true if the subject map shows that the node left out no entry, such as one that debunks the file.
fn is_proven_whole(found: &BTreeMap<u64, Hit>, digest: &Digest, node: &Node, lookup: &Lookup) -> bool {
    node.entries_about(digest, None, &lookup.log.checkpoint)
        .is_ok_and(|list| list.is_complete && list.indexes.iter().all(|index| found.contains_key(index)))
}

fn confirm(found: FoundAttestation, what: &What, lookup: &Lookup) -> Result<Row, Failure> {
    let attestation = match lookup.attestation(found.index) {
        Err(Failure::Unreachable(reason)) => return Row::unconfirmed(found, &reason),
        attestation => attestation?,
    };
    if !what.matches(&attestation) {
        return Err(Failure::False(format!("the node lists entry {}, which does not match", found.index)));
    }
    Ok(Row::looked_up(found.index, &attestation, Some(found.batch_time), lookup))
}

/// Prints a result that the node does not serve, as the log shows it. Another server may have supplied the entry.
fn show_redacted(
    listed: &RedactedEntry,
    what: &What,
    lookup: Option<&Lookup>,
    output: Output,
) -> Result<(), Failure> {
    let index = listed.index;
    let Some(lookup) = lookup.filter(|lookup| index < lookup.size()) else {
        output.complain(&printable(&format!(
            "the node does not serve entry {index}, and says: {}",
            listed.reason
        )));
        return Ok(());
    };

    let mismatch = || Failure::False(format!("the node lists entry {index}, which does not match"));
    match lookup.redaction(index)? {
        Some(redaction) if what.matches_redacted(&redaction) => redacted::report(&redaction, true, output),
        Some(_) => return Err(mismatch()),
        None => {
            let attestation = Some(lookup.attestation(index)?).filter(|found| what.matches(found));
            Row::looked_up(index, &attestation.ok_or_else(mismatch)?, None, lookup).print(output);
        }
    }
    Ok(())
}

impl Uses {
    fn scan(&mut self, lookup: &mut Lookup, attestor: &Vkey, limit: usize) -> Result<(), Failure> {
        let mut seen = Seen::default();
        each_entry(&mut lookup.log, 0, |index, entry| {
            seen.note(index, entry);
            if let Some(redaction) = Redaction::decode(entry).filter(|_| self.redacted.len() <= limit)
                && (redaction.decision().is_none()
                    || redaction.tombstone.signer == *attestor.key().as_bytes())
            {
                self.redacted.insert(index, redaction);
            }
            if let Some(attestation) = signed_by(attestor.key(), entry) {
                self.queries.insert(by_attestor(attestation.attestor()));
                if self.indexes.len() <= limit {
                    self.indexes.push(index);
                }
            }
            Ok(())
        })?;
        lookup.claims = Claims::All(seen);
        Ok(())
    }

    /// Merges the results of all queries. It keeps one more than the limit, which shows that there are more.
    fn search(&self, node: &Node, arguments: &Arguments) -> Result<BTreeMap<u64, Hit>, Failure> {
        let times = [("since", &arguments.since), ("until", &arguments.until)];
        let times: String = times
            .iter()
            .filter_map(|(name, time)| Some(format!("&{name}={}", escape(time.as_ref()?))))
            .collect();
        let limit = arguments.limit.saturating_add(1);

        let mut found = BTreeMap::new();
        for query in &self.queries {
            found.extend(
                node.search(&format!("{query}{times}"), limit)?.into_iter().map(|one| (one.index(), one)),
            );
            while found.len() > limit {
                found.pop_last();
            }
        }
        match self.indexes.iter().find(|index| times.is_empty() && !found.contains_key(index)) {
            Some(index) => Err(Failure::False(format!(
                "the node leaves out entry {index}, which this key signed: use --log instead of --node"
            ))),
            None => Ok(found),
        }
    }
}

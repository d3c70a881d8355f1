//! The standing of many contents at once, for manifests and for files that are gone.

use std::collections::{BTreeMap, BTreeSet};

use jurat_verify::rules::Need;

use super::{NodeAnswer, NodeLog, authorship::AuthoredStatus, suspects::Suspects};
use crate::{Digest, Failure, Vkey};

/// The reason why a content may not be vouched for.
#[derive(Clone)]
pub(crate) enum Retraction {
    /// The author has withdrawn it, last in the entry `by`.
    Withdrawn { by: u64, reason: Option<String> },
    /// An entry of the author about it is erased or withheld.
    Hidden { index: u64, is_erased: bool },
    /// No statement about it is known to stand, and no later attempt would close this gap.
    Unknown(Failure),
    /// No node offers look-ups, or a log that can be read whole. A liar could so hide any withdrawal.
    Unshown,
}

impl NodeLog {
    /// Returns those of the contents that a key's author has taken back, or may have. Fails if only a later run can tell.
    pub(crate) fn retractions(
        &self,
        contents: &BTreeSet<Digest>,
        signer: &Vkey,
    ) -> Result<NodeAnswer<BTreeMap<Digest, Retraction>>, Failure> {
        let is_dated = !self.ends_with_undated_change();
        if is_dated {
            self.check_age()?;
        }
        let mut suspects = Suspects::default();
        let is_read = is_dated
            && contents.len() > 1
            && suspects.catch_up(&self.lookup, contents.len()).unwrap_or(false);
        let doubtful: Vec<_> = contents.iter().filter(|it| !is_read || suspects.include_file(it)).collect();

        let mut answer = NodeAnswer { value: BTreeMap::new(), is_final: true };
        for some in doubtful.chunks(Need::FILES_AT_ONCE) {
            self.lookup.prefetch(some.iter().map(|content| Need::Proof(**content)));
            for content in some {
                let authorship = self.authorship(content, signer);
                answer.is_final &= authorship.is_final();
                let retraction = if authorship.is_retracted() {
                    let by = authorship.withdrawn().filter_map(|it| self.withdrawn_by(&it.attestation)).max();
                    Retraction::Withdrawn {
                        by: by.unwrap_or(u64::MAX),
                        reason: self.last_reason(&authorship),
                    }
                } else if let Some(outage) = &authorship.gaps.outage {
                    return Err(outage.clone());
                } else if let Some(entry) = authorship.gaps.hidden.last()
                    && authorship.all.iter().all(|it| it.state != AuthoredStatus::Stands)
                {
                    // A statement is not proven to stand while its withdrawal may be withheld.
                    Retraction::Hidden { index: entry.index, is_erased: entry.is_erased }
                } else if authorship.standing().next().is_some() {
                    continue;
                } else {
                    let Some(gap) = authorship.gaps.reason else { continue };
                    Retraction::Unknown(gap)
                };
                answer.value.insert(**content, retraction);
            }
        }
        Ok(answer)
    }
}

//! The statements of a colleague's stolen key that may be older or later than the theft.
//!
//! A writer can't ignore one, since a node could then hide a correction and have the old caption signed again. Nor can it
//! follow one, since a thief would then choose its words. So a routine run leaves a file alone if such a statement could
//! change what it signs.

use std::path::Path;

use jurat_log::Attestation;
use jurat_text::names;
use jurat_verify::rules::{Undecided, WAYS_OUT};

use super::{
    Plain, Reader,
    authorship::{Authored, AuthoredStatus, Authorship},
    digests_in,
    past::Past,
};
use crate::{Claim, Failure, Warning};

impl Authored {
    /// Returns true if it is undecided, and another node may prove it to be clean or void.
    pub(crate) const fn may_be_settled(&self) -> bool {
        matches!(self.state, AuthoredStatus::Undecided(Undecided::Unproven | Undecided::Failed(_)))
    }

    const fn is_undecided(&self) -> bool {
        matches!(self.state, AuthoredStatus::Undecided(_))
    }
}

impl Authorship {
    /// Returns the undecided statements that would have the last word, if they counted.
    fn undecided_captions(&self) -> impl Iterator<Item = &Authored> {
        let last = self.last_word();
        self.all.iter().filter(move |it| {
            let is_correction =
                |last: &Authored| it.rank() > last.rank() && it.found.caption != last.found.caption;
            it.is_undecided() && it.found.has_words() && last.is_none_or(is_correction)
        })
    }

    /// Returns the place of the last undecided statement that would replace a caption, if that is the current one.
    pub(super) fn undecided_after(&self, caption: &str) -> Option<u64> {
        self.last_word().filter(|it| it.found.caption.as_deref() == Some(caption))?;
        self.undecided_captions().last().map(|it| it.found.index)
    }

    /// Returns the undecided statements that may be a colleague's correction which still holds. The key's own later copy
    /// of their words doesn't end that.
    fn undecided_corrections(&self) -> impl Iterator<Item = &Authored> {
        let own = self
            .all
            .iter()
            .rfind(|it| it.is_own && it.state == AuthoredStatus::Stands && it.found.has_words());
        self.all.iter().skip(1).filter(move |it| {
            let is_overruled =
                |own: &Authored| own.rank() > it.rank() && own.found.caption != it.found.caption;
            it.is_undecided() && it.found.has_words() && !own.is_some_and(is_overruled)
        })
    }
}

impl Past {
    /// Returns the undecided statements that could change a new one, which a routine run has made from a claim.
    fn undecided_against<'a>(&'a self, new: &Attestation, claim: &Claim) -> Vec<&'a Authored> {
        let Some(Plain { digests, caption }) = Plain::of(new).filter(|_| !self.has(new)) else {
            return Vec::new();
        };
        let Some(caption) = caption.filter(|caption| !caption.trim().is_empty()) else {
            // A new size of a photo gets the current caption.
            let takes_caption = digests.len() > 1 && self.has_new_file();
            let captions = self.with_originals().flat_map(Authorship::undecided_captions);
            return if takes_caption { captions.collect() } else { Vec::new() };
        };

        let mut against = Vec::new();
        let is_refused = self.is_outdated(&caption) || self.correction_against(&caption).is_some();
        for authorship in self.with_originals() {
            let was_said = authorship.all.iter().any(|it| it.found.caption.as_ref() == Some(&caption));
            let differs = |it: &Authored| it.found.caption.as_ref() != Some(&caption);
            against
                .extend(authorship.undecided_captions().filter(|it| is_refused || (was_said && differs(it))));
            if claim.is_unattended && !is_refused && authorship.last_word().is_none_or(differs) {
                against.extend(authorship.undecided_corrections().filter(|it| differs(it)));
            }
        }

        // A statement with further sizes may lead to a correction of theirs, and a new caption has to reach them.
        let standing = self.with_originals().flat_map(Authorship::standing);
        let known: Vec<_> = standing.flat_map(|it| digests_in(&it.attestation)).chain(digests).collect();
        against.extend(self.statements().filter(|it| {
            it.is_undecided()
                && it.is_photo()
                && digests_in(&it.found.attestation).iter().any(|size| !known.contains(size))
        }));
        against
    }

    /// Returns true if an undecided statement could change what a routine run signs.
    pub(crate) fn is_undecided(&self, new: &Attestation, claim: &Claim) -> bool {
        !self.undecided_against(new, claim).is_empty()
    }

    /// Returns the warning with which a routine run skips a file for an undecided statement. Fails if a later run may
    /// decide them all.
    pub(crate) fn skipped_as_undecided(
        &self,
        file: &Path,
        new: &Attestation,
        claim: &Claim,
        reader: &Reader,
    ) -> Result<Option<Warning>, Failure> {
        let mut outage = None;
        for Authored { found, state, .. } in self.undecided_against(new, claim) {
            match state {
                AuthoredStatus::Undecided(Undecided::Failed(failure)) if reader.offers_lookups() => {
                    outage = Some((found.index, failure));
                }
                _ => return Ok(Some(Warning::Undecided { file: file.into(), index: found.index })),
            }
        }
        let Some((index, failure)) = outage else { return Ok(None) };
        Err(Failure::Incomplete(format!(
            "not attested: can't look up whether entry {index} about {} is older than the theft of its key: {failure}; try \
             again, or {WAYS_OUT}",
            names::shown(file)
        )))
    }

    /// Returns the place of an undecided statement that may have replaced a caption, although that seems to be current.
    pub(crate) fn undecided_after(&self, caption: &str) -> Option<u64> {
        self.with_originals().find_map(|authorship| authorship.undecided_after(caption))
    }
}

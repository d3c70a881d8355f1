//! An author's earlier statements about all files of a new one.

use std::collections::BTreeSet;

use jurat_api::PhotoStatement;
use jurat_log::{Attestation, withdrawal_subject};
use jurat_photo::{Hash, RELATED_DISTANCE};
use jurat_verify::rules::Need;

use super::{
    Found, NodeLog, Plain, Reader,
    authorship::{Authored, AuthoredStatus, Authorship},
    digests_in,
    family::Family,
    gaps::Hidden,
};
use crate::{Digest, Failure, naming};

pub(crate) struct Past {
    /// The statements about each file, in the order of the new statement's subjects.
    pub(crate) files: Vec<(Digest, Authorship)>,
    /// The statements about those files' originals. A size that was added after a correction never had the old caption.
    originals: Vec<Authorship>,
    /// The first retracted file, with the reason of its newest withdrawal.
    pub(crate) retraction: Option<(Digest, Option<String>)>,
}

impl Past {
    /// Asks the log, which learns the digests.
    pub(crate) fn of(reader: &Reader, new: &Attestation) -> Result<Self, Failure> {
        let mut open = Vec::new();
        let ask = |log: &NodeLog| {
            let past = Self::at(log, new)?;
            if past.is_final() {
                return Ok(Some(past));
            }
            open.push(past);
            Ok(None)
        };
        let settled = reader.read(ask, Option::is_some)?;

        // A complete answer is the best, and then a retraction, which counts whatever else is missing.
        let worth = |past: &Self| match past.retraction {
            _ if past.is_complete() => (0, past.undecided()),
            Some(_) => (1, 0),
            None => (2, 0),
        };
        let best = settled.or_else(|| open.into_iter().min_by_key(worth));
        best.ok_or_else(|| Failure::unreachable("no node has answered"))
    }

    /// Returns true if the log has a statement already, and repeating it wouldn't vouch for its file again: the file is
    /// retracted, or readers doubt it for a later entry that was erased.
    pub(super) fn is_spent(&self, new: &Attestation, vouches_again: bool) -> bool {
        let Some(same) = self.same_as(new) else { return false };
        let mut hidden = self.files.iter().flat_map(|(_, authorship)| &authorship.gaps.hidden);
        self.retraction.is_some() || (vouches_again && hidden.any(|it| it.is_erased && it.index > same.index))
    }

    fn is_complete(&self) -> bool {
        self.gap().is_none() && self.outage().is_none()
    }

    /// Number of statements that another node may prove to be clean or void.
    fn undecided(&self) -> usize {
        self.with_originals().flat_map(|it| &it.all).filter(|it| it.may_be_settled()).count()
    }

    /// Returns true if no other node would change the answer. Even a retraction is in doubt after an outage, which may
    /// hide a statement that stands.
    fn is_final(&self) -> bool {
        self.undecided() == 0
            && self.outage().is_none()
            && (self.retraction.is_some() || self.gap().is_none())
    }

    fn at(log: &NodeLog, new: &Attestation) -> Result<Self, Failure> {
        let mut digests = digests_in(new);
        let mut seen = BTreeSet::new();
        digests.retain(|digest| seen.insert(*digest));
        log.lookup.prefetch(digests.iter().copied().map(Need::Proof));

        let mut past = Self { files: Vec::new(), originals: Vec::new(), retraction: None };
        for digest in digests {
            let authorship = log.authorship(&digest, new.attestor());
            if past.retraction.is_none() && authorship.is_retracted() {
                past.retraction = Some((digest, log.last_reason(&authorship)));
            }
            past.files.push((digest, authorship));
            // A node that has shown nothing must not cost a timeout for each size.
            if let (Some(outage), None) = (past.outage(), past.statements().next()) {
                return Err(outage.clone());
            }
        }
        if let Some((file, _)) = past.files.first() {
            log.recent.note_file(*file, past.statements().next().is_none() && past.gap().is_none());
        }
        for (_, size) in past.files.iter_mut().skip(1) {
            size.mark_hidden_photos();
        }
        past.drop_other_photos(new);

        if let Some(caption) = Plain::of(new).and_then(|plain| plain.caption) {
            let standing = past.files.iter().flat_map(|(_, authorship)| authorship.standing());
            let photos = standing.filter_map(|it| PhotoStatement::parse(it.attestation.payload()));
            let originals = photos.map(|photo| photo.original.digest).filter(|digest| seen.insert(*digest));
            past.originals = originals.map(|digest| log.authorship(&digest, new.attestor())).collect();
            past.drop_withdrawn_corrections(log, &caption);
        }
        Ok(past)
    }

    /// Forgets the key's copies of corrections that were withdrawn, so that its own caption can return. A copy that has
    /// this very caption stays, since the writer has made those words its own.
    fn drop_withdrawn_corrections(&mut self, log: &NodeLog, caption: &str) {
        let copies: Vec<_> =
            self.with_originals().flat_map(|it| it.copies_of_withdrawn_corrections(log)).collect();
        for authorship in self.files.iter_mut().map(|(_, authorship)| authorship).chain(&mut self.originals) {
            authorship.all.retain(|it| {
                !copies.contains(&it.found.index) || it.found.caption.as_deref() == Some(caption)
            });
        }
    }

    /// Forgets the photos that merely share a size with the new statement. Their captions are not about this one. An
    /// original that was exported again shows the same picture, and keeps its captions.
    fn drop_other_photos(&mut self, new: &Attestation) {
        let Some((file, own)) = self.files.first() else { return };
        let family = Family::of(*file, own.standing().map(|it| &it.attestation).chain([new]));
        let hash_in = |it: &Attestation| Some(Hash::from_bytes(PhotoStatement::parse(it.payload())?.pdq));
        let own = hash_in(new);
        let is_alike = |it: &Attestation| {
            own.zip(hash_in(it)).is_some_and(|(own, other)| own.distance(&other) <= RELATED_DISTANCE)
        };
        for (_, authorship) in &mut self.files {
            authorship.all.retain(|it| {
                !family.is_other_photo(&it.found.attestation) || is_alike(&it.found.attestation)
            });
        }
    }

    pub(super) fn with_originals(&self) -> impl Iterator<Item = &Authorship> {
        self.files.iter().map(|(_, authorship)| authorship).chain(&self.originals)
    }

    /// The reason why a statement or a withdrawal may be missing.
    pub(crate) fn gap(&self) -> Option<&Failure> {
        self.with_originals().find_map(|authorship| authorship.gaps.reason.as_ref())
    }

    /// The first failure that a later attempt may not have.
    pub(crate) fn outage(&self) -> Option<&Failure> {
        self.with_originals().find_map(|authorship| authorship.gaps.outage.as_ref())
    }

    /// The first entry of the author that is erased or withheld, with the new statement's file that it is about, if any.
    /// Another photo's entry counts only if it names the writer's `own` file.
    pub(crate) fn hidden(&self, own: Option<Digest>) -> Option<(&Hidden, Option<Digest>)> {
        let of_files = self.files.iter().find_map(|(file, authorship)| {
            let entry =
                authorship.gaps.hidden.iter().find(|it| !it.only_shares_size || Some(*file) == own)?;
            Some((entry, Some(*file)))
        });
        of_files.or_else(|| Some((self.originals.iter().find_map(|it| it.gaps.hidden.first())?, None)))
    }

    pub(crate) fn statements(&self) -> impl Iterator<Item = &Authored> {
        self.files.iter().flat_map(|(_, authorship)| &authorship.all)
    }

    /// Returns true if the log has this very statement, so that sending it changes nothing.
    pub(crate) fn has(&self, new: &Attestation) -> bool {
        self.same_as(new).is_some()
    }

    /// Returns true if a statement is proven to stand, and to be its author's only one about its files.
    pub(super) fn has_only(&self, new: &Attestation) -> bool {
        let is_it = |it: &Authored| it.state == AuthoredStatus::Stands && it.found.attestation == *new;
        self.is_complete() && self.has(new) && self.statements().all(is_it)
    }

    fn same_as(&self, new: &Attestation) -> Option<&Found> {
        let id = withdrawal_subject(new);
        self.statements().map(|it| &it.found).find(|it| withdrawal_subject(&it.attestation) == id)
    }

    /// Replaces a new statement by the key's earlier one, if that says the same.
    pub(crate) fn prefer_earlier(&self, new: &mut Attestation) {
        let first = self.files.first().into_iter().flat_map(|(_, authorship)| &authorship.all);
        if let Some(earlier) = naming::said_before(first.map(|it| &it.found.attestation), new) {
            *new = earlier.clone();
        }
    }

    /// Returns true if the author has replaced or withdrawn a caption for any of the files.
    pub(crate) fn is_outdated(&self, caption: &str) -> bool {
        self.with_originals().any(|authorship| authorship.is_outdated(caption))
    }

    /// Returns a colleague's correction that a caption would replace, for any of the files.
    pub(crate) fn correction_against(&self, caption: &str) -> Option<&Found> {
        let mut corrections = self.with_originals().filter_map(Authorship::colleagues_correction);
        corrections.find(|it| it.caption.as_deref() != Some(caption))
    }

    /// Returns the first file's current caption that is proven to stand, and undoes no correction of the others.
    pub(crate) fn current(&self) -> Option<&Found> {
        let last_words = self.with_originals().filter_map(Authorship::last_word);
        let mut proven = last_words.filter(|it| it.state == AuthoredStatus::Stands).map(|it| &it.found);
        let undoes_nothing =
            |caption: &str| !self.is_outdated(caption) && self.correction_against(caption).is_none();
        proven.find(|it| it.caption.as_deref().is_some_and(undoes_nothing))
    }

    pub(crate) fn has_new_file(&self) -> bool {
        self.files.iter().any(|(_, authorship)| authorship.all.is_empty())
    }
}

//! The choice of all statements by which a federation vouches for a file, with any key and in any size.

use std::collections::BTreeSet;

use jurat_api::PhotoStatement;
use jurat_text::names;
use jurat_verify::rules::{Provenance, StatementKind, Undecided};

use super::{
    choice::{Choice, Chooser, still_vouching},
    held::{AttestedFile, HeldReceipt},
};
use crate::{
    Digest, Failure, Warning,
    photo::has_other_sizes,
    standing::{Found, authorship::Authored, digests_in, family::Family},
};

impl Chooser<'_> {
    /// A receipt stands for its file, unless it is that of a finding, a manifest or another predicate.
    pub(super) fn all_by_receipt(&self, held: &HeldReceipt) -> Result<Choice, Failure> {
        match held.plain.as_ref().and_then(|plain| plain.digests.first()) {
            Some(digest) => self.all_by_digest(digest, Choice::default()),
            None => self.by_receipt(held),
        }
    }

    pub(super) fn all_by_file(&self, file: &AttestedFile) -> Result<Choice, Failure> {
        let held = file.held().filter(|held| self.is_of_this_log(held));
        let plain: Vec<_> = held.filter_map(|held| Some((held, &held.plain.as_ref()?.digests))).collect();
        let mut signed = plain.iter().flat_map(|(_, digests)| digests.iter().copied());
        let common = signed.find(|digest| plain.iter().all(|(_, digests)| digests.contains(digest)));
        let Some(digest) = file.digest.or(common) else { return self.by_file(file) };
        if !plain.is_empty() && plain.iter().all(|(_, digests)| !digests.contains(&digest)) {
            return Err(Failure::Usage(format!(
                "{} has changed since its receipts were made: name a receipt for the earlier content, or sha256:{digest} \
                 for the present one",
                names::shown(&file.path)
            )));
        }

        // The log doesn't list a manifest under its file's digest, so only its receipt leads to it.
        let mut choice = Choice::default();
        choice.warnings.extend(self.standing_folders(file));
        for (held, _) in plain.iter().filter(|(_, digests)| digests.contains(&digest)) {
            if self.check_authority(held).is_ok() {
                choice.statements.push(held.to_found());
            } else if self.log.are_colleagues(self.own, held.attestation.attestor().key())?
                && held.to_found().nature() != StatementKind::Plain
                && !self.log.is_withdrawn(&held.attestation)
            {
                choice.leave(held.to_found());
            }
        }
        if !file.is_secret(&digest) {
            return self.all_by_digest(&digest, choice);
        }
        choice.warnings.push(Warning::LogNotAsked(digest));
        self.conclude(choice, &digest)
    }

    /// Adds the federation's plain statements that the key may withdraw, and names all others that stand.
    pub(super) fn all_by_digest(&self, digest: &Digest, mut choice: Choice) -> Result<Choice, Failure> {
        let (family, ever) = self.families_of(digest, &mut choice.warnings);
        for size in &ever.sizes {
            let authorship = self.log.authorship(size, self.own);
            choice
                .warnings
                .extend(authorship.gaps.reason.as_ref().map(|gap| Warning::MayHaveMore(gap.to_string())));
            if !family.sizes.contains(size) {
                if !choice.leave_other_photos(&ever, &authorship, true) {
                    choice.warnings.extend(authorship.standing().next().map(|_| Warning::FormerSize(*size)));
                }
                continue;
            }
            let may_take = |statement: &Authored| {
                let signer = statement.found.attestation.attestor().key();
                let is_admin = || matches!(self.log.lookup.administers(self.own.key(), signer), Ok(Some(_)));
                statement.is_plain && (statement.is_own || is_admin())
            };
            let (taken, others): (Vec<_>, _) =
                choice.share_of(&family, size, authorship).into_iter().partition(may_take);
            for statement in still_vouching(&taken, others) {
                choice.leave(statement.found);
            }
            choice.statements.extend(taken.into_iter().map(|it| it.found));
        }
        choice.files.push(*digest);
        let mut choice = self.conclude(choice, digest)?;
        // The statements that link sizes go last. After a failure, they lead the next attempt to the others.
        choice.statements.sort_by_key(|found| photo_in(found).is_some_and(|photo| has_other_sizes(&photo)));
        Ok(choice)
    }

    fn conclude(&self, choice: Choice, digest: &Digest) -> Result<Choice, Failure> {
        if !choice.statements.is_empty() {
            Ok(self.without_withdrawn(choice))
        } else if choice.warnings.iter().any(|warning| matches!(warning, Warning::StillStands { .. })) {
            Ok(choice)
        } else {
            Err(self.nothing_about(&format!("sha256:{digest}"), &choice.warnings))
        }
    }

    /// Returns a file's photo, and the same with the files that only a superseded statement links to it.
    fn families_of(&self, digest: &Digest, warnings: &mut Vec<Warning>) -> (Family, Family) {
        let mut undecided = Vec::new();
        let mut links = Vec::new();
        let mut all = Vec::new();
        let originals: BTreeSet<_> = self
            .photos_about(digest, &mut undecided)
            .into_iter()
            .map(|(_, photo)| photo.original.digest)
            .collect();
        for original in originals {
            let of_original = self
                .photos_about(&original, &mut undecided)
                .into_iter()
                .filter(|(_, photo)| photo.original.digest == original);
            let statements: Vec<_> = of_original.map(|(found, _)| found).collect();
            let current =
                statements.iter().filter(|it| !statements.iter().any(|later| self.supersedes(later, it)));
            if current.clone().any(|it| digests_in(&it.attestation).contains(digest)) {
                links.extend(current.map(|it| it.attestation.clone()));
            }
            all.extend(statements.into_iter().map(|it| it.attestation));
        }

        let ever = Family::of(*digest, &all);
        undecided.retain(|(it, _)| digests_in(&it.attestation).iter().any(|size| !ever.sizes.contains(size)));
        let mut named = BTreeSet::new();
        for (Found { index, .. }, reason) in undecided.into_iter().filter(|(it, _)| named.insert(it.index)) {
            warnings.push(match reason {
                Undecided::Failed(failure) => Warning::MayHaveMore(format!(
                    "can't look up whether entry {index}, which links further sizes to it, is older than the theft of its \
                     key: {failure}"
                )),
                Undecided::Undated | Undecided::Unproven => Warning::UndecidedLink(index),
            });
        }
        (Family::of(*digest, &links), ever)
    }

    /// Returns true if a signer has withdrawn one statement in favour of another. The first may have named a wrong file.
    /// Statements that were withdrawn for the same reason are parts of one retraction, which an admin must be able to finish.
    fn supersedes(&self, later: &Found, earlier: &Found) -> bool {
        let reason = |found: &Found| self.log.lookup.withdrawal(&found.attestation).reason;
        later.index > earlier.index
            && later.attestation.attestor().key() == earlier.attestation.attestor().key()
            && self.log.is_withdrawn(&earlier.attestation)
            && reason(later) != reason(earlier)
    }

    /// Returns the federation's photo statements about a file. A thief's would link any file to it, so the undecided ones go
    /// into `undecided`, unless they are withdrawn.
    fn photos_about(
        &self,
        digest: &Digest,
        undecided: &mut Vec<(Found, Undecided)>,
    ) -> Vec<(Found, PhotoStatement)> {
        let mut photos = Vec::new();
        for statement in self.log.authorship(digest, self.own).all.into_iter().filter(|it| it.is_plain) {
            let Some(photo) = photo_in(&statement.found) else { continue };
            match self.log.provenance(&statement.found) {
                Provenance::Clean | Provenance::Unknown => photos.push((statement.found, photo)),
                Provenance::Undecided(reason) if !statement.is_withdrawn() => {
                    undecided.push((statement.found, reason));
                }
                Provenance::Undecided(_) | Provenance::Void => {}
            }
        }
        photos
    }
}

fn photo_in(found: &Found) -> Option<PhotoStatement> {
    PhotoStatement::parse(found.attestation.payload())
}

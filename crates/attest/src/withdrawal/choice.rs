//! The choice of the statements that someone means. A withdrawal is final, so nothing is guessed.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use jurat_api::PhotoStatement;
use jurat_log::withdrawal_subject;
use jurat_text::{Command, names};
use jurat_verify::{rules::StatementKind, source::check_withdrawable};

use super::held::{AttestedFile, HeldReceipt};
use crate::{
    Digest, Failure, Vkey, Warning,
    naming::SignedFile,
    standing::{
        Found, NodeLog, Plain,
        authorship::{Authored, Authorship},
        digests_in,
        family::Family,
    },
};

pub(super) struct Chooser<'a> {
    pub(super) log: &'a NodeLog,
    /// The key that withdraws.
    pub(super) own: &'a Vkey,
}

/// The statements to withdraw, in their order.
#[derive(Default)]
pub(super) struct Choice {
    pub(super) statements: Vec<Found>,
    pub(super) warnings: Vec<Warning>,
    /// The receipts at hand that are withdrawn afterwards.
    pub(super) receipts: Vec<PathBuf>,
    /// The digest about which the log was asked, if no chosen statement need name it.
    pub(super) files: Vec<Digest>,
    /// True if a plain statement stays.
    pub(super) needs_admin: bool,
    /// True if the federation's readers go on trusting the file.
    pub(super) stays_trusted: bool,
    /// The sizes that stay, because another photo has them too.
    shared: BTreeSet<Digest>,
}

impl Choice {
    /// Names a statement that goes on vouching, once.
    pub(super) fn leave(&mut self, Found { index, attestation, caption }: Found) {
        self.needs_admin |= Plain::of(&attestation).is_some();
        let warning =
            Warning::StillStands { index, attestor: attestation.attestor().clone().into(), caption };
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    /// Names the other photos among an author's statements about a size. Returns true if there are any.
    pub(super) fn leave_other_photos(
        &mut self,
        family: &Family,
        about_size: &Authorship,
        is_former: bool,
    ) -> bool {
        let mut is_shared = false;
        for Authored { found, .. } in about_size.all.iter().filter(|it| it.is_plain && it.vouches()) {
            if !family.is_other_photo(&found.attestation) {
                continue;
            }
            is_shared = true;
            if let Some(SignedFile { digest: Some(digest), name, .. }) =
                SignedFile::all_in(&found.attestation).into_iter().find(|file| file.digest.is_some())
                && !self.leaves(found.index)
            {
                let Found { index, attestation, caption } = found;
                self.warnings.push(Warning::OtherPhoto {
                    index: *index,
                    attestor: attestation.attestor().clone().into(),
                    caption: caption.clone(),
                    name: name.and_then(|name| name.plain().map(Into::into)),
                    digest,
                    is_former,
                });
            }
        }
        is_shared
    }

    /// Returns those of an author's statements about a size that go with a photo, and names the other photos.
    ///
    /// A statement about a shared size alone may be meant for either photo, so it stays too.
    pub(super) fn share_of(
        &mut self,
        family: &Family,
        size: &Digest,
        about_size: Authorship,
    ) -> Vec<Authored> {
        let is_shared = self.leave_other_photos(family, &about_size, false);
        if is_shared {
            self.shared.insert(*size);
        }
        let mut statements = about_size.all;
        statements.retain(|Authored { found: Found { attestation, .. }, .. }| {
            if is_shared { family.owns(attestation) } else { !family.is_other_photo(attestation) }
        });
        statements
    }

    fn leaves(&self, entry: u64) -> bool {
        self.warnings.iter().any(|it| {
            matches!(it, Warning::StillStands { index, .. } | Warning::OtherPhoto { index, .. } if *index == entry)
        })
    }

    fn subjects(&self) -> BTreeSet<Digest> {
        self.statements.iter().map(|found| withdrawal_subject(&found.attestation)).collect()
    }
}

impl Chooser<'_> {
    pub(super) fn by_receipt(&self, held: &HeldReceipt) -> Result<Choice, Failure> {
        self.check_authority(held)?;
        let warnings = self.log.is_withdrawn(&held.attestation).then_some(Warning::AlreadyWithdrawn);
        Ok(Choice {
            statements: vec![held.to_found()],
            warnings: Vec::from_iter(warnings),
            ..Choice::default()
        })
    }

    pub(super) fn by_digest(&self, digest: &Digest) -> Result<Choice, Failure> {
        let mut choice = Choice::default();
        self.add_logged(&mut choice, digest, self.own);
        if choice.statements.is_empty() {
            return Err(self.nothing_about(&format!("sha256:{digest}"), &choice.warnings));
        }
        Ok(self.with_other_sizes(choice, digest, &[self.own]))
    }

    pub(super) fn by_file(&self, file: &AttestedFile) -> Result<Choice, Failure> {
        let mut warnings = self.standing_folders(file);
        // The first meaning is the usual one. The second serves an admin, and a file that has changed or is gone.
        let own = file.digest.map(|digest| (self.own, digest));
        for (signer, digest) in own.into_iter().chain(common_to_receipts(file)) {
            let mut choice = self.plain_statements(file, signer, &digest)?;
            if !choice.statements.is_empty() {
                self.check_unambiguous(file, &digest)?;
                choice.warnings.extend(warnings);
                return Ok(self.with_other_sizes(choice, &digest, &[signer]));
            }
            warnings.retain(|warning| !choice.warnings.contains(warning));
            warnings.append(&mut choice.warnings);
        }

        if let Some(mut choice) = self.as_admin(file)? {
            choice.warnings.extend(warnings);
            return Ok(choice);
        }

        match file.receipts.as_slice() {
            [] => Err(self.nothing_about(&names::shown(&file.path), &warnings)),
            [(path, Ok(only))] if only.is_finding && !warnings.iter().any(Warning::is_gap) => {
                Err(Failure::Usage(format!(
                    "found no plain statement of {} about {}, and its only receipt is a finding, which you have to name to take it back{}",
                    self.own.name(),
                    names::shown(&file.path),
                    Command::new("jurat withdraw").path(path, "RECEIPT").flag("--reason TEXT").line()
                )))
            }
            [(path, only)] => {
                let mut choice = self.by_receipt(only.as_ref().map_err(Failure::clone)?)?;
                // The statement that was meant may be in the gap.
                if warnings.iter().any(Warning::is_gap) {
                    return Err(self.nothing_about(&names::shown(&file.path), &warnings));
                }
                if !file.path.is_dir() {
                    choice.warnings.push(Warning::OnlyReceipt(path.clone()));
                }
                Ok(choice)
            }
            several => {
                let shown: Vec<String> = several.iter().map(|(path, _)| names::shown(path)).collect();
                Err(Failure::Usage(format!("there are several receipts; name one: {}", shown.join(", "))))
            }
        }
    }

    /// Names the manifests of folders by which the key's author goes on vouching for a file.
    pub(super) fn standing_folders(&self, file: &AttestedFile) -> Vec<Warning> {
        let stands = |held: &HeldReceipt| {
            let signer = held.attestation.attestor().key();
            self.is_of_this_log(held)
                && (signer == self.own.key() || self.log.are_colleagues(self.own, signer) != Ok(false))
                && !self.log.is_withdrawn(&held.attestation)
        };
        let standing = file.folders.iter().filter(|(_, receipts)| receipts.iter().any(stands));
        standing.map(|(manifest, _)| Warning::ListedInFolder(manifest.clone())).collect()
    }

    /// Chooses the statements of each signer, if all of a file's receipts vouch for it, and the key may withdraw them all.
    fn as_admin(&self, file: &AttestedFile) -> Result<Option<Choice>, Failure> {
        let Some(digest) = &file.digest else { return Ok(None) };
        let fits = |held: &&HeldReceipt| {
            held.plain.as_ref().is_some_and(|plain| plain.digests.contains(digest))
                && self.check_authority(held).is_ok()
        };
        if file.receipts.len() < 2 || file.held().filter(fits).count() < file.receipts.len() {
            return Ok(None);
        }

        let mut signers: Vec<&Vkey> = file.held().map(|held| held.attestation.attestor()).collect();
        signers.sort_by_key(|signer| signer.key().as_bytes());
        signers.dedup_by_key(|signer| *signer.key());
        let mut all = Choice::default();
        for signer in &signers {
            let choice = self.plain_statements(file, signer, digest)?;
            all.statements.extend(choice.statements);
            all.warnings.extend(choice.warnings);
        }
        Ok(Some(self.with_other_sizes(all, digest, &signers)))
    }

    /// Notes those of the receipts that the choice withdraws, or that are withdrawn already. It also looks for the
    /// receipts of a photo's other sizes, beside `path`.
    pub(super) fn with_receipts<'h>(
        &self,
        mut choice: Choice,
        path: &Path,
        at_hand: impl IntoIterator<Item = &'h HeldReceipt>,
    ) -> Choice {
        let chosen = choice.subjects();
        let mut all: Vec<HeldReceipt> = at_hand.into_iter().cloned().collect();
        let known = choice
            .statements
            .iter()
            .map(|found| &found.attestation)
            .chain(all.iter().map(|held| &held.attestation));
        let mut others = HeldReceipt::of_sizes(path, known);
        others.retain(|other| all.iter().all(|held| held.path != other.path));
        all.extend(others);

        for held in all.iter().filter(|held| self.is_of_this_log(held)) {
            if chosen.contains(&withdrawal_subject(&held.attestation))
                || self.log.is_withdrawn(&held.attestation)
            {
                choice.receipts.push(held.path.clone());
            }
        }
        choice
    }

    /// Names the statements by which the author's other keys go on vouching, and the author's look-alikes. The log knows
    /// these digests already.
    pub(super) fn with_remainder(&self, mut choice: Choice) -> Choice {
        let chosen = choice.subjects();
        let mut seen = BTreeSet::new();
        let mut asked = choice.shared.clone();
        let mut left = Vec::new();
        let mut stays_trusted = false;
        for target in choice.statements.iter().filter(|found| found.nature() != StatementKind::Finding) {
            let signer = target.attestation.attestor();
            if self.log.federation_of(signer) == Ok(None) {
                continue;
            }
            for digest in digests_in(&target.attestation).into_iter().filter(|digest| asked.insert(*digest)) {
                let authorship = self.log.authorship(&digest, signer);
                let is_chosen = |it: &Authored| chosen.contains(&withdrawal_subject(&it.found.attestation));
                let (taken, others): (Vec<_>, _) = authorship.all.into_iter().partition(is_chosen);
                for statement in still_vouching(&taken, others) {
                    // For an admin, the target's signer is a colleague too.
                    let is_mine = statement.is_own && signer.key() == self.own.key();
                    if !is_mine && seen.insert(withdrawal_subject(&statement.found.attestation)) {
                        stays_trusted |= statement.is_plain && statement.is_vouched;
                        left.push(statement.found);
                    }
                }
                let gap = authorship.gaps.reason.or(authorship.gaps.outage);
                choice.warnings.extend(gap.map(|gap| Warning::ColleaguesUnknown(gap.to_string())));
            }
        }
        choice.stays_trusted = stays_trusted;
        for found in left {
            choice.leave(found);
        }
        choice.warnings.dedup();
        let mut look_alikes = self.log.look_alikes(&choice.statements);
        look_alikes.retain(|it| !matches!(it, Warning::LookAlike { index, .. } if choice.leaves(*index)));
        choice.warnings.extend(look_alikes);
        choice
    }

    /// Refuses a digest if the file's plain receipts are all about other content. A photo that was overwritten with a
    /// placeholder would stay, and the placeholder would be withdrawn.
    fn check_unambiguous(&self, file: &AttestedFile, digest: &Digest) -> Result<(), Failure> {
        let held = file.held().filter(|held| self.is_of_this_log(held));
        let plain: Vec<&Plain> = held.filter_map(|held| held.plain.as_ref()).collect();
        if plain.is_empty() || plain.iter().any(|plain| plain.digests.contains(digest)) {
            return Ok(());
        }
        Err(Failure::Usage(format!(
            "{} has changed since its receipts were made, and you have attested its present content too: name a receipt \
             for the earlier content, or sha256:{digest} for the present one",
            names::shown(&file.path)
        )))
    }

    /// Returns a key's plain statements about a digest, from the receipts at hand and from the log.
    fn plain_statements(
        &self,
        file: &AttestedFile,
        signer: &Vkey,
        digest: &Digest,
    ) -> Result<Choice, Failure> {
        let mut choice = Choice::default();
        let mut others = Vec::new();
        for held in file.held().filter(|held| held.attestation.attestor().key() == signer.key()) {
            let is_about_digest = held.plain.as_ref().is_some_and(|plain| plain.digests.contains(digest));
            if is_about_digest && self.is_of_this_log(held) {
                self.check_authority(held)?;
                choice.statements.push(held.to_found());
            } else {
                others.push(held);
            }
        }

        // Only a receipt has shown the authority to withdraw for another key.
        let has_authority = signer.key() == self.own.key() || !choice.statements.is_empty();
        if has_authority && file.is_secret(digest) {
            choice.warnings.push(Warning::LogNotAsked(*digest));
        } else if has_authority {
            self.add_logged(&mut choice, digest, signer);
        }

        if !choice.statements.is_empty() {
            let is_chosen = |held: &HeldReceipt| {
                choice.statements.iter().any(|found| found.attestation == held.attestation)
            };
            others.retain(|held| !is_chosen(held) && !self.log.is_withdrawn(&held.attestation));
            choice.warnings.extend(others.iter().map(|held| Warning::OtherStatement(held.path.clone())));
        }
        Ok(choice)
    }

    fn add_logged(&self, choice: &mut Choice, digest: &Digest, signer: &Vkey) {
        let (logged, gap) = self.log.plain_statements(digest, signer);
        choice.statements.extend(logged);
        choice.warnings.extend(gap.map(|gap| Warning::MayHaveMore(gap.to_string())));
    }

    /// Completes a choice with the signers' statements about the other files in their standing photo statements.
    fn with_other_sizes(&self, mut choice: Choice, digest: &Digest, signers: &[&Vkey]) -> Choice {
        let all = choice.statements.iter().map(|found| &found.attestation);
        let family = Family::of(*digest, all.clone().filter(|statement| !self.log.is_withdrawn(statement)));
        let ever = Family::of(*digest, all);
        let direct: BTreeSet<u64> = choice.statements.iter().map(|found| found.index).collect();

        for size in ever.sizes.iter().filter(|size| *size != digest) {
            for signer in signers {
                let about_size = self.log.authorship(size, signer);
                if family.sizes.contains(size) {
                    choice.warnings.extend(
                        about_size.list_gap.as_ref().map(|gap| Warning::MayHaveMore(gap.to_string())),
                    );
                    let own = choice
                        .share_of(&family, size, about_size)
                        .into_iter()
                        .filter(|it| it.is_own && it.is_plain);
                    choice.statements.extend(own.map(|it| it.found));
                    continue;
                }
                // A statement may have been withdrawn because it named a wrong file, so it only leads to a warning.
                let stays = |it: &Authored| {
                    it.is_own && it.is_plain && !it.is_withdrawn() && !direct.contains(&it.found.index)
                };
                if about_size.all.iter().any(stays) && !choice.leave_other_photos(&ever, &about_size, true) {
                    choice.warnings.push(Warning::FormerSize(*size));
                }
            }
        }
        choice.warnings.dedup();

        // The photo's own statements go last. After a failure, they lead the next attempt to its other sizes.
        let mut choice = self.without_withdrawn(choice);
        choice.statements.sort_by_key(|found| direct.contains(&found.index));
        choice
    }

    /// Sorts the statements, and drops copies and those that are withdrawn already.
    pub(super) fn without_withdrawn(&self, choice: Choice) -> Choice {
        let Choice { mut statements, mut warnings, .. } = choice;
        statements.sort_by_key(|found| found.index);
        let mut seen = BTreeSet::new();
        statements.retain(|found| seen.insert(withdrawal_subject(&found.attestation)));

        let (withdrawn, mut standing): (Vec<_>, Vec<_>) =
            statements.into_iter().partition(|found| self.log.is_withdrawn(&found.attestation));
        if standing.is_empty() {
            // A job that is run again must succeed. The log answers its last withdrawal with the old receipt.
            standing
                .extend(withdrawn.into_iter().max_by_key(|found| self.log.withdrawn_by(&found.attestation)));
            warnings.push(Warning::AlreadyWithdrawn);
        }

        let has_several = |Found { attestation, .. }: &&Found| {
            Plain::of(attestation).is_some_and(|it| it.digests.len() > 1)
                && PhotoStatement::parse(attestation.payload()).is_none()
        };
        warnings.extend(standing.iter().filter(has_several).map(|found| Warning::SeveralFiles(found.index)));
        Choice { statements: standing, warnings, ..choice }
    }

    /// Refuses a withdrawal that readers would ignore.
    pub(super) fn check_authority(&self, held: &HeldReceipt) -> Result<(), Failure> {
        check_withdrawable(&held.receipt, &held.attestation, self.own, &self.log.lookup)
    }

    pub(super) fn is_of_this_log(&self, held: &HeldReceipt) -> bool {
        held.is_of(self.log.origin())
    }

    pub(super) fn nothing_about(&self, what: &str, warnings: &[Warning]) -> Failure {
        let notes: String = warnings.iter().map(|warning| format!("; {warning}")).collect();
        Failure::NotFound(format!(
            "found no plain statement of {} about {what} in {}: name the receipt of any other statement{notes}",
            self.own.name(),
            self.log.origin()
        ))
    }
}

/// Returns those of an author's other statements about a file that vouch for it once some are taken back. As for readers, a
/// provenance doesn't outlast the last plain statement.
pub(super) fn still_vouching(taken: &[Authored], others: Vec<Authored>) -> Vec<Authored> {
    let (mut left, ended): (Vec<_>, Vec<_>) = others.into_iter().partition(Authored::vouches);
    if !left.iter().any(|it| it.is_plain) {
        let gone = taken.iter().chain(ended.iter().filter(|it| it.is_withdrawn())).filter(|it| it.is_plain);
        // A federation's readers don't see the withdrawal of a statement that they never trusted.
        left.retain(|other| !gone.clone().any(|it| it.is_vouched || !other.is_vouched));
    }
    left
}

/// Returns the signer and the digest, if all of a file's receipts are plain statements of one key about one content.
fn common_to_receipts(file: &AttestedFile) -> Option<(&Vkey, Digest)> {
    let mut common: Option<(&Vkey, Digest)> = None;
    for (_, held) in &file.receipts {
        let held = held.as_ref().ok()?;
        let digest = match held.plain.as_ref()?.digests[..] {
            [only] => only,
            // Any size stands for the whole photo.
            _ => PhotoStatement::parse(held.attestation.payload())?
                .digests()
                .into_iter()
                .find(|size| file.digest == Some(*size) || held.has_name_of(size, &file.path))?,
        };
        let signer = held.attestation.attestor();
        let (first_signer, first_digest) = *common.get_or_insert((signer, digest));
        if first_signer.key() != signer.key() || first_digest != digest {
            return None;
        }
    }
    common
}

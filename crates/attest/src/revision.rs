//! Changes to a statement that its author's earlier ones call for.
//!
//! A routine run never makes an outdated caption current, nor replaces a colleague's correction. A correction covers the
//! names that were signed before.

use jurat_api::MAX_RENDITIONS;
use jurat_log::Attestation;

use crate::{
    Claim, Digest, Failure, Signer, Warning,
    batch::Prepared,
    naming::{SignedFile, covers, stands_for},
    standing::{
        Plain,
        authorship::{Authored, AuthoredStatus},
        past::Past,
    },
};

/// Signs a claim's statements again, in the light of their files' past.
pub(crate) struct Reviser<'a> {
    pub(crate) signer: &'a Signer,
    pub(crate) claim: Claim,
}

impl Reviser<'_> {
    /// Returns false if no past can change a statement, so that the log need not be asked.
    pub(crate) fn may_change(&self, new: &Attestation) -> bool {
        let has_sizes = || Plain::of(new).is_some_and(|plain| plain.digests.len() > 1);
        self.claim.has_caption() || (self.claim.is_routine && self.claim.photo.is_some() && has_sizes())
    }

    /// Replaces a statement if need be. Returns a warning if it gets another caption than the claim's.
    pub(crate) fn revise(&self, prepared: &mut Prepared, past: &Past) -> Result<Option<Warning>, Failure> {
        past.prefer_earlier(&mut prepared.attestation);
        let is_skipped = self.claim.is_routine
            && (past.retraction.is_some()
                || past.hidden(prepared.place.content()).is_some()
                || past.is_undecided(&prepared.attestation, &self.claim));
        let is_revised =
            Plain::of(&prepared.attestation).is_none_or(|plain| plain.caption != self.claim.words());
        if is_skipped
            || is_revised
            || !self.may_change(&prepared.attestation)
            || past.has(&prepared.attestation)
        {
            return Ok(None);
        }
        let mut subjects = SignedFile::all_in(&prepared.attestation);
        let own = prepared.place.content().or(subjects.first().and_then(|it| it.digest));
        let given = self.claim.words().filter(|caption| !caption.trim().is_empty());
        let is_outdated = self.claim.is_routine
            && match &given {
                Some(caption) => past.is_outdated(caption),
                None => past.has_new_file() && past.current().is_some(),
            };
        // The old caption may come back with other spacing or quotes, so its bytes don't tell it from a new one.
        let correction = match &given {
            Some(caption) if self.claim.is_unattended && !is_outdated => past.correction_against(caption),
            _ => None,
        };
        let keeps_current = is_outdated || correction.is_some();

        let mut claim = self.claim.clone();
        let mut warning = None;
        if keeps_current {
            let current = past.current().and_then(|it| it.caption.clone());
            claim = current.as_deref().map_or_else(Claim::plain, Claim::caption);
            let corrected_by = correction.map(|it| it.attestation.attestor().name().to_string());
            warning = Some(Warning::KeepsCaption { file: prepared.file.clone(), current, corrected_by });

            // A copy of the correction would outlive the correction's withdrawal, so none is signed without need.
            let fits = |it: &Authored| match correction {
                Some(_) => it.is_plain && it.state == AuthoredStatus::Stands && it.found.caption.is_some(),
                None => given.is_some() && it.found.caption == given,
            };
            if let Some(earlier) = self.earlier_statement(prepared, own, past, fits) {
                let covered = SignedFile::all_in(earlier);
                prepared
                    .sizes
                    .retain(|(file, place)| covered.iter().any(|it| covers(it, file, place.content())));
                prepared.attestation = earlier.clone();
                // A statement with the claim's own caption gets its warning as a repetition.
                return Ok(if is_outdated { None } else { warning });
            }
        }

        let count = subjects.len();
        if let Some(caption) = claim.words() {
            add_earlier_names(&mut subjects, &caption, &self.claim, past);
        }
        if keeps_current || subjects.len() > count {
            prepared.attestation = claim.sign_subjects(self.signer, &subjects)?;
            past.prefer_earlier(&mut prepared.attestation);
            if let Some(own) = own {
                prepared.place = prepared.place.clone().of_content(own);
            }
        }
        Ok(warning)
    }

    /// Returns the key's last statement that fits, and has all subjects that are not merely inherited.
    fn earlier_statement<'p>(
        &self,
        new: &Prepared,
        own: Option<Digest>,
        past: &'p Past,
        fits: impl Fn(&Authored) -> bool,
    ) -> Option<&'p Attestation> {
        let mut wanted = SignedFile::all_in(&new.attestation);
        if self.claim.keeps_photo() {
            let has_name = self.claim.name_of(&new.file, &own?).is_some();
            wanted.retain(|it| it.digest == own && (!has_name || covers(it, &new.file, own)));
        }
        let same = past.statements().filter(|it| fits(it)).map(|it| &it.found).filter(|it| {
            let signed = SignedFile::all_in(&it.attestation);
            it.attestation.attestor() == new.attestation.attestor()
                && wanted.iter().all(|subject| signed.iter().any(|known| stands_for(known, subject)))
        });
        same.max_by_key(|it| it.index).map(|it| &it.attestation)
    }
}

/// Adds the names in the statements that a caption corrects. Strict readers of those names would keep the old words.
fn add_earlier_names(subjects: &mut Vec<SignedFile>, caption: &str, claim: &Claim, past: &Past) {
    for (digest, authorship) in &past.files {
        let standing = authorship.all.iter().filter(|it| it.is_plain && it.state == AuthoredStatus::Stands);
        let corrected = standing.filter(|it| it.found.caption.as_deref() != Some(caption));
        let signed = corrected.flat_map(|it| SignedFile::all_in(&it.found.attestation));
        let names =
            signed.filter(|it| it.digest == Some(*digest)).filter_map(|it| claim.bind(it.name?, digest));
        for name in names {
            let hash = name.hashed(digest);
            let mut copies = subjects.iter().filter(|it| it.digest == Some(*digest));
            let is_covered = copies.any(|it| it.name.as_ref().is_none_or(|own| own.hashed(digest) == hash));
            if !is_covered && subjects.len() <= MAX_RENDITIONS {
                subjects.push(SignedFile::new(digest, Some(name)));
            }
        }
    }
}

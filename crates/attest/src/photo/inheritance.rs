//! The sizes, hash and addresses that a new statement takes over from its author's earlier ones.

use std::{collections::BTreeSet, path::Path};

use jurat_api::{MAX_RENDITIONS, PhotoFile, PhotoStatement};
use jurat_log::Attestation;

use super::has_other_sizes;
use crate::{
    Claim, Digest, Failure, Vkey, Warning,
    naming::{self, SignedFile, covers},
    standing::{
        NodeLog, Reader,
        admission::unknown_past,
        authorship::{Authored, AuthoredStatus},
    },
};

/// An author's plain photo statements about a file, and those with the same original.
pub(crate) struct Lineage<'a> {
    file: &'a Path,
    digest: Digest,
    /// The statements, newest first.
    all: Vec<(Authored, PhotoStatement)>,
    /// The original and the hash of the photo that the file stands for today.
    photo: Option<(Digest, [u8; 32])>,
    is_routine: bool,
    /// True if a statement or a withdrawal may be missing.
    has_gap: bool,
    /// The first failure that a later attempt may not have.
    outage: Option<Failure>,
    /// True if the gaps don't matter: a routine run skips the file, or only strangers have caused them.
    is_excused: bool,
}

/// The subjects of a new statement.
#[derive(Default)]
pub(crate) struct Inherited {
    /// Each file with its subject, byte for byte, so that the same caption gives the same statement.
    pub(crate) files: Vec<(PhotoFile, SignedFile)>,
    pub(crate) warnings: Vec<Warning>,
}

impl<'a> Lineage<'a> {
    /// Asks the log, which learns the digest. Fails if only a later attempt can show all sizes, and returns `None` if
    /// the log can never be asked.
    pub(crate) fn of(
        reader: &Reader,
        signer: &Vkey,
        claim: &Claim,
        file: &'a Path,
        digest: &Digest,
    ) -> Result<Option<Self>, Failure> {
        let is_final = |lineage: &Self| {
            !lineage.has_gap
                && lineage.outage.is_none()
                && !lineage.all.iter().any(|(it, _)| it.may_be_settled())
        };
        let lineage = reader.read(|log| Ok(Self::at(log, signer, claim, file, digest)), is_final);
        let outage = lineage.as_ref().map_or_else(Some, |it| it.outage.as_ref().filter(|_| !it.is_excused));
        match outage.filter(|_| reader.offers_lookups()) {
            Some(outage) => Err(unknown_past(file, outage)),
            None => Ok(lineage.ok()),
        }
    }

    /// Returns true if a new statement loses no sizes that the log has kept from the writer.
    pub(crate) const fn is_conclusive(&self) -> bool {
        !self.has_gap || self.is_excused
    }

    fn at(log: &NodeLog, signer: &Vkey, claim: &Claim, file: &'a Path, digest: &Digest) -> Self {
        let mut lineage = Self {
            file,
            digest: *digest,
            all: Vec::new(),
            photo: None,
            is_routine: claim.is_routine,
            has_gap: false,
            outage: None,
            is_excused: false,
        };
        lineage.read(log, signer, digest);

        // A run over an archive logs each size as a photo of its own, which must not part it from the others.
        let chosen = lineage.standing().min_by_key(|(_, photo)| !has_other_sizes(photo));
        lineage.photo = chosen.map(|(_, photo)| (photo.original.digest, photo.pdq));
        if let Some((original, _)) = lineage.photo
            && original != *digest
        {
            lineage.read(log, signer, &original);
        }
        lineage
    }

    fn read(&mut self, log: &NodeLog, signer: &Vkey, about: &Digest) {
        let mut authorship = log.authorship(about, signer);
        self.has_gap |= authorship.gaps.reason.is_some();
        if let Some(outage) = &authorship.gaps.outage {
            self.outage.get_or_insert_with(|| outage.clone());
            self.is_excused = false;
        }
        if self.is_routine && *about == self.digest {
            let is_skipped = authorship.is_retracted() || !authorship.gaps.hidden.is_empty();
            let is_settled = authorship.gaps.outage.is_none() && authorship.all.iter().any(|it| it.is_own);
            self.is_excused = is_skipped || is_settled;
            // A stranger's withheld or countless withdrawals must not part a photo from its sizes.
            let own =
                authorship.all.iter_mut().filter(|it| it.is_own && it.state == AuthoredStatus::Unproven);
            for statement in own.filter(|_| is_settled) {
                statement.state = AuthoredStatus::Stands;
            }
        }
        for statement in authorship.all.into_iter().filter(|it| it.is_plain) {
            if let Some(photo) = PhotoStatement::parse(statement.found.attestation.payload())
                && (*about == self.digest || *about == photo.original.digest)
            {
                self.all.push((statement, photo));
            }
        }
        self.all.sort_by_key(|(statement, _)| std::cmp::Reverse(statement.found.index));
        self.all.dedup_by_key(|(statement, _)| statement.found.index);
    }

    fn standing(&self) -> impl Iterator<Item = &(Authored, PhotoStatement)> {
        self.all.iter().filter(|(statement, _)| statement.state == AuthoredStatus::Stands)
    }

    /// Returns the subjects for a claim that names no sizes. There are none if no statement stands.
    pub(crate) fn inherit(&self, claim: &Claim) -> Inherited {
        if !claim.has_caption() {
            let own = self.standing().find(|(it, photo)| it.is_own && photo.digests().contains(&self.digest));
            let mut inherited = own.map_or_default(|(it, _)| Inherited::of(&it.found.attestation));
            if (1..=MAX_RENDITIONS).contains(&inherited.files.len()) {
                inherited.files.extend(self.own_name(&inherited.files, claim));
            }
            return inherited;
        }

        // A correction must reach the readers of every size that still stands.
        let mut sources: Vec<_> = self.standing().collect();
        sources.retain(|(_, photo)| Some((photo.original.digest, photo.pdq)) == self.photo);
        let mut files: Vec<_> =
            sources.iter().flat_map(|(it, _)| Inherited::of(&it.found.attestation).files).collect();
        let mut seen = BTreeSet::new();
        files.retain(|(size, it)| {
            seen.insert((size.digest, it.name.as_ref().map(|name| name.hashed(&size.digest))))
        });
        if !files.is_empty() {
            files.extend(self.own_name(&files, claim));
        }
        while files.len() > 1 + MAX_RENDITIONS {
            let oldest_other = files[1..].iter().rposition(|(size, _)| size.digest != self.digest);
            files.remove(1 + oldest_other.unwrap_or(0));
        }

        let kept: BTreeSet<_> = files.iter().map(|(size, _)| size.digest).chain([self.digest]).collect();
        let mut warnings = self.taken_from_colleagues(&sources, &kept);
        warnings.extend(self.left_out_of(claim, self.all.iter(), kept));
        Inherited { files, warnings }
    }

    /// Names the standing sizes that a caption with these files doesn't reach.
    pub(crate) fn left_out(&self, claim: &Claim, files: BTreeSet<Digest>) -> Option<Warning> {
        self.left_out_of(claim, self.standing(), files)
    }

    fn left_out_of<'s>(
        &self,
        claim: &Claim,
        statements: impl Iterator<Item = &'s (Authored, PhotoStatement)>,
        mut known: BTreeSet<Digest>,
    ) -> Option<Warning> {
        // A routine run corrects nothing if the photo has had its caption before, or is withdrawn.
        let caption = claim.words();
        let is_known = self.all.iter().any(|(it, _)| it.found.caption == caption);
        if claim.is_routine && (is_known || self.standing().next().is_none()) {
            return None;
        }
        let files = statements.flat_map(|(_, photo)| photo.files());
        let sizes: Vec<_> = files.filter(|size| known.insert(size.digest)).map(name_of).collect();
        (!sizes.is_empty()).then(|| Warning::SizesLeftOut { file: self.file.into(), sizes })
    }

    fn taken_from_colleagues(
        &self,
        sources: &[&(Authored, PhotoStatement)],
        kept: &BTreeSet<Digest>,
    ) -> Vec<Warning> {
        let own = sources.iter().filter(|(it, _)| it.is_own).flat_map(|(_, photo)| photo.digests());
        let mut new = kept - &own.chain([self.digest]).collect();
        let mut warnings = Vec::new();
        for (statement, photo) in sources {
            let sizes: Vec<_> = photo.files().filter(|size| new.remove(&size.digest)).map(name_of).collect();
            if !sizes.is_empty() {
                let by = statement.found.attestation.attestor().name().to_string();
                warnings.push(Warning::ColleaguesSizes { file: self.file.into(), by, sizes });
            }
        }
        warnings
    }

    /// Returns a subject with the file's name, if it was signed only under others. Its readers would find it renamed.
    fn own_name(&self, files: &[(PhotoFile, SignedFile)], claim: &Claim) -> Option<(PhotoFile, SignedFile)> {
        let own = SignedFile::new(&self.digest, Some(claim.name_of(self.file, &self.digest)?));
        let name = own.plain_name().map(String::from);
        // A hash doesn't do for a writer who asks for names.
        let will_do = |it: &SignedFile| name.is_none() || it.name.is_none() || it.plain_name().is_some();
        if files.iter().any(|(_, it)| covers(it, self.file, own.digest) && will_do(it)) {
            return None;
        }
        Some((PhotoFile { digest: self.digest, name, url: None, size: None }, own))
    }
}

impl Inherited {
    /// Takes all subjects of a photo statement.
    pub(crate) fn of(attestation: &Attestation) -> Self {
        let Some(photo) = PhotoStatement::parse(attestation.payload()) else { return Self::default() };
        let subjects = SignedFile::all_in(attestation);
        let files = photo.files().cloned().zip(subjects).collect();
        Self { files, warnings: Vec::new() }
    }

    /// Returns the subjects as JSON, if there are any.
    pub(crate) fn subjects(&self) -> Option<String> {
        (!self.files.is_empty()).then(|| naming::list(self.files.iter().map(|(_, subject)| subject)))
    }
}

fn name_of(size: &PhotoFile) -> String {
    size.name.clone().unwrap_or_else(|| format!("sha256:{}", size.digest))
}

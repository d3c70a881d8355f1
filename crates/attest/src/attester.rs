//! Attesting one file at a time.

use std::{
    path::{Path, PathBuf},
    sync::mpsc,
};

use jurat_client::{Refusal, RefusalKind};
use jurat_log::{Attestation, Receipt};
use jurat_verify::{FederationId, rules::checkpoint};

use crate::{
    Anchor, Batch, Claim, Council, Digest, Event, Failure, Files, LoggedReceipt, Saved, Signer, Trust,
    Warning,
    batch::Prepared,
    event::Reporter,
    manifests::{self, Written},
    naming,
    photo::inheritance::Lineage,
    place::{Fresh, Place},
    revision::Reviser,
    standing::{Reader, Repetition, Repetitions, admission::admit_alone},
    trust::Inquiry,
};

/// A key and the council that logs its statements. One attester can serve all threads of a server.
///
/// Each call blocks until the council has logged the statement. Repeating one after a failure does no harm, since a log
/// takes a statement only once.
#[derive(Debug, Clone)]
pub struct Attester {
    pub(crate) signer: Signer,
    pub(crate) council: Council,
}

/// A logged statement whose evidence is only in memory.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[must_use = "without the receipt, and the manifest if there is one, nobody can verify the file offline"]
pub struct Attested {
    /// The receipt, with the entry's place in the log.
    pub logged: LoggedReceipt,
    /// The content of the manifest, if the claim has one. Nobody can make a private one again.
    pub manifest: Option<Vec<u8>>,
    /// Warnings for the attestor, such as that this very statement has been withdrawn.
    pub warnings: Vec<Warning>,
    attestation: Attestation,
    is_private: bool,
    anchor: Option<Anchor>,
}

impl Attester {
    /// Creates an attester. Nothing is sent yet.
    pub const fn new(signer: Signer, council: Council) -> Self {
        Self { signer, council }
    }

    /// Asks the log which federation has enrolled the key as an attestor. Its readers count only what a key logs after
    /// its enrolment, so check this before a new editor's first statement.
    pub fn federation(&self) -> Result<Option<FederationId>, Failure> {
        let council = self.council.for_one_call();
        let log = council.check(Some(&self.signer))?;
        if !log.had(0) {
            return Ok(None);
        }
        Reader::of(&council).enrolment_of(self.signer.vkey()?)
    }

    /// Attests a file, or a folder if the claim has a manifest, and saves the evidence beside it. No other receipt or
    /// manifest is ever replaced.
    ///
    /// Nothing is sent if the receipt can't be written, if a public claim would reveal a file that was attested
    /// privately, if the file is withdrawn, or if the log can't be asked about that.
    pub fn attest_file(&self, path: impl AsRef<Path>, claim: &Claim) -> Result<Saved, Failure> {
        let (sender, events) = mpsc::channel();
        let on_event = |event| drop(sender.send(event));
        let files = Files::new([path.as_ref()]);
        let result = Batch::of_files(&self.signer, &files, claim, &Trust::new(&self.council), &on_event)
            .and_then(|batch| batch.submit(&self.council));

        let mut saved = None;
        let mut warnings = Vec::new();
        for event in events.try_iter() {
            match event {
                Event::Saved(mut receipts) => saved = receipts.pop(),
                Event::Warning(Warning::KeptPrivate(file)) => {
                    return Err(Failure::Private(format!("{file}; nothing was sent")));
                }
                Event::Warning(
                    skipped @ (Warning::Skipped { .. }
                    | Warning::ListsWithdrawn { .. }
                    | Warning::Hidden { .. }
                    | Warning::Pruned { .. }
                    | Warning::MayBeWithdrawn { .. }
                    | Warning::Undecided { .. }),
                ) => {
                    return Err(Failure::Withdrawn(skipped.to_string()));
                }
                Event::Warning(warning) => warnings.push(warning),
                _ => {}
            }
        }
        result?;
        // A routine claim also skips a receipt, and a changed file that still shows a withdrawn photo.
        let is_skip =
            |warning: &&Warning| matches!(warning, Warning::LeftOut(_) | Warning::SamePicture { .. });
        let saved = saved.ok_or_else(|| match warnings.iter().find(is_skip) {
            Some(skipped @ Warning::SamePicture { .. }) => Failure::Withdrawn(skipped.to_string()),
            Some(skipped) => Failure::Rejected(skipped.to_string()),
            None => Failure::BadResponse("the node gave no answer".into()),
        })?;
        Ok(Saved { warnings, ..saved })
    }

    /// Attests content under a name, without reading or writing a disk. The content is not sent.
    pub fn attest_bytes(&self, name: &str, content: &[u8], claim: &Claim) -> Result<Attested, Failure> {
        self.attest_digest(name, &Digest::of(content), claim)
    }

    /// Like [`attest_bytes`](Self::attest_bytes), for content of which you have the SHA-256 digest.
    pub fn attest_digest(&self, name: &str, digest: &Digest, claim: &Claim) -> Result<Attested, Failure> {
        if claim.photo.is_some() {
            return Err(Failure::Usage("a photo is attested from its files: use attest_file".into()));
        }
        let file = Path::new(name);
        let mut warnings = claim.check()?;
        let manifest =
            claim.has_manifest().then(|| manifests::of_content(file, digest, claim)).transpose()?;
        let mut attestation = match &manifest {
            Some(manifest) => Claim::about_manifest().sign(&self.signer, file, &Digest::of(manifest))?,
            None => claim.sign(&self.signer, file, digest)?,
        };

        let is_routine = claim.is_routine && claim.vouches_in_public();
        let council = if is_routine { self.council.for_routine_call() } else { self.council.for_one_call() };
        let needs = if claim.vouches_in_public() { Reader::needs_about(&attestation) } else { Vec::new() };
        let log = council.check_expecting(Some(&self.signer), &needs)?;
        if manifest.is_some() {
            warnings.extend(self.admit_manifest(&Written::of_content(file, *digest, claim), file)?);
        }
        // An empty log can't be opened, and has no earlier statement.
        if claim.vouches_in_public() && log.had(0) {
            let reader = Reader::about(&council, &attestation);
            if claim.keeps_photo()
                && let Some(lineage) = Lineage::of(&reader, self.signer.vkey()?, claim, file, digest)?
            {
                let inherited = lineage.inherit(claim);
                if let Some(subjects) = inherited.subjects() {
                    attestation = self.signer.sign_subjects(
                        &subjects,
                        &claim.predicate_type,
                        claim.predicate.as_deref(),
                    )?;
                }
                warnings.extend(inherited.warnings);
            }
            let mut prepared =
                Prepared::new(file.into(), Place::beside(file).of_content(*digest), attestation);
            let reviser = Reviser { signer: &self.signer, claim: claim.clone() };
            warnings.extend(admit_alone(&mut prepared, &reviser, &reader)?);
            attestation = prepared.attestation;
        }
        let logged = match council.submit(&attestation, &log) {
            Err(refusal)
                if refusal.refusal().map(Refusal::kind) == Some(RefusalKind::NoFreeText)
                    && log.may_refuse_hashes() =>
            {
                attestation = naming::without_hash(&self.signer, &attestation).unwrap_or(Err(refusal))?;
                council.submit(&attestation, &log)?
            }
            logged => logged?,
        };

        let mut repetitions = Repetitions::default();
        if log.had(logged.index) {
            repetitions.add(Repetition {
                file: file.into(),
                index: logged.index,
                attestation: attestation.clone(),
            });
        }
        warnings.extend(repetitions.look_up(&council));
        Ok(Attested {
            logged,
            manifest,
            warnings,
            attestation,
            is_private: claim.is_private(),
            anchor: log.anchor,
        })
    }

    /// Fails if a manifest would vouch for a withdrawn content, and otherwise returns the warnings about it.
    fn admit_manifest(&self, manifest: &Written, file: &Path) -> Result<Vec<Warning>, Failure> {
        let (sender, warnings) = mpsc::channel();
        let on_event = |event| {
            if let Event::Warning(warning) = event {
                let _ = sender.send(warning);
            }
        };
        let inquiry = Inquiry::new(self.signer.vkey()?, Some(&Trust::new(&self.council)));
        let overruled = manifest.admit(file, &inquiry, &Reporter::new(&on_event))?;
        Ok(warnings.try_iter().chain(overruled.into_iter().flatten()).collect())
    }
}

impl Attested {
    /// Saves the evidence where verifiers look for that of a file: the receipt as `FILE.jurat`, or the manifest as
    /// `FILE.jurat.json` with its receipt. If those names are taken, it gets others. The file itself is not touched.
    pub fn save_beside(&self, file: impl AsRef<Path>) -> Result<Saved, Failure> {
        let file: PathBuf = match &self.manifest {
            Some(manifest) => manifests::store(file.as_ref(), manifest, self.is_private)?,
            None => file.as_ref().into(),
        };

        let receipt = &self.logged.receipt;
        let parsed = Receipt::parse(receipt.as_bytes()).ok();
        let checkpoint = parsed.and_then(|parsed| checkpoint(parsed.checkpoint()));
        let checkpoint = checkpoint.ok_or_else(|| Failure::Usage("the receipt was altered".into()))?;
        let fresh = Fresh {
            attestation: &self.attestation,
            receipt,
            origin: checkpoint.origin(),
            anchor: self.anchor.as_ref(),
            // Saving makes no requests, so only the receipts themselves can show a fork.
            is_disowned: &|_| false,
        };
        let place = Place::beside(&file);
        let mut saved = Saved::write(file, &place, &fresh, None, &self.logged)?;
        saved.warnings.extend_from_slice(&self.warnings);
        Ok(saved)
    }
}

//! The claim that an attestor makes about files: a predicate, its type, and how much of it becomes public.

use std::path::Path;

use jurat_crypto::Digest;
use jurat_log::Attestation;
use jurat_os::files;
use jurat_text::names;
use jurat_verify::{
    PLAIN_TYPE,
    files::checksums,
    rules::{StatementKind, manifest},
};
use serde::de::IgnoredAny;
use serde_json::json;

use crate::{
    Failure, Photo, Signer, Warning,
    naming::{self, SignedFile, SignedName},
    place::Place,
    secrets,
    standing::caption_in,
};

/// Your claim about a file. Unless it is [private](Self::private), it is public for ever, with the file's digest and
/// a hash of its name.
#[derive(Debug, Clone)]
#[must_use]
#[expect(clippy::struct_excessive_bools, reason = "each is an option")]
pub struct Claim {
    pub(crate) predicate_type: String,
    /// The text of a JSON object.
    pub(crate) predicate: Option<String>,
    /// The name of the predicate in messages.
    label: String,
    /// True if the predicate was made as a finding, and not taken from elsewhere.
    disputes: bool,
    naming: Naming,
    /// True if files that were attested privately may be published.
    pub(crate) is_public: bool,
    pub(crate) vouches_again: bool,
    pub(crate) is_routine: bool,
    /// True if no person has chosen the caption for these files, so that it must not replace a colleague's correction.
    pub(crate) is_unattended: bool,
    form: Form,
    pub(crate) photo: Option<Photo>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Form {
    InLog,
    Manifest,
    PrivateManifest,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Naming {
    Hashed,
    Plain,
    Omitted,
}

impl Claim {
    /// Vouches for a file, and says nothing else.
    pub fn plain() -> Self {
        Self {
            predicate_type: PLAIN_TYPE.into(),
            predicate: None,
            label: String::new(),
            disputes: false,
            naming: Naming::Hashed,
            is_public: false,
            vouches_again: false,
            is_routine: false,
            is_unattended: false,
            form: Form::InLog,
            photo: None,
        }
    }

    /// Vouches for a file, with words that readers see beside the verdict. They replace the earlier caption of your key,
    /// or of a colleague in your federation. If the file is any size of a [photo](Self::photo), they cover all its sizes.
    pub fn caption(text: &str) -> Self {
        Self::saying("the caption", json!({ "caption": text }).to_string())
    }

    /// Speaks against a file. Readers who trust the signer and ask the log see the file as disputed.
    pub fn finding(text: &str) -> Self {
        Self { disputes: true, ..Self::saying("the finding", json!({ "finding": text }).to_string()) }
    }

    /// Says anything else, as the text of a JSON object. A member `finding` is refused, since it would dispute the file.
    pub fn predicate(json: &str) -> Self {
        Self::saying("the predicate", json.into())
    }

    /// Like [`predicate`](Self::predicate), from a file. Line ends and indentation are left out of the statement.
    pub fn predicate_in(path: impl AsRef<Path>) -> Result<Self, Failure> {
        let path = path.as_ref();
        let text = files::read_unicode(path, manifest::MAX_BYTES, "predicate")?;
        let label = format!("the predicate in {}", names::shown(path));
        // An error names its line, so the check comes first.
        check_predicate(&text, &label)?;
        Ok(Self::saying(&label, on_one_line(&text)))
    }

    fn saying(label: &str, predicate: String) -> Self {
        Self { predicate: Some(predicate), label: label.into(), ..Self::plain() }
    }

    /// Sets the URI that names the kind of predicate.
    pub fn of_type(self, uri: &str) -> Self {
        Self { predicate_type: uri.into(), ..self }
    }

    /// Publishes the file's name instead of its hash. A photo's [address](Photo::published_under) does so too.
    pub fn with_names(self) -> Self {
        Self { naming: Naming::Plain, ..self }
    }

    /// Leaves out even the hash of the file's name, with which anyone can test a guess. Readers then can't tell that the
    /// file was renamed.
    pub fn without_names(self) -> Self {
        Self { naming: Naming::Omitted, ..self }
    }

    /// Publishes a file although it was attested [privately](Self::private).
    pub fn public(self) -> Self {
        Self { is_public: true, ..self }
    }

    /// Vouches for a file although you or your federation have withdrawn it, or may have. Otherwise such a file is refused
    /// with [`Failure::Withdrawn`]. It suits one file at a time, or a manifest.
    pub fn vouch_again(self) -> Self {
        Self { vouches_again: true, ..self }
    }

    /// Marks the claim as part of an unattended run, which undoes nothing that you or a colleague have decided.
    ///
    /// A file is skipped if it is [withdrawn](Warning::Skipped) or [may be](Warning::Hidden), for which an
    /// [`Attester`](crate::Attester) returns [`Failure::Withdrawn`]. A manifest that would list such a file is skipped too.
    /// A caption [gives way](Warning::KeepsCaption) to the current one if it was replaced, or if that
    /// is a colleague's correction. Findings are not affected.
    ///
    /// A changed file is skipped too if it [still shows a withdrawn photo](Warning::SamePicture), and so is a receipt that lies
    /// beside its file.
    ///
    /// A [`Batch`](crate::Batch) of several files is always routine. But if it names them one by one, a new caption corrects
    /// anybody's, unless the claim has this mark.
    pub fn routine(self) -> Self {
        Self { is_routine: true, is_unattended: true, ..self }
    }

    /// Like [`routine`](Self::routine), for files that a person may have named to correct them.
    pub(crate) fn among_others(self) -> Self {
        Self { is_routine: true, ..self }
    }

    /// Keeps the statement in a manifest, and logs only the manifest's digest. This suits a whole folder, or a predicate
    /// over 64 KiB. Readers need the manifest as well as the receipt.
    pub fn in_manifest(self) -> Self {
        Self { form: self.form.max(Form::Manifest), ..self }
    }

    /// Like [`in_manifest`](Self::in_manifest), with a random salt. The log shows only the signer and the time.
    pub fn private(self) -> Self {
        Self { form: Form::PrivateManifest, ..self }
    }

    /// Makes the file a photo that readers can find from a copy. The statement gets its PDQ hash, which reveals its outlines,
    /// so it can't be in a manifest. JPEG, PNG and WebP are decoded; any other picture needs a rendition in one of these.
    ///
    /// A [finding](Self::finding) still vouches for nothing: searches list its picture as one that you dispute.
    pub fn photo(self, photo: Photo) -> Self {
        Self { photo: Some(photo), ..self }
    }

    /// Refuses a claim that is malformed or contains a secret key, and returns the warnings about any other.
    ///
    /// Attesting does this too. Call it yourself to reject a form before its upload is complete.
    pub fn check(&self) -> Result<Vec<Warning>, Failure> {
        secrets::refuse_in("the predicate's type", &self.predicate_type)?;
        if let Some(predicate) = &self.predicate {
            check_predicate(predicate, &self.label)?;
        }

        if let Some(photo) = &self.photo {
            self.check_photo(photo)?;
        }

        self.check_purpose().map_err(Failure::Usage)?;

        let mut warnings = Vec::new();
        if !has_scheme(&self.predicate_type) {
            warnings.push(Warning::TypeIsNotUri(self.predicate_type.clone()));
        }
        Ok(warnings)
    }

    fn check_purpose(&self) -> Result<(), String> {
        if self.nature() == StatementKind::Finding && !self.disputes {
            let label = &self.label;
            Err(format!(
                "{label} has a member \"finding\", which would dispute the file: give --finding to do that, or else rename \
                 the member, or put the object into another"
            ))
        } else if self.disputes && self.has_manifest() {
            Err("a finding can't be private or in a manifest, since readers look up the file's own digest"
                .into())
        } else if self.vouches_again && self.is_routine {
            Err("a routine run never vouches again for a withdrawn file: name the file alone".into())
        } else {
            Ok(())
        }
    }

    fn check_photo(&self, photo: &Photo) -> Result<(), Failure> {
        let conflict = if self.has_manifest() {
            "a photo's hash is public and reveals its outlines, so a photo can't be private or in a manifest"
        } else if photo.prefix.is_some() && self.naming == Naming::Omitted {
            "the address of a file has its name, so the names can't be left out"
        } else {
            return photo.check_form();
        };
        Err(Failure::Usage(conflict.into()))
    }

    pub(crate) fn nature(&self) -> StatementKind {
        StatementKind::of(&self.predicate_type, self.predicate.as_deref())
    }

    /// Returns true if the claim is plain, and has a caption.
    pub(crate) fn has_caption(&self) -> bool {
        self.words().is_some()
    }

    /// Returns the caption of a plain claim.
    pub(crate) fn words(&self) -> Option<String> {
        self.predicate.as_deref().and_then(caption_in).filter(|_| self.nature() == StatementKind::Plain)
    }

    /// Returns true if the claim publishes a file's digest, and can make the file trusted.
    pub(crate) fn vouches_in_public(&self) -> bool {
        !self.has_manifest() && self.nature() != StatementKind::Finding
    }

    /// Returns true if the claim takes over the hash and renditions of an earlier photo statement.
    pub(crate) fn keeps_photo(&self) -> bool {
        match &self.photo {
            Some(photo) => photo.is_bare() && self.nature() != StatementKind::Finding,
            None => self.predicate.is_some() && self.nature() == StatementKind::Plain,
        }
    }

    /// Returns the claim that is logged about a manifest.
    pub(crate) fn about_manifest() -> Self {
        Self::plain().of_type(manifest::PREDICATE_TYPE).without_names()
    }

    pub(crate) fn has_manifest(&self) -> bool {
        self.form != Form::InLog
    }

    pub(crate) fn is_private(&self) -> bool {
        self.form == Form::PrivateManifest
    }

    /// Returns a name in the form in which the claim has it.
    pub(crate) fn bind(&self, name: SignedName, digest: &Digest) -> Option<SignedName> {
        let has_address = self.photo.as_ref().is_some_and(|photo| photo.prefix.is_some());
        match self.naming {
            Naming::Hashed if !self.has_manifest() && !has_address => Some(name.hashed(digest)),
            Naming::Hashed | Naming::Plain => Some(name),
            Naming::Omitted => None,
        }
    }

    /// Returns the name under which a file is attested. A bare digest has none.
    pub(crate) fn name_of(&self, file: &Path, digest: &Digest) -> Option<SignedName> {
        if let Some((name, _)) = jurat_os::files::reference(file) {
            let bound = self.bind(SignedName::Plain(name.into()), digest)?;
            return Some(if bound.plain().is_some() { bound } else { SignedName::hash_of(file, digest) });
        }
        let is_digest = checksums::typed(file).as_ref() == Some(digest);
        let name = file.file_name().unwrap_or(file.as_os_str());
        if is_digest || name.is_empty() {
            return None;
        }
        self.bind(SignedName::Plain(name.to_string_lossy().into_owned()), digest)
    }

    /// Signs an in-toto statement that makes this claim about one file.
    pub(crate) fn sign(&self, signer: &Signer, file: &Path, digest: &Digest) -> Result<Attestation, Failure> {
        self.sign_subjects(signer, &[SignedFile::new(digest, self.name_of(file, digest))])
            .map_err(|failure| failure.about(&names::shown(file)))
    }

    /// Like [`sign`](Self::sign), but takes the signature from a receipt at the place if that has this very statement.
    pub(crate) fn sign_for(
        &self,
        place: &Place,
        signer: &Signer,
        file: &Path,
        digest: &Digest,
    ) -> Result<Attestation, Failure> {
        let subjects = naming::list([&SignedFile::new(digest, self.name_of(file, digest))]);
        let signed =
            signer.compose(&subjects, &self.predicate_type, self.predicate.as_deref()).and_then(|payload| {
                place
                    .intact_statement(&payload)
                    .map_or_else(|| signer.sign_payload(payload), |known| Ok(known.clone()))
            });
        signed.map_err(|failure| failure.about(&names::shown(file)))
    }

    pub(crate) fn sign_subjects(
        &self,
        signer: &Signer,
        subjects: &[SignedFile],
    ) -> Result<Attestation, Failure> {
        signer.sign_subjects(&naming::list(subjects), &self.predicate_type, self.predicate.as_deref())
    }
}

fn check_predicate(json: &str, label: &str) -> Result<(), Failure> {
    secrets::refuse_in(label, json)?;
    match serde_json::from_str::<IgnoredAny>(json) {
        Ok(_) if json.trim_start().starts_with('{') => Ok(()),
        Ok(_) => Err(Failure::Usage(format!(
            "{label} is not an object: put it in one, as in {{\"results\": ...}}"
        ))),
        Err(error) => Err(Failure::Usage(format!(
            "{label} is not an object in JSON: {error}; write {{\"caption\": \"...\"}}"
        ))),
    }
}

/// Removes line ends and indentation from valid JSON, whose strings have no line ends. So a file gives the same
/// statement on every system, and its numbers keep their digits.
pub(crate) fn on_one_line(json: &str) -> String {
    json.split(['\n', '\r']).map(str::trim_ascii).collect()
}

/// Returns true if a text begins like a URI (RFC 3986, section 3.1).
fn has_scheme(text: &str) -> bool {
    text.split_once(':').is_some_and(|(scheme, _)| {
        scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_refused_in_every_part_of_a_claim() {
        let key = format!("PRIVATE+KEY+ana+00000000+{}", "Ab0/".repeat(11));
        for claim in [
            Claim::caption(&format!("taken by\t{key}")),
            Claim::caption(&format!("taken by\tghp_{}", "Ab0".repeat(12))),
            Claim::finding(&key).private(),
            Claim::predicate(&json!({ "env": key }).to_string()),
            Claim::plain().of_type(&key),
        ] {
            assert!(matches!(claim.check(), Err(Failure::Usage(_))), "{claim:?}");
        }
    }

    #[test]
    fn a_finding_is_made_only_on_purpose_and_where_readers_find_it() {
        for claim in [
            Claim::finding("staged").in_manifest(),
            Claim::finding("staged").private(),
            Claim::predicate(r#"{"finding":"none"}"#).of_type("https://scanner.example/v1"),
            Claim::predicate(r#"{"findin\u0067":1}"#).private(),
        ] {
            assert!(matches!(claim.check(), Err(Failure::Usage(_))), "{claim:?}");
        }
    }

    #[test]
    fn only_a_type_that_is_not_a_uri_gets_a_warning() {
        for (claim, warnings) in [
            (Claim::finding("staged"), Vec::new()),
            (Claim::caption("finding").private(), Vec::new()),
            (Claim::predicate(r#"{"scan":{"finding":1}}"#), Vec::new()),
            (Claim::plain().of_type("https://example.org/v1"), Vec::new()),
            (Claim::plain().of_type("1:2"), vec![Warning::TypeIsNotUri("1:2".into())]),
        ] {
            assert_eq!(claim.check(), Ok(warnings), "{claim:?}");
        }
    }

    #[test]
    fn a_private_claim_stays_private() {
        assert!(Claim::plain().private().in_manifest().is_private());
    }
}

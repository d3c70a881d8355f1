//! The subjects of a statement, and the names that they bind (`docs/formats.md`, "File names").

use std::{collections::BTreeMap, path::Path};

use jurat_crypto::Digest;
use jurat_log::Attestation;
use jurat_os::files::reference;
use serde::Deserialize;
use serde_json::{json, value::RawValue};
use unicode_normalization::UnicodeNormalization as _;

use super::{comparable_name, is_renamed};

const NAME_HASH_LABEL: &[u8] = b"jurat/v1/file-name\n";

/// A subject of a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedFile {
    /// Its SHA-256 digest.
    pub digest: Option<Digest>,
    /// The name that it binds, if any.
    pub name: Option<SignedName>,
    /// The subject byte for byte, so that the same caption gives the same statement.
    pub json: String,
}

/// The form in which a subject binds its file's name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SignedName {
    /// The member `name`.
    Plain(String),
    /// The text of the annotation `nameHash`.
    Hashed(String),
}

impl SignedName {
    /// Hides the name of a file with this content.
    pub fn hash(name: &str, digest: &Digest) -> Self {
        Self::hash_whole(&comparable_name(name), digest)
    }

    /// Hides the name of a file, or the whole name in `NAME@sha256:HEX`.
    pub fn hash_of(file: &Path, digest: &Digest) -> Self {
        match reference(file) {
            Some((name, _)) => Self::hash_whole(&name.nfc().collect::<String>(), digest),
            None => Self::hash(&file.file_name().unwrap_or(file.as_os_str()).to_string_lossy(), digest),
        }
    }

    fn hash_whole(name: &str, digest: &Digest) -> Self {
        Self::Hashed(Digest::of_parts(&[NAME_HASH_LABEL, digest.as_bytes(), name.as_bytes()]).to_string())
    }

    /// Returns the name, unless it is hidden.
    pub fn plain(&self) -> Option<&str> {
        if let Self::Plain(name) = self { Some(name) } else { None }
    }

    /// Returns the hash, which is the same for both forms of a name.
    #[must_use]
    pub fn hashed(&self, digest: &Digest) -> Self {
        self.plain().map_or_else(|| self.clone(), |name| Self::hash(name, digest))
    }
}

impl SignedFile {
    /// Writes a subject that has nothing else.
    pub fn new(digest: &Digest, name: Option<SignedName>) -> Self {
        let digests = format!(r#""digest":{{"sha256":"{digest}"}}"#);
        let json = match &name {
            Some(SignedName::Plain(name)) => format!(r#"{{"name":{},{digests}}}"#, json!(name)),
            Some(SignedName::Hashed(hash)) => {
                format!(r#"{{{digests},"annotations":{{"nameHash":{}}}}}"#, json!(hash))
            }
            None => format!("{{{digests}}}"),
        };
        Self { digest: Some(*digest), name, json }
    }

    /// Returns the subjects of a statement.
    pub fn all_in(attestation: &Attestation) -> Vec<Self> {
        #[derive(Default, Deserialize)]
        struct Fields<'a> {
            #[serde(borrow)]
            subject: Vec<&'a RawValue>,
        }
        let Fields { subject } = serde_json::from_slice(attestation.payload()).unwrap_or_default();
        subject.iter().map(|raw| Self::parse(raw)).collect()
    }

    /// Returns a statement's subjects with this content.
    pub(crate) fn copies_in(attestation: &Attestation, digest: &Digest) -> Vec<Self> {
        let mut copies = Self::all_in(attestation);
        copies.retain(|copy| copy.digest == Some(*digest));
        copies
    }

    fn parse(subject: &RawValue) -> Self {
        // Other members may have numbers that no parser can hold, so they stay text.
        fn members(object: &RawValue) -> BTreeMap<String, &RawValue> {
            serde_json::from_str(object.get()).unwrap_or_default()
        }
        let text = |value: &RawValue| serde_json::from_str::<String>(value.get()).ok();
        let fields = members(subject);
        let inner = |object: &str, name: &str| text(members(fields.get(object)?).get(name)?);
        let plain = fields.get("name").and_then(|name| text(name)).map(SignedName::Plain);
        Self {
            digest: inner("digest", "sha256").and_then(|hex| hex.parse().ok()),
            name: plain.or_else(|| inner("annotations", "nameHash").map(SignedName::Hashed)),
            json: subject.get().into(),
        }
    }

    /// Returns the name, unless it is hidden or missing.
    pub fn plain_name(&self) -> Option<&str> {
        self.name.as_ref()?.plain()
    }

    /// Returns true if the subject binds this file's name. See [`is_renamed`] for the parts that count.
    pub fn has_name_of(&self, file: &Path) -> bool {
        match self.name.as_ref().filter(|_| file.file_name().is_some()) {
            Some(SignedName::Plain(name)) => !is_renamed(name, file),
            Some(hash) => self.digest.is_some_and(|digest| *hash == SignedName::hash_of(file, &digest)),
            None => false,
        }
    }
}

/// The relation of a file's name to a statement about its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NameCheck {
    /// The statement binds no name, or the file has none.
    Unbound,
    /// A subject binds the name.
    Same,
    /// The statement binds only other names.
    Renamed,
}

impl NameCheck {
    /// Checks the name of a file with this digest.
    pub fn of(attestation: &Attestation, digest: &Digest, file: &Path) -> Self {
        let copies = SignedFile::copies_in(attestation, digest);
        if copies.iter().any(|copy| copy.has_name_of(file)) {
            Self::Same
        } else if file.file_name().is_some() && copies.first().is_some_and(|first| first.name.is_some()) {
            Self::Renamed
        } else {
            Self::Unbound
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(json: &str) -> SignedFile {
        SignedFile::parse(serde_json::from_str(json).unwrap())
    }

    #[test]
    fn the_hashes_are_those_of_the_specification() {
        let report = "5af704d3cde06cd7184b66dead86d92359bb93a379650511c41f217785c243fd";
        let cafe = "d1bea2ea5c90c085991a6f9116e4552a21cb8834dd7502e78a97d975460c2904";
        let names = ["report.txt", "2026/report.txt", "caf\u{e9}.txt", "cafe\u{301}.txt"];
        assert_eq!(
            names.map(|name| SignedName::hash(name, &Digest::of(b"the content"))),
            [report, report, cafe, cafe].map(|hex| SignedName::Hashed(hex.into()))
        );
    }

    #[test]
    fn the_name_before_a_digest_counts_whole_in_both_forms() {
        let digest = Digest::of(b"the content");
        let image = |name: &str| std::path::PathBuf::from(format!("{name}@sha256:{digest}"));
        let own = "registry.example/acme/app:1.4";
        for name in [SignedName::Plain(own.into()), SignedName::hash_of(&image(own), &digest)] {
            let subject = SignedFile::new(&digest, Some(name));
            let names = [own, "registry.example/other/app:1.4", "app:1.4"];
            assert_eq!(names.map(|name| subject.has_name_of(&image(name))), [true, false, false]);
        }
    }

    #[test]
    fn both_forms_bind_one_name_and_are_read_as_written() {
        let digest = Digest::of(b"");
        for name in [SignedName::Plain("a \"b\"".into()), SignedName::hash("a \"b\"", &digest)] {
            let subject = SignedFile::new(&digest, Some(name));
            assert_eq!(parse(&subject.json), subject);
            assert!(subject.has_name_of("dir/a \"b\"".as_ref()) && !subject.has_name_of("a".as_ref()));
        }
    }

    #[test]
    fn a_name_outranks_a_hash_and_only_a_string_is_one() {
        let name = |json: &str| parse(json).name;
        let hashed = Some(SignedName::Hashed("x".into()));
        assert_eq!(name(r#"{"annotations":{"size":1e999,"nameHash":"x"}}"#), hashed);
        assert_eq!(
            name(r#"{"name":"a","annotations":{"nameHash":"x"}}"#),
            Some(SignedName::Plain("a".into()))
        );
        assert_eq!(name(r#"{"annotations":{"nameHash":1}}"#), None);
        assert_eq!(name(r#"{"annotations":["nameHash"]}"#), None);
    }
}

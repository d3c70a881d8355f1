//! Manifests: in-toto statements that stay outside the log, which has only their digest (`docs/formats.md`).

mod differences;
mod endorsement;
pub mod exclusions;
mod loaded;
pub mod paths;
mod report;
pub(crate) mod states;
#[cfg(test)]
mod tests;

use std::{collections::HashSet, fmt, marker::PhantomData};

use jurat_crypto::Digest;
use jurat_log::check_nesting;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::value::{RawValue, to_raw_value};

use self::exclusions::{Exclusions, MAX_PATTERNS};
pub use self::{
    differences::Differences,
    endorsement::Endorsed,
    loaded::LoadedManifest,
    report::{Earlier, ManifestReport},
};

/// The predicate type by which an attestor endorses the content of a manifest.
pub const PREDICATE_TYPE: &str = "urn:jurat:manifest:v1";
/// Maximum size of a manifest, in bytes.
pub const MAX_BYTES: usize = 256 << 20;
/// Maximum number of files and links in a manifest.
pub const MAX_SUBJECTS: usize = 500_000;
/// Maximum depth of arrays and objects in a manifest, which itself counts as 1.
pub(crate) const MAX_NESTING: usize = 256;
/// The limit of every search and proof by digest.
pub const NOT_DISCOVERED: &str = "this covers only files attested by their own digest, not files inside manifests (folders, private attestations)";

const STATEMENT_TYPE: &str = "https://in-toto.io/Statement/v1";

/// A statement about a file or a folder.
#[derive(Debug, Default)]
pub struct Manifest<'a> {
    /// The files and links.
    pub subjects: Vec<Item>,
    /// The paths that don't count. Only the manifest of a whole folder has them.
    pub exclusions: Option<Exclusions>,
    /// Random text that keeps others from guessing a private manifest.
    pub salt: Option<String>,
    /// A label of the folder's place, if the manifest is stored elsewhere. It tells folders of one name apart.
    pub source: Option<String>,
    /// A number that makes the manifest a new one, if its folder has returned to an earlier state.
    pub revision: Option<u64>,
    /// URI of the kind of claim.
    pub predicate_type: String,
    /// The claim itself.
    pub predicate: Option<&'a RawValue>,
}

/// A subject of a manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// The path in the folder, or the name of a single file if that is signed.
    pub name: Option<String>,
    /// The digest.
    pub content: Content,
}

/// The digest of a file's bytes, or of the text of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Content {
    /// The digest of a file's bytes.
    File(Digest),
    /// The digest of a link's text.
    Link(Digest),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StatementJson<'a, S> {
    #[serde(rename = "_type")]
    kind: String,
    subject: S,
    predicate_type: String,
    #[serde(borrow, skip_serializing_if = "Option::is_none")]
    predicate: Option<&'a RawValue>,
}

#[derive(Serialize, Deserialize)]
struct SubjectJson<D, A> {
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    digest: D,
    #[serde(skip_serializing_if = "Option::is_none")]
    annotations: Option<A>,
}

#[derive(Serialize, Deserialize)]
struct DigestJson {
    #[serde(skip_serializing_if = "Option::is_none")]
    sha256: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    symlink: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
struct AnnotationsJson {
    #[serde(skip_serializing_if = "Option::is_none")]
    exclude: Option<AtMost<String, MAX_PATTERNS>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    salt: Option<String>,
    // Other programs may use the next two names for values of any type, which are ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    revision: Option<Box<RawValue>>,
}

impl<'a> Manifest<'a> {
    /// Parses a manifest. The error is the reason for refusing it.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, String> {
        let text = str::from_utf8(bytes).map_err(|_| "it is not UTF-8")?;
        check_depth(text)?;
        let statement: StatementJson<'_, AtMost<&RawValue, MAX_SUBJECTS>> = object(text, "the statement")?;
        let StatementJson { kind, subject, predicate_type, predicate } = statement;
        if kind != STATEMENT_TYPE {
            return Err(format!("its _type is not {STATEMENT_TYPE}"));
        }

        let mut annotations = AnnotationsJson::default();
        let mut subjects = Vec::new();
        for text in subject.0 {
            let subject: SubjectJson<&RawValue, &RawValue> = object(text.get(), "a subject")?;
            if let Some(text) = subject.annotations.filter(|_| subjects.is_empty()) {
                annotations = object(text.get(), "annotations")?;
            }
            subjects.push(Item { name: subject.name, content: Content::parse(subject.digest)? });
        }

        let exclusions = annotations.exclude.map(|patterns| Exclusions::new(patterns.0)).transpose()?;
        let manifest = Self {
            subjects,
            exclusions,
            salt: annotations.salt,
            source: annotations.source.and_then(|text| serde_json::from_str(text.get()).ok()),
            revision: annotations.revision.and_then(|text| text.get().parse().ok()),
            predicate_type,
            predicate,
        };
        manifest.check()?;
        Ok(manifest)
    }

    /// Writes the manifest as one line, which no conversion of line ends can alter.
    pub fn to_bytes(&self) -> Result<Vec<u8>, String> {
        self.check()?;
        let exclude = self.exclusions.as_ref().map(|exclusions| AtMost(exclusions.texts()));
        let mut annotations = Some(AnnotationsJson {
            exclude,
            salt: self.salt.clone(),
            source: self.source.as_ref().and_then(|source| to_raw_value(source).ok()),
            revision: self.revision.and_then(|revision| to_raw_value(&revision).ok()),
        });
        let subjects = self.subjects.iter().map(|item| SubjectJson {
            name: item.name.clone(),
            digest: item.content.to_json(),
            annotations: annotations.take(),
        });
        let statement = StatementJson {
            kind: STATEMENT_TYPE.into(),
            subject: subjects.collect::<Vec<_>>(),
            predicate_type: self.predicate_type.clone(),
            predicate: self.predicate,
        };

        let text = serde_json::to_string(&statement).map_err(|error| error.to_string())?;
        check_depth(&text)?;
        if text.len() > MAX_BYTES {
            return Err(format!("the manifest would have more than {MAX_BYTES} bytes"));
        }
        Ok(text.into_bytes())
    }

    fn check(&self) -> Result<(), String> {
        if self.subjects.is_empty() {
            return Err("it has no files".into());
        }
        if self.predicate_type.is_empty() || self.predicate_type.contains(char::is_control) {
            return Err("the predicate type is empty or has a control character".into());
        }
        if self.predicate.is_some_and(|predicate| !predicate.get().starts_with('{')) {
            return Err("the predicate is not a JSON object".into());
        }
        if self.exclusions.is_some() {
            paths::check_all(self.subjects.iter().map(Item::name))?;
        }
        Ok(())
    }

    /// Returns true if two manifests of one name describe states of one folder. Only those that are stored away from
    /// their folders may not: they come from other places, or have nothing in common, like two cards in one reader.
    pub(crate) fn is_of_same_folder(&self, other: &Manifest<'_>) -> bool {
        let (Some(ours), Some(theirs)) = (&self.source, &other.source) else { return true };
        ours == theirs && {
            let (names, contents): (HashSet<_>, HashSet<_>) =
                self.subjects.iter().map(|item| (item.name(), item.content)).unzip();
            other.subjects.iter().any(|item| names.contains(item.name()) || contents.contains(&item.content))
        }
    }
}

impl Item {
    pub(crate) fn is_file(&self, digest: &Digest) -> bool {
        self.content == Content::File(*digest)
    }

    /// The name, which is empty if there is none.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }
}

impl Content {
    fn parse(text: &RawValue) -> Result<Self, String> {
        let content = match object(text.get(), "a digest")? {
            DigestJson { sha256: Some(hex), symlink: None } => hex.parse().map(Self::File),
            DigestJson { sha256: None, symlink: Some(hex) } => hex.parse().map(Self::Link),
            _ => return Err("a subject needs either a sha256 or a symlink digest".into()),
        };
        content.map_err(|_| "a digest is not 64 lower-case hex digits".into())
    }

    fn to_json(self) -> DigestJson {
        match self {
            Self::File(digest) => DigestJson { sha256: Some(digest.to_string()), symlink: None },
            Self::Link(digest) => DigestJson { sha256: None, symlink: Some(digest.to_string()) },
        }
    }
}

/// Returns a manifest without the byte-order mark and the line end that an editor may have added.
pub fn trimmed(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes).trim_ascii_end()
}

/// Refuses a manifest that is too deep for the parsers of other languages.
fn check_depth(text: &str) -> Result<(), String> {
    check_nesting("the manifest", text, MAX_NESTING).map_err(|error| error.to_string())
}

/// Parses a JSON object. By itself, serde would also take an array of the fields' values.
fn object<'a, T: Deserialize<'a>>(text: &'a str, what: &str) -> Result<T, String> {
    if !text.trim_ascii_start().starts_with('{') {
        return Err(format!("{what} is not a JSON object"));
    }
    serde_json::from_str(text).map_err(|error| format!("in {what}: {error}"))
}

/// An array whose parsing stops after `MAX` elements.
#[derive(Serialize)]
struct AtMost<T, const MAX: usize>(Vec<T>);

impl<'de, T: Deserialize<'de>, const MAX: usize> Deserialize<'de> for AtMost<T, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Elements(MAX, PhantomData)).map(Self)
    }
}

struct Elements<T>(usize, PhantomData<T>);

impl<'de, T: Deserialize<'de>> de::Visitor<'de> for Elements<T> {
    type Value = Vec<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array")
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut array: A) -> Result<Vec<T>, A::Error> {
        let mut elements = Vec::new();
        while let Some(element) = array.next_element()? {
            if elements.len() == self.0 {
                return Err(de::Error::custom(format!("a list has more than {} entries", self.0)));
            }
            elements.push(element);
        }
        Ok(elements)
    }
}

//! Photo statements, and the lists from which readers find them (`docs/formats.md`).

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::Digest;
use jurat_log::key_and_payload;
use jurat_trust::{FederationId, KeyBytes};
use serde::{Deserialize, Serialize, de::IgnoredAny};
use serde_json::Value;

/// Maximum number of renditions in a photo statement. Each costs a reader one more proof.
pub const MAX_RENDITIONS: usize = 16;
/// Maximum number of keys in one request for rows.
pub const MAX_PHOTO_KEYS: usize = 64;
/// Number of rows in a node's answer, unless it is the last one.
pub const PHOTO_PAGE_ROWS: usize = 16_384;

/// The meaning of a statement that has a picture's hash. Each kind has its own lists, so neither crowds out the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PhotoKind {
    /// The signer vouches for the picture.
    Photo,
    /// The signer disputes it.
    Finding,
}

/// The name of the list that has one key's rows of one kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PhotoList {
    /// The kind of its statements.
    pub kind: PhotoKind,
    /// Their signer.
    pub key: KeyBytes,
}

impl PhotoKind {
    /// Both kinds.
    pub const ALL: [Self; 2] = [Self::Photo, Self::Finding];

    /// Returns a key's list of this kind.
    pub const fn of(self, key: KeyBytes) -> PhotoList {
        PhotoList { kind: self, key }
    }

    /// Returns the path at which a node serves rows of this kind.
    pub const fn route(self) -> &'static str {
        match self {
            Self::Photo => "api/v1/photos",
            Self::Finding => "api/v1/photos/findings",
        }
    }

    /// Returns the path of a page of the rows of some keys.
    pub fn page_path<'a>(self, keys: impl IntoIterator<Item = &'a KeyBytes>, after: Option<u64>) -> String {
        let keys = keys.into_iter().map(|key| format!("key={key}"));
        let fields: Vec<_> = keys.chain(after.map(|after| format!("after={after}"))).collect();
        format!("{}?{}", self.route(), fields.join("&"))
    }
}

impl PhotoList {
    /// Returns the path at which a published log numbers the runs that have rows.
    pub fn runs_path(&self) -> String {
        format!("{}/runs", self.folder())
    }

    /// Returns the path at which a published log has the rows of one run.
    pub fn rows_path(&self, run: u64) -> String {
        format!("{}/{run}", self.folder())
    }

    fn folder(&self) -> String {
        match self.kind {
            PhotoKind::Photo => format!("photos/{}", self.key),
            PhotoKind::Finding => format!("photos/{}/findings", self.key),
        }
    }
}

/// A statement about one photo in all its sizes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PhotoStatement {
    /// The PDQ hash.
    pub pdq: [u8; 32],
    /// Width and height in pixels, neither of them 0.
    pub size: (u32, u32),
    /// The file that was attested as the photo.
    pub original: PhotoFile,
    /// Its other sizes and formats.
    pub renditions: Vec<PhotoFile>,
}

/// One file of a photo.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PhotoFile {
    /// The digest of its content.
    pub digest: Digest,
    /// The name under which it was signed.
    pub name: Option<String>,
    /// Its address. The signer chose it, so it may lead anywhere.
    pub url: Option<String>,
    /// Width and height in pixels, neither of them 0.
    pub size: Option<(u32, u32)>,
}

impl PhotoStatement {
    /// Reads the payload of an attestation. Returns `None` for any other kind of statement, such as a finding.
    pub fn parse(payload: &[u8]) -> Option<Self> {
        let (kind, photo) = Self::parse_any(payload)?;
        (kind == PhotoKind::Photo).then_some(photo)
    }

    /// Like [`parse`](Self::parse), but also reads the picture in a finding.
    pub fn parse_any(payload: &[u8]) -> Option<(PhotoKind, Self)> {
        #[derive(Deserialize)]
        #[expect(clippy::zero_sized_map_values, reason = "JSON has it as an object")]
        struct Fields {
            subject: Vec<Value>,
            #[serde(default)]
            predicate: BTreeMap<String, IgnoredAny>,
        }

        let Fields { subject, predicate } = serde_json::from_slice(payload).ok()?;
        let (first, others) = subject.split_first()?;
        if others.len() > MAX_RENDITIONS {
            return None;
        }
        // A PDQ hash is spelt like a digest.
        let pdq: Digest = first["annotations"]["pdq"].as_str()?.parse().ok()?;
        let original = PhotoFile::of(first)?;
        let renditions = others.iter().map(PhotoFile::of).collect::<Option<_>>()?;
        let kind = if predicate.contains_key("finding") { PhotoKind::Finding } else { PhotoKind::Photo };
        Some((kind, Self { pdq: *pdq.as_bytes(), size: original.size?, original, renditions }))
    }

    /// Reads an entry of the log, and names its list. A text search rules out most entries without parsing them.
    pub fn of_entry(entry: &[u8]) -> Option<(PhotoList, Self)> {
        let (key, payload) = key_and_payload(entry)?;
        if !str::from_utf8(payload).ok()?.contains("\"pdq\"") {
            return None;
        }
        let (kind, photo) = Self::parse_any(payload)?;
        Some((kind.of(KeyBytes(*key)), photo))
    }

    /// Returns the original, and then its renditions.
    pub fn files(&self) -> impl Iterator<Item = &PhotoFile> {
        std::iter::once(&self.original).chain(&self.renditions)
    }

    /// Returns the digests of all files.
    pub fn digests(&self) -> Vec<Digest> {
        self.files().map(|file| file.digest).collect()
    }
}

impl PhotoFile {
    fn of(subject: &Value) -> Option<Self> {
        let side = |name: &str| {
            // JavaScript can't tell 640.0 from 640, and all verifiers must agree.
            let digits = subject["annotations"][name].as_f64()?.to_string();
            digits.parse::<u32>().ok().filter(|side| *side > 0)
        };
        let is_web = |url: &&str| url.starts_with("https://") || url.starts_with("http://");
        Some(Self {
            digest: subject["digest"]["sha256"].as_str()?.parse().ok()?,
            name: subject["name"].as_str().map(Into::into),
            url: subject["downloadLocation"].as_str().filter(is_web).map(Into::into),
            size: side("width").zip(side("height")),
        })
    }
}

/// The enrolled attestors that have photos. It is unsigned, and only tells a reader whose lists to fetch.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PhotoSigners {
    /// Number of entries that the lists cover.
    pub log_size: u64,
    /// True if the lists are the files of a published copy, and false if a node serves them in pages.
    pub published: bool,
    /// The attestors, retired ones included.
    pub signers: Vec<PhotoSigner>,
    /// The attestors whose findings have a picture's hash. It is missing if the source keeps no lists of findings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding_signers: Option<Vec<PhotoSigner>>,
}

/// An enrolled attestor that has a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PhotoSigner {
    /// The key, as 64 hex digits.
    pub key: String,
    /// The federation that enrolled it.
    pub federation: FederationId,
    /// True if that federation has a seat, or the council admitted it.
    pub admitted: bool,
    /// The keys that replaced it, one after the other, hex.
    pub successors: Vec<String>,
}

impl PhotoSigner {
    /// Returns the key, unless it is malformed.
    pub fn key_bytes(&self) -> Option<KeyBytes> {
        // A key is spelt like a digest.
        Some(KeyBytes(*self.key.parse::<Digest>().ok()?.as_bytes()))
    }
}

impl PhotoSigners {
    /// The path of this list, at a node and in a published log.
    pub const PATH: &str = "photos/signers";

    /// Returns the attestors that have lists of one kind, if the source keeps such lists.
    pub fn of(&self, kind: PhotoKind) -> Option<&[PhotoSigner]> {
        match kind {
            PhotoKind::Photo => Some(&self.signers),
            PhotoKind::Finding => self.finding_signers.as_deref(),
        }
    }

    /// Returns a key, and those of its federation that have photos.
    pub fn with_colleagues(&self, key: KeyBytes, federation: Option<&FederationId>) -> BTreeSet<KeyBytes> {
        let colleagues = self.signers.iter().filter(|signer| Some(&signer.federation) == federation);
        colleagues.filter_map(PhotoSigner::key_bytes).chain([key]).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(annotations: &Value, renditions: usize, predicate: &Value) -> Option<PhotoStatement> {
        let digest = json!({ "sha256": Digest::of(b"photo").to_string() });
        let mut subjects = vec![json!({ "digest": digest, "downloadLocation": "file:///a" }); renditions + 1];
        subjects[0]["annotations"] = annotations.clone();
        PhotoStatement::parse(json!({ "subject": subjects, "predicate": predicate }).to_string().as_bytes())
    }

    #[test]
    fn only_well_formed_annotations_make_a_photo() {
        let good = json!({ "pdq": "ab".repeat(32), "width": 640.0, "height": 480 });
        let photo = read(&good, MAX_RENDITIONS, &json!({ "caption": "x" })).unwrap();
        assert_eq!((photo.pdq, photo.size, photo.original.url), ([0xab; 32], (640, 480), None));

        assert_eq!(read(&good, MAX_RENDITIONS + 1, &json!({})), None);
        assert_eq!(read(&good, 0, &json!({ "finding": "staged" })), None);
        assert_eq!(read(&json!("pdq"), 0, &json!({})), None);
        for (name, wrong) in [
            ("pdq", json!("AB".repeat(32))),
            ("pdq", json!("ab")),
            ("width", json!(0)),
            ("width", json!(1.5)),
            ("height", json!(1_u64 << 32)),
            ("height", json!("480")),
        ] {
            let mut annotations = good.clone();
            annotations[name] = wrong;
            assert_eq!(read(&annotations, 0, &json!({})), None, "{annotations}");
        }
    }
}

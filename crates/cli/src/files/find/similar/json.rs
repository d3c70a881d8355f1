//! The output of `jurat find --similar --json`.

use std::time::UNIX_EPOCH;

use jurat_client::time::rfc3339_seconds;
use jurat_verify::{DatedBy, Outcome, Resemblance, Searched, Similar, rules::AccountJson};
use serde::Serialize;
use serde_json::Value;

use super::pixels::PixelComparison;
use crate::shared::output::Output;

/// A signed photo that a copy resembles. It never verifies the copy.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct PhotoLine {
    #[serde(flatten)]
    photo: SimilarPicture,
    #[serde(flatten)]
    bad_news: BadNews,
}

/// The results that get no lines of their own, since programs take each line for a signed photo.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct BadNews {
    /// The disputed pictures that the copy resembles, the best match first.
    findings: Vec<DisputedPicture>,
    /// Withdrawn or disputed photos that may be other pictures, the nearest first.
    possible_photos: Vec<SimilarPicture>,
    /// Findings that may be about other pictures, the nearest first.
    possible_findings: Vec<DisputedPicture>,
}

/// A picture that a signer disputes.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct DisputedPicture {
    /// The signer's words against the picture.
    finding: Option<String>,
    /// The picture that is closer to the copy: the disputed one or the signed photo.
    /// Null unless comparing both files decides it.
    closer: Option<Closer>,
    #[serde(flatten)]
    picture: SimilarPicture,
}

#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
enum Closer {
    Finding,
    Photo,
}

/// A picture that a copy resembles.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct SimilarPicture {
    /// The name of the log.
    origin: String,
    /// The place of the photo's first statement in the log.
    index: u64,
    /// The signer's vkey. Anyone can give a key any name.
    attestor: String,
    /// The fingerprint of that key.
    fingerprint: String,
    /// The federation that enrolled it.
    federation: Option<String>,
    /// The reason why this signer was searched.
    searched: Searched,
    /// The name under which the original was signed.
    name: Option<String>,
    /// The digest of the original, as 64 hex digits.
    sha256: String,
    /// The latest caption by the signer or a colleague. `account` has its own date and signer.
    caption: Option<String>,
    /// Time by which the photo was first logged, in RFC 3339. A published copy proves only the time of its latest checkpoint.
    no_later_than: Option<String>,
    /// Those who vouch for that time.
    dated_by: DatedBy,
    /// The outcome of their statements of this photo. It says nothing about the copy.
    outcome: Outcome,
    /// The finding, the withdrawal or the doubt behind that outcome, for people.
    outcome_reason: Option<String>,
    /// The addresses of the photo's files.
    urls: Vec<String>,
    /// Number of bits in which the hashes differ, of 256.
    distance: u32,
    /// The result of comparing the pixels; null if only the hashes were compared.
    comparison: Option<PixelComparison>,
    /// The reason why the pixels were not compared.
    not_compared: Option<String>,
    /// The [account](verifying.md#corrections) of the original, with all searched signers as trusted.
    account: Option<AccountJson>,
    /// Its place among all photos and findings. The best match has 1.
    rank: usize,
}

/// Prints a line for each photo, the earliest first, or one with only the bad news if there is no photo.
pub(super) fn print(similar: &Similar, limit: usize, output: Output) {
    let mut photos: Vec<_> = similar.photos.iter().collect();
    photos.sort_by_key(|photo| photo.seniority);
    if photos.is_empty() {
        output.result(&BadNews::new(similar, None), String::new);
    }
    for photo in photos.into_iter().take(limit) {
        let line =
            PhotoLine { photo: SimilarPicture::new(photo), bad_news: BadNews::new(similar, Some(photo)) };
        output.result(&line, String::new);
    }
}

impl BadNews {
    fn new(similar: &Similar, photo: Option<&Resemblance>) -> Self {
        let disputed = |found: &Resemblance| DisputedPicture {
            finding: found.signed.statement.finding(),
            closer: match photo {
                Some(photo) if found.is_closer_than(photo) => Some(Closer::Finding),
                Some(photo) if photo.is_closer_than(found) => Some(Closer::Photo),
                _ => None,
            },
            picture: SimilarPicture::new(found),
        };
        let (findings, photos): (Vec<_>, Vec<_>) =
            similar.possible.iter().partition(|found| found.signed.is_finding());
        Self {
            findings: similar.findings.iter().map(disputed).collect(),
            possible_photos: photos.into_iter().map(SimilarPicture::new).collect(),
            possible_findings: findings.into_iter().map(disputed).collect(),
        }
    }
}

impl SimilarPicture {
    fn new(Resemblance { signed, distance, compared, rank, .. }: &Resemblance) -> Self {
        let statement = &signed.statement;
        let predicate = signed.latest.predicate().and_then(|json| serde_json::from_str::<Value>(json).ok());
        let time = statement.no_later_than().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        Self {
            origin: signed.origin.clone(),
            index: statement.index(),
            attestor: statement.attestor().to_string(),
            fingerprint: statement.fingerprint(),
            federation: signed.federation.as_ref().map(ToString::to_string),
            searched: signed.searched,
            name: signed.name().map(Into::into),
            sha256: signed.digest().to_string(),
            caption: predicate.and_then(|predicate| predicate["caption"].as_str().map(Into::into)),
            no_later_than: time.map(|time| rfc3339_seconds(time.as_secs())),
            dated_by: statement.dated_by().clone(),
            outcome: signed.outcome,
            outcome_reason: signed.detail.clone(),
            urls: signed.urls().map(Into::into).collect(),
            distance: *distance,
            comparison: compared.as_ref().ok().map(PixelComparison::new),
            not_compared: compared.as_ref().err().cloned(),
            account: signed.account.as_ref().map(Into::into),
            rank: *rank,
        }
    }
}

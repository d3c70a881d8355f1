//! The output of `jurat find --similar`. It never says that a copy is unchanged, or that it was retouched.

use std::{path::Path, time::UNIX_EPOCH};

use jurat_client::time::rfc3339_seconds;
use jurat_photo::{Area, Comparison};
use jurat_verify::{
    Outcome, Statement,
    internal::{AccountShown, Searched, SignedPhoto},
};
use serde::Serialize;
use serde_json::Value;

use super::originals::Compared;
use crate::{files::verify::lines::line, names, statement::shortened};

/// Maximum number of differences that people are shown.
const MAX_SHOWN: usize = 5;
/// Maximum number of lines about earlier and withdrawn words.
const MAX_HISTORY: usize = 10;

/// A signed photo that a copy resembles, as `--json` prints it. It never verifies the copy.
#[derive(Serialize)]
pub(super) struct Resemblance {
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
    /// Time by which the photo was first logged, in RFC 3339. A published log proves only the time of its latest checkpoint.
    no_later_than: Option<String>,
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
    account: Option<AccountShown>,
    #[serde(skip)]
    latest: Statement,
    #[serde(skip)]
    history: Vec<(&'static str, String)>,
}

/// The differences between a copy and a signed photo. Small edits escape it.
#[derive(Serialize)]
struct PixelComparison {
    /// The address or path of the signed file, whose digest was checked.
    file: String,
    /// True if the copy is mirrored.
    mirrored: bool,
    /// Number of quarter turns, clockwise, by which the copy is turned.
    quarter_turns: u8,
    /// True if brightness or colours differ overall.
    recoloured: bool,
    /// The part of the signed file that the copy shows. The rest was cut off.
    in_signed: PicturePart,
    /// The same part in the copy. The rest of the copy was not compared.
    in_copy: PicturePart,
    /// The places in the copy at which the two differ, the largest first.
    marks: Vec<PicturePart>,
}

/// A rectangle, in percent of a picture's width and height.
#[derive(Serialize)]
struct PicturePart {
    /// Its left edge.
    left: u8,
    /// Its upper edge.
    top: u8,
    /// Its right edge.
    right: u8,
    /// Its lower edge.
    bottom: u8,
}

impl Resemblance {
    pub(super) fn new(signed: &SignedPhoto, distance: u32, compared: &Compared) -> Self {
        let SignedPhoto { photo, statement, latest, .. } = signed;
        let predicate = latest.predicate().and_then(|json| serde_json::from_str::<Value>(json).ok());
        let time = statement.no_later_than().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let (comparison, not_compared) = match compared {
            Compared::Resembles(file, comparison) => (Some(PixelComparison::new(file, comparison)), None),
            Compared::Unavailable { reason, .. } => (None, Some(reason.clone())),
            Compared::Differs => (None, None),
        };
        Self {
            origin: signed.origin.clone(),
            index: statement.index(),
            attestor: statement.attestor().to_string(),
            fingerprint: statement.fingerprint(),
            federation: signed.federation.clone(),
            searched: signed.searched,
            name: photo.original.name.clone(),
            sha256: photo.original.digest.to_string(),
            caption: predicate.and_then(|predicate| predicate["caption"].as_str().map(Into::into)),
            no_later_than: time.map(|time| rfc3339_seconds(time.as_secs())),
            outcome: signed.outcome,
            outcome_reason: signed.detail.clone(),
            urls: signed.files.iter().filter_map(|file| file.url.clone()).collect(),
            distance,
            comparison,
            not_compared,
            account: signed.account.as_ref().map(Into::into),
            latest: latest.clone(),
            history: signed.author.iter().flat_map(|author| author.history(Some(latest))).collect(),
        }
    }

    pub(super) fn describe(&self, copy: &Path) -> String {
        let (news, status) = match self.outcome {
            Outcome::Trusted => ("", "its statement stands"),
            Outcome::UnknownSigner => ("", "its statement stands, but you don't trust the key"),
            Outcome::Disputed => (", which is DISPUTED", "a finding speaks against it"),
            Outcome::Withdrawn => (", which was WITHDRAWN", "it was taken back"),
            Outcome::Stolen => (", with a STOLEN KEY", "a thief may have signed it"),
            _ => (", whose state is UNCHECKED", "it may have been withdrawn or disputed"),
        };
        let signer = shortened(self.latest.attestor().name().as_str());
        let mut text = format!("{} resembles a photo signed by {signer}{news}\n", names::shown(copy));

        let standing = match (self.searched, &self.federation) {
            (Searched::Predecessor, _) => ", since replaced by a key that you trust".into(),
            (_, Some(federation)) => format!(", of {federation}"),
            (_, None) => String::new(),
        };
        text += &line("key", &format!("{}{standing}", self.latest.fingerprint()));
        text.extend(self.latest.words().map(|words| line("says", &words)));
        text += &line("logged", &format!("{} of {}", self.latest.when(), self.origin));
        text.extend(self.history.iter().take(MAX_HISTORY).map(|(label, value)| line(label, value)));
        if self.history.len() > MAX_HISTORY {
            text += &line("and", "more (all with --json)");
        }
        let name = self.name.as_ref().map(|name| shortened(name) + ", ").unwrap_or_default();
        text += &line("original", &format!("{name}sha256:{}", self.sha256));
        text += &line(
            "status",
            self.outcome_reason.as_deref().filter(|_| self.outcome == Outcome::Withdrawn).unwrap_or(status),
        );
        if let Some(reason) = self.outcome_reason.as_ref().filter(|_| self.outcome != Outcome::Withdrawn) {
            text += &line("reason", &crate::shared::advice::with_flags(reason));
        }

        text.extend(self.comparison.iter().map(PixelComparison::describe));
        let hashes = format!("only the hashes are near ({} of 256 bits differ)", self.distance);
        text.extend(
            self.not_compared.iter().map(|reason| line("not compared", &format!("{hashes}; {reason}"))),
        );
        text
    }
}

impl PixelComparison {
    fn new(file: &str, comparison: &Comparison) -> Self {
        Self {
            file: file.into(),
            mirrored: comparison.mirrored,
            quarter_turns: comparison.quarter_turns,
            recoloured: comparison.recoloured,
            in_signed: comparison.shared.signed.into(),
            in_copy: comparison.shared.copy.into(),
            marks: comparison.marks.iter().map(|mark| mark.copy.into()).collect(),
        }
    }

    fn describe(&self) -> String {
        let mut text = line("compared", &format!("with {}", self.file));
        let changes = [
            (self.mirrored, "mirrored"),
            (self.quarter_turns > 0, "turned"),
            (self.recoloured, "recoloured"),
        ];
        let changes: Vec<_> = changes.into_iter().filter_map(|(is_so, word)| is_so.then_some(word)).collect();
        if !changes.is_empty() {
            text += &line("the copy is", &changes.join(", "));
        }
        if let Some(share) = self.in_signed.share_outside() {
            text += &line("cut off", &format!("{share} % of that file; the copy shows {}", self.in_signed));
        }
        if let Some(share) = self.in_copy.share_outside() {
            text += &line(
                "added",
                &format!("{share} % of the copy, not compared; the photo is at {}", self.in_copy),
            );
        }

        text.extend(self.marks.iter().take(MAX_SHOWN).map(|mark| line("DIFFERS", &format!("at {mark}"))));
        match self.marks.len() {
            0 => text + &line("differs", "nowhere that this comparison can see; small edits escape it"),
            all if all > MAX_SHOWN => {
                text + &line("and", &format!("at {} more places (all with --json)", all - MAX_SHOWN))
            }
            _ => text,
        }
    }
}

impl PicturePart {
    /// Returns the percentage of the picture that lies outside, unless it is a mere rim.
    fn share_outside(&self) -> Option<u32> {
        let inside =
            u32::from(self.right.saturating_sub(self.left)) * u32::from(self.bottom.saturating_sub(self.top));
        Some(100 - inside / 100).filter(|share| *share > 2)
    }
}

impl From<Area> for PicturePart {
    fn from(area: Area) -> Self {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is 0 to 100")]
        let percent = |fraction: f64| (fraction.clamp(0.0, 1.0) * 100.0).round() as u8;
        Self {
            left: percent(area.left),
            top: percent(area.top),
            right: percent(area.right),
            bottom: percent(area.bottom),
        }
    }
}

impl std::fmt::Display for PicturePart {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{} % from the left, {}-{} % from the top", self.left, self.right, self.top, self.bottom)
    }
}

//! Files whose earlier content was withdrawn. A new digest alone must not undo a retraction, since a picture manager
//! rewrites a photo for a mere label, or to turn it.

use std::{cell::OnceCell, path::PathBuf};

use jurat_api::PhotoStatement;
use jurat_log::Attestation;
use jurat_photo::{CLOSE_DISTANCE, Hash};
use jurat_text::names;

use super::{NodeAnswer, NodeLog, Reader, authorship::Authorship};
use crate::{Failure, Vkey, Warning, changes::Replaced, photo};

/// The effect of a file's earlier contents on a routine run.
pub(crate) enum Effect {
    None,
    /// The file is signed, although this gap may hide a withdrawal.
    Unchecked(Failure),
    Signed(Warning),
    Skipped(Warning),
}

impl Effect {
    /// Asks the log, which learns the digests. Fails if only a later run can tell.
    pub(super) fn of(reader: &Reader, replaced: &Replaced, signer: &Vkey) -> Result<Self, Failure> {
        match reader.settle(|log| log.effect_of(replaced, signer)) {
            // The look-up of the present content reports such a log.
            Err(_) if !reader.offers_lookups() => Ok(Self::None),
            Err(outage) => Err(Failure::Incomplete(format!(
                "not attested: can't look up whether the earlier content of {} was withdrawn: {outage}; try again",
                names::shown(&replaced.file)
            ))),
            effect => effect,
        }
    }
}

impl NodeLog {
    pub(crate) fn effect_of(
        &self,
        Replaced { file, digest, earlier }: &Replaced,
        signer: &Vkey,
    ) -> Result<NodeAnswer<Effect>, Failure> {
        let present = OnceCell::new();
        let shows_picture = |statement: &Attestation| {
            let Some(logged) = PhotoStatement::parse(statement.payload()) else { return false };
            let present = present.get_or_init(|| photo::hashes_of(file).unwrap_or_default());
            present.iter().any(|hash| hash.distance(&Hash::from_bytes(logged.pdq)) <= CLOSE_DISTANCE)
        };

        let mut effect = Effect::None;
        let mut is_final = true;
        for (content, statement) in earlier {
            let authorship = self.authorship(content, signer);
            is_final &= authorship.is_final();
            let file = file.clone();
            let skipped = if authorship.is_retracted() {
                let reason = self.last_reason(&authorship);
                let mut statements = authorship.withdrawn().map(|it| &it.attestation).chain([statement]);
                if !statements.any(shows_picture) {
                    if !matches!(effect, Effect::Signed(_)) {
                        effect = Effect::Signed(Warning::WasWithdrawn { file, reason });
                    }
                    continue;
                }
                Warning::SamePicture { file, reason }
            } else if let Some(outage) = &authorship.gaps.outage {
                return Err(outage.clone());
            } else if let Some(entry) = authorship.gaps.hidden.first().filter(|_| shows_picture(statement)) {
                Warning::Hidden { file, size: None, index: entry.index, is_erased: entry.is_erased }
            } else if authorship.standing().any(|it| shows_picture(&it.attestation)) {
                // The author has vouched for this picture since any withdrawal of an older content.
                break;
            } else if authorship.gaps.is_pruned && shows_picture(statement) {
                Warning::Pruned { file }
            } else {
                if let (Effect::None, Some(gap)) = (&effect, gap_in(&authorship)) {
                    effect = Effect::Unchecked(gap);
                }
                continue;
            };

            // Somebody may have attested the present content on purpose.
            let is_vouched_for = self.authorship(digest, signer).standing().next().is_some();
            effect = if is_vouched_for { Effect::None } else { Effect::Skipped(skipped) };
            break;
        }
        Ok(NodeAnswer { value: effect, is_final })
    }
}

/// Returns the gap that may hide that an earlier content was withdrawn.
fn gap_in(earlier: &Authorship) -> Option<Failure> {
    earlier.gaps.reason.clone().filter(|_| earlier.standing().next().is_none())
}

/// Returns one warning for all files that are signed despite a gap.
pub(crate) fn not_checked(gaps: Vec<(PathBuf, Failure)>) -> Option<Warning> {
    let reason = gaps.first()?.1.to_string();
    Some(Warning::NotChecked { files: gaps.into_iter().map(|(file, _)| file).collect(), reason })
}

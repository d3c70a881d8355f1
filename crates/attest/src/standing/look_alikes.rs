//! The author's standing photos that resemble one that is being withdrawn. They are only named, since a hash can't tell
//! another size from the next frame of a burst.

use std::collections::BTreeSet;

use jurat_api::PhotoStatement;
use jurat_photo::{Hash, RELATED_DISTANCE};
use jurat_verify::photos::scan_photos_of;

use super::{Found, NodeLog};
use crate::{Digest, Failure, Vkey, Warning};

/// Maximum number of near rows that are looked up. Each takes several requests.
const MAX_ROWS: usize = 64;

impl NodeLog {
    /// Names the look-alikes of the photos among some statements of one author, the nearest first. It needs no file.
    pub(crate) fn look_alikes(&self, targets: &[Found]) -> Vec<Warning> {
        let photos: Vec<_> =
            targets.iter().filter_map(|it| PhotoStatement::parse(it.attestation.payload())).collect();
        if photos.is_empty() {
            return Vec::new();
        }
        let signer = targets[0].attestation.attestor();
        let near = match self.rows_near(&photos, signer) {
            Ok(near) => near,
            Err(gap) => return vec![Warning::LookAlikesUnknown(gap.to_string())],
        };

        let mut gap = (near.len() > MAX_ROWS).then(|| format!("only the nearest {MAX_ROWS} were looked up"));
        let mut known = photos.iter().map(|photo| photo.original.digest).collect();
        let mut warnings = Vec::new();
        for (distance, index) in near.into_iter().take(MAX_ROWS) {
            match self.look_alike(index, distance, signer, &mut known) {
                Ok(warning) => warnings.extend(warning),
                // A node that has stopped answering must not hold up the withdrawal for each row.
                Err(failure) => {
                    gap = Some(failure.to_string());
                    break;
                }
            }
        }
        warnings.extend(gap.map(Warning::LookAlikesUnknown));
        warnings
    }

    /// Returns the distances and indexes of the author's nearest rows, with at most one more than are looked up.
    fn rows_near(&self, photos: &[PhotoStatement], signer: &Vkey) -> Result<BTreeSet<(u32, u64)>, Failure> {
        let hashes: BTreeSet<_> = photos.iter().map(|photo| Hash::from_bytes(photo.pdq)).collect();
        let federation = self.federation_of(signer)?;
        let mut near = BTreeSet::new();
        scan_photos_of(&self.lookup.node, signer.key().into(), federation.as_ref(), &mut |rows| {
            for row in rows.iter().filter(|row| row.index() < self.lookup.size()) {
                let distance = hashes.iter().map(|hash| hash.distance(&row.hash())).min();
                if let Some(distance @ ..=RELATED_DISTANCE) = distance {
                    near.insert((distance, row.index()));
                }
                if near.len() > MAX_ROWS + 1 {
                    near.pop_last();
                }
            }
        })?;
        Ok(near)
    }

    /// Names the photo in an entry, if the author still vouches for it and its original is not `known` yet.
    fn look_alike(
        &self,
        index: u64,
        distance: u32,
        signer: &Vkey,
        known: &mut BTreeSet<Digest>,
    ) -> Result<Option<Warning>, Failure> {
        let Some(photo) = PhotoStatement::parse(self.lookup.attestation(index)?.payload()) else {
            return Ok(None);
        };
        let digest = photo.original.digest;
        if known.contains(&digest) {
            return Ok(None);
        }
        let authorship = self.authorship(&digest, signer);
        let Some(found) = authorship.standing().find(|found| found.index == index) else {
            return authorship.gaps.reason.map_or(Ok(None), Err);
        };
        known.insert(digest);
        let attestor = found.attestation.attestor().clone().into();
        Ok(Some(Warning::LookAlike { index, attestor, name: photo.original.name, digest, distance }))
    }
}

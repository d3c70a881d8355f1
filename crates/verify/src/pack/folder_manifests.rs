//! Whether a pack of single files needs their folder's manifest. That has their earliest date, but also the names of the
//! other files. So it is packed only if the readers of its signer wouldn't trust a file without it.

use std::{
    collections::{BTreeMap, HashMap},
    mem,
    path::PathBuf,
};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::fingerprint;
use jurat_trust::{FederationId, KeyRole};

use super::{Pack, packer::ROOT};
use crate::{Verdict, Verifier};

/// A folder's public manifest that is its signer's earliest statement about a file.
pub(super) struct FolderManifest {
    /// The file's name in the pack.
    pub(super) file: PathBuf,
    pub(super) signer: VerifyingKey,
    /// The manifest's name in the pack.
    pub(super) name: PathBuf,
    pub(super) path: PathBuf,
    pub(super) digest: Digest,
}

/// Splits manifests into those that a draft without them needs, and the others. Only the log shows whether a signer's
/// other statements stand, so the receipts at hand can't decide this.
pub(super) fn split_by_need(
    manifests: Vec<FolderManifest>,
    draft: &mut Pack,
) -> (Vec<FolderManifest>, Vec<FolderManifest>) {
    let nobody = draft.verifier.clone();
    let (mut by_key, mut by_federation) = (HashMap::new(), HashMap::new());
    manifests.into_iter().partition(|FolderManifest { file, signer, .. }| {
        let verdicts =
            by_key.entry(fingerprint(signer)).or_insert_with(|| judge(draft, nobody.clone().trust(signer)));
        let Some(verdict) = verdicts.get(file).filter(|verdict| is_trusted(verdict)) else { return true };

        // A federation's readers trust nothing from after its end.
        federation_of(signer, verdict).is_some_and(|id| {
            let reader = || judge(draft, nobody.clone().trust_federation(id.clone()));
            !by_federation.entry(id.clone()).or_insert_with(reader).get(file).is_some_and(is_trusted)
        })
    })
}

/// Returns a reader's verdicts by the files' names in the pack.
fn judge(draft: &mut Pack, reader: Verifier) -> BTreeMap<PathBuf, Verdict> {
    let own = mem::replace(&mut draft.verifier, reader);
    let verdicts = draft.verdicts();
    draft.verifier = own;
    verdicts.into_iter().filter_map(|it| Some((it.path().strip_prefix(ROOT).ok()?.into(), it))).collect()
}

fn is_trusted(verdict: &Verdict) -> bool {
    verdict.trusted_under_any_name().is_ok()
}

/// Returns the federation that has enrolled the signer of one of a file's statements as its attestor.
fn federation_of(signer: &VerifyingKey, verdict: &Verdict) -> Option<FederationId> {
    let signer = Some(fingerprint(signer));
    let key = verdict.reports().into_iter().find(|it| it.fingerprint == signer)?.attestor_key?.shown;
    Some(key.federation.filter(|_| key.role == Some(KeyRole::Attestor))?.id)
}

//! The files of a folder that were attested privately, so that no node is asked about their digests.

use std::{collections::BTreeSet, path::Path};

use jurat_crypto::Digest;
use jurat_trust::KeyBytes;

use crate::{
    files::matching::Matcher,
    rules::{
        assessment::Assessment,
        manifest::{Content, Endorsed, Item, LoadedManifest, states::PrivateParts},
    },
};

impl Matcher<'_> {
    /// Finds the private files among those that a folder's manifest lists.
    pub(super) fn private_parts(&mut self, dir: &Path, manifest: &LoadedManifest) -> PrivateParts {
        // The folder may have come with a manifest that the user named.
        self.evidence.note_whole_folder(dir);
        let files =
            manifest.subjects().iter().filter_map(|item| Some((file_digest(item)?, item.name.as_deref()?)));

        let mut private = PrivateParts::new();
        let mut published = BTreeSet::new();
        for (digest, name) in files {
            let signers = self.private_signers(&digest);
            if signers.is_empty() {
                continue;
            }
            if self.has_public_receipt(&dir.join(name), &digest) {
                published.insert(digest);
            }
            private.insert(digest, signers);
        }
        private.retain(|digest, _| !published.contains(digest));
        private
    }

    /// Notes who has attested a single file's content privately. A copy under another name has the same digest.
    pub(in crate::files::matching) fn note_private_signers(
        &mut self,
        digest: &Digest,
        assessments: &mut [Assessment],
    ) {
        let is_published =
            assessments.iter().any(|one| one.genuine.is_some() && one.report.manifest.is_none());
        if is_published {
            return;
        }
        let signers = self.private_signers(digest);
        for assessment in assessments {
            assessment.private_signers = signers.iter().copied().collect();
        }
    }

    /// Returns the keys that have attested some content privately.
    fn private_signers(&mut self, digest: &Digest) -> BTreeSet<KeyBytes> {
        let manifests = self.evidence.private_manifests_with(digest);
        let endorsed: Vec<_> = manifests.iter().filter_map(|path| self.endorsed(path).ok()).collect();
        endorsed.iter().flat_map(|one| signers(one)).collect()
    }

    /// Returns true if a file has a receipt of its own. The receipt of a manifest, even of a public one, has only the
    /// manifest's digest.
    fn has_public_receipt(&mut self, file: &Path, digest: &Digest) -> bool {
        let receipts = self.evidence.named(file, Path::new("")).receipts;
        receipts.iter().any(|receipt| self.by_receipt(file, receipt, digest).genuine.is_some())
    }
}

fn signers(manifest: &Endorsed) -> impl Iterator<Item = KeyBytes> {
    let genuine = manifest.receipts.iter().filter_map(|receipt| receipt.genuine.as_ref());
    genuine.map(|genuine| genuine.verified.attestor.key().into())
}

const fn file_digest(item: &Item) -> Option<Digest> {
    match item.content {
        Content::File(digest) => Some(digest),
        Content::Link(_) => None,
    }
}

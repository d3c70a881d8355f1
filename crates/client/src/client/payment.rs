//! Stamps for submissions, which a node asks of strangers once half of their allowance is used.

use std::{num::NonZeroUsize, ops::ControlFlow, thread};

use hyper::{StatusCode, body::Bytes};
use jurat_crypto::{Difficulty, Digest, KeyCache, NonceSearch, NonceWidth, TapeHash, ZeroBits};
use jurat_log::{Attestation, Entry, OpaqueOperation, leaf_hash};
use jurat_trust::stamp_preimage;

use super::{Answer, Client, ClientError, Request};
use crate::solving::solve;

/// Highest price that is paid, in zero bits. It is above that of the largest request of `jurat attest`.
const MAX_PRICE: u32 = 26;

impl Client {
    /// Sends a request, and repeats it with a stamp for as long as the node raises its price.
    pub(super) async fn ask_and_pay(&self, question: Request<'_>) -> Result<Answer, ClientError> {
        let mut answer = self.ask(question.clone()).await?;
        let mut paid = 0;
        while answer.status == StatusCode::PAYMENT_REQUIRED
            && let Some(price) = answer.price().filter(|price| (paid + 1..=MAX_PRICE).contains(price))
            && let Some(leaves) = leaves_of(&question)
            && let Ok(Some(nonce)) = jurat_os::runtime::unblock(move || stamp(&leaves, price)).await
        {
            let separator = if question.path.contains('?') { '&' } else { '?' };
            let path = format!("{}{separator}stamp={nonce}", question.path);
            answer = self.ask(Request { path: &path, ..question.clone() }).await?;
            paid = price;
        }
        Ok(answer)
    }
}

/// Returns the leaf hashes of a submission's entries, or `None` for another request.
fn leaves_of(question: &Request<'_>) -> Option<Vec<Digest>> {
    let (content_type, body): &(&str, Bytes) = question.body.as_ref()?;
    match (question.path.split('?').next()?, *content_type) {
        ("/api/v1/attestations", _) => {
            let keys = &mut KeyCache::new();
            let envelopes = body.split(|byte| *byte == b'\n' && *content_type == "application/x-ndjson");
            let entries =
                envelopes.filter_map(|envelope| Attestation::entry_of_envelope(envelope, keys).ok());
            Some(entries.map(|entry| leaf_hash(&entry)).collect())
        }
        ("/api/v1/operations", "application/octet-stream") => {
            Some(vec![Entry::RegistryOperation(OpaqueOperation::new(body.to_vec()).ok()?).leaf_hash()])
        }
        _ => None,
    }
}

fn stamp(leaves: &[Digest], price: u32) -> Option<u64> {
    let difficulty = Difficulty::ZeroBits(ZeroBits::new(price.try_into().ok()?).ok()?);
    let preimage = stamp_preimage(leaves, 0);
    let search =
        NonceSearch::new(TapeHash::DEFAULT_V1, difficulty, preimage, size_of::<Digest>(), NonceWidth::Eight)
            .ok()?;
    let threads = thread::available_parallelism().unwrap_or(NonZeroUsize::MIN);
    solve(&search, u64::MAX, threads, |_| ControlFlow::Continue(())).ok().map(|stamp| stamp.nonce)
}

//! `jurat verify --leaf`

use std::path::Path;

use jurat_client::time::rfc3339;
use jurat_crypto::Digest;
use jurat_log::{MAX_RECEIPT_BYTES, Receipt, verify_leaf};
use jurat_text::printable;
use jurat_verify::{
    DatedBy,
    rules::{is_receipt, restore_signed},
};
use serde::Serialize;

use super::{
    Trust, checkpoints,
    lines::{complaint, cosigned_by, dated_by, name, no_later_than, ordered},
};
use crate::{
    Failure,
    shared::{files, output::Output},
};

/// The verdict on the receipt of an entry, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct LeafVerdict {
    /// The entry's leaf hash, as given.
    leaf_hash: String,
    /// True if every check passed.
    valid: bool,
    /// False if the receipt or the policy can't be read: exit code 3.
    checked: bool,
    /// The first check that failed: `receipt`, `inclusion`, `log-signature`, `quorum`, `policy`, or with
    /// `--council` also `epoch`.
    failed: Option<&'static str>,
    /// The reason for a failure, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// The entry's place in the log.
    index: Option<u64>,
    /// The log size in the checkpoint.
    log_size: Option<u64>,
    /// The log's origin.
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    /// Time at which the council ordered the batch that the checkpoint names.
    batch_time: Option<String>,
    /// The [time](formats.md#times) by which the entry was logged, or null.
    no_later_than: Option<String>,
    /// Those who vouch for that time.
    dated_by: DatedBy,
    /// The witnesses with valid cosignatures, by their names in the policy.
    cosigners: Vec<String>,
}

pub(super) fn run(leaf: &Digest, receipt: &Path, trust: &Trust<'_>, output: Output) -> Result<(), Failure> {
    let text = files::read_up_to(receipt, MAX_RECEIPT_BYTES + 1, "receipt")?;
    let text = restore_signed(text, is_receipt);
    let parsed = Receipt::parse(&text).ok();
    let note = parsed.as_ref().map_or_default(Receipt::checkpoint);
    let verified = checkpoints::check(trust, note, |policy| verify_leaf(&text, leaf, policy))?;
    let mut verdict = LeafVerdict {
        leaf_hash: leaf.to_string(),
        valid: verified.is_ok(),
        checked: true,
        failed: None,
        reason: None,
        index: None,
        log_size: None,
        origin: None,
        batch_time: None,
        no_later_than: None,
        dated_by: DatedBy::default(),
        cosigners: Vec::new(),
    };
    let (verified, policy, anchor) = match verified {
        Ok(verified) => verified,
        Err(failed) => {
            let complaint = complaint(&leaf.to_string(), failed.checked, failed.check, &failed.reason);
            (verdict.checked, verdict.failed) = (failed.checked, Some(failed.check));
            verdict.reason = Some(failed.reason);
            output.result(&verdict, || complaint);
            return Err(if verdict.checked {
                Failure::CheckFailed("the receipt does not hold".into())
            } else {
                Failure::Incomplete("the receipt can't be checked".into())
            });
        }
    };
    let (index, endorsement) = (verified.index, &verified.endorsement);
    let (origin, size) = (endorsement.checkpoint.origin(), endorsement.checkpoint.size());
    verdict.index = Some(index.value());
    verdict.log_size = Some(size.value());
    verdict.origin = Some(origin.to_string());
    verdict.batch_time = verified.batch.map(|batch| rfc3339(batch.time.0));
    verdict.no_later_than = no_later_than(endorsement, &policy);
    verdict.dated_by = dated_by(endorsement, &anchor);
    verdict.cosigners = endorsement.cosigners.iter().map(|cosigner| name(cosigner, &policy)).collect();
    output.result(&verdict, || {
        let ordered = ordered(endorsement, verdict.no_later_than.as_deref(), &verdict.dated_by);
        let cosigned = cosigned_by(endorsement, &policy);
        let origin = printable(origin.as_str());
        format!("{leaf}: valid\n{ordered}  log          {origin}, entry {index} of {size}\n{cosigned}")
    });
    Ok(())
}

//! Data about a council for the browser pages.

use jurat_pages::EpochPolicy;
use jurat_pbft::Epoch;

use jurat_member::{CouncilHistory, GenesisError};

/// Returns the policy of each epoch, beginning with the first.
pub fn policies_of(history: &CouncilHistory) -> Result<Vec<EpochPolicy>, GenesisError> {
    let ends = history.steps().iter().map(|step| Some((step.size.value(), *step.root.as_bytes())));
    let mut policies = Vec::new();
    for (epoch, end) in (0..).map(Epoch).zip(ends.chain([None])) {
        if let Some(policy) = history.policy_of(epoch)? {
            policies.push(EpochPolicy { policy: policy.to_bytes(), end });
        }
    }
    Ok(policies)
}

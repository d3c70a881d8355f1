//! The copy of a new public log. `init` writes it, so that an empty place is an error from the node's first start on.

use jurat_backup::{BETTER_STORES, BucketReader, BucketTrial, WITHOUT_CONDITIONS};
use jurat_config::{Config, NewCopy, NodeFiles};
use jurat_server::run_member;
use tokio::sync::watch;

use super::enrolment::unlisted;
use crate::{
    Failure,
    shared::{files, output::Output},
};

/// Fails if a bucket refuses its keys, or has a log. Returns false if it is down.
pub(super) fn try_place(config: &Config, output: Output) -> Result<bool, Failure> {
    let Some(bucket) = BucketReader::of(config).map_err(Failure::local)? else { return Ok(true) };
    match bucket.trial() {
        BucketTrial::Passed => Ok(true),
        BucketTrial::Unconditional => {
            output.complain(&format!("warning: {WITHOUT_CONDITIONS}; {BETTER_STORES}"));
            Ok(true)
        }
        BucketTrial::Occupied => Err(Failure::Usage(
            "that folder of the bucket has a log already: give --copy an empty one".into(),
        )),
        BucketTrial::Refused(reason) => Err(Failure::unreachable(format!(
            "can't use the bucket: {reason}; check --copy, --copy-keys and --copy-region"
        ))),
        BucketTrial::Unreachable(reason) => {
            output.complain(&format!(
                "warning: the bucket can't be reached, and the log takes no entries until it can: {reason}"
            ));
            Ok(false)
        }
    }
}

/// Writes the copy. If that is not possible yet, the node's first start does it.
pub(super) fn start(config: &Config, node: NodeFiles, is_reachable: bool) -> Result<(), Failure> {
    files::write_whole(&NewCopy::of(config).0, b"")?;
    if !is_reachable {
        return Ok(());
    }
    // This run signs nothing, so it needn't wait for the copy, or insist on one.
    let mut config = unlisted(config);
    if let Some(publish) = &mut config.publish {
        publish.synchronous = None;
    }
    // A node publishes once more when it stops.
    let (stop, stopped) = watch::channel(false);
    let run = run_member(config, None, node, stopped, |_| {
        stop.send_replace(true);
    });
    crate::runtime()?.block_on(Box::pin(run)).map_err(Failure::local)
}

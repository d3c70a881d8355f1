//! The times that a restore's sources show.

use jurat_api::time::parse_rfc3339;
use jurat_config::Restored;
use jurat_council::CouncilHistory;
use jurat_log::{BatchStamp, Note, UnixMillis};

use super::{
    RestoreSources, SoloNode,
    files::{Folder, latest},
};
use crate::recovery::certified_checkpoint;

/// Returns the latest time in a certified checkpoint. An idle node keeps renewing its cosignature.
pub(super) fn signed_time(note: &Note, history: &CouncilHistory) -> Option<UnixMillis> {
    let checkpoint = certified_checkpoint(note, history)?;
    let keys = history.members_of(history.epoch_at(checkpoint.size())).map(|seat| &seat.member.cosign);
    let seconds = note.verify(keys).ok()?.iter().filter_map(|signature| signature.time).max();
    let cosigned = seconds.map(|seconds| UnixMillis(seconds.value().saturating_mul(1_000)));
    cosigned.max(BatchStamp::of(&checkpoint).ok().flatten().map(|stamp| stamp.time))
}

/// Returns the newest time in the sources, the node's own data and the mark of its backup.
pub(super) fn newest_time(node: &SoloNode<'_>, sources: &RestoreSources) -> Option<UnixMillis> {
    let own = Folder::at(&node.config.data.join("log")).and_then(|tiles| latest(&tiles)).ok();
    let signed = sources.notes.iter().chain(&own).filter_map(|note| signed_time(note, node.history)).max();
    signed.max(Restored::of(node.config).and_then(|mark| parse_rfc3339(&mark.time)).map(UnixMillis))
}

//! Reading a log entry by entry, for a program that needs more than verdicts and searches.
//!
//! A [`View`] ranks the nodes of a [`Source`], and opens a [`Lookup`] at one of them. That checks each answer against one
//! checkpoint.

pub(crate) mod history;
pub(crate) mod log;
pub(crate) mod lookup;
#[cfg(feature = "online")]
pub(crate) mod online;
pub(crate) mod query;
pub(crate) mod recipient;
pub(crate) mod replay;
pub(crate) mod search;
pub(crate) mod subject_index;
pub(crate) mod tiles;
pub(crate) mod view;
pub(crate) mod watch;

#[cfg(feature = "online")]
pub use self::online::{Pending, poll::GRACE};
pub use self::{
    lookup::{EntryList, EntrySource, Lookup, Node, Shortfall, withdrawable::check_withdrawable},
    query::proof::{FetchedProof, ProofAt, fetch_proof},
    recipient::KeyLoss,
    subject_index::SubjectIndex,
    tiles::{Layout, OpenedLog, Tiles, proof_failure, prove_failure, scan::each_entry},
    view::{Candidate, View},
};

use std::sync::Arc;

use crate::{Anchor, Failure, rules::Need};

/// Maximum size of a node's answer to a question, in bytes.
const MAX_ANSWER_BYTES: usize = 256 << 20;

/// A node, a follower or a published copy of a log. It needs no trust: its answers are checked against the
/// [`Anchor`].
///
/// With the feature `online`, `Location` reads URLs and directories. Implement this trait to use your own HTTP client.
pub trait Source: Send + Sync + 'static {
    /// Returns the resource at a path below the log's URL, such as `checkpoint` or `api/v1/council`, or `None` if the
    /// source doesn't serve it (status 404, 410 or 451). More than `limit` bytes are an error.
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure>;

    /// Like [`get`](Self::get), for a file that may never have been written. Return `None` for status 403 too, which is a
    /// CDN's answer for such a file. By default, this calls `get`.
    fn get_if_any(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        self.get(path, limit)
    }

    /// Returns the answer to a question that only nodes answer. By default, this calls [`get`](Self::get).
    fn ask(&self, path: &str) -> Result<Vec<u8>, Failure> {
        self.get(path, MAX_ANSWER_BYTES)?
            .ok_or_else(|| Failure::Unsupported(format!("the source does not answer {path}")))
    }

    /// Returns the view of the nodes behind this source. Only a source that wraps a `Location` needs to pass this on.
    fn polled_view(&self, _anchor: Option<&Anchor>, _needs: &[Need]) -> Option<Result<View, Failure>> {
        None
    }
}

pub(crate) type SharedSource = Arc<dyn Source>;

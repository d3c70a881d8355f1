//! The parts of an author's statements that a writer can't see. Their cause decides whether a routine run may sign.
//!
//! | cause | a routine run |
//! |---|---|
//! | an entry of the author is erased or withheld | skips the file |
//! | the node has pruned the file's first entries | skips the file, unless it only repeats the file's one entry |
//! | a stolen key's statement is [undecided](super::undecided), and could change what it signs | skips the file |
//! | a request fails, or its response is stale or false | skips the file and fails, so that it is repeated |
//! | strangers' hidden entries, a log without look-ups that can't be read whole, or one that ends with an undated change | signs only a file without earlier evidence |

use jurat_crypto::VerifyingKey;
use jurat_log::{Redaction, Tombstone};
use jurat_verify::{Source, source::Candidate};

use super::{NodeLog, past::Past};
use crate::{Anchor, Digest, Failure};

/// Statuses with which a server says that it doesn't serve a route at all.
const NOT_SERVED: [u16; 6] = [401, 403, 404, 405, 410, 501];

#[derive(Default)]
pub(crate) struct Gaps {
    /// The reason why a statement or a withdrawal may be missing.
    pub(crate) reason: Option<Failure>,
    /// The first failure that a later attempt may not have.
    pub(crate) outage: Option<Failure>,
    /// The entries of the author that can't be read. Each may have been retracted, or be a retraction.
    pub(crate) hidden: Vec<Hidden>,
    /// True if the node has pruned entries about the file. They may be anybody's, and may have been withdrawn.
    pub(crate) is_pruned: bool,
    /// The index of the pruned entry, if the log proves that the file has no other.
    pub(super) only_pruned: Option<u64>,
}

/// An erased or withheld attestation. Its placeholder doesn't show the statement's type.
#[derive(Clone)]
pub(crate) struct Hidden {
    pub(crate) index: u64,
    pub(crate) is_erased: bool,
    /// The decision proves the signer of an erased entry. That of a withheld one is the node's word.
    pub(crate) signer: VerifyingKey,
    /// The keys of its files in the subject map.
    files: Vec<Digest>,
    /// True if it merely shares a size with a standing photo. That size is trusted whatever became of this entry.
    pub(crate) only_shares_size: bool,
}

impl Hidden {
    pub(super) fn of(index: u64, redaction: &Redaction) -> Option<Self> {
        if !redaction.tombstone.is_attestation() {
            return None;
        }
        let signer = VerifyingKey::from_bytes(redaction.tombstone.signer).ok()?;
        let files = redaction.tombstone.keys().to_vec();
        Some(Self {
            index,
            is_erased: redaction.decision().is_some(),
            signer,
            files,
            only_shares_size: false,
        })
    }

    /// Returns true if the entry has several files, but not this original.
    pub(super) fn is_other_photo_than(&self, original: &Digest) -> bool {
        self.files.len() > 1 && !self.files.contains(&Tombstone::key_of(original))
    }
}

/// One node's answer to a question about some files.
pub(crate) struct NodeAnswer<T> {
    pub(crate) value: T,
    /// False if the node has left something open that another node may show.
    pub(crate) is_final: bool,
}

impl Gaps {
    /// Notes a gap. One that `may_pass` is an outage.
    pub(super) fn note(&mut self, failure: Failure, may_pass: bool) {
        if may_pass {
            self.outage.get_or_insert_with(|| failure.clone());
        }
        self.reason = Some(failure);
    }

    /// Notes that only the node says whose a key is. It could pass off a colleague's correction or withdrawal as a stranger's.
    pub(super) fn note_missed_record(&mut self) {
        self.outage
            .get_or_insert_with(|| Failure::Incomplete("the node has failed to prove whose a key is".into()));
    }
}

impl Past {
    /// Returns true if the node has pruned entries about one of the files or their originals.
    pub(crate) fn is_pruned(&self) -> bool {
        self.with_originals().any(|authorship| authorship.gaps.is_pruned)
    }

    /// Returns true if the node has pruned the entry at an index, and the log has no other about any of the files.
    pub(super) fn is_only_pruned(&self, index: u64) -> bool {
        self.is_pruned() && self.with_originals().all(|authorship| authorship.gaps.only_pruned == Some(index))
    }
}

impl NodeLog {
    /// Notes that the node has pruned entries about a digest.
    pub(super) fn note_pruning(&self, digest: &Digest, gaps: &mut Gaps) {
        gaps.is_pruned = true;
        let proven = self.lookup.node.short_list(digest, &self.lookup.log.checkpoint);
        gaps.only_pruned = proven.and_then(|list| list.indexes.first().copied());
    }

    /// Fails if the checkpoint is so old that the node may be holding back a withdrawal or a correction.
    pub(super) fn check_age(&self) -> Result<(), Failure> {
        self.lookup.present_staleness().map_or(Ok(()), |reason| Err(Failure::Stale(reason)))
    }

    /// Returns true if the log ends with a change of the council, which too few present members have dated. Earlier releases
    /// log nothing after most changes, so the next entry may have to be this writer's.
    pub(super) fn ends_with_undated_change(&self) -> bool {
        let change = self.anchor.as_ref().and_then(Anchor::size_at_last_change);
        self.lookup.superseded.is_some() && change == Some(self.lookup.log.checkpoint.size())
    }

    /// Notes a checkpoint that is too old. `is_new` says that it shows no entry about the file.
    pub(super) fn note_age(&self, is_new: bool, gaps: &mut Gaps) {
        let Err(failure) = self.check_age() else { return };
        let gap = if is_new && self.ends_with_undated_change() { &mut gaps.reason } else { &mut gaps.outage };
        gap.get_or_insert(failure);
    }
}

/// Returns false if a node refuses, for good, one of the routes that every look-up needs. The requests name no file.
pub(super) fn offers_lookups(node: &Candidate) -> bool {
    let nothing = Digest::of(b"");
    let routes = [
        format!("api/v1/subjects/{nothing}/proof"),
        format!("api/v1/attestations?subject={nothing}&limit=1"),
    ];
    routes.iter().all(|route| serves(&*node.source, route))
}

/// Returns false if a server refuses a route for good. One that fails in any other way may recover.
pub(super) fn serves(source: &dyn Source, route: &str) -> bool {
    !source.ask(route).is_err_and(|failure| is_not_served(&failure))
}

pub(super) fn is_not_served(failure: &Failure) -> bool {
    failure.refusal().is_some_and(|refusal| NOT_SERVED.contains(&refusal.status()))
}

//! The verdict on a file: its receipts, manifests and packs, and what a Jurat log says about it today.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
// The examples need the feature `photos`, which includes `online`.
#![cfg(any(not(doctest), feature = "photos"))]

mod account;
mod advice;
mod anchor;
mod checksums;
mod dated_by;
mod failure;
mod growth;
mod limits;
mod log;
mod matching;
#[cfg(feature = "online")]
mod online;
mod outcome;
#[cfg(feature = "pack")]
mod pack;
mod pack_scope;
#[cfg(feature = "photos")]
mod photos;
mod pinned_log;
mod query;
mod saved;
mod source;
mod statement;
mod verdict;
mod verifier;
mod watch;
mod witnesses;

// These modules are public only through `internal`.
#[doc(hidden)]
mod assessment;
#[doc(hidden)]
mod evidence;
#[doc(hidden)]
mod internal_files;
#[doc(hidden)]
mod left_out;
#[doc(hidden)]
mod lookup;
#[doc(hidden)]
mod manifest;
#[doc(hidden)]
mod omissions;
#[doc(hidden)]
mod recipient;
#[doc(hidden)]
mod replay;
#[doc(hidden)]
mod report;
#[doc(hidden)]
mod search;
#[doc(hidden)]
mod targets;
#[doc(hidden)]
mod theft;
#[doc(hidden)]
mod tiles;
#[doc(hidden)]
mod view;
#[doc(hidden)]
mod withdrawal;

pub use account::{Account, Author, Retraction, Size};
pub use anchor::{Anchor, Memory};
pub use dated_by::{DatedBy, WitnessDate};
pub use failure::Failure;
pub use log::Log;
pub use matching::survey::{Selection, Survey};
#[cfg(feature = "online")]
pub use online::Location;
pub use outcome::{Doubt, Outcome, Question};
#[cfg(feature = "pack")]
pub use pack::{Draft, Pack, PackError, PackEvent, Packer};
pub use pack_scope::PackScope;
#[cfg(feature = "photos")]
pub use photos::{PhotoSearch, Resemblance, Scanned, Searched, SignedPhoto, Similar};
pub use pinned_log::PinnedLog;
pub use query::{Extent, Found, Listing, Missing, Query, Warning};
pub use source::Source;
pub use statement::{PLAIN_TYPE, Statement};
pub use verdict::{NotTrusted, Verdict, tally::Tally};
pub use verifier::Verifier;
pub use watch::{Audit, KeyChange, Sighting, Watch, Watched};

#[cfg(feature = "online")]
pub use jurat_client::Refusal;
pub use jurat_crypto::{Digest, VerifyingKey, Vkey};
#[cfg(feature = "photos")]
pub use jurat_photo::Comparison;
pub use jurat_trust::FederationId;

/// Items for the other crates of this workspace. They may change in any version.
#[doc(hidden)]
pub mod internal {
    pub use jurat_trust::{KeyRole, Revoker};

    pub use crate::{
        account::json::AccountShown,
        advice::Advice,
        anchor::{
            FailedCheck, Recency, Rule, Signers, checkpoint, first_conflict, memory::shorter_log,
            parse_history,
        },
        assessment::{Assessment, Holds},
        dated_by::dated_by,
        lookup::{
            AttestorKey, Claims, EntryList, Hit, Lookup, Need, Node, Shortfall, by_attestor,
            describe_federation,
        },
        query::proof::{FetchedProof, ProofAt, fetch_proof},
        recipient::Gone,
        replay::{Refusal, Replayed},
        report::{Conclusion, Report, cosigner_name, no_later_than},
        saved::{is_note, is_receipt, restore_signed},
        search::{Matches, What},
        theft::{Provenance, Undecided, WAYS_OUT},
        tiles::{
            Layout, OpenedLog, Tiles, proof_failure, prove_failure,
            redactions::withheld_warning,
            scan::{each_entry, signed_by},
        },
        verifier::is_proof,
        view::{Candidate, View},
        withdrawal::{Seen, Status, Withdrawal, check_withdrawable},
    };

    pub use crate::internal_files::*;
    #[cfg(feature = "online")]
    pub use crate::online::{Pending, poll::GRACE};
    #[cfg(feature = "photos")]
    pub use crate::photos::{lists::scan_photos_of, originals::read_picture};
    pub use jurat_api::{MAX_RENDITIONS, PhotoFile, PhotoStatement};

    pub mod statement {
        pub use crate::statement::*;
    }
}

//! The verdict on a file: its receipts, manifests and packs, and what a Jurat log says about it today.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
// The examples need the feature `photos`, which includes `online`.
#![cfg(any(not(doctest), feature = "photos"))]

mod failure;
mod files;
#[doc(hidden)]
mod internal_files;
#[cfg(feature = "pack")]
mod pack;
#[cfg(feature = "photos")]
mod photos;
mod rules;
mod source;
#[cfg(test)]
mod tests;
mod verifier;

pub use failure::Failure;
pub use files::matching::survey::{Selection, Survey};
pub use files::pinned_log::PinnedLog;
#[cfg(feature = "pack")]
pub use pack::{Draft, Pack, PackError, PackEvent, Packer};
#[cfg(feature = "photos")]
pub use photos::{PhotoSearch, Resemblance, Scanned, Searched, SignedPhoto, Similar};
pub use rules::outcome::{Doubt, Outcome, Question};
pub use rules::pack_scope::PackScope;
pub use rules::{
    account::{Account, Author, Retraction, Size},
    anchor::{Anchor, Memory},
    dated_by::{DatedBy, WitnessDate},
};
pub use rules::{
    statement::{PLAIN_TYPE, Statement},
    verdict::{NotTrusted, Verdict, tally::Tally},
};
pub use source::log::Log;
#[cfg(feature = "online")]
pub use source::online::Location;
pub use source::{
    Source,
    query::{Extent, Found, Listing, Missing, Query, Warning},
    watch::{Audit, KeyChange, Sighting, Watch, Watched},
};
pub use verifier::Verifier;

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
        rules::{
            account::json::AccountShown,
            advice::Advice,
            anchor::{
                FailedCheck, Recency, Rule, Signers, checkpoint, first_conflict, memory::shorter_log,
                parse_history,
            },
            answers::{Need, withheld_warning},
            assessment::{Assessment, Holds},
            dated_by::dated_by,
            keys::{
                attestor_key::{AttestorKey, describe_federation},
                replayed::{Refusal, Replayed},
            },
            report::{Conclusion, Report, cosigner_name, no_later_than},
            saved::{is_note, is_proof, is_receipt, restore_signed},
            theft::{Provenance, Undecided, WAYS_OUT},
            withdrawal::{Status, Withdrawal},
        },
        source::{
            lookup::{
                Claims, EntryList, Hit, Lookup, Node, Shortfall, by_attestor,
                withdrawable::check_withdrawable,
            },
            query::proof::{FetchedProof, ProofAt, fetch_proof},
            recipient::Gone,
            search::{Matches, What},
            seen::Seen,
            tiles::{
                Layout, OpenedLog, Tiles, proof_failure, prove_failure,
                scan::{each_entry, signed_by},
            },
            view::{Candidate, View},
        },
    };

    pub use crate::internal_files::*;
    #[cfg(feature = "photos")]
    pub use crate::photos::{lists::scan_photos_of, originals::read_picture};
    #[cfg(feature = "online")]
    pub use crate::source::online::{Pending, poll::GRACE};
    pub use jurat_api::{MAX_RENDITIONS, PhotoFile, PhotoStatement};

    pub mod statement {
        pub use crate::rules::statement::*;
    }
}

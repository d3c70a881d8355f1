//! A member of a Jurat council without I/O: ordering, execution, cosigning, epochs and recovery.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod admission;
mod allowance;
mod bulletin_sender;
mod checks;
mod clocks;
mod cosigning;
mod electorate;
mod encoding;
mod event;
mod frame;
mod halt;
mod incarnation;
mod ledger;
mod limits;
mod member;
mod member_address;
mod neighbours;
mod pace;
#[cfg(test)]
mod pins;
mod pool;
mod protocol;
mod record;
mod recovery;
mod round_trips;
mod validation;
mod window;

use jurat_council::layout;

pub use admission::{AdmissionPolicy, Denial, Screened, Search};
pub use bulletin_sender::{BULLETIN_SENDER, BulletinSender, SenderRefusal, sender_body, trust_of_node};
pub use clocks::ClockProblem;
pub use cosigning::MemberSignatures;
pub use encoding::FrameError;
pub use event::{Effects, Event, RegistryStep, Sealed};
pub use frame::{DecidedBatch, Frame};
pub use halt::Halt;
pub use incarnation::Incarnation;
pub use ledger::{Appended, Ledger, LedgerError, MAX_DERIVED_ENTRIES};
pub use limits::Limits;
pub use member::{Core, Counters, Keys, Learner, MembershipState, View};
pub use member::{
    dates::{Checkpoints, Sizes},
    disaster::RecoveryMessage,
    growth::Copied,
    known_steps::OtherHistory,
    pausing::Pause,
    rehearsal::{JournaledBatch, RehearsalProgress},
    rejoin::Absence,
    renewal::Renewal,
    roll_call::RollCall,
    tombstones::ProvenErasures,
};
pub use member_address::{AddressBook, AddressRefusal, MemberAddress};
pub use neighbours::{MAX_FORMER_MEMBERS, Neighbour, former_members};
pub use protocol::{Hello, Incompatible, ProtocolVersion, Versions};
pub use record::Record;
pub use recovery::{Position, RecoverError, Start, State, StateError, StateToStore, records_for_rejoin};
pub use round_trips::{Echo, RoundTrips};
pub use validation::{CheckedEntry, EntryRefusal, check_entries};
pub use window::Load;

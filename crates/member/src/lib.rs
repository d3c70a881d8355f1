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
mod pool;
mod protocol;
mod record;
mod recovery;
mod round_trips;
mod validation;
mod window;

use jurat_council::internal::layout;

pub use bulletin_sender::{BULLETIN_SENDER, BulletinSender, SenderRefusal, sender_body, trust_of_node};
pub use clocks::ClockTrouble;
pub use cosigning::MemberSignatures;
pub use event::{Effects, Event, RegistryStep, Sealed};
pub use frame::{DecidedBatch, Frame};
pub use halt::Halt;
pub use ledger::{Appended, Ledger};
pub use limits::Limits;
pub use member::{Core, Counters, Keys, Learner, Standing, View};
pub use member_address::{AddressBook, AddressRefusal, MemberAddress};
pub use neighbours::{MAX_FORMER_MEMBERS, Neighbour, former_members};
pub use protocol::{Hello, Incompatible, ProtocolVersion, Versions};
pub use record::Record;
pub use recovery::{Position, RecoverError, State, StateError, StateToStore};
pub use validation::{CheckedEntry, EntryRefusal, check_entries, check_entries_with};

pub use jurat_codec::EntryBytes;
pub use jurat_council::{
    AddressError, ChangeRefusal, CouncilChange, CouncilHistory, EpochOfError, EpochStep, Founder,
    FounderError, Genesis, GenesisError, HistoryError, HttpUrl, LayoutError, MAX_HISTORY_BYTES, Member,
    MemberName, MemberNameError, MembershipChange, Newcomer, NewcomerError, OrderRefusal, PeerAddress,
    RulesVersion, Seat, StepError, WorkError, WorkJson, judge_attestation, judge_attestor, judge_evidence,
    state_digest,
};
pub use jurat_exchange::{
    AnswerLetter, Arrival, BulletinEffects, BulletinExchange, BulletinMessage, ExchangeCounts, GateChange,
    GateCounts, GateExchange, GateNote, GateRow, GateState, GateView, INBOX_LIFE, ITEM_LIFE, Incoming,
    ItemRefusal, LedgerError, LetterHead, MAX_ANSWER_BYTES, MAX_FILE_NAME_BYTES, MAX_GATES, MAX_INBOX_OF_ONE,
    MAX_ITEM_BYTES_OF_ONE, MAX_ITEMS_OF_ONE, MAX_MESSAGE_BYTES, MAX_SHARED_BYTES, MAX_UNREAD,
    MAX_UNREAD_BYTES, MAX_UNREAD_MESSAGES, MailChange, MailCounts, MailExchange, MailRow, NotAnswered,
    NotDone, NotReceived, NotSent, NotShared, Outcome, Outgoing, PREKEY_LIFE, PersistedPosting, READ_LIFE,
    STORAGE_KEY_LIFE, Said, SentLetter, SentState, SentView, StorageKey, Stretch, WaitingLetter, Writer,
    open_answers,
};

/// Items for the other crates of this workspace. They may change in any version.
#[doc(hidden)]
pub mod internal {
    pub use crate::admission::{Denial, Door, Screened, Search};
    pub use jurat_council::internal::{MAX_REJOINS, Recorder, Rejoin, standing_in};
    pub use jurat_exchange::internal::{Extension, ExtensionKind, Route};

    pub use crate::member::entries_in;
    pub use crate::{
        incarnation::Incarnation,
        ledger::MAX_DERIVED_ENTRIES,
        member::{
            dates::{Checkpoints, Sizes},
            disaster::Muster,
            growth::Copied,
            known_steps::OtherHistory,
            pausing::Pause,
            rehearsal::RehearsalProgress,
            rejoin::Absence,
            renewal::Renewal,
            roll_call::RollCall,
        },
        recovery::{Start, records_for_rejoin},
        round_trips::{Echo, RoundTrips},
        window::Load,
    };
}

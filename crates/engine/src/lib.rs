//! A running member of a Jurat council: threads, journal, log and links around the state machine.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod admission;
mod attestors;
mod checker;
mod clock;
mod clock_jumps;
mod commitments;
mod denials;
mod disk_space;
mod disk_threads;
mod driver;
mod driver_thread;
mod engine;
mod entrance;
mod evidence;
mod flush_pace;
mod former_links;
mod handle;
mod histograms;
mod journal_writer;
mod ledger;
mod link;
mod lobby;
mod participation;
mod proven_entry;
mod receipts;
mod recovery;
mod refusal_pace;
mod registry_view;
mod rejoins;
mod replication;
mod screening;
mod status;
mod submission;
mod time_shares;
mod turns;
mod version;
mod waiters;

pub use attestors::entry_of_envelope;
pub use checker::CheckerStats;
pub use checker::{Batcher, Demand};
pub use clock::{Clock, unix_millis};
pub use clock_jumps::ClockJump;
pub use commitments::Commitments;
pub use disk_space::DiskSpace;
pub use driver::Stopped;
pub use engine::{Engine, Setup};
pub use entrance::Entrance;
pub use evidence::EvidenceStats;
pub use handle::{Handle, Stopping};
pub use histograms::{register_histograms, seconds_histogram};
pub use journal_writer::{Job, JournalStats, Released, write_jobs};
pub use ledger::StoredLedger;
pub use link::{BulletinSink, Known, LinkCounters, Peer, Peers};
pub use proven_entry::ProvenEntry;
pub use receipts::{Cosigners, NoReceipt, Receipts, verified};
pub use recovery::recover_with;
pub use recovery::{recover, tell_torn_tail};
#[doc(hidden)]
pub use registry_view::RegistryCopy;
pub use registry_view::{RegistryView, Seen};
pub use replication::{Replication, ReplicationMode, Unreplicated};
pub use status::{Detail, OTHER_NETWORK_ADVICE};
pub use submission::{Outcome, SubmitError, Timeouts};
pub use version::{name_build, version};

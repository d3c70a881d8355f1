//! Shared code of the suites: harnesses for real processes, and the bodies of the fuzz targets.
//!
//! The suites themselves are in `suites/`, and the fuzzer that calls the bodies in `fuzz/`.

mod attestor;
mod bulletin;
mod calendar;
pub mod chaos;
mod council;
mod eavesdropper;
mod federation;
pub mod fuzzing;
mod guide;
mod http;
mod load;
mod message;
mod node_files;
pub mod noise;
mod openmetrics;
mod ports;
mod preload;
mod process;
mod relay;
pub mod rfc6962;
mod skipping;
mod tiled_log;
mod wait;
pub mod wire;

pub use attestor::{Attestor, leaf_hash};
pub use bulletin::{stamped_posting, topic, unix_seconds};
pub use calendar::Calendar;
pub use council::{Council, Member, Place, path};
pub use eavesdropper::Eavesdropper;
pub use federation::Federation;
pub use guide::Guide;
pub use http::{Answer, Http, json_lines};
pub use load::{Load, Promises};
pub use message::{MessageWriter, message_terms};
pub use node_files::{assert_files_are_listed, unlisted_files};
pub use openmetrics::{Sample, parse_openmetrics};
pub use ports::Ports;
pub use preload::preload;
pub use process::{
    Finished, Node, Process, binary, command, finish, jurat, jurat_in, or_any_signer, or_offline, other_jurat,
};
pub use relay::Relay;
pub use skipping::skip;
pub use tiled_log::{ATTESTED, TILED_ORIGIN, TiledLog, tiled_policy};
pub use wait::{PATIENCE, until, until_stored, until_true};

/// Programs that follow the last release's READMEs still compile.
#[cfg(doctest)]
#[doc = include_str!("../compat/readmes.md")]
struct LastRelease;

//! Councils under load: the shipped limits, on lines, disks and checkers of finite speed.
//!
//! The other histories check what members decide. These measure how long that takes once queues form, so the nodes keep
//! their logs in memory, and the core itself takes no time.

mod clients;
mod council;
mod ledger;
mod lines;
mod setting;

pub use clients::Report;
pub use setting::Setting;

/// Plays a setting to its end.
#[must_use]
pub fn play(setting: &Setting) -> Report {
    council::Council::new(setting).run()
}

//! Waits for conditions, with a deadline. No suite waits for a fixed time.

use std::{
    fs,
    path::Path,
    thread,
    time::{Duration, Instant},
};

/// Time limit for a condition. It is much longer than anything takes on a busy machine, so only a failure waits
/// this long.
pub const PATIENCE: Duration = Duration::from_secs(90);

/// Time between two checks of a condition.
const LOOK: Duration = Duration::from_millis(20);

/// Repeats a check until it has a value, and returns that.
#[track_caller]
pub fn until<T>(what: &str, look: impl FnMut() -> Result<T, String>) -> T {
    until_within(PATIENCE, what, look)
}

/// Like [`until`], with another time limit.
#[track_caller]
pub(crate) fn until_within<T>(
    patience: Duration,
    what: &str,
    mut look: impl FnMut() -> Result<T, String>,
) -> T {
    let deadline = Instant::now() + patience;
    loop {
        match look() {
            Ok(value) => return value,
            Err(seen) if Instant::now() > deadline => {
                panic!("waited {} s for {what}; last seen: {seen}", patience.as_secs())
            }
            Err(_) => thread::sleep(LOOK),
        }
    }
}

/// Like [`until`], for conditions without a value.
#[track_caller]
pub fn until_true(what: &str, mut look: impl FnMut() -> bool) {
    until(what, || if look() { Ok(()) } else { Err("it is not so".into()) });
}

/// Waits until a node's directory has a log of this size. The directory is seconds behind the node's receipts.
#[track_caller]
pub fn until_stored(node: &Path, size: u64) {
    let stored = || fs::read_to_string(node.join("data/log/checkpoint")).ok()?.lines().nth(1)?.parse().ok();
    until_true("the log to be stored", || stored() == Some(size));
}

//! Computes stamps with a progress bar, and submits the stamped item.

use std::{num::NonZeroUsize, ops::ControlFlow, thread};

use hyper::body::Bytes;
use jurat_bulletin::{Effort, EffortRule, Rules, StampSubject, UnixSeconds, WorkDone, WorkRules};
use jurat_client::{Request, solving::solve};
use jurat_crypto::WorkFunction;
use jurat_engine::unix_millis;

use crate::{
    Failure,
    shared::{client::Client, output::Output},
};

/// Number of stamps that are made if the price keeps rising in the meantime.
pub(crate) const MOST_STAMPS: usize = 3;

/// The work for one message.
pub(crate) struct Work {
    pub(crate) threads: Option<NonZeroUsize>,
    pub(crate) max_effort: Option<u32>,
    /// Number of attempts so far.
    pub(crate) attempts: u64,
    pub(crate) output: Output,
}

impl Work {
    pub(crate) fn check_price(&self, effort: u32, rules: &Rules) -> Result<(), Failure> {
        affordable("message", effort, (rules.work.messages, rules.work.rule), self.max_effort)
    }

    /// Makes stamps, if the user allows their price.
    pub(crate) fn stamp(
        &mut self,
        subjects: &[StampSubject],
        rules: &Rules,
    ) -> Result<Vec<WorkDone>, Failure> {
        subjects.iter().try_for_each(|subject| self.check_price(subject.effort.amount(), rules))?;
        let stamps = stamp_all(subjects, &rules.work, self.threads, self.output)?;
        self.attempts += stamps.iter().map(|stamp| stamp.attempt + 1).sum::<u64>();
        Ok(stamps)
    }

    /// Returns the failure for a price that has risen during each attempt to pay it.
    pub(crate) fn outbid(effort: u32) -> Failure {
        Failure::unreachable(format!("the price rises faster than stamps are made, now {effort}; try again"))
    }
}

/// Searches for a stamp on several threads.
pub(crate) fn stamp(
    subject: &StampSubject,
    rules: &WorkRules,
    threads: Option<NonZeroUsize>,
    output: Output,
) -> Result<WorkDone, Failure> {
    stamp_all(&[*subject], rules, threads, output)?.pop().ok_or_else(unknown)
}

/// Searches for the stamps of several subjects, with one progress bar.
fn stamp_all(
    subjects: &[StampSubject],
    rules: &WorkRules,
    threads: Option<NonZeroUsize>,
    output: Output,
) -> Result<Vec<WorkDone>, Failure> {
    let threads = threads.or_else(|| thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
    let each = subjects.first().map_or(0, |subject| expected(subject.effort, rules));
    let bar = output.progress(each.saturating_mul(subjects.len() as u64), "stamping");

    let stamps = (0..).zip(subjects).map(|(done, subject)| {
        let search = subject.search(rules).map_err(|error| Failure::Usage(error.to_string()))?;
        let stamp = solve(&search, u64::MAX, threads, |begun| {
            bar.set_position(each.saturating_mul(done).saturating_add(begun.min(each)));
            ControlFlow::Continue(())
        });
        stamp.map_err(|error| Failure::Rejected(error.to_string()))
    });
    let stamps = stamps.collect();
    bar.finish_and_clear();
    stamps
}

/// Refuses to do more work than `most` or, by default, than 16 times the node's minimum.
pub(crate) fn affordable(
    what: &str,
    effort: u32,
    (least, rule): (Effort, EffortRule),
    most: Option<u32>,
) -> Result<(), Failure> {
    let most = most.unwrap_or_else(|| least.doubled(rule, 4).amount());
    if effort > most {
        return Err(Failure::Rejected(format!(
            "a {what} costs effort {effort} now, more than {most}; wait, or allow it with --max-effort"
        )));
    }
    Ok(())
}

/// Returns the failure for a node that asks for an unknown kind of work.
pub(crate) fn unknown() -> Failure {
    Failure::Unsupported(
        "the node asks for a kind of proof of work that this version does not support".into(),
    )
}

/// Submits the result of `stamped` for an effort, and again if the price has risen by then. Returns the answer
/// and the third value of `stamped`, after the path and the body.
pub(crate) fn hand_in<T>(
    client: &Client,
    mut effort: u32,
    stamped: impl Fn(u32) -> Result<(String, Vec<u8>, T), Failure>,
) -> Result<(Bytes, T), Failure> {
    let runtime = crate::runtime()?;
    for _ in 0..MOST_STAMPS {
        let (path, body, made) = stamped(effort)?;
        let answer = runtime.block_on(client.send(Request::post(&path, "application/octet-stream", body)))?;
        // The price may have risen while the stamp was made.
        if let Some(price) = answer.price().filter(|price| *price > effort) {
            effort = price;
            continue;
        }
        return Ok((answer.success()?, made));
    }
    Err(Work::outbid(effort))
}

/// Returns the time for a stamp that is made now, in seconds.
pub(crate) fn stamp_time() -> UnixSeconds {
    UnixSeconds(u32::try_from(unix_millis() / 1000).unwrap_or(u32::MAX))
}

/// Returns the average number of attempts.
fn expected(effort: Effort, rules: &WorkRules) -> u64 {
    let digests = match rules.rule {
        EffortRule::ZeroBits => 1_u64.checked_shl(effort.amount()).unwrap_or(u64::MAX),
        EffortRule::Linear => effort.amount().into(),
    };
    match rules.function {
        WorkFunction::Tape(_) => digests,
        // An attempt finds two solutions on average.
        WorkFunction::Equihash => digests.div_ceil(2),
    }
}

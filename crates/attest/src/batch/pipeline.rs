//! Submission of many attestations. Each stage has a thread, so that all of them work at once:
//!
//! ```text
//! sign ─► send ─► await answers ─► check and draft ─► sync and place ─► report
//! ```
//!
//! A stage ends when the one before it has ended. It ignores a failure to pass its work on: the next stage is gone only if the
//! batch has failed or a thread has panicked, and both are reported.
//!
//! If threads or descriptors are scarce, the caller's thread takes each request through all stages.

use std::{
    iter::once,
    mem::take,
    sync::{
        OnceLock,
        mpsc::{self, Receiver, SyncSender},
    },
    thread,
    time::Duration,
};

use jurat_client::RefusalKind;
use jurat_os::descriptors::lacks_descriptors;
use jurat_verify::source::Pending;

use super::{
    Pause, Prepared,
    pause::Busy,
    receipts::{self, Draft, Placed},
    rounds::Rounds,
};
use crate::{
    Council, Event, Failure, Signer,
    council::{
        CheckedLog,
        lines::{BYTES_AT_ONCE, LINES_AT_ONCE, LineProblem, Lines, lines_of, post},
    },
    event::Reporter,
    naming,
    place::{Sent, retain_named},
    standing::{Repetition, Repetitions, retractions::RetractionFilter},
};

/// Maximum number of open requests. With one, the members would take turns instead of working together.
const OPEN_REQUESTS: usize = 4;
/// Time for which each request of an import waits for room at an overloaded node. Imports compete for that room, so one
/// of their many requests is bound to lose all of the usual attempts.
const IMPORT_PATIENCE: Duration = Duration::from_mins(5);

/// The attestations of one request, and its body.
#[derive(Default)]
struct Request {
    files: Vec<Prepared>,
    body: Vec<u8>,
}

/// A request that a node has yet to answer.
struct OpenRequest {
    files: Vec<Prepared>,
    answer: Pending<Result<Lines, Failure>>,
}

/// The files of a request, and the node's answer.
struct Submitted {
    files: Vec<Prepared>,
    lines: Lines,
}

/// The receipts of one answer, in temporary files.
struct Drafts {
    drafts: Vec<Result<Draft, Failure>>,
    busy: Busy,
}

type Outcomes = Vec<Result<Placed, Failure>>;

/// The results so far.
#[derive(Default)]
struct Tally {
    /// The number of saved receipts.
    saved: usize,
    /// The statements among them that the log had before.
    repetitions: Repetitions,
}

pub(super) struct Pipeline<'a> {
    council: &'a Council,
    log: &'a CheckedLog,
    reporter: &'a Reporter<'a>,
    pause: &'a Pause,
    /// `None` for envelopes that were signed elsewhere.
    signer: Option<&'a Signer>,
    /// Time for which a request waits for room at an overloaded node.
    deadline: Duration,
    /// The first failure that concerns all files. No further request is sent after it.
    failure: OnceLock<Failure>,
}

impl<'a> Pipeline<'a> {
    /// Submits the `first` attestations and those of all later rounds, and saves their receipts.
    pub(super) fn run(
        council: &'a Council,
        log: &'a CheckedLog,
        reporter: &'a Reporter<'a>,
        pause: &'a Pause,
        signer: Option<&'a Signer>,
        first: Vec<Prepared>,
        rounds: Rounds<'_>,
    ) -> Result<(), Failure> {
        let all = first.len() + rounds.left();
        let deadline = if all > 1 { IMPORT_PATIENCE } else { Duration::ZERO };
        reporter.tell(Event::Sending(all));

        let pipeline = Self { council, log, reporter, pause, signer, deadline, failure: OnceLock::new() };
        let mut tally = Tally::default();
        let mut work = Some((first, rounds));
        if !lacks_descriptors() {
            pipeline.run_on_threads(&mut work, &mut tally);
        }
        if let Some((first, rounds)) = work {
            pipeline.sign(first, rounds, |request| {
                if let Some(answer) = pipeline.send(request).and_then(|open| pipeline.await_answer(open)) {
                    pipeline.report(pipeline.place(once(pipeline.draft(answer))), &mut tally);
                }
            });
        }
        let Tally { saved, repetitions } = tally;

        let explain = |failure| match signer.and_then(|signer| signer.vkey().ok()) {
            Some(key) => council.with_cause(failure, key),
            None => failure,
        };
        match pipeline.failure.into_inner().map(explain) {
            None => {
                reporter.warn_of(repetitions.look_up(council));
                Ok(())
            }
            Some(failure) if all == 1 => Err(failure),
            Some(failure) => {
                let advice = if failure.is_inconclusive() { ": run the command again" } else { "" };
                Err(failure.map(|message| {
                    format!("{message}; {} of {all} files got no receipt in this run{advice}", all - saved)
                }))
            }
        }
    }

    /// Gives each stage a thread. The work stays where it is if the system refuses one.
    fn run_on_threads(&self, work: &mut Option<(Vec<Prepared>, Rounds<'_>)>, tally: &mut Tally) {
        let (to_send, requests) = mpsc::sync_channel(OPEN_REQUESTS);
        // The threads at both ends of this channel each hold one more open request.
        let (to_await, open_requests) = mpsc::sync_channel(OPEN_REQUESTS - 2);
        let (to_draft, answers) = mpsc::sync_channel(OPEN_REQUESTS);
        let (to_place, drafts) = mpsc::sync_channel(OPEN_REQUESTS);
        // Drafts must not wait for a caller who is slow to take events. The number of files bounds this channel.
        let (to_report, outcomes) = mpsc::channel();

        let place = move || {
            while let Ok(first) = drafts.recv() {
                // All drafts that are ready share one sync.
                let _ = to_report.send(self.place(once(first).chain(drafts.try_iter().take(OPEN_REQUESTS))));
            }
        };
        let sign = move || {
            if let Some((first, rounds)) = work.take() {
                self.sign(first, rounds, |request| drop(to_send.send(request)));
            }
        };
        // The stage that takes the work starts last.
        let stages: [Box<dyn FnOnce() + Send + '_>; 5] = [
            Box::new(place),
            Box::new(move || forward(answers, &to_place, |answer| Some(self.draft(answer)))),
            Box::new(move || forward(open_requests, &to_draft, |open| self.await_answer(open))),
            Box::new(move || forward(requests, &to_await, |request| self.send(request))),
            Box::new(sign),
        ];
        thread::scope(|scope| {
            let _ = stages
                .into_iter()
                .try_for_each(|stage| thread::Builder::new().spawn_scoped(scope, stage).map(drop));
            for outcomes in outcomes {
                self.report(outcomes, tally);
            }
        });
    }

    fn sign(&self, first: Vec<Prepared>, mut rounds: Rounds<'_>, mut next: impl FnMut(Request)) {
        let mut filter = RetractionFilter::new(self.council, self.log, rounds.revival(), rounds.reviser());
        let origin = self.log.origin();
        let mut round = first;
        loop {
            for prepared in &mut round {
                prepared.keep_names_out_of(self.log);
            }
            let mut sifted = filter.sift(round, rounds.left(), self.reporter);
            retain_named(&mut sifted, origin.as_ref(), |failure| self.reporter.fail(failure));
            into_requests(sifted).into_iter().for_each(&mut next);
            if rounds.left() == 0 || self.failure.get().is_some() {
                return;
            }
            // Each round must see the withdrawals that were logged during the one before.
            self.council.location.expire_view(0);
            round = match rounds.prepare_writable(Sent::OtherFiles, self.pause, self.reporter) {
                Ok(round) => round,
                Err(failure) => return self.fail(failure),
            };
            match self.council.demand_entries_of(round.iter().map(|it| &it.place), self.log) {
                Ok(None) => {}
                // A log that seemed to be empty was not asked about any file.
                Ok(Some(later)) => {
                    filter = RetractionFilter::new(self.council, &later, rounds.revival(), rounds.reviser());
                }
                Err(failure) => return self.fail(failure),
            }
        }
    }

    fn send(&self, Request { files, body }: Request) -> Option<OpenRequest> {
        if self.failure.get().is_some() {
            return None;
        }
        let client = self.log.node().map_err(|failure| self.fail(failure)).ok()?;
        let answer = self.council.location.spawn(post(client, files.len(), body, self.deadline));
        Some(OpenRequest { files, answer })
    }

    /// Awaits an answer even after a failure, since what is logged needs its receipt.
    fn await_answer(&self, OpenRequest { mut files, answer }: OpenRequest) -> Option<Submitted> {
        let mut lines = answer.wait().flatten().map_err(|failure| self.fail(failure)).ok()?;
        if self.log.may_refuse_hashes()
            && let Err(failure) = self.resend_without_hashes(&mut files, &mut lines)
        {
            self.fail(failure);
        }
        Some(Submitted { files, lines })
    }

    /// Sends the statements again that a log has refused only for the hashes of their names, and replaces their lines.
    fn resend_without_hashes(&self, files: &mut [Prepared], lines: &mut Lines) -> Result<(), Failure> {
        let Some(signer) = self.signer else { return Ok(()) };
        let mut answers = lines_of(&lines.text);
        let mut bare = Vec::new();
        for (place, (prepared, line)) in files.iter().zip(&answers).enumerate() {
            if serde_json::from_str(line)
                .is_ok_and(|it: LineProblem| it.error.kind() == RefusalKind::NoFreeText)
                && let Some(statement) = naming::without_hash(signer, &prepared.attestation)
            {
                bare.push((place, statement?));
            }
        }
        if bare.is_empty() {
            return Ok(());
        }

        let body: String = bare.iter().map(|(_, statement)| statement.to_envelope() + "\n").collect();
        let posting = post(self.log.node()?, bare.len(), body.into(), self.deadline);
        let again = self.council.location.spawn(posting).wait().flatten()?;
        for ((place, statement), line) in bare.into_iter().zip(lines_of(&again.text)) {
            (files[place].attestation, answers[place]) = (statement, line);
        }
        *lines = Lines { text: answers.join("\n"), retry_after: lines.retry_after.max(again.retry_after) };
        Ok(())
    }

    fn draft(&self, Submitted { files, lines }: Submitted) -> Drafts {
        let busy = self.pause.busy();
        let answers = lines_of(&lines.text);
        let mut drafts = Vec::with_capacity(answers.len());
        let all = receipts::draft_all(files, &answers, lines.retry_after, self.council, self.log);
        for (draft, line) in all.into_iter().zip(answers) {
            match draft {
                // Envelopes may have several signers.
                Err(failure) if self.signer.is_some() && receipts::refuses_key(line) => self.fail(failure),
                draft => drafts.push(draft),
            }
        }
        Drafts { drafts, busy }
    }

    fn place(&self, ready: impl Iterator<Item = Drafts>) -> Outcomes {
        let (ready, _busy): (Vec<_>, Vec<_>) = ready.map(|Drafts { drafts, busy }| (drafts, busy)).unzip();
        receipts::keep_all(ready.into_iter().flatten().collect(), self.log)
    }

    fn report(&self, outcomes: Outcomes, tally: &mut Tally) {
        let mut receipts = Vec::with_capacity(outcomes.len());
        for outcome in outcomes {
            match outcome {
                Ok(Placed { mut saved, attestation, stands_alone }) => {
                    self.reporter.warn_of(std::mem::take(&mut saved.warnings));
                    for size in &mut saved.other_sizes {
                        self.reporter.warn_of(std::mem::take(&mut size.warnings));
                    }
                    let index = saved.logged.index;
                    self.council.recent.note_entry(index, &attestation);
                    if self.log.had(index) {
                        let repetition = Repetition { file: saved.file.clone(), index, attestation };
                        if stands_alone {
                            tally.repetitions.add_standing(repetition);
                        } else {
                            tally.repetitions.add(repetition);
                        }
                    }
                    receipts.push(saved);
                }
                Err(failure) => self.reporter.fail(failure),
            }
        }
        tally.saved += receipts.len();
        self.reporter.tell(Event::Saved(receipts));
    }

    fn fail(&self, failure: Failure) {
        self.failure.get_or_init(|| failure);
    }
}

/// Passes the results of a stage on to the next, in order.
fn forward<I, O>(input: Receiver<I>, next: &SyncSender<O>, stage: impl FnMut(I) -> Option<O>) {
    for output in input.into_iter().filter_map(stage) {
        let _ = next.send(output);
    }
}

/// Divides attestations among requests.
fn into_requests(round: Vec<Prepared>) -> Vec<Request> {
    let mut requests = Vec::new();
    let mut request = Request::default();
    for prepared in round {
        let line = prepared.attestation.to_envelope();
        if request.files.len() == LINES_AT_ONCE || request.body.len() + line.len() > BYTES_AT_ONCE {
            requests.push(take(&mut request));
        }
        request.body.extend_from_slice(line.as_bytes());
        request.body.push(b'\n');
        request.files.push(prepared);
    }
    if !request.files.is_empty() {
        requests.push(request);
    }
    requests
}

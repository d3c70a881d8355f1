//! Submissions to the council to which this node belongs.

use std::sync::{Arc, atomic::Ordering::Relaxed};

use axum::http::StatusCode;
use jurat_codec::EntryBytes;
use jurat_engine::{Handle, Outcome, SubmitError, Timeouts};
use jurat_member::Denial;

use crate::{
    Answer, Bodies, BoxFuture, Destination, HttpStats, Problem, Wait, delay::Delay, refusals,
    submitted_operations::SubmittedOperations,
};

/// The destination of a member's submissions.
#[derive(Debug)]
pub struct OwnCouncil {
    member: Arc<Handle>,
    timeouts: Timeouts,
    bodies: Bodies,
    stats: Arc<HttpStats>,
    operations: SubmittedOperations,
}

impl OwnCouncil {
    /// Creates the destination for a running member.
    pub fn new(member: Arc<Handle>, timeouts: Timeouts, stats: Arc<HttpStats>) -> Self {
        Self {
            member,
            timeouts,
            bodies: Bodies::default(),
            stats,
            operations: SubmittedOperations::default(),
        }
    }

    /// Returns the queue of the registry operations that the member accepts.
    #[must_use]
    pub fn operations(&self) -> SubmittedOperations {
        self.operations.clone()
    }

    fn answer(&self, outcome: Outcome, wait: Option<Wait>) -> Answer {
        if let Outcome::Certified(_, receipt) = &outcome
            && let Some(decision) = receipt.erased_by()
        {
            let detail = format!("this entry was logged, and then erased by decision {decision}");
            return self.stats.refuse(Problem::new(
                StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS,
                "erased",
                detail,
            ));
        }
        match outcome {
            Outcome::Certified(leaf, receipt) if receipt.is_refused() => Answer::Refused {
                error: refusals::of_logged(self.member.why_refused(&leaf).as_ref(), receipt.to_answer()),
            },
            Outcome::Certified(_, receipt) if wait.is_some() => Answer::Proven(receipt),
            Outcome::Certified(leaf, _) | Outcome::Accepted(leaf) => {
                Answer::Accepted { leaf_hash: leaf.to_string() }
            }
            Outcome::Late(leaf, reason) => {
                self.stats.timed_out.fetch_add(1, Relaxed);
                let detail = if self.member.replication.as_ref().is_some_and(|copy| copy.is_synchronous()) {
                    format!("{reason}. The entry is not in the copy yet: submit it again")
                } else {
                    format!(
                        "{reason}. This node keeps the entry, but the council may still refuse it: ask for its receipt at \
                         /api/v1/receipts/{leaf}, or submit it again"
                    )
                };
                let error = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "no receipt yet", detail);
                Answer::Refused { error: error.retry_after(2) }
            }
            Outcome::Invalid(refusal) => self.stats.refuse(refusals::of_entry(&refusal)),
            Outcome::Futile(refusal) => self.stats.refuse(refusals::of_order(&refusal)),
        }
    }

    fn problem_of_denial(&self, denial: &Denial) -> Problem {
        let mut problem = refusals::of_denial(denial);
        // Without a quorum, the node won't catch up in a moment.
        if *denial == Denial::Behind
            && let Some(reason) = self.member.detail().lacking_quorum()
        {
            problem.detail = format!("{reason}; {}", problem.detail);
        }
        problem
    }

    fn problem(&self, error: &SubmitError) -> Problem {
        let unavailable = |title| Problem::new(StatusCode::SERVICE_UNAVAILABLE, title, error.to_string());
        match error {
            SubmitError::NotAMember(_) => unavailable("not a member"),
            SubmitError::Overloaded if let Some(jump) = self.member.clock_jump() => {
                Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", jump.to_string()).retry_after(2)
            }
            SubmitError::Overloaded if let Some(outage) = self.member.copy_outage() => {
                Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", outage).retry_after(2)
            }
            // Imports wait minutes for an overloaded node, but this one has no prospect of room.
            SubmitError::Overloaded if let Some(reason) = self.member.detail().lacking_quorum() => {
                let detail = format!("{reason}; {error}");
                Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", detail).retry_after(2)
            }
            SubmitError::Overloaded => {
                self.stats.overloaded.fetch_add(1, Relaxed);
                unavailable("overloaded").retry_after(1)
            }
            SubmitError::Stopping(_) if let Some(outage) = self.member.copy_outage() => {
                Problem::new(StatusCode::SERVICE_UNAVAILABLE, "stopping", outage).retry_after(5)
            }
            SubmitError::Stopping(_) => unavailable("stopping").retry_after(5),
            SubmitError::Log(error) => Problem::internal(error),
        }
    }
}

impl Destination for OwnCouncil {
    fn bodies(&self) -> &Bodies {
        &self.bodies
    }

    fn submit(
        self: Arc<Self>,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
        stamp: Option<u64>,
    ) -> BoxFuture<Result<Vec<Answer>, Problem>> {
        Box::pin(self.answers(parsed, wait, stamp))
    }
}

impl OwnCouncil {
    async fn answers(
        self: Arc<Self>,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
        stamp: Option<u64>,
    ) -> Result<Vec<Answer>, Problem> {
        // The lines are taken apart, so that their list is freed before the wait for receipts.
        let (count, mut entries, mut malformed) =
            (parsed.len(), Vec::with_capacity(parsed.len()), Vec::new());
        for (place, line) in parsed.into_iter().enumerate() {
            match line {
                Ok(entry) => entries.push(entry),
                Err(problem) => malformed.push((place, problem)),
            }
        }
        let operations = SubmittedOperations::among(&entries);
        let outcomes =
            self.member.submit(entries, wait.map(|Wait::Receipt| self.timeouts), stamp, Delay::until).await;
        let mut outcomes = outcomes.map_err(|error| self.problem(&error))?.into_iter();
        for (position, entry) in operations {
            if let Some(Ok(outcome)) = outcomes.as_slice().get(position) {
                self.operations.push(entry, outcome);
            }
        }
        // A stamp covers the whole request.
        if let Some(Err(unpaid)) =
            outcomes.as_slice().iter().find(|outcome| matches!(outcome, Err(Denial::Unpaid(_))))
        {
            return Err(refusals::of_denial(unpaid));
        }

        let (mut malformed, mut answers) = (malformed.into_iter().peekable(), Vec::with_capacity(count));
        answers.extend((0..count).filter_map(|place| match malformed.next_if(|(at, _)| *at == place) {
            Some((_, problem)) => Some(self.stats.refuse(problem)),
            None => Some(match outcomes.next()? {
                Ok(outcome) => self.answer(outcome, wait),
                Err(denial) => self.stats.refuse(self.problem_of_denial(&denial)),
            }),
        }));
        Ok(answers)
    }
}

//! The log's side of C2SP tlog-witness, without I/O: which request to send to a witness next.
//!
//! The protocol has no way to ask a witness what it accepts. Some refuse extension lines, Sigsum's parser also
//! refuses a second signature of the log, most know the key of only one member, and a Jurat witness needs the
//! signatures of several. So the client offers one form after the other, and begins with the successful one
//! next time.

use alloc::{
    collections::VecDeque,
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::ops::Range;

use crate::{
    Note, NoteSignature, Origin, Policy, TreeSize,
    plain::plain_text,
    witness::{WitnessAnswer, WitnessAnswerError},
};

/// Maximum number of answers 409 for one checkpoint. Others may submit checkpoints at the same time.
const MAX_CONFLICTS: usize = 4;

/// A form in which a checkpoint is offered.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Form {
    /// The checkpoint as the council certified it.
    #[default]
    Whole,
    /// The plain checkpoint, signed by these members in the caller's list.
    Plain(Range<usize>),
}

/// The reason why a witness has not cosigned.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotCosigned {
    /// The witness has seen a larger tree.
    #[error("the witness has cosigned {0} entries already, and no smaller checkpoint any more")]
    Overtaken(TreeSize),
    /// The witness named a new size in each answer.
    #[error("others keep the witness busy; ask again")]
    Busy,
    /// The witness refused each form, or its answer is malformed.
    #[error(transparent)]
    Answer(#[from] WitnessAnswerError),
}

/// The state of the requests to one witness.
#[derive(Clone, Debug, Default)]
pub struct WitnessClient {
    old: TreeSize,
    size: TreeSize,
    accepted: Form,
    untried: VecDeque<Form>,
    conflicts: usize,
    refusal: Option<WitnessAnswerError>,
}

impl WitnessClient {
    /// Begins with a checkpoint of this size. The caller can ask `signers` members for its plain form.
    pub fn begin(&mut self, size: TreeSize, signers: usize) {
        // The first signer is the nearest; forms with the others cost more requests.
        let singly = (1..signers).map(|signer| signer..signer + 1);
        let plain = [0..1, 0..signers].into_iter().take(signers).chain(singly).map(Form::Plain);
        self.untried = [Form::Whole].into_iter().chain(plain).filter(|form| *form != self.accepted).collect();
        self.untried.push_front(self.accepted.clone());

        self.old = self.old.min(size);
        self.size = size;
        self.conflicts = 0;
        self.refusal = None;
    }

    /// Returns the old size and the form for the next request, or the last refusal if no form is left.
    pub fn request(&self) -> Result<(TreeSize, Form), NotCosigned> {
        match self.untried.front() {
            Some(form) => Ok((self.old, form.clone())),
            None => Err(self.refusal.clone().unwrap_or(WitnessAnswerError::Malformed).into()),
        }
    }

    /// Gives up the present form, for example because its signers can't be reached.
    pub fn skip(&mut self) {
        self.untried.pop_front();
    }

    /// Reads the witness's answer. Returns its unverified lines, or `None` if another request has to follow.
    pub fn answered(&mut self, status: u16, body: &[u8]) -> Result<Option<Vec<NoteSignature>>, NotCosigned> {
        match WitnessAnswer::read(status, body) {
            Ok(WitnessAnswer::Cosigned(lines)) => {
                self.accepted = self.untried.pop_front().unwrap_or_default();
                self.old = self.size;
                return Ok(Some(lines));
            }
            Ok(WitnessAnswer::ProveFrom(seen)) => {
                self.old = seen;
                self.conflicts += 1;
                if seen > self.size {
                    return Err(NotCosigned::Overtaken(seen));
                }
                if self.conflicts == MAX_CONFLICTS {
                    return Err(NotCosigned::Busy);
                }
            }
            // A witness answers 500 if its parser accepts extension lines and its signer does not.
            Err(refusal @ WitnessAnswerError::Refused { status: 400 | 403 | 422 | 500, .. }) => {
                self.refusal = Some(refusal);
                self.skip();
            }
            Err(error) => return Err(error.into()),
        }
        Ok(None)
    }
}

/// Returns the path at which a member signs the plain checkpoint of this size.
#[must_use]
pub fn plain_checkpoint_path(size: TreeSize) -> String {
    format!("/plain-checkpoint?size={size}")
}

/// Returns the URLs that a policy has for the members of a log.
#[must_use]
pub fn member_urls(policy: &Policy, origin: &Origin) -> Vec<String> {
    let members = policy.logs().iter().filter(|log| log.vkey.name().as_str() == origin.as_str());
    members.filter_map(|log| Some(log.url.as_ref()?.to_string())).collect()
}

/// Joins the answers of members into the plain form of the checkpoint `whole`. Keeps one valid line for each log
/// key of the policy, so that a faulty member can't spoil the request. Returns `None` if there is no such line.
#[must_use]
pub fn join_plain(policy: &Policy, whole: &Note, answers: &[Note]) -> Option<Note> {
    let text = plain_text(whole.text());
    let mut lines = policy.logs().iter().filter_map(|log| {
        let mut lines = answers.iter().flat_map(Note::signatures);
        lines.find(|line| line.is_by(&log.vkey) && line.verify(&text, &log.vkey).is_ok()).cloned()
    });

    let mut note = Note::new(text.clone(), lines.next()?);
    // A full note has more signatures than any witness needs.
    let _ = lines.try_for_each(|line| note.add(line));
    Some(note)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn begun(signers: usize) -> WitnessClient {
        let mut client = WitnessClient::default();
        client.begin(TreeSize::new(9).unwrap(), signers);
        client
    }

    #[test]
    fn each_form_is_offered_once() {
        for (signers, forms) in [(0, 1), (1, 2), (4, 6)] {
            let mut client = begun(signers);
            let mut offered = Vec::new();
            while let Ok((_, form)) = client.request() {
                assert!(!offered.contains(&form));
                offered.push(form);
                assert_eq!(client.answered(403, b"unknown key"), Ok(None));
            }
            assert_eq!(offered.len(), forms);
            assert!(client.request().unwrap_err().to_string().contains("unknown key"));
        }
    }

    #[test]
    fn the_accepted_form_comes_first_next_time() {
        let mut client = begun(4);
        client.answered(400, b"").unwrap();
        client.answered(200, b"").unwrap();
        client.begin(TreeSize::new(12).unwrap(), 4);
        assert_eq!(client.request(), Ok((TreeSize::new(9).unwrap(), Form::Plain(0..1))));
    }

    #[test]
    fn conflicts_end() {
        let mut client = begun(1);
        for _ in 1..MAX_CONFLICTS {
            assert_eq!(client.answered(409, b"3\n"), Ok(None));
        }
        assert_eq!(client.answered(409, b"4\n"), Err(NotCosigned::Busy));
        assert_eq!(begun(1).answered(409, b"10\n"), Err(NotCosigned::Overtaken(TreeSize::new(10).unwrap())));
    }
}

//! Passing submissions on to the council. This node itself answers invalid submissions and those that are in
//! its copy of the log. It checks the council's answers to the others.

use std::sync::{Arc, atomic::Ordering};

use axum::http::StatusCode;
use jurat_api::{counts, log_json::ReceiptAnswer};
use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_engine::verified;
use jurat_http::{Answer, Bodies, BoxFuture, Destination, Problem, Wait, bad_signature, certified_by};
use jurat_log::{Checkpoint, Entry, Note, leaf_hash, refused_form};
use tracing::error;

use super::Following;

/// Maximum size of one request to the council in bytes. A request may have any number of entries.
const REQUEST_BYTES: usize = 8 << 20;
/// Maximum size of an answer about an entry in bytes, in addition to several times the entry's size.
const ANSWER_BYTES: usize = 64 << 10;
/// Number of seconds after which a client without a receipt may retry.
const NOT_YET: u32 = 2;

/// An entry that was passed on, with the place of its answer.
struct Sent {
    place: usize,
    bytes: EntryBytes,
    leaf: Digest,
}

/// The entries of a submission, sorted by how they are answered.
struct Sorted {
    /// Answers that are known already, by place.
    answers: Vec<Option<Answer>>,
    /// Attestations to pass on, as envelopes.
    attestations: Vec<(String, Sent)>,
    /// Signed operations to pass on.
    operations: Vec<(Vec<u8>, Sent)>,
}

impl Destination for Following {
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

impl Following {
    async fn answers(
        self: Arc<Self>,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
        stamp: Option<u64>,
    ) -> Result<Vec<Answer>, Problem> {
        let following = self.clone();
        // This verifies signatures and reads the disk.
        let sorted =
            tokio::task::spawn_blocking(move || following.sort_out(parsed, wait, stamp.is_some())).await;
        let Sorted { mut answers, attestations, operations } =
            sorted.map_err(|error| Problem::internal(&error))??;
        self.passed_on.fetch_add((attestations.len() + operations.len()) as u64, Ordering::Relaxed);
        let query = match (wait, stamp) {
            (None, None) => String::new(),
            (None, Some(nonce)) => format!("?stamp={nonce}"),
            (Some(Wait::Receipt), None) => "?wait=receipt".into(),
            (Some(Wait::Receipt), Some(nonce)) => format!("?wait=receipt&stamp={nonce}"),
        };
        for (body, sent) in requests_of(attestations) {
            let limit = 4 * body.len() + sent.len() * ANSWER_BYTES;
            let path = format!("/api/v1/attestations{query}");
            let (told, retry_after) = self.council.post(&path, "application/x-ndjson", body, limit).await?;
            let mut lines = told.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
            for sent in sent {
                let answer = lines.next().map(serde_json::from_slice).and_then(Result::ok);
                let answer = answer.map(|answer| match answer {
                    Answer::Refused { error } if error.is_about_writer() => {
                        Answer::Refused { error: error.retry_after(retry_after) }
                    }
                    answer => answer,
                });
                answers[sent.place] = Some(self.checked(answer, &sent));
            }
        }
        for (body, sent) in operations {
            let (path, limit) = (format!("/api/v1/operations{query}"), 4 * body.len() + ANSWER_BYTES);
            let answer = match self.council.post(&path, "application/octet-stream", body, limit).await {
                Ok((told, _)) => serde_json::from_slice(&told).ok(),
                Err(error) if error.status < 500 => Some(Answer::Refused { error }),
                Err(error) => return Err(error),
            };
            answers[sent.place] = Some(self.checked(answer, &sent));
        }
        Ok(answers.into_iter().flatten().collect())
    }
}

impl Following {
    /// Separates the entries that can be answered here from those to pass on. A stamp holds only for all together.
    fn sort_out(
        &self,
        parsed: Vec<Result<EntryBytes, Problem>>,
        wait: Option<Wait>,
        is_stamped: bool,
    ) -> Result<Sorted, Problem> {
        let checks_signatures = !is_stamped && !self.council_screens.load(Ordering::Relaxed);
        let mut answers: Vec<Option<Answer>> = Vec::with_capacity(parsed.len());
        let (mut attestations, mut operations) = (Vec::new(), Vec::new());
        for (place, entry) in parsed.into_iter().enumerate() {
            answers.push(None);
            let bytes = match entry {
                Ok(bytes) => bytes,
                Err(error) => {
                    answers[place] = Some(self.http_stats.refuse(error));
                    continue;
                }
            };
            let leaf = leaf_hash(&bytes.0);
            if let Some(error) = self.log.refuse_erased(&leaf) {
                answers[place] = Some(self.http_stats.refuse(error));
                continue;
            }
            if !is_stamped && let Some(known) = certified_by(&self.receipts, &leaf, || None)? {
                answers[place] = Some(match (known, wait) {
                    (Err(error), _) => Answer::Refused { error },
                    (Ok(receipt), Some(Wait::Receipt)) => Answer::Receipt(receipt),
                    (Ok(_), None) => Answer::Accepted { leaf_hash: leaf.to_string() },
                });
                continue;
            }
            let decoded = Entry::decode(&bytes.0);
            let sent = Sent { place, bytes, leaf };
            match decoded {
                Ok(Entry::Attestation(attestation)) => {
                    match checks_signatures.then(|| bad_signature(&attestation)).flatten() {
                        Some(error) => answers[place] = Some(self.http_stats.refuse(error)),
                        None => attestations.push((attestation.to_envelope(), sent)),
                    }
                }
                Ok(Entry::RegistryOperation(operation)) => {
                    operations.push((operation.as_bytes().to_vec(), sent));
                }
                _ => {
                    let detail = "only the council makes such entries";
                    let problem = Problem::new(StatusCode::BAD_REQUEST, "not a submission", detail);
                    answers[place] = Some(self.http_stats.refuse(problem));
                }
            }
        }
        Ok(Sorted { answers, attestations, operations })
    }

    /// Checks the council's answer about an entry, and replaces it if it can't be verified.
    fn checked(&self, answer: Option<Answer>, sent: &Sent) -> Answer {
        let held = match answer {
            None | Some(Answer::Proven(_)) => Err("it makes no sense".into()),
            Some(Answer::Receipt(told)) => self.verified(&told, &sent.bytes.0).map(Answer::Receipt),
            Some(Answer::Accepted { leaf_hash }) if leaf_hash == sent.leaf.to_string() => {
                Ok(Answer::Accepted { leaf_hash })
            }
            Some(Answer::Accepted { leaf_hash }) => Err(format!("it is about the entry {leaf_hash}")),
            Some(Answer::Refused { error }) => {
                Ok(Answer::Refused { error: self.checked_refusal(error, sent) })
            }
        };
        held.unwrap_or_else(|reason| {
            self.council.counts().unverified.fetch_add(1, Ordering::Relaxed);
            error!(leaf = %sent.leaf, reason, "an answer of the council does not hold");
            let detail = format!(
                "a node of the council was asked, and its answer about {} does not hold: {reason}",
                sent.leaf
            );
            Answer::Refused {
                error: Problem::new(StatusCode::BAD_GATEWAY, "the council's answer does not hold", detail),
            }
        })
    }

    /// Verifies a logged refusal, for which the log has a proof. For any other refusal there is only the
    /// node's word.
    fn checked_refusal(&self, mut error: Problem, sent: &Sent) -> Problem {
        if error.is_about_writer() || &*error.title == "not a known writer" {
            self.council_screens.store(true, Ordering::Relaxed);
        }

        error.logged = error
            .logged
            .and_then(|told| self.verified(&told, &refused_form(sent.bytes.0.to_vec())).ok().map(Box::new));
        if matches!(error.status, 429 | 503) && error.retry_after.is_none() {
            error.retry_after(NOT_YET)
        } else {
            error
        }
    }

    fn verified(&self, told: &ReceiptAnswer, bytes: &[u8]) -> Result<ReceiptAnswer, String> {
        let reader = &self.log.reader;
        let judge = |note: &Note| -> Result<Checkpoint, String> {
            let checkpoint = self.rules.judge(note)?;
            let size = checkpoint.size();
            if size <= reader.head().size
                && reader.root_at(size).map_err(|error| error.to_string())? != *checkpoint.root()
            {
                return Err(format!("the log had another root at {}: it has forked", counts::entries(size)));
            }
            Ok(checkpoint)
        };
        verified(told, bytes, self.rules.cosigners(), &judge)
    }
}

/// Groups attestations into requests of limited size, one attestation per line.
fn requests_of(attestations: Vec<(String, Sent)>) -> Vec<(Vec<u8>, Vec<Sent>)> {
    let mut requests: Vec<(Vec<u8>, Vec<Sent>)> = Vec::new();
    for (envelope, sent) in attestations {
        let fits = |(body, _): &&mut (Vec<u8>, Vec<Sent>)| body.len() + envelope.len() < REQUEST_BYTES;
        match requests.last_mut().filter(fits) {
            Some((body, places)) => {
                body.extend_from_slice(envelope.as_bytes());
                body.push(b'\n');
                places.push(sent);
            }
            None => requests.push(((envelope + "\n").into_bytes(), vec![sent])),
        }
    }
    requests
}

//! Cosignatures of witnesses outside the council on the checkpoint that this node serves.
//!
//! The operator configures the policy that readers use. Witnesses for which the policy has a URL are asked to
//! cosign the latest certified checkpoint if they have not done so (C2SP tlog-witness). A checkpoint that
//! then satisfies the policy is served until a newer one does.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, PoisonError, RwLock},
    time::{Duration, Instant},
};

use http_body_util::Full;
use hyper::Request;
use jurat_client::outgoing::Outgoing;
use jurat_gossip::Backoff;
use jurat_log::{
    AddCheckpoint, ConsistencyProof, Note, NoteSignature, Policy, PolicyWitness, TreeSize, WitnessAnswer,
};
use jurat_store::LogReader;
use tokio::{sync::watch, task::JoinSet, time::sleep};
use tracing::warn;

/// Interval between checks for a new checkpoint.
const PAUSE: Duration = Duration::from_secs(1);
/// Longest delay after witnesses have failed, in milliseconds.
const LONGEST_PAUSE: u64 = 30_000;
/// Maximum time for a witness's answer.
const PATIENCE: Duration = Duration::from_secs(10);
/// Maximum time for which a checkpoint is served in place of newer ones without enough cosignatures.
const SHOWN_FOR: Duration = Duration::from_mins(1);
/// Maximum number of attempts to match the size that a witness saw last. Others may submit checkpoints to it
/// at the same time.
const ATTEMPTS: usize = 4;
/// Maximum size of an answer in bytes. It has only a line or two.
const MAX_ANSWER: usize = 64 * 1024;

/// The last checkpoint that satisfied the policy, if there is one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Witnessed(Arc<RwLock<Option<Shown>>>);

#[derive(Debug)]
struct Shown {
    size: TreeSize,
    note: Arc<str>,
    since: Instant,
}

impl Witnessed {
    /// Returns the checkpoint to serve while `latest` is the latest certified one.
    pub(crate) fn or_latest(&self, size: TreeSize, latest: Arc<str>) -> Arc<str> {
        match &*self.0.read().unwrap_or_else(PoisonError::into_inner) {
            Some(shown) if shown.size == size || shown.since.elapsed() < SHOWN_FOR => shown.note.clone(),
            _ => latest,
        }
    }

    fn size(&self) -> Option<TreeSize> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).as_ref().map(|shown| shown.size)
    }

    fn show(&self, size: TreeSize, note: &Note) {
        let shown = Shown { size, note: note.to_string().into(), since: Instant::now() };
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = Some(shown);
    }
}

/// Requests cosignatures from the witnesses.
pub(crate) struct OutsideWitnesses {
    policy: Policy,
    reader: LogReader,
    outgoing: Outgoing,
    witnessed: Witnessed,
    /// Size of the log that each witness cosigned last, by its URL.
    cosigned: BTreeMap<String, TreeSize>,
}

impl OutsideWitnesses {
    pub(crate) fn new(policy: Policy, reader: LogReader, outgoing: Outgoing, witnessed: Witnessed) -> Self {
        Self { policy, reader, outgoing, witnessed, cosigned: BTreeMap::new() }
    }

    /// Keeps the served checkpoint cosigned until `stop` changes. Does nothing without a policy.
    pub(crate) async fn run(asking: Option<Self>, mut stop: watch::Receiver<bool>) {
        let Some(mut asking) = asking else { return };
        let mut backoff = Backoff::new(1_000, LONGEST_PAUSE);
        loop {
            let renewed = tokio::select! {
                renewed = asking.renew() => renewed,
                _ = stop.changed() => return,
            };
            let pause = match renewed {
                Ok(()) => {
                    backoff.succeeded();
                    PAUSE
                }
                Err(reason) => {
                    if backoff.failures() == 0 {
                        warn!(
                            reason,
                            "the latest checkpoint lacks cosignatures that http.checkpoint_policy asks for"
                        );
                    }
                    Duration::from_millis(backoff.failed(rand::random()))
                }
            };
            tokio::select! {
                () = sleep(pause) => {}
                _ = stop.changed() => return,
            }
        }
    }

    /// Requests cosignatures for the latest checkpoint if it is new.
    async fn renew(&mut self) -> Result<(), String> {
        let latest = self.reader.latest_checkpoint().map_err(|error| error.to_string())?;
        let Some((size, note)) = latest.filter(|(size, _)| self.witnessed.size() != Some(*size)) else {
            return Ok(());
        };
        let mut note = Note::parse(note.as_bytes()).map_err(|error| error.to_string())?;
        let mut answers = JoinSet::new();
        for url in missing(&self.policy, &note) {
            let old = self.cosigned.get(&url).copied().unwrap_or_default();
            let (reader, outgoing, note) = (self.reader.clone(), self.outgoing.clone(), note.clone());
            answers.spawn(async move {
                let answer = ask(&outgoing, &url, &reader, &note, old.min(size), size).await;
                (url, answer)
            });
        }
        let mut failures = Vec::new();
        while let Some(answer) = answers.join_next().await {
            match answer {
                Ok((url, Ok(lines))) => {
                    self.policy.add_cosignatures(&mut note, lines);
                    self.cosigned.insert(url, size);
                }
                Ok((url, Err(reason))) => failures.push(format!("{url}: {reason}")),
                Err(error) => failures.push(error.to_string()),
            }
        }
        match self.policy.check(&note) {
            Ok(_) => {
                self.witnessed.show(size, &note);
                Ok(())
            }
            Err(error) => Err(failures.into_iter().fold(error.to_string(), |all, next| all + "; " + &next)),
        }
    }
}

/// Returns the URLs of those witnesses in the policy that have not signed.
fn missing(policy: &Policy, note: &Note) -> BTreeSet<String> {
    let has_signed = |witness: &PolicyWitness| {
        let (name, id) = (witness.vkey.name(), witness.vkey.id());
        note.signatures().iter().any(|line| line.name() == name && line.id() == id)
    };
    let witnesses = policy.witnesses().iter().filter(|witness| !has_signed(witness));
    witnesses.filter_map(|witness| Some(witness.url.as_ref()?.to_string())).collect()
}

/// Requests a cosignature from one witness, which last saw the log at the size `old`. If the witness names
/// another size, that one counts.
async fn ask(
    outgoing: &Outgoing,
    url: &str,
    reader: &LogReader,
    note: &Note,
    mut old: TreeSize,
    size: TreeSize,
) -> Result<Vec<NoteSignature>, String> {
    for _ in 0..ATTEMPTS {
        let proof = match old {
            TreeSize::EMPTY => ConsistencyProof::default(),
            old => reader.consistency_proof(old, size).map_err(|error| error.to_string())?,
        };
        let body = AddCheckpoint::brief(old, proof, note).map_err(|error| error.to_string())?.to_string();
        let request = Request::post(format!("{}/add-checkpoint", url.trim_end_matches('/')));
        let request = request.body(Full::new(body.into())).map_err(|error| error.to_string())?;
        let (status, body) = outgoing.exchange(request, PATIENCE, MAX_ANSWER).await?;
        match WitnessAnswer::read(status.as_u16(), &body).map_err(|error| error.to_string())? {
            WitnessAnswer::Cosigned(lines) => return Ok(lines),
            WitnessAnswer::ProveFrom(seen) if seen > size => {
                return Err(format!(
                    "it has cosigned {seen} entries already, and this checkpoint has {size}"
                ));
            }
            WitnessAnswer::ProveFrom(seen) => old = seen,
        }
    }
    Err("others keep it busy".into())
}

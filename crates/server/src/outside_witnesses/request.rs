//! Requests for one witness's cosignature, and for the members' signatures on plain checkpoints.

use std::{sync::Arc, time::Duration};

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{Request, StatusCode, body::Bytes};
use jurat_client::{Line, outgoing::Outgoing, retry_after};
use jurat_crypto::{KeyName, KeyUse, Seed, SigningKey};
use jurat_log::{
    ConsistencyProof, Note, NoteSignature, TreeSize,
    witness::{
        AddCheckpoint, Form, NotCosigned, WitnessAnswer, WitnessClient, is_inside, join_plain, member_urls,
        plain_checkpoint_path, plain_text,
    },
};
use jurat_store::LogReader;
use tokio::{task::JoinSet, time::timeout};

use super::{Failure, Served};
use crate::witness::UNDATED_COSIGNATURES;

/// Maximum time for a witness's answer.
const WITNESS_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time for a member's answer. It is shorter, because the other members may suffice.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum size of an answer in bytes. It has only a few lines.
const MAX_ANSWER: usize = 64 * 1024;

/// A member's log key, for signing plain checkpoints.
#[derive(Debug)]
pub(crate) struct PlainSigner {
    name: KeyName,
    key: SigningKey,
}

impl PlainSigner {
    pub(crate) fn new(name: KeyName, seed: &Seed) -> Self {
        Self { name, key: seed.signing_key(KeyUse::Log) }
    }

    /// Signs the first three lines of a checkpoint. It must be a certified one from this node's own store.
    pub(crate) fn sign(&self, certified: &Note) -> Note {
        let text = plain_text(certified.text());
        let signature = text.sign(self.name.clone(), &self.key);
        Note::new(text, signature)
    }
}

/// A member that signs plain checkpoints.
enum Signer {
    Own(Arc<PlainSigner>),
    At(String),
}

/// The burden that one offer has put on a witness.
#[derive(Default)]
pub(super) struct Cost {
    pub(super) requests: u32,
    /// The pause that the witness asked for.
    pub(super) retry_after: Duration,
}

/// Sends the requests that a [`WitnessClient`] chooses.
pub(super) struct Requester {
    served: Arc<Served>,
    reader: LogReader,
    outgoing: Outgoing,
    own: Option<Arc<PlainSigner>>,
}

impl Requester {
    pub(super) fn new(
        served: Arc<Served>,
        reader: LogReader,
        outgoing: Outgoing,
        own: Option<Arc<PlainSigner>>,
    ) -> Self {
        Self { served, reader, outgoing, own }
    }

    fn signers(&self, note: &Note) -> Vec<Signer> {
        let others =
            member_urls(&self.served.policy_for(note), &self.served.origin).into_iter().map(Signer::At);
        self.own.clone().map(Signer::Own).into_iter().chain(others).collect()
    }

    /// Asks a witness to cosign a certified checkpoint. Returns the valid lines that the note lacks.
    pub(super) async fn ask(
        &self,
        client: &mut WitnessClient,
        url: &str,
        note: &Note,
        size: TreeSize,
        cost: &mut Cost,
    ) -> Result<Vec<NoteSignature>, Failure> {
        let signers = self.signers(note);
        client.begin(size, signers.len());
        loop {
            let (old, form) = client.request()?;
            let offered = match form {
                Form::Whole => Some(note.clone()),
                Form::Plain(chosen) => self.plain(note, size, signers.get(chosen).unwrap_or_default()).await,
            };
            let Some(offered) = offered else {
                client.skip();
                continue;
            };

            let proof = match old {
                TreeSize::EMPTY => ConsistencyProof::default(),
                old => self.reader.consistency_proof(old, size)?,
            };
            let body = AddCheckpoint::brief(old, proof, &offered)?.to_string();
            let (status, body) = self.post(url, "/add-checkpoint", body, cost).await?;
            if !status.is_success() && !cost.retry_after.is_zero() {
                return Err(format!(
                    "it answers {status}, and asks for a pause of {} s",
                    cost.retry_after.as_secs()
                )
                .into());
            }
            let answered = client.answered(status.as_u16(), &body);
            // On a busy log, a member has signed a larger tree by the time that it is asked.
            if matches!(answered, Err(NotCosigned::Overtaken(_))) && self.is_inside(url, note) {
                let (status, body) = self.post(url, UNDATED_COSIGNATURES, note.to_string(), cost).await?;
                if let Ok(WitnessAnswer::Cosigned(lines)) = WitnessAnswer::read(status.as_u16(), &body) {
                    return self.verified(note, lines);
                }
            }
            if let Some(lines) = answered? {
                return self.verified(note, lines);
            }
        }
    }

    /// Returns true if the witness at a URL is a member or a follower of the note's log.
    fn is_inside(&self, url: &str, note: &Note) -> bool {
        self.served.policy_for(note).witnesses().iter().any(|witness| {
            witness.url.as_ref().is_some_and(|known| known.to_string() == url)
                && is_inside(witness.vkey.name(), &self.served.origin)
        })
    }

    async fn post(
        &self,
        url: &str,
        path: &str,
        body: String,
        cost: &mut Cost,
    ) -> Result<(StatusCode, Bytes), Failure> {
        let request = Request::post(format!("{}{path}", url.trim_end_matches('/')));
        let request = request.body(Full::new(body.into()))?;
        cost.requests += 1;

        let patience = Line::to(url).extend(WITNESS_TIMEOUT, 0);
        let exchange = async {
            let answer = self.outgoing.send(request).await?;
            cost.retry_after = retry_after(answer.headers());
            let status = answer.status();
            Ok((status, Limited::new(answer.into_body(), MAX_ANSWER).collect().await?.to_bytes()))
        };
        timeout(patience, exchange).await.map_err(|_| format!("no answer within {} s", patience.as_secs()))?
    }

    fn verified(&self, note: &Note, lines: Vec<NoteSignature>) -> Result<Vec<NoteSignature>, Failure> {
        let mut cosigned = note.clone();
        self.served.policy_for(note).add_cosignatures(&mut cosigned, lines);
        match &cosigned.signatures()[note.signatures().len()..] {
            [] => Err("the answer has no new, valid cosignature by a key of the policy".into()),
            added => Ok(added.to_vec()),
        }
    }

    /// Collects the signatures of some members on the plain form of a checkpoint.
    async fn plain(&self, note: &Note, size: TreeSize, signers: &[Signer]) -> Option<Note> {
        let mut answers = Vec::new();
        let mut requests = JoinSet::new();
        for signer in signers {
            match signer {
                Signer::Own(own) => answers.push(own.sign(note)),
                Signer::At(url) => {
                    let url = url.trim_end_matches('/').to_owned() + &plain_checkpoint_path(size);
                    requests.spawn(fetch_note(self.outgoing.clone(), url));
                }
            }
        }

        answers.extend(requests.join_all().await.into_iter().flatten());
        join_plain(&self.served.policy_for(note), note, &answers)
    }
}

async fn fetch_note(outgoing: Outgoing, url: String) -> Option<Note> {
    let request = Request::get(url).body(Full::default()).ok()?;
    let (_, body) = outgoing.exchange(request, MEMBER_TIMEOUT, MAX_ANSWER).await.ok()?;
    Note::parse(&body).ok()
}

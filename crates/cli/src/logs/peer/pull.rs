//! `jurat peer pull`

use std::{path::PathBuf, time::Duration};

use clap::Args;
use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_log::{ConsistencyProof, Entry, Frontier, MAX_ENTRY_BYTES, TreeSize, leaf_hash};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{
    Failure,
    shared::{client::Client, context::Context, files, output::Output},
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Number of records requested at once, the most that a simple peer returns.
const STRETCH: u64 = 1024;
/// Maximum size of the records submitted at once, in bytes of base64.
const MAX_HANDED_IN: usize = 8 << 20;
/// Maximum size of a state file, in bytes: it has a root for each bit of a size, and little else.
const MAX_STATE_BYTES: usize = 8192;

/// Submit a simple peer's records to a node, after a consistency check
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat peer pull http://lab.example:9000 --to http://127.0.0.1:8100 --state lab.json\n\
    With --state, only new records are fetched, and a rewritten log is detected. Every node is also a\n\
    simple peer: see docs/simple-peers.md."
)]
pub(crate) struct Arguments {
    /// The simple peer
    #[arg(value_name = "URL")]
    from: String,
    /// The node or simple peer to submit to
    #[arg(long, value_name = "URL")]
    to: String,
    /// Save the peer's state in this file between runs
    #[arg(long, value_name = "FILE")]
    state: Option<PathBuf>,
}

/// The result, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Pulled {
    /// The verified size of the peer's log.
    log_size: u64,
    /// Its root.
    root: String,
    /// The number of records that were accepted, now or before.
    accepted: u64,
    /// The number of records that the node refused, each with a line on standard error.
    refused: u64,
    /// The number of records that have a meaning only in their own log.
    skipped: u64,
}

/// The peer's log when it was last seen.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PeerLog {
    log_size: u64,
    /// The roots of its perfect subtrees, in hex.
    roots: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct Status {
    log_size: u64,
    root: String,
}

#[derive(Debug, Deserialize)]
struct Stretch {
    start: u64,
    records: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct Growth {
    proof: Vec<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let runtime = crate::runtime()?;
    let (from, to) = (
        Context::default().client(&arguments.from, TIMEOUT)?,
        Context::default().client(&arguments.to, TIMEOUT)?,
    );
    let seen = arguments.state.as_deref().filter(|path| path.exists()).map(read_state).transpose()?;
    let mut seen = seen.unwrap_or_default();
    let peer = SimplePeer(from);
    let mut pulled = Pulled { log_size: 0, root: String::new(), accepted: 0, refused: 0, skipped: 0 };
    runtime.block_on(async {
        let status: Status = peer.get("/status").await?;
        let size = TreeSize::new(status.log_size).map_err(|error| peer.nonsense(&error))?;
        let root: Digest = status.root.parse().map_err(|error| peer.nonsense(&error))?;
        if size < seen.size() {
            // The peer is behind its own earlier state, as one may be after a restore. There is nothing new.
            output.complain(&format!(
                "{} has {size} records, fewer than the {} that it had: it may have lost some, and is checked again once \
                 it has as many",
                peer.0,
                seen.size()
            ));
            return Ok(());
        }
        peer.confirm(&seen, size, &root).await?;
        while seen.size() < size {
            let (next, records) = peer.stretch(&seen, size).await?;
            // Records are passed on only after the peer has proved that they are part of its log.
            peer.confirm(&next, size, &root).await?;
            hand_in(&to, records, &mut pulled, output).await?;
            seen = next;
            if let Some(path) = &arguments.state {
                write_state(path, &seen)?;
            }
        }
        Ok::<_, Failure>(())
    })?;
    (pulled.log_size, pulled.root) = (seen.size().value(), seen.root().to_string());
    let Pulled { log_size, accepted, refused, skipped, .. } = pulled;
    output.result(&pulled, || {
        format!("{log_size} records seen at {peer}: {accepted} accepted by {to}, {refused} refused, {skipped} skipped", peer = peer.0)
    });
    if refused == 0 { Ok(()) } else { Err(Failure::Rejected(format!("{refused} records were refused"))) }
}

/// A simple peer. Its answers are used only once they are verified.
struct SimplePeer(Client);

impl SimplePeer {
    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        let answer = self.0.get(path).await?;
        serde_json::from_slice(&answer).map_err(|error| self.nonsense(&error))
    }

    fn nonsense(&self, error: &dyn std::fmt::Display) -> Failure {
        Failure::BadResponse(format!("{}: the answer makes no sense: {error}", self.0))
    }

    /// Checks the peer's proof that `seen` is the beginning of its log of this size and root.
    async fn confirm(&self, seen: &Frontier, size: TreeSize, root: &Digest) -> Result<(), Failure> {
        let old = seen.size();
        let holds = if old == size {
            seen.root() == *root
        } else if old == TreeSize::EMPTY {
            true
        } else {
            let growth: Growth = self.get(&format!("/consistency-proof?old_size={old}&size={size}")).await?;
            let hashes = growth.proof.iter().map(|hash| hash.parse()).collect::<Result<_, _>>();
            let hashes = hashes.map_err(|error: jurat_crypto::ParseDigestError| self.nonsense(&error))?;
            let proof = ConsistencyProof::new(hashes).map_err(|error| self.nonsense(&error))?;
            proof.verify(old, size, &seen.root(), root).is_ok()
        };
        if holds {
            return Ok(());
        }
        Err(Failure::Fork(format!(
            "{}: the log was rewritten: its {size} records with the root {root} do not begin with the {old} with \
             the root {}; nothing was taken. Keep both, and tell its operator",
            self.0,
            seen.root()
        )))
    }

    /// Fetches some of the following records. Also returns the state after them.
    async fn stretch(&self, seen: &Frontier, size: TreeSize) -> Result<(Frontier, Vec<Vec<u8>>), Failure> {
        let start = seen.size().value();
        let count = STRETCH.min(size.value() - start);
        let Stretch { start: first, records } =
            self.get(&format!("/records?start={start}&count={count}")).await?;
        if first != start || records.is_empty() || records.len() as u64 > count {
            let reason =
                format!("{} records from {first} on instead of 1 to {count} from {start} on", records.len());
            return Err(self.nonsense(&reason));
        }
        let decode = |record: &String| match BASE64.decode(record.as_bytes()) {
            Ok(record) if record.len() <= MAX_ENTRY_BYTES => Ok(record),
            Ok(record) => Err(self.nonsense(&format!("a record of {} bytes", record.len()))),
            Err(error) => Err(self.nonsense(&error)),
        };
        let records: Vec<Vec<u8>> = records.iter().map(decode).collect::<Result<_, _>>()?;
        let mut next = seen.clone();
        next.extend(records.iter().map(|record| leaf_hash(record)));
        Ok((next, records))
    }
}

/// Submits the records that have a meaning in any log.
async fn hand_in(
    to: &Client,
    records: Vec<Vec<u8>>,
    pulled: &mut Pulled,
    output: Output,
) -> Result<(), Failure> {
    let (mut waiting, mut bytes) = (Vec::new(), 0);
    for record in records {
        if !matches!(Entry::decode(&record), Ok(Entry::Attestation(_) | Entry::RegistryOperation(_))) {
            pulled.skipped += 1;
            continue;
        }
        let record = BASE64.encode(&record);
        if bytes + record.len() > MAX_HANDED_IN {
            post(to, std::mem::take(&mut waiting), pulled, output).await?;
            bytes = 0;
        }
        bytes += record.len();
        waiting.push(record);
    }
    if waiting.is_empty() { Ok(()) } else { post(to, waiting, pulled, output).await }
}

async fn post(to: &Client, records: Vec<String>, pulled: &mut Pulled, output: Output) -> Result<(), Failure> {
    let count = records.len();
    let body = json!({ "records": records }).to_string().into_bytes();
    let answer = to.post("/records", "application/json", body).await?;
    let answer: Value = serde_json::from_slice(&answer).unwrap_or_default();
    let answers = answer["records"].as_array().filter(|answers| answers.len() == count).ok_or_else(|| {
        Failure::BadResponse(format!("{to}: the answer does not say what became of {count} records"))
    })?;
    for answer in answers {
        let Some(error) = answer.get("error") else {
            pulled.accepted += 1;
            continue;
        };
        let detail = error["detail"].as_str().unwrap_or("no reason given");
        // A record that may be submitted again later was not refused: the whole run can be repeated.
        if error["status"].as_u64().is_none_or(|status| status >= 500) {
            return Err(Failure::unreachable(format!("{to}: {detail}; run this again later")));
        }
        pulled.refused += 1;
        output.complain(&format!("refused: {detail}"));
    }
    Ok(())
}

fn read_state(path: &std::path::Path) -> Result<Frontier, Failure> {
    let damaged = |error: &dyn std::fmt::Display| {
        Failure::Malformed(format!("{} is not the state of a simple peer: {error}", path.display()))
    };
    let bytes = files::read_text(path, MAX_STATE_BYTES, "state of a simple peer")?;
    let PeerLog { log_size, roots } = serde_json::from_slice(&bytes).map_err(|error| damaged(&error))?;
    let size = TreeSize::new(log_size).map_err(|error| damaged(&error))?;
    let roots = roots.iter().map(|root| root.parse()).collect::<Result<_, jurat_crypto::ParseDigestError>>();
    Frontier::from_roots(size, roots.map_err(|error| damaged(&error))?).map_err(|error| damaged(&error))
}

fn write_state(path: &std::path::Path, seen: &Frontier) -> Result<(), Failure> {
    let state = PeerLog {
        log_size: seen.size().value(),
        roots: seen.roots().iter().map(ToString::to_string).collect(),
    };
    Ok(files::write_whole(path, &serde_json::to_vec(&state).map_err(Failure::internal)?)?)
}

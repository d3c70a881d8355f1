//! `jurat witness ask`

mod dated;

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::{OsStr, OsString},
    ops::Range,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use jurat_client::Request;
use jurat_log::{
    Checkpoint, ConsistencyProof, MAX_RECEIPT_BYTES, Note, NoteSignature, Origin, Policy, Receipt, TreeSize,
    witness::{
        AddCheckpoint, Form, NotCosigned, WitnessAnswer, WitnessAnswerError, WitnessClient, join_plain,
        member_urls, plain_checkpoint_path,
    },
};
use jurat_server::UNDATED_COSIGNATURES;
use jurat_text::names;
use jurat_verify::rules::{is_receipt, restore_signed};
use serde::Serialize;
use tokio::runtime::Runtime;

use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        files,
        log_source::{LogArguments, OpenedLog, prove_failure},
        output::Output,
    },
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum time for a member's signature on a plain checkpoint.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(10);

/// Ask witnesses outside the council to cosign receipts
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat witness ask report.pdf.jurat --log http://127.0.0.1:8100 \\\n    \
    --witness http://witness.example --policy with-witnesses.policy\n\
    Adds the witnesses' cosignatures (type 0x04, or post-quantum 0x06) to the receipts. The council\n\
    alone can't satisfy a policy that requires them. Members timestamp only their latest checkpoint, so\n\
    if the policy needs their 0x06 cosignatures on an older one, the command also writes a second\n\
    receipt, under a timestamped checkpoint. Keep both.")]
pub(crate) struct Arguments {
    /// The receipts, all of one log
    #[arg(required = true, value_name = "RECEIPT")]
    files: Vec<PathBuf>,
    /// The log's URL or directory, for the consistency proofs that witnesses need
    #[arg(long, value_name = "URL|DIR")]
    log: OsString,
    /// A witness to ask: its URL without /add-checkpoint; repeatable
    #[arg(long = "witness", required = true, value_name = "URL")]
    witnesses: Vec<String>,
    /// Change the receipts only if they satisfy this policy afterwards
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// The council's history, so that the policy applies in every epoch
    #[arg(short = 'c', long, value_name = "COUNCIL.json", requires = "policy")]
    council: Option<PathBuf>,
}

/// A receipt, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WitnessedReceipt {
    /// The receipt, to which the new lines were added.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    /// The log size in its checkpoint.
    log_size: u64,
    /// Names of all keys that signed the checkpoint.
    signers: Vec<String>,
    /// Only if the receipt's ML-DSA cosignatures have no date: a second receipt, whose checkpoint has one.
    #[serde(
        serialize_with = "jurat_text::names::serialize_optional",
        skip_serializing_if = "Option::is_none"
    )]
    dated_receipt: Option<PathBuf>,
}

impl WitnessedReceipt {
    /// Names each signer once, though all members sign as the log, and a witness may have two keys.
    fn describe(&self) -> String {
        let mut seen = BTreeSet::new();
        let signers: Vec<&str> =
            self.signers.iter().map(String::as_str).filter(|name| seen.insert(*name)).collect();
        let dated =
            self.dated_receipt.as_ref().map(|file| format!("; dated with ML-DSA in {}", names::shown(file)));
        format!("{}: signed by {}{}", names::shown(&self.file), signers.join(", "), dated.unwrap_or_default())
    }
}

/// A receipt without its checkpoint, which others may share.
struct ReceiptHead {
    file: PathBuf,
    proof: String,
}

/// A checkpoint and the receipts that end with it.
struct Group {
    note: Note,
    receipts: Vec<ReceiptHead>,
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let typed =
        crate::shared::signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), None)?;
    let anchor = context.target(Some(&arguments.log), typed, crate::shared::target::Demand::Policy)?;
    // A pinned history alone names no witnesses.
    let names_witnesses = |anchor: &jurat_verify::Anchor| {
        arguments.policy.is_some() || anchor.history().is_none() || anchor.witness_policy().is_some()
    };
    let mut anchor = anchor.filter(names_witnesses).ok_or_else(|| {
        Failure::Usage(
            "say which witnesses you need: give --policy FILE, or run 'jurat use --policy FILE'".into(),
        )
    })?;
    crate::shared::signers::update(context, &mut anchor, &arguments.log)?;
    let log = LogArguments::latest_of(&arguments.log).within(context).open_certified()?;
    let clients: Vec<Client> = arguments
        .witnesses
        .iter()
        .map(|url| Client::new(url, TIMEOUT).map(Client::alone))
        .collect::<Result<_, _>>()?;
    let mut witnesses = Witnesses {
        clients,
        source: &arguments.log,
        has_lost_one: false,
        complaints: BTreeSet::new(),
        output,
    };
    let (mut lacking, mut may_pass) = (0, false);
    let mut undated = Vec::new();
    // A witness cosigns nothing smaller than the last size that it saw, so the smallest checkpoint comes first.
    for ((size, _), Group { mut note, receipts }) in group(&arguments.files, log.checkpoint.origin())? {
        log.confirm(&parse(&note)?)?;
        let policy = crate::shared::signers::policy_for(&anchor, &note)?;
        witnesses.cosign(&mut note, &log, &policy)?;
        let checked = policy.check(&note);
        may_pass |= witnesses.has_lost_one && checked.is_err();
        for ReceiptHead { file, proof } in receipts {
            if let Err(error) = &checked {
                lacking += 1;
                output.complain(&format!("{}: {error}", names::shown(&file)));
                continue;
            }
            if !crate::files::attest::add_signatures(&file, &format!("{proof}{note}"))? {
                lacking += 1;
                output.complain(&format!("{}: it was replaced meanwhile; ask again", names::shown(&file)));
                continue;
            }
            let signers = note.signatures().iter().map(|line| line.name().to_string());
            let asked = WitnessedReceipt {
                file,
                log_size: size.value(),
                signers: signers.collect(),
                dated_receipt: None,
            };
            if dated::is_dated(&note, &policy) {
                output.result(&asked, || asked.describe());
            } else {
                undated.push(asked);
            }
        }
    }

    let mut dating = dated::Dating::new(&anchor, &mut witnesses);
    for mut asked in undated {
        match dating.second_receipt(context, &asked.file) {
            Ok(second) => asked.dated_receipt = Some(second),
            Err(failure) => output.complain(&format!(
                "warning: the ML-DSA cosignatures of {} prove no time: {}",
                names::shown(&asked.file),
                failure.message()
            )),
        }
        output.result(&asked, || asked.describe());
    }
    let message = match lacking {
        1 => "1 receipt lacks signatures that the policy asks for".into(),
        _ => format!("{lacking} receipts lack signatures that the policy asks for"),
    };
    match lacking {
        0 => Ok(()),
        _ if may_pass => Err(Failure::unreachable(message)),
        _ => Err(Failure::CheckFailed(message)),
    }
}

/// The witnesses that the user named.
struct Witnesses<'a> {
    /// Those that still answer. One that is down or overloaded is not asked for the next checkpoint.
    clients: Vec<Client>,
    source: &'a OsStr,
    has_lost_one: bool,
    complaints: BTreeSet<String>,
    output: Output,
}

impl Witnesses<'_> {
    /// Adds the lines of all witnesses that cosign a checkpoint of the log.
    fn cosign(&mut self, note: &mut Note, log: &OpenedLog, policy: &Policy) -> Result<(), Failure> {
        let size = parse(note)?.size();
        let requester = Requester::new(self.source, log, policy)?;
        for client in std::mem::take(&mut self.clients) {
            match requester.ask(&client, note, size) {
                Ok((Form::Whole, lines)) => add_lines(note, lines, policy, log.checkpoint.origin())?,
                // A cosignature on the plain checkpoint can be carried only if its key is known.
                Ok((Form::Plain(_), lines)) => policy.add_cosignatures(note, lines),
                Err(failure) => {
                    if self.complaints.insert(failure.message().to_owned()) {
                        self.output.complain(failure.message());
                    }
                    if failure.is_inconclusive() {
                        self.has_lost_one = true;
                        continue;
                    }
                }
            }
            self.clients.push(client);
        }
        Ok(())
    }
}

/// Groups the receipts by their checkpoints, in the order of sizes.
fn group(paths: &[PathBuf], origin: &Origin) -> Result<BTreeMap<(TreeSize, String), Group>, Failure> {
    let mut groups: BTreeMap<(TreeSize, String), Group> = BTreeMap::new();
    for file in paths {
        let refused =
            |error: &dyn std::fmt::Display| Failure::Malformed(format!("{}: {error}", names::shown(file)));
        let receipt = read_receipt(file)?;
        let note = Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| refused(&error))?;
        let checkpoint = parse(&note)?;
        if checkpoint.origin() != origin {
            return Err(refused(&format!("the receipt is of the log {}, not {origin}", checkpoint.origin())));
        }
        // The checkpoint is the end of the receipt, verbatim.
        let text = receipt.to_string();
        let proof = text.strip_suffix(receipt.checkpoint()).unwrap_or_default().to_owned();
        let key = (checkpoint.size(), note.to_string());
        let group = groups.entry(key).or_insert_with(|| Group { note, receipts: Vec::new() });
        group.receipts.push(ReceiptHead { file: file.clone(), proof });
    }
    Ok(groups)
}

fn read_receipt(file: &Path) -> Result<Receipt, Failure> {
    let bytes = restore_signed(files::read_bounded(file, MAX_RECEIPT_BYTES, "receipt")?, is_receipt);
    Receipt::parse(&bytes).map_err(|error| Failure::Malformed(format!("{}: {error}", names::shown(file))))
}

fn parse(note: &Note) -> Result<Checkpoint, Failure> {
    Checkpoint::parse(note.text()).map_err(|error| Failure::Malformed(error.to_string()))
}

/// Sends the requests that a [`WitnessClient`] chooses.
struct Requester<'a> {
    log: &'a OpenedLog,
    policy: &'a Policy,
    /// URLs of the members that may sign a plain checkpoint.
    signers: Vec<String>,
    runtime: Runtime,
}

impl<'a> Requester<'a> {
    fn new(source: &OsStr, log: &'a OpenedLog, policy: &'a Policy) -> Result<Self, Failure> {
        let mut signers = member_urls(policy, log.checkpoint.origin());
        if let Some(url) = source.to_str().filter(|source| jurat_client::is_url(source)) {
            signers.retain(|signer| signer != url);
            signers.insert(0, url.into());
        }
        Ok(Self { log, policy, signers, runtime: crate::runtime()? })
    }

    /// Asks one witness to cosign. Returns the form that it accepted, and its unverified lines.
    fn ask(
        &self,
        witness: &Client,
        note: &Note,
        size: TreeSize,
    ) -> Result<(Form, Vec<NoteSignature>), Failure> {
        let failed = |error| not_cosigned(witness, &error);
        let mut client = WitnessClient::default();
        client.begin(size, self.signers.len());
        loop {
            let (old, form) = client.request().map_err(failed)?;
            let offered = match &form {
                Form::Whole => Some(note.clone()),
                Form::Plain(signers) => self.plain(note, size, signers.clone()),
            };
            let Some(offered) = offered else {
                client.skip();
                continue;
            };

            let proof = match old {
                TreeSize::EMPTY => ConsistencyProof::default(),
                old => ConsistencyProof::generate(&self.log.reader, old, size).map_err(prove_failure)?,
            };
            let request = AddCheckpoint::brief(old, proof, &offered);
            let request = request.map_err(|error| Failure::CheckFailed(error.to_string()))?.to_string();
            let answer = self.runtime.block_on(witness.send(Request::post(
                "/add-checkpoint",
                "text/plain",
                request.into(),
            )))?;
            let answered = client.answered(answer.status.as_u16(), &answer.body);
            if matches!(answered, Err(NotCosigned::Overtaken(_)))
                && let Some(lines) = self.undated(witness, note)?
            {
                return Ok((Form::Whole, lines));
            }
            if let Some(lines) = answered.map_err(failed)? {
                return Ok((form, lines));
            }
        }
    }

    /// Asks for a cosignature on an earlier checkpoint. Returns `None` unless the witness is a member of the log.
    fn undated(&self, witness: &Client, note: &Note) -> Result<Option<Vec<NoteSignature>>, Failure> {
        let request =
            witness.send(Request::post(UNDATED_COSIGNATURES, "text/plain", note.to_string().into()));
        let answer = self.runtime.block_on(request)?;
        Ok(match WitnessAnswer::read(answer.status.as_u16(), &answer.body) {
            Ok(WitnessAnswer::Cosigned(lines)) => Some(lines),
            _ => None,
        })
    }

    /// Collects the signatures of some members on the plain form of a checkpoint.
    fn plain(&self, note: &Note, size: TreeSize, signers: Range<usize>) -> Option<Note> {
        let answers = self.signers.get(signers)?.iter().filter_map(|url| {
            let member = Client::new(url, MEMBER_TIMEOUT).ok()?.alone();
            let answer =
                self.runtime.block_on(member.send(Request::get(&plain_checkpoint_path(size)))).ok()?;
            Note::parse(&answer.body).ok()
        });
        join_plain(self.policy, note, &answers.collect::<Vec<_>>())
    }
}

fn not_cosigned(witness: &Client, error: &NotCosigned) -> Failure {
    let message = format!("{witness}: {error}");
    match error {
        NotCosigned::Overtaken(_) => {
            Failure::Rejected(message + "; make a newer receipt with 'jurat log prove'")
        }
        // An overloaded witness, or the proxy in front of a stopped one, has refused nothing.
        NotCosigned::Busy | NotCosigned::Answer(WitnessAnswerError::Refused { status: 429 | 500.., .. }) => {
            Failure::unreachable(message)
        }
        NotCosigned::Answer(_) => Failure::Rejected(message),
    }
}

/// Adds a witness's lines to a note, except those of keys that have already signed. One false line in the name
/// of a signer that a policy lists would make the receipt worthless. So lines that the policy can check must be
/// valid, and others can't be in the name of the log or its members.
fn add_lines(
    note: &mut Note,
    lines: Vec<NoteSignature>,
    policy: &Policy,
    origin: &Origin,
) -> Result<(), Failure> {
    for line in lines {
        let is_same = |name, id| (name, id) == (line.name(), line.id());
        if policy.witnesses().iter().any(|witness| is_same(witness.vkey.name(), witness.vkey.id())) {
            policy.add_cosignatures(note, vec![line]);
            continue;
        }
        let is_own = match line.name().as_str().strip_prefix(origin.as_str()) {
            Some("") => true,
            Some(rest) => rest.strip_prefix('/').is_some_and(|member| !member.contains('/')),
            None => false,
        };
        if !is_own && !note.signatures().iter().any(|known| is_same(known.name(), known.id())) {
            note.add(line).map_err(|error| Failure::CheckFailed(format!("the witness's answer: {error}")))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
    use jurat_log::{Cosignature, UnixSeconds};

    use super::*;

    #[test]
    fn a_faulty_witness_makes_no_receipt_worthless() {
        let origin = Origin::new("log.example").unwrap();
        let checkpoint = Checkpoint::new(origin.clone(), TreeSize::new(1).unwrap(), Digest::of(b"root"));
        let (key, name) =
            (|seed| SigningKey::from_seed(&[seed; 32]), |name: &str| KeyName::new(name).unwrap());
        let vkey = |by: &str, kind, seed| Vkey::new(name(by), kind, key(seed).verifying_key());
        let cosigner = |by: &str, seed| vkey(by, SignatureType::CosignatureV1, seed);
        let sign = |by: &str, seed| {
            let time = UnixSeconds::new(1).unwrap();
            Cosignature::sign(&checkpoint, &key(seed), time).to_line(name(by), key(seed).verifying_key())
        };
        let forge = |by: &str, seed| NoteSignature::by(&cosigner(by, seed), &[0; 72]);
        let policy = format!(
            "log {}\nwitness w {}\nwitness x {}\nquorum w\n",
            vkey("log.example", SignatureType::Ed25519, 1),
            cosigner("w.example", 2),
            cosigner("x.example", 3)
        );
        let policy = Policy::parse(policy.as_bytes()).unwrap();
        let text = checkpoint.to_text();
        let mut note = Note::new(text.clone(), text.sign(name("log.example"), &key(1)));
        let lines = vec![
            forge("x.example", 3),
            forge("log.example/lab", 4),
            sign("w.example", 2),
            sign("y.example", 5),
        ];
        add_lines(&mut note, lines, &policy, &origin).unwrap();
        let signers: Vec<&str> = note.signatures().iter().map(|line| line.name().as_str()).collect();
        assert_eq!(signers, ["log.example", "w.example", "y.example"]);
    }
}

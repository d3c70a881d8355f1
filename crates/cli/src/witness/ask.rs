//! `jurat witness ask`

use std::{collections::BTreeMap, ffi::OsString, path::PathBuf, time::Duration};

use clap::Args;
use jurat_log::{
    AddCheckpoint, Checkpoint, ConsistencyProof, MAX_RECEIPT_BYTES, Note, NoteSignature, Origin, Policy,
    Receipt, TreeSize, WitnessAnswer,
};
use serde::Serialize;
use tokio::runtime::Runtime;

use crate::{
    Failure,
    client::Client,
    files,
    log::{LogArguments, OpenedLog, prove_failure},
    names,
    output::Output,
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Number of attempts with a newer proof, since others may be asking the witness at the same time.
const ATTEMPTS: usize = 4;

/// Ask witnesses outside the council to cosign receipts
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat witness ask report.pdf.jurat --log http://127.0.0.1:8100 \\\n    \
    --witness http://witness.example --policy with-witnesses.policy\n\
    Adds the witnesses' lines to the receipts. A policy that asks for such lines, of type 0x04 or of the\n\
    quantum-resistant 0x06, is one that the council alone can't satisfy.")]
pub(crate) struct Arguments {
    /// The receipts, all of one log
    #[arg(required = true, value_name = "RECEIPT")]
    files: Vec<PathBuf>,
    /// The log, from which witnesses are shown that it only grew: a URL or a directory
    #[arg(long, value_name = "URL|DIR")]
    log: OsString,
    /// A witness to ask: its URL without /add-checkpoint; repeatable
    #[arg(long = "witness", required = true, value_name = "URL")]
    witnesses: Vec<String>,
    /// Change the receipts only if they satisfy this policy afterwards
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: PathBuf,
}

/// A receipt, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Asked {
    #[serde(serialize_with = "crate::names::serialize")]
    file: PathBuf,
    log_size: u64,
    /// Names of all signers of its checkpoint.
    signers: Vec<String>,
}

/// A receipt without its checkpoint, which others may share.
struct Waiting {
    file: PathBuf,
    proof: String,
}

/// A checkpoint and the receipts that end with it.
struct Group {
    note: Note,
    receipts: Vec<Waiting>,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let policy = files::read_policy(&arguments.policy)?;
    let log = LogArguments::latest_of(&arguments.log).open(None)?;
    let clients: Vec<Client> =
        arguments.witnesses.iter().map(|url| Client::new(url, TIMEOUT)).collect::<Result<_, _>>()?;
    let runtime = crate::runtime()?;
    let (mut lacking, mut may_pass) = (0, false);
    // A witness cosigns nothing smaller than the last size that it saw, so the smallest checkpoint comes first.
    for ((size, _), Group { mut note, receipts }) in group(&arguments.files, log.checkpoint.origin())? {
        log.confirm(&parse(&note)?)?;
        let mut is_unreached = false;
        for client in &clients {
            match ask(client, &runtime, &log, &note, size) {
                Ok(lines) => add_lines(&mut note, lines, &policy, log.checkpoint.origin())?,
                Err(failure) => {
                    is_unreached |= matches!(failure, Failure::Unreachable(_));
                    output.complain(failure.message());
                }
            }
        }
        let checked = policy.check(&note);
        may_pass |= is_unreached && checked.is_err();
        for Waiting { file, proof } in receipts {
            if let Err(error) = &checked {
                lacking += 1;
                output.complain(&format!("{}: {error}", names::shown(&file)));
                continue;
            }
            if !crate::attest::add_signatures(&file, &format!("{proof}{note}"))? {
                lacking += 1;
                output.complain(&format!("{}: it was replaced meanwhile; ask again", names::shown(&file)));
                continue;
            }
            let signers = note.signatures().iter().map(|line| line.name().to_string());
            let asked = Asked { file, log_size: size.value(), signers: signers.collect() };
            output.result(&asked, || {
                format!("{}: signed by {}", names::shown(&asked.file), asked.signers.join(", "))
            });
        }
    }
    let message = match lacking {
        1 => "1 receipt lacks signatures that the policy asks for".into(),
        _ => format!("{lacking} receipts lack signatures that the policy asks for"),
    };
    match lacking {
        0 => Ok(()),
        _ if may_pass => Err(Failure::Unreachable(message)),
        _ => Err(Failure::False(message)),
    }
}

/// Groups the receipts by their checkpoints, in the order of sizes.
fn group(paths: &[PathBuf], origin: &Origin) -> Result<BTreeMap<(TreeSize, String), Group>, Failure> {
    let mut groups: BTreeMap<(TreeSize, String), Group> = BTreeMap::new();
    for file in paths {
        let refused =
            |error: &dyn std::fmt::Display| Failure::False(format!("{}: {error}", names::shown(file)));
        let bytes = files::read_bounded(file, MAX_RECEIPT_BYTES, "receipt")?;
        let bytes = files::restore_signed(bytes, files::is_receipt);
        let receipt = Receipt::parse(&bytes).map_err(|error| refused(&error))?;
        let note = Note::parse(receipt.checkpoint().as_bytes()).map_err(|error| refused(&error))?;
        let checkpoint = parse(&note)?;
        if checkpoint.origin() != origin {
            return Err(refused(&format!("the receipt is of the log {}, not {origin}", checkpoint.origin())));
        }
        // The checkpoint is the end of the receipt, verbatim.
        let text = String::from_utf8_lossy(&bytes);
        let proof = text.strip_suffix(receipt.checkpoint()).unwrap_or_default().to_owned();
        let key = (checkpoint.size(), note.to_string());
        let group = groups.entry(key).or_insert_with(|| Group { note, receipts: Vec::new() });
        group.receipts.push(Waiting { file: file.clone(), proof });
    }
    Ok(groups)
}

fn parse(note: &Note) -> Result<Checkpoint, Failure> {
    Checkpoint::parse(note.text()).map_err(|error| Failure::False(error.to_string()))
}

/// Asks one witness to cosign (C2SP tlog-witness). Its answer 409 gives the last size that it saw.
fn ask(
    client: &Client,
    runtime: &Runtime,
    log: &OpenedLog,
    note: &Note,
    size: TreeSize,
) -> Result<Vec<NoteSignature>, Failure> {
    let mut old = TreeSize::EMPTY;
    for _ in 0..ATTEMPTS {
        let proof = match old {
            TreeSize::EMPTY => ConsistencyProof::default(),
            old => ConsistencyProof::generate(&log.reader, old, size).map_err(prove_failure)?,
        };
        let request =
            AddCheckpoint::brief(old, proof, note).map_err(|error| Failure::False(error.to_string()))?;
        let answer =
            runtime.block_on(client.post("/add-checkpoint", "text/plain", request.to_string().into()))?;
        // An overloaded witness, or the proxy in front of a stopped one, has refused nothing.
        let may_pass = answer.status.is_server_error() || answer.status.as_u16() == 429;
        let failure = if may_pass { Failure::Unreachable } else { Failure::False };
        let answer = WitnessAnswer::read(answer.status.as_u16(), &answer.body);
        match answer.map_err(|error| failure(format!("{client}: {error}")))? {
            WitnessAnswer::Cosigned(lines) => return Ok(lines),
            WitnessAnswer::ProveFrom(seen) if seen > size => {
                let message = format!(
                    "{client}: the witness has cosigned {seen} entries already, and no smaller checkpoint any \
                     more; make a newer receipt with 'jurat log prove'"
                );
                return Err(Failure::False(message));
            }
            WitnessAnswer::ProveFrom(seen) => old = seen,
        }
    }
    Err(Failure::Unreachable(format!("{client}: others keep the witness busy; ask again")))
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
            note.add(line).map_err(|error| Failure::False(format!("the witness's answer: {error}")))?;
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

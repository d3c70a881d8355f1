//! The user's own files in the demonstration. Their receipts and the policy outlast the council.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use jurat_api::status_json::Status;
use jurat_crypto::KeyName;
use jurat_text::{Command, names};

use super::program;
use crate::{
    Failure,
    files::{
        attest::{Attested, Attestor, attest_one},
        keygen, verify,
    },
    node::council::Founded,
    shared::{client::Client, files, output::Output},
};

pub(super) const POLICY: &str = "jurat-demo.policy";
/// The file to attest in a directory that has no README.
const SAMPLE: &str =
    "# Jurat\n\n`jurat demo` wrote and attested this file. Change one letter, and it no longer verifies.\n";

/// A key, and its receipts with the time that each took.
pub(super) struct Receipts {
    attestor: Attestor,
    attested: Vec<(Attested, Duration)>,
}

impl Receipts {
    pub(super) fn new() -> Result<Self, Failure> {
        let (secret, _) = keygen::generate(KeyName::new("demo.example/you").map_err(Failure::internal)?)?;
        Ok(Self { attestor: Attestor::from_secret(secret)?, attested: Vec::new() })
    }

    /// Attests a file, verifies it with the saved policy alone, and describes the receipt.
    pub(super) async fn attest(&mut self, node: &Client, file: &Path) -> Result<String, Failure> {
        let asked = Instant::now();
        let attested = attest_one(node, &self.attestor, file).await?;
        let took = asked.elapsed();

        // Receipts of other logs may lie beside the file, those of earlier demonstrations too.
        let verified = verify::verify(file, &attested.receipt, &files::read_policy(Path::new(POLICY))?)?;
        let verified =
            verified.map_err(|failed| Failure::CheckFailed(format!("{}: {failed}", names::shown(file))))?;
        if verified.attestor != self.attestor.vkey() {
            return Err(Failure::CheckFailed(format!(
                "{}: attested by {}",
                names::shown(file),
                verified.attestor
            )));
        }
        let text = format!("{}, receipt after {} ms", describe(&attested), took.as_millis());
        self.attested.push((attested, took));
        Ok(text)
    }

    /// Sums up a demonstration whose last receipt was made without the primary.
    pub(super) fn summary(&self, last: &Status, files: &[PathBuf]) -> String {
        let mut times = self.attested.iter().map(|(_, took)| took.as_millis());
        let failover = times.next_back().unwrap_or_default();
        let fastest = times.min().unwrap_or_default();
        let mut text = format!(
            "\nlog       {}, {} entries, the same on all four nodes\nroot      {}\n\
             time      receipt after {fastest} ms, after {failover} ms with the primary killed\n",
            last.origin, last.log_size, last.root
        );
        for (attested, _) in &self.attested {
            text += &format!("receipt   {}  {}\n", names::shown(&attested.receipt), describe(attested));
        }
        let verify = files.iter().fold(Command::new(""), |command, file| command.path(file, "FILE"));
        let verify =
            verify.option("--attestor", self.attestor.vkey(), "VKEY").path_option("--policy", POLICY, "FILE");
        text + &format!(
            "policy    {POLICY}\n\nThe council is gone; the receipts hold without it:\n  {} verify{verify}",
            program()
        )
    }
}

fn describe(attested: &Attested) -> String {
    format!("entry {}, cosigned by {}", attested.index, attested.cosigners.join(" "))
}

pub(super) fn save_policy(council: &Founded, output: Output) -> Result<(), Failure> {
    let path = Path::new(POLICY);
    let text = files::read_bounded(&council.policy, jurat_log::MAX_POLICY_BYTES, "policy")?;
    // Receipts of an earlier demonstration prove nothing without its policy.
    if path.is_file() {
        files::set_aside(path, output)?;
    }
    Ok(files::write_whole(path, &text)?)
}

/// Returns the file to attest if the user names none.
pub(super) fn default_file() -> Result<PathBuf, Failure> {
    let readme = PathBuf::from("README.md");
    if readme.exists() {
        return Ok(readme);
    }
    let own = PathBuf::from("jurat-demo-README.md");
    files::write_whole(&own, SAMPLE.as_bytes())?;
    Ok(own)
}

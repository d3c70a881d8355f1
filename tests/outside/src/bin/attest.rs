//! Attests a file and keeps the receipt: `attest FILE KEY_FILE NODE`

use std::{env, error::Error, fs, time::Duration};

use jurat_client::{Client, key_file};
use jurat_crypto::SecretKey;
use jurat_log::{Attestation, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_verify::{Anchor, Digest, PLAIN_TYPE, Verifier, Vkey};

#[tokio::main(flavor = "current_thread")]
pub async fn main() -> Result<(), Box<dyn Error>> {
    let [_, file, key, node] = &env::args().collect::<Vec<_>>()[..] else { Err("give FILE KEY_FILE NODE")? };
    let SecretKey::Key { name, kind, key } = key_file::read(key.as_ref(), None)? else { Err("a seed")? };
    let (vkey, digest) = (Vkey::new(name.clone(), kind, key.verifying_key()), Digest::of(&fs::read(file)?));
    let verifier = Verifier::new(Anchor::parse(fs::read("council.json")?)?).trust(vkey.key());

    let statement = Statement::compose(&[Subject::file(file, &digest)], PLAIN_TYPE, None, &vkey)?;
    let attestation = Attestation::sign(&key, name, STATEMENT_PAYLOAD_TYPE, statement)?;
    let receipt = Client::new(node, Duration::from_mins(1))?.attest(&attestation).await?.receipt;

    println!("{}", verifier.verify_digest(file, &digest, receipt.as_bytes()).trusted()?);
    Ok(fs::write(format!("{file}.jurat"), receipt)?)
}

//! The signer of attestations: a key file, or a key in `ssh-agent`.

use std::path::Path;

use jurat_client::key_file;
use jurat_crypto::{Digest, SecretKey, Signature, SignatureType, SigningKey, Vkey};
use jurat_log::{Attestation, AttestationError, STATEMENT_PAYLOAD_TYPE, Statement, Subject};

use super::{agent::Agent, claim::Claim};
use crate::{Failure, files, names, passphrase::PassphraseArguments, public_key::PublicKey, secrets};

/// The name and key of an attestor.
pub(crate) struct Attestor {
    vkey: Vkey,
    signer: Signer,
}

enum Signer {
    Key(Box<SigningKey>),
    Agent(Agent),
}

impl Attestor {
    /// Opens a key file. A public key stands for its secret half in `ssh-agent`, as it does for `ssh-keygen`.
    pub(crate) fn open(path: &Path, passphrase: &PassphraseArguments) -> Result<Self, Failure> {
        // A pipe can be read only once.
        let may_be_public = if path.exists() {
            path.is_file() && !files::holds_secret(path)
        } else {
            !secrets::is_secret(path.as_os_str().as_encoded_bytes())
        };
        if may_be_public {
            match PublicKey::read(path) {
                Ok(public) => return Self::in_agent(public),
                Err(_) => PublicKey::refuse_other_type(path)?,
            }
        }

        let passphrase = passphrase.read_for(path)?;
        let secret = key_file::read(path, passphrase.as_ref().map(|p| p.as_slice())).map_err(|error| {
            let is_foreign = files::holds_secret(path) && !files::is_key(path);
            let advice =
                "; to sign with an SSH key of type Ed25519, add it with ssh-add and give its .pub file";
            Failure::Unreachable(format!("{error}{}", if is_foreign { advice } else { "" }))
        })?;
        Self::from_secret(secret, path)
    }

    pub(crate) fn from_secret(secret: SecretKey, path: &Path) -> Result<Self, Failure> {
        let SecretKey::Key { name, kind: kind @ SignatureType::Ed25519, key } = secret else {
            return Err(Failure::Unreachable(format!("{} does not hold an attestor's key", path.display())));
        };
        Ok(Self { vkey: Vkey::new(name, kind, key.verifying_key()), signer: Signer::Key(Box::new(key)) })
    }

    fn in_agent(public: PublicKey) -> Result<Self, Failure> {
        let agent = Agent::from_environment().ok_or_else(|| {
            Failure::unreachable("--key is a public key, and SSH_AUTH_SOCK is not set: give the secret key's file, or start ssh-agent")
        })?;
        Ok(Self { vkey: public.into_attestor()?, signer: Signer::Agent(agent) })
    }

    pub(crate) fn vkey(&self) -> Vkey {
        self.vkey.clone()
    }

    /// Signs a statement, unless there is a secret in it.
    pub(crate) fn sign(&self, payload: Vec<u8>) -> Result<Attestation, Failure> {
        secrets::refuse_in("the statement", &String::from_utf8_lossy(&payload))?;
        let with = |payload, signature| {
            Attestation::new(self.vkey(), STATEMENT_PAYLOAD_TYPE, payload, signature)
                .map_err(|error| refusal(&error))
        };
        let message = with(payload.clone(), Signature::from_bytes([0; 64]))?.signed_message();

        let signature = match &self.signer {
            Signer::Key(key) => key.sign(&message),
            Signer::Agent(agent) => agent
                .sign(self.vkey.key(), &message)
                .map_err(|error| Failure::Unreachable(format!("can't sign through ssh-agent: {error}")))?,
        };
        with(payload, signature)
    }

    /// Attests one file with an in-toto statement about its SHA-256 digest.
    pub(super) fn attest(&self, file: &Path, digest: &Digest, claim: &Claim) -> Result<Attestation, Failure> {
        let subject = match claim.name_of(file, digest) {
            Some(name) => Subject::file(name, digest),
            None => Subject::unnamed(digest),
        };
        Statement::compose(&[subject], &claim.predicate_type, claim.predicate.as_deref(), &self.vkey)
            .map_err(|error| Failure::Usage(error.to_string()))
            .and_then(|payload| self.sign(payload))
            .map_err(|failure| failure.about(&names::shown(file)))
    }
}

fn refusal(error: &AttestationError) -> Failure {
    let advice =
        "; 'jurat attest --manifest' keeps a large predicate beside the receipt, and logs its digest instead";
    let is_long = matches!(error, AttestationError::TooLong(_));
    Failure::Usage(format!("{error}{}", if is_long { advice } else { "" }))
}

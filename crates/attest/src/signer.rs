//! The one signer behind every key: a key file, a sealed one, a node's seed, or a key in `ssh-agent`.

mod agent;
pub(crate) mod public_key;

use std::path::Path;

use jurat_client::key_file;
use jurat_crypto::{
    KeyUse, NetworkId, SecretKey, Signature, SignatureType, SigningKey, VerifyingKey, Vkey, is_secret,
};
use jurat_log::{Attestation, AttestationError, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_os::files;
use zeroize::Zeroizing;

use self::{agent::Agent, public_key::PublicKey};
use crate::{
    Digest, Failure,
    secrets::{self, holds_foreign_key},
};

/// A key that signs statements, and operations of the registry.
///
/// For a key that is not in a file, convert a [`SecretKey`].
#[derive(Debug, Clone)]
pub struct Signer {
    key: VerifyingKey,
    /// The key with its name. One in `ssh-agent` may have no name.
    vkey: Option<Vkey>,
    secret: Secret,
    /// The only network for which the key signs.
    network: Option<NetworkId>,
}

#[derive(Debug, Clone)]
enum Secret {
    InMemory(Box<SigningKey>),
    InAgent(Agent),
}

/// A node's seed signs with its link key, which is its federation's admin key.
impl From<SecretKey> for Signer {
    fn from(secret: SecretKey) -> Self {
        let (name, kind, key) = match secret {
            SecretKey::Key { name, kind, key } => (name, kind, key),
            SecretKey::Seed { name, seed } => (name, SignatureType::Ed25519, seed.signing_key(KeyUse::Link)),
        };
        let public = key.verifying_key();
        let vkey = Some(Vkey::new(name, kind, public));
        Self { key: public, vkey, secret: Secret::InMemory(key.into()), network: None }
    }
}

impl Signer {
    /// Opens a key file of `jurat keygen`. A public key stands for its secret half in `ssh-agent`, as it does for
    /// `ssh-keygen`. A node's key file signs for any network until you [restrict](Self::only_for) it.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, Failure> {
        Self::open_with(path, || Ok(None))
    }

    /// Like [`open`](Self::open), for a key file that may be sealed. `passphrase` is not called for a public key.
    pub fn open_with(
        path: impl AsRef<Path>,
        passphrase: impl FnOnce() -> Result<Option<Zeroizing<Vec<u8>>>, Failure>,
    ) -> Result<Self, Failure> {
        let path = path.as_ref();
        jurat_os::waits::report_pipe(path);
        if may_be_public(path) {
            match PublicKey::read(path) {
                Ok(public) => return Self::in_agent(public),
                Err(_) => PublicKey::refuse_other_type(path)?,
            }
        }

        let passphrase = passphrase()?;
        let secret = key_file::read(path, passphrase.as_deref().map(Vec::as_slice)).map_err(|error| {
            let advice =
                "; to sign with an SSH key of type Ed25519, add it with ssh-add and give its .pub file";
            let advice = if holds_foreign_key(path) { advice } else { "" };
            Failure::from(error).map(|message| message + advice)
        })?;
        Ok(secret.into())
    }

    fn in_agent(PublicKey { key, name, .. }: PublicKey) -> Result<Self, Failure> {
        let agent = Agent::from_environment().ok_or_else(|| {
            Failure::Local("this is a public key, and SSH_AUTH_SOCK is not set: give the secret key's file, or start ssh-agent".into())
        })?;
        let vkey = name.map(|name| Vkey::new(name, SignatureType::Ed25519, key));
        Ok(Self { key, vkey, secret: Secret::InAgent(agent), network: None })
    }

    /// Restricts the key to one network, as befits that of a node. Nothing that it signs is sent to another.
    #[must_use]
    pub fn only_for(self, network: NetworkId) -> Self {
        Self { network: Some(network), ..self }
    }

    /// The public key.
    pub const fn verifying_key(&self) -> VerifyingKey {
        self.key
    }

    /// The public key under the name with which it attests. Fails if the key has no name, or is one for cosignatures.
    pub fn vkey(&self) -> Result<&Vkey, Failure> {
        match &self.vkey {
            Some(vkey) if vkey.kind() == SignatureType::Ed25519 => Ok(vkey),
            Some(vkey) => Err(Failure::Local(format!("{vkey} is not an attestor's key"))),
            None => Err(public_key::unnamed()),
        }
    }

    /// Fails if the key is [restricted](Self::only_for) to another network.
    pub fn check_network(&self, network: NetworkId) -> Result<(), Failure> {
        match self.network {
            Some(own) if own != network => Err(Failure::Rejected(format!(
                "the key is that of a node in network {own}, and signs nothing for network {network}: name a node of its \
                 own network; nothing was sent"
            ))),
            _ => Ok(()),
        }
    }

    /// Signs a message for a network, such as an operation of its registry.
    pub fn sign_for(&self, network: NetworkId, message: &[u8]) -> Result<Signature, Failure> {
        self.check_network(network)?;
        self.sign(message)
    }

    /// Returns the secret key, which also opens sealed messages. `ssh-agent` never hands it out.
    pub fn into_signing_key(self) -> Option<SigningKey> {
        match self.secret {
            Secret::InMemory(key) => Some(*key),
            Secret::InAgent(_) => None,
        }
    }

    pub(crate) const fn is_restricted(&self) -> bool {
        self.network.is_some()
    }

    /// Signs a statement, unless there is a secret in it.
    pub(crate) fn sign_statement(
        &self,
        subjects: &[Subject],
        predicate_type: &str,
        predicate: Option<&str>,
    ) -> Result<Attestation, Failure> {
        let vkey = self.vkey()?;
        let payload = Statement::compose(subjects, predicate_type, predicate, vkey)
            .map_err(|error| Failure::Usage(error.to_string()))?;
        self.sign_payload(payload)
    }

    /// Like [`sign_statement`](Self::sign_statement), for subjects in JSON, which may have further members.
    pub(crate) fn sign_subjects(
        &self,
        subjects: &str,
        predicate_type: &str,
        predicate: Option<&str>,
    ) -> Result<Attestation, Failure> {
        self.sign_payload(self.compose(subjects, predicate_type, predicate)?)
    }

    /// Returns the statement that [`sign_subjects`](Self::sign_subjects) would sign.
    pub(crate) fn compose(
        &self,
        subjects: &str,
        predicate_type: &str,
        predicate: Option<&str>,
    ) -> Result<Vec<u8>, Failure> {
        let placeholder = [Subject::unnamed(&Digest::of(b""))];
        let payload = Statement::compose(&placeholder, predicate_type, predicate, self.vkey()?)
            .map_err(|error| Failure::Usage(error.to_string()))?;
        // The subjects come before anything that the caller has written.
        let placeholder = serde_json::to_string(&placeholder).map_err(Failure::internal)?;
        Ok(String::from_utf8_lossy(&payload).replacen(&placeholder, subjects, 1).into())
    }

    pub(crate) fn sign_payload(&self, payload: Vec<u8>) -> Result<Attestation, Failure> {
        let vkey = self.vkey()?;
        secrets::refuse_in("the statement", &String::from_utf8_lossy(&payload))?;

        let with = |payload, signature| {
            Attestation::new(vkey.clone(), STATEMENT_PAYLOAD_TYPE, payload, signature)
                .map_err(|error| refusal(&error))
        };
        let unsigned = with(payload.clone(), Signature::from_bytes([0; 64]))?;
        with(payload, self.sign(&unsigned.signed_message())?)
    }

    fn sign(&self, message: &[u8]) -> Result<Signature, Failure> {
        match &self.secret {
            Secret::InMemory(key) => Ok(key.sign(message)),
            Secret::InAgent(agent) => agent
                .sign(&self.key, message)
                .map_err(|error| Failure::Local(format!("can't sign through ssh-agent: {error}"))),
        }
    }
}

/// Returns false for a secret key, whether in a file or written out, and for a pipe, which can be read only once.
fn may_be_public(path: &Path) -> bool {
    if path.exists() {
        path.is_file() && !files::holds_secret(path)
    } else {
        !is_secret(path.as_os_str().as_encoded_bytes())
    }
}

fn refusal(error: &AttestationError) -> Failure {
    let advice =
        "; a manifest (--manifest) keeps a large predicate beside the receipt, and logs its digest instead";
    let is_long = matches!(error, AttestationError::TooLong(_));
    Failure::Usage(format!("{error}{}", if is_long { advice } else { "" }))
}

#[cfg(test)]
pub(crate) mod tests {
    use jurat_crypto::{Digest, KeyName, Seed};

    use super::*;

    pub(crate) fn signer() -> Signer {
        SecretKey::Seed { name: KeyName::new("ana").unwrap(), seed: Seed::from_bytes([1; 32]) }.into()
    }

    #[test]
    fn a_restricted_key_signs_only_for_its_network() {
        let [ours, theirs] = [b"a", b"b"].map(|genesis| NetworkId(Digest::of(genesis)));
        assert!(signer().sign_for(theirs, b"text").is_ok());

        let signer = signer().only_for(ours);
        let signature = signer.sign_for(ours, b"text").unwrap();
        assert!(signer.verifying_key().verify(b"text", &signature).is_ok());
        assert!(matches!(signer.sign_for(theirs, b"text"), Err(Failure::Rejected(_))));
    }

    #[cfg(unix)]
    #[test]
    fn only_a_key_file_has_to_be_hidden_from_others() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        for (content, words) in [
            ("a shopping list", "not a key file"),
            ("-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl\n", "ssh-add"),
            ("PRIVATE+KEY+ana+00000000+AAAA\n", "chmod 600"),
        ] {
            std::fs::write(&path, content).unwrap();
            std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
            let said = Signer::open(&path).unwrap_err().to_string();
            assert!(said.contains(words) && said.contains("chmod") == words.contains("chmod"), "{said}");
        }
    }

    #[test]
    fn a_key_that_does_not_open_names_its_cause() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("desk.key");
        let Err(Failure::Io(missing)) = Signer::open(&path) else { panic!() };
        let source = std::error::Error::source(&missing).unwrap().downcast_ref::<std::io::Error>().unwrap();
        assert_eq!((missing.path(), source.kind()), (&*path, std::io::ErrorKind::NotFound));

        let secret = SecretKey::Seed { name: KeyName::new("ana").unwrap(), seed: Seed::from_bytes([1; 32]) };
        key_file::write(&path, &secret, Some(b"right")).unwrap();
        for given in [None, Some(b"wrong".to_vec().into())] {
            let failure = Signer::open_with(&path, || Ok(given)).unwrap_err();
            assert!(matches!(failure, Failure::Passphrase(_)) && !failure.may_pass(), "{failure:?}");
        }
    }
}

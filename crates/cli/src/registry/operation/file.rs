//! A file with an operation, which goes from signer to signer. The operation in base64 is authoritative, and
//! the fields beside it must match it.

use std::path::Path;

use data_encoding::{BASE64, HEXLOWER};
use jurat_attest::Signer;
use jurat_crypto::{Digest, NetworkId, Signature, VerifyingKey};
use jurat_log::{Entry, EntryError, OpaqueOperation};
use jurat_text::Command;
use jurat_trust::{Act, FederationId, Operation, OperationSignature, SequenceDomain, SignedOperation};
use serde::{Deserialize, Serialize};

use super::{
    needs::{Need, needs},
    words,
};
use crate::{
    Failure,
    registry::federation::{RequestFile, RequestLine},
    shared::{
        files,
        keys::key_names::{KeyNames, hex},
        output::Output,
    },
};

/// Maximum size of a file, in bytes: the largest operation in base64, 255 signatures, and the words.
const MAX_BYTES: usize = 512 << 10;

/// An operation with valid signatures, which may not suffice yet.
#[derive(Debug, Clone)]
pub(super) struct OperationFile {
    pub(super) network: NetworkId,
    pub(super) signed: SignedOperation,
}

/// The format of the file.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct OperationDocument {
    /// The network's id, hex.
    network: String,
    /// The federation that submits the operation.
    federation: FederationId,
    /// The domain in which the sequence is counted.
    domain: SequenceDomain,
    sequence: u64,
    /// A description of the operation in words.
    does: Vec<String>,
    /// The operation in base64, in the layout of `docs/formats.md`.
    operation: String,
    signatures: Vec<SignatureLine>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    requests: Vec<RequestLine>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct SignatureLine {
    /// The public key, in hex.
    key: String,
    /// The signature, in base64.
    signature: String,
}

impl OperationFile {
    pub(super) const fn operation(&self) -> &Operation {
        self.signed.operation()
    }

    /// Returns true if the operation is by a federation that the registry should know already.
    pub(super) fn has_federation(&self) -> bool {
        !matches!(self.operation().act, Act::Register(_)) && self.is_numbered()
    }

    /// Returns false if a key acts alone, without a federation's sequence.
    fn is_numbered(&self) -> bool {
        self.operation().as_self_revocation().is_none() && self.operation().as_ballot().is_none()
    }

    /// Returns the operation's id.
    pub(super) fn id(&self) -> Digest {
        self.operation().id(self.network)
    }

    /// Reads a file and checks its signatures. The registry decides whether they suffice.
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        if let Ok(Some(_)) = RequestFile::read(path) {
            return Err(Failure::Malformed(format!(
                "{} is a request to enrol, which an admin submits:{}",
                path.display(),
                Command::new("jurat federation add-attestors").path(path, "REQUEST").line()
            )));
        }
        let json = files::read_text(path, MAX_BYTES, "operation file")?;
        Self::parse(&json).map_err(|reason| {
            Failure::Malformed(format!(
                "{} is not an operation file: {reason}; create it again",
                path.display()
            ))
        })
    }

    fn parse(json: &[u8]) -> Result<Self, String> {
        let document: OperationDocument = serde_json::from_slice(json).map_err(|error| error.to_string())?;
        let network: Digest = document.network.parse().map_err(|error| format!("network: {error}"))?;
        let bytes = BASE64.decode(document.operation.as_bytes()).map_err(|error| error.to_string())?;
        let operation = Operation::decode(&bytes).map_err(|error| error.to_string())?;
        let mut signed = SignedOperation::new(operation).map_err(|error| error.to_string())?;
        for line in &document.signatures {
            signed.add(line.read()?).map_err(|error| error.to_string())?;
        }
        for line in &document.requests {
            let request = line
                .verify(NetworkId(network), &document.federation)
                .ok_or("a request to enrol does not verify")?;
            signed.add_request(request).map_err(|error| error.to_string())?;
        }
        let file = Self { network: NetworkId(network), signed };
        if document != OperationDocument::new(&file) {
            return Err("its readable fields differ from what is signed".into());
        }
        let message = file.operation().message(file.network);
        for OperationSignature { key, signature } in file.signed.signatures() {
            key.verify(&message, signature)
                .map_err(|error| format!("signature of key {}: {error}", HEXLOWER.encode(key.as_bytes())))?;
        }
        Ok(file)
    }

    pub(super) fn sign(&mut self, signer: &Signer) -> Result<(), Failure> {
        let signature = signer.sign_for(self.network, &self.operation().message(self.network))?;
        let signature = OperationSignature { key: signer.verifying_key(), signature };
        self.signed.add(signature).map_err(|error| Failure::Usage(error.to_string()))
    }

    /// Returns the same operation with another sequence. Its signatures cover the sequence, so only requests to enrol stay.
    pub(super) fn renewed(&self, sequence: u64) -> Result<Self, Failure> {
        let operation = Operation { sequence, ..self.operation().clone() };
        let mut signed =
            SignedOperation::new(operation).map_err(|error| Failure::Usage(error.to_string()))?;
        for request in self.signed.requests() {
            signed.add_request(request.clone()).map_err(Failure::internal)?;
        }
        Ok(Self { network: self.network, signed })
    }

    /// Returns the log entry with the operation and its signatures.
    pub(super) fn to_entry(&self) -> Result<Entry, EntryError> {
        OpaqueOperation::new(self.signed.encode()).map(Entry::RegistryOperation)
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), Failure> {
        Ok(files::write_whole(path, self.to_json()?.as_bytes())?)
    }

    /// Writes a new operation. If the file has the same operation, the signatures in it are kept; another
    /// operation is set aside.
    pub(super) fn write_new(&mut self, path: &Path, output: Output) -> Result<(), Failure> {
        files::check_place(path, "an operation file", |there| Self::parse(there).is_ok())?;
        if let Ok(known) = Self::read(path)
            && (known.network != self.network || !self.signed.merge(&known.signed).unwrap_or(false))
        {
            files::set_aside(path, output)?;
        }
        self.write(path)
    }

    fn to_json(&self) -> Result<String, Failure> {
        Ok(serde_json::to_string_pretty(&OperationDocument::new(self)).map_err(Failure::internal)? + "\n")
    }

    /// Describes the operation in words, for people.
    pub(super) fn describe(&self) -> String {
        let Operation { sequence, act, .. } = self.operation();
        let words = self.with_fingerprints(words::explain(self.operation()).join("\n  "));
        let number = if self.is_numbered() {
            format!(", {} sequence {sequence}", act.domain())
        } else {
            String::new()
        };
        format!("{words}\n  operation {}{number}, network {}", self.id(), self.network)
    }

    /// Describes the operation briefly, for people. A change of keys names them.
    pub(super) fn summary(&self) -> String {
        let mut lines = words::explain(self.operation());
        if self.operation().act.domain() != SequenceDomain::Keys {
            lines.truncate(1);
        }
        self.with_fingerprints(lines.join("\n  "))
    }

    /// Returns the names known to the user, and those in the operation's requests.
    pub(super) fn key_names(&self) -> KeyNames {
        KeyNames::read()
            .with(self.signed.requests().iter().map(|request| (hex(&request.key), request.name.to_string())))
    }

    /// Describes the operation's keys and signers wherever a text has them in hex.
    pub(super) fn with_fingerprints(&self, text: String) -> String {
        let mut keys = self.signers();
        keys.extend(needs(self, None).into_iter().flat_map(Need::into_missing));
        if let Act::RevokeKey { key, .. } = &self.operation().act {
            keys.push(hex(key));
        }
        self.key_names().describe_in(text, &keys)
    }

    /// Returns the first line of the operation's description.
    pub(super) fn does(&self) -> String {
        words::explain(self.operation()).swap_remove(0)
    }

    /// Returns the keys that have signed, in hex.
    pub(super) fn signers(&self) -> Vec<String> {
        self.signed.signers().iter().map(hex).collect()
    }
}

impl OperationDocument {
    fn new(file: &OperationFile) -> Self {
        let operation = file.operation();
        let line = |signed: &OperationSignature| SignatureLine {
            key: HEXLOWER.encode(signed.key.as_bytes()),
            signature: BASE64.encode(&signed.signature.to_bytes()),
        };
        Self {
            network: file.network.to_string(),
            federation: operation.federation.clone(),
            domain: operation.act.domain(),
            sequence: operation.sequence,
            does: words::describe(operation),
            operation: BASE64.encode(&operation.encode()),
            signatures: file.signed.signatures().iter().map(line).collect(),
            requests: file.signed.requests().iter().map(RequestLine::new).collect(),
        }
    }
}

impl SignatureLine {
    fn read(&self) -> Result<OperationSignature, String> {
        let key = HEXLOWER.decode(self.key.as_bytes()).ok().and_then(|key| <[u8; 32]>::try_from(key).ok());
        let key = key.ok_or_else(|| format!("{:?} is not a key of 64 hex digits", self.key))?;
        let signature = BASE64.decode(self.signature.as_bytes()).ok();
        let signature = signature.and_then(|signature| <[u8; 64]>::try_from(signature).ok());
        let signature = signature.ok_or_else(|| format!("{:?} is not a signature", self.signature))?;
        let key = VerifyingKey::from_bytes(key).map_err(|error| error.to_string())?;
        Ok(OperationSignature { key, signature: Signature::from_bytes(signature) })
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::SigningKey;
    use jurat_trust::Score;

    use super::*;

    fn file() -> OperationFile {
        let network = NetworkId(Digest::of(b"network"));
        let id = |id| FederationId::new(id).unwrap();
        let act = Act::SetScore { target: id("fed:press"), score: Score::HALF };
        let operation = Operation { federation: id("fed:lab"), sequence: 7, act };
        let mut signed = SignedOperation::new(operation).unwrap();
        signed.sign(&SigningKey::from_seed(&[1; 32]), network).unwrap();
        OperationFile { network, signed }
    }

    #[test]
    fn a_file_says_what_it_does_and_is_read_back() {
        let file = file();
        let json = file.to_json().unwrap();
        assert!(json.contains("fed:lab sets its score of fed:press to 5000"), "{json}");
        assert_eq!(OperationFile::parse(json.as_bytes()).unwrap().signed, file.signed);
    }

    #[test]
    fn a_file_that_says_something_else_is_refused() {
        let json = file().to_json().unwrap();
        let other_network = NetworkId(Digest::of(b"another")).to_string();
        for (what, with) in [
            ("to 5000", "to 6000"),
            ("\"sequence\": 7", "\"sequence\": 8"),
            ("\"trust\"", "\"keys\""),
            ("\"fed:lab\"", "\"fed:la\""),
            ("\"does\"", "\"note\""),
        ] {
            let altered = json.replacen(what, with, 1);
            assert_ne!(altered, json, "{what}");
            assert!(OperationFile::parse(altered.as_bytes()).is_err(), "{what}");
        }
        let moved = json.replace(&file().network.to_string(), &other_network);
        let refused = OperationFile::parse(moved.as_bytes()).unwrap_err();
        assert!(refused.starts_with("signature of key "), "{refused}");
        for (end, _) in json.trim_end().char_indices() {
            assert!(OperationFile::parse(&json.as_bytes()[..end]).is_err(), "cut at {end}");
        }
    }
}

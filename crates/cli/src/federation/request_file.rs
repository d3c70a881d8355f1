//! A file with a request to enrol. The node's page writes the same format.

use std::path::Path;

use data_encoding::BASE64;
use jurat_crypto::{NetworkId, Signature, SignatureType, Vkey};
use jurat_trust::{EnrolmentRequest, FederationId};
use serde::{Deserialize, Serialize};

use crate::{Failure, files};

/// Maximum size of a file, in bytes.
const MAX_BYTES: usize = 8 << 10;

/// A request whose signature is valid for this network and this federation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RequestFile {
    pub(crate) network: NetworkId,
    pub(crate) federation: FederationId,
    pub(crate) request: EnrolmentRequest,
}

#[derive(Debug, Serialize, Deserialize)]
struct Document {
    /// The network's id, hex.
    network: String,
    federation: FederationId,
    #[serde(flatten)]
    request: RequestLine,
}

/// A request in JSON, here and in operation files.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RequestLine {
    /// The key with its name, as a vkey.
    attestor: String,
    /// The signature, in base64.
    signature: String,
}

impl RequestLine {
    pub(crate) fn new(request: &EnrolmentRequest) -> Self {
        Self {
            attestor: Vkey::new(request.name.clone(), SignatureType::Ed25519, request.key).to_string(),
            signature: BASE64.encode(&request.signature.to_bytes()),
        }
    }

    /// Returns the request if it is well-formed, and signed for this network and this federation.
    pub(crate) fn verify(&self, network: NetworkId, federation: &FederationId) -> Option<EnrolmentRequest> {
        let vkey: Vkey = self.attestor.parse().ok()?;
        let signature =
            Signature::from_bytes(BASE64.decode(self.signature.as_bytes()).ok()?.try_into().ok()?);
        let request = EnrolmentRequest::new(vkey.name().clone(), *vkey.key(), signature);
        request.verify(network, federation).is_ok().then_some(request)
    }
}

impl RequestFile {
    /// Reads a request. Returns `None` if the path is not that of a file in this format.
    pub(crate) fn read(path: &Path) -> Result<Option<Self>, String> {
        // A pipe could not be read a second time.
        let json = path.is_file().then(|| files::read_text(path, MAX_BYTES, "request").ok()).flatten();
        json.map_or(Ok(None), |json| Self::parse(&json))
    }

    fn parse(json: &[u8]) -> Result<Option<Self>, String> {
        let Ok(Document { network, federation, request }) = serde_json::from_slice(json) else {
            return Ok(None);
        };
        let altered = "the request's signature does not verify: ask for the file again";
        let network = NetworkId(network.parse().map_err(|_| altered)?);
        let request = request.verify(network, &federation).ok_or(altered)?;
        Ok(Some(Self { network, federation, request }))
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), Failure> {
        let is_own = |there: &[u8]| matches!(Self::parse(there), Ok(Some(there)) if there.request.key == self.request.key);
        files::write_result(path, self.to_json()?.as_bytes(), "a request of this key", is_own)
    }

    fn to_json(&self) -> Result<String, Failure> {
        let document = Document {
            network: self.network.to_string(),
            federation: self.federation.clone(),
            request: RequestLine::new(&self.request),
        };
        Ok(serde_json::to_string_pretty(&document).map_err(Failure::unreachable)? + "\n")
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, KeyName, SigningKey};

    use super::*;

    #[test]
    fn no_changed_byte_gives_another_request() {
        let (network, federation) =
            (NetworkId(Digest::of(b"network")), FederationId::new("fed:lab").unwrap());
        let key = SigningKey::from_seed(&[1; 32]);
        let request = EnrolmentRequest::sign(KeyName::new("ana").unwrap(), &key, network, &federation);
        let file = RequestFile { network, federation, request };
        let json = file.to_json().unwrap().into_bytes();
        assert_eq!(RequestFile::parse(&json), Ok(Some(file)));

        for place in 0..json.len() {
            let mut changed = json.clone();
            changed[place] ^= 1;
            assert!(!matches!(RequestFile::parse(&changed), Ok(Some(_))), "byte {place}");
        }
    }
}

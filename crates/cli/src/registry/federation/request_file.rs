//! A file with a request to enrol. The node's page writes the same format.

use std::path::Path;

use data_encoding::BASE64;
use jurat_crypto::{NetworkId, Signature, SignatureType, Vkey};
use jurat_trust::{EnrolmentRequest, FederationId};
use serde::{Deserialize, Serialize};

use crate::{Failure, shared::files};

/// Maximum size of a file, in bytes. It may be a whole mail.
const MAX_BYTES: usize = 32 << 10;

/// A request whose signature is valid for this network and this federation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RequestFile {
    pub(crate) network: NetworkId,
    pub(crate) federation: FederationId,
    pub(crate) request: EnrolmentRequest,
}

#[derive(Debug, Serialize, Deserialize)]
struct RequestDocument {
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
        json.map_or(Ok(None), |text| Self::find_in(&String::from_utf8_lossy(&text)))
    }

    /// Finds a request in a text that a mail program may have wrapped or quoted, or that has a greeting around it. The
    /// signature shows whether it was put together rightly.
    fn find_in(text: &str) -> Result<Option<Self>, String> {
        if let Ok(document) = serde_json::from_str(text) {
            return Self::of(document).map(Some);
        }

        // No value in a request has white space.
        let lines = text.lines().map(|line| line.trim_start_matches(['>', ' ']));
        let joined: String = lines.flat_map(str::split_whitespace).collect();
        let mut documents = joined.match_indices("{\"").filter_map(|(start, _)| {
            serde_json::Deserializer::from_str(&joined[start..]).into_iter::<RequestDocument>().next()?.ok()
        });
        // An operation's file has the same fields for the requests in it.
        let has_remains = joined.contains("\"attestor\":") && !joined.contains("\"operation\":");
        match (documents.next(), documents.next()) {
            (Some(document), None) => Self::of(document).map(Some),
            (Some(_), Some(_)) => {
                Err("the file has several requests to enrol: save each in a file of its own".into())
            }
            (None, _) if has_remains => {
                Err("the request to enrol is damaged: ask for it again, as an attachment".into())
            }
            (None, _) => Ok(None),
        }
    }

    fn of(RequestDocument { network, federation, request }: RequestDocument) -> Result<Self, String> {
        let altered = "the request's signature does not verify: ask for the file again";
        let network = NetworkId(network.parse().map_err(|_| altered)?);
        let request = request.verify(network, &federation).ok_or(altered)?;
        Ok(Self { network, federation, request })
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), Failure> {
        let is_own = |there: &[u8]| matches!(serde_json::from_slice(there).map(Self::of), Ok(Ok(there)) if there.request.key == self.request.key);
        files::write_result(path, self.to_json()?.as_bytes(), "a request of this key", is_own)
    }

    fn to_json(&self) -> Result<String, Failure> {
        let document = RequestDocument {
            network: self.network.to_string(),
            federation: self.federation.clone(),
            request: RequestLine::new(&self.request),
        };
        Ok(serde_json::to_string_pretty(&document).map_err(Failure::internal)? + "\n")
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, KeyName, SigningKey};

    use super::*;

    fn file() -> RequestFile {
        let network = NetworkId(Digest::of(b"network"));
        let federation = FederationId::new("fed:lab").unwrap();
        let key = SigningKey::from_seed(&[1; 32]);
        let request = EnrolmentRequest::sign(KeyName::new("ana").unwrap(), &key, network, &federation);
        RequestFile { network, federation, request }
    }

    #[test]
    fn no_changed_byte_gives_another_request() {
        let json = file().to_json().unwrap();
        assert_eq!(RequestFile::find_in(&json), Ok(Some(file())));

        // What follows the request is not a part of it.
        for place in 0..json.trim_end().len() {
            let mut changed = json.clone().into_bytes();
            changed[place] ^= 1;
            let read = RequestFile::find_in(str::from_utf8(&changed).unwrap());
            let is_layout = json.as_bytes()[place] == b'\n' && read == Ok(Some(file()));
            assert!(is_layout || !matches!(read, Ok(Some(_))), "byte {place}");
        }
    }

    #[test]
    fn a_request_in_a_mail_is_read_or_called_damaged() {
        let json = file().to_json().unwrap();
        let pieces = json.lines().flat_map(|line| line.as_bytes().chunks(40));
        let wrapped: String =
            pieces.map(|piece| format!("> {}\r\n", str::from_utf8(piece).unwrap())).collect();
        for mail in [format!("Dear {{admin}},\n\n{json}\nThanks, Ana"), wrapped] {
            assert_eq!(RequestFile::find_in(&mail), Ok(Some(file())), "{mail}");
        }

        assert!(RequestFile::find_in(&json[..json.len() - 20]).unwrap_err().contains("damaged"));
        assert!(RequestFile::find_in(&json.repeat(2)).unwrap_err().contains("several"));
        assert_eq!(
            RequestFile::find_in("ana+41db858e+AepKbGPinFIKvvVQexMuxfmVR3auvr57kkIe6mkURtIs"),
            Ok(None)
        );
    }
}

//! Envelopes made elsewhere: by `jurat attest --print-dsse`, securesystemslib or any other DSSE program.

use std::path::Path;

use jurat_crypto::Vkey;
use jurat_log::{Attestation, EnvelopeError, MAX_ENVELOPE_BYTES, StatementError, validate_attestation};
use serde_json::{Value, json, value::RawValue};

use super::foreign;
use crate::{Failure, files, names, secrets};

/// Maximum size of a file of envelopes, in bytes.
const MAX_BYTES: usize = 64 << 20;

/// Reads the envelopes of a file, one after the other with any spacing. `attestor` is the signer, for envelopes
/// whose keyid is not a vkey.
pub(super) fn read(path: &Path, attestor: Option<&Vkey>) -> Result<Vec<Attestation>, Failure> {
    let content = files::read_text(path, MAX_BYTES, "file of DSSE envelopes")?;
    let refused = |reason: &dyn std::fmt::Display| Failure::False(format!("{}: {reason}", path.display()));
    let envelopes = serde_json::Deserializer::from_slice(&content).into_iter::<&RawValue>();
    let mut attestations = Vec::new();
    for (number, envelope) in (1..).zip(envelopes) {
        // The kind and place of a syntax error help more than the message that it is not an object.
        let envelope = envelope.map_err(|error| {
            refused(&format!(
                "envelope {number} is not JSON: line {}, column {}",
                error.line(),
                error.column()
            ))
        })?;
        let attestation =
            parse(envelope.get(), attestor).map_err(|reason| match foreign::describe(envelope.get()) {
                None => refused(&format!("envelope {number}: {reason}")),
                Some(kind) => refused(&format!(
                    "envelope {number} is {kind} ({reason}). To log its digest under your own key instead: \
                 jurat attest {} --key KEY --node URL",
                    names::shown(path)
                )),
            })?;
        secrets::refuse_in(&format!("envelope {number}"), &String::from_utf8_lossy(attestation.payload()))?;
        attestations.push(attestation);
    }
    if attestations.is_empty() { Err(refused(&"there is no envelope in it")) } else { Ok(attestations) }
}

/// Parses an envelope, which may be inside a Sigstore bundle.
fn parse(document: &str, attestor: Option<&Vkey>) -> Result<Attestation, String> {
    let inner = foreign::unwrapped(document);
    let envelope = inner.as_deref().unwrap_or(document);
    let attestation = match attestor {
        None => Attestation::from_envelope(envelope.as_bytes()).map_err(|error| {
            let lacks_vkey = match &error {
                EnvelopeError::KeyId(_) => true,
                EnvelopeError::Json(json) => json.place == "signatures[0].keyid",
                _ => false,
            };
            let hint = if lacks_vkey {
                "; if the envelope names its key in another way, give the attestor's vkey with --key"
            } else {
                ""
            };
            format!("{error}{hint}")
        }),
        Some(attestor) => signed_by(envelope, attestor),
    }?;

    match validate_attestation(&attestation) {
        Err(StatementError::Type(kind)) if kind.starts_with(foreign::OLD_STATEMENT) => {
            Err(StatementError::Type(kind).to_string())
        }
        // The node reports other faults for each envelope, and logs the rest.
        _ => Ok(attestation),
    }
}

/// Returns the attestation in an envelope by the signature of this key, whatever the envelope calls the key.
fn signed_by(envelope: &str, attestor: &Vkey) -> Result<Attestation, String> {
    if envelope.len() > MAX_ENVELOPE_BYTES {
        return Err(format!("it has more than {MAX_ENVELOPE_BYTES} bytes"));
    }
    let envelope: Value = serde_json::from_str(envelope).map_err(|_| "it is not a JSON object")?;
    let signatures = envelope["signatures"].as_array().ok_or("it has no signatures")?;
    let mut wrong = None;
    for signature in signatures {
        let named = json!({
            "payload": envelope["payload"],
            "payloadType": envelope["payloadType"],
            "signatures": [{ "keyid": attestor.to_string(), "sig": signature["sig"] }],
        });
        match Attestation::from_envelope(named.to_string().as_bytes()) {
            Ok(attestation) if attestation.verify_signature().is_ok() => return Ok(attestation),
            Ok(attestation) if foreign::is_prehashed(&attestation) => {
                return Err(format!(
                    "{attestor} signed it with Ed25519ph, the pre-hashed variant that cosign uses, and a log takes only plain \
                     Ed25519"
                ));
            }
            Ok(_) => {}
            Err(error) => wrong = Some(error),
        }
    }
    let reason = wrong.map_or_else(String::new, |error| format!(": {error}"));
    Err(format!("it has no signature by {attestor}{reason}"))
}

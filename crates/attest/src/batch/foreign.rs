//! Recognition of other tools' attestations that a log can't take as they are.

use curve25519_dalek::{EdwardsPoint, Scalar, edwards::CompressedEdwardsY};
use data_encoding::{BASE64, BASE64URL};
use jurat_log::{Attestation, MAX_ENTRY_BYTES};
use serde_json::Value;
use sha2::{Digest as _, Sha512};

/// The start of the type of in-toto statements before version 1.
pub(super) const OLD_STATEMENT: &str = "https://in-toto.io/Statement/v0";

/// Returns the envelope in a Sigstore bundle.
pub(super) fn unwrapped(document: &str) -> Option<String> {
    let bundle: Value =
        serde_json::from_str(Some(document).filter(|text| text.contains("dsseEnvelope"))?).ok()?;
    bundle.get("dsseEnvelope").map(Value::to_string)
}

/// Names the kind of a document that was refused, if it is known.
pub(super) fn describe(document: &str) -> Option<String> {
    let outer: Value = serde_json::from_str(document).ok()?;
    let envelope = outer.get("dsseEnvelope").unwrap_or(&outer);
    let payload = decode(&envelope["payload"]).unwrap_or_default();
    let statement: Value = serde_json::from_slice(&payload).unwrap_or_default();
    let is_old =
        |statement: &Value| statement["_type"].as_str().is_some_and(|kind| kind.starts_with(OLD_STATEMENT));

    let signatures = envelope["signatures"].as_array().into_iter().flatten();
    let signatures: Vec<_> = signatures.filter_map(|signature| decode(&signature["sig"])).collect();
    let other = signatures.first().filter(|_| signatures.iter().all(|signature| signature.len() != 64));

    let traits = [
        (
            document.contains("vnd.dev.sigstore.bundle") || outer.get("rekorBundle").is_some(),
            "a Sigstore bundle",
        ),
        (document.contains("\"verification_material\""), "a Sigstore attestation of PyPI (PEP 740)"),
        (outer.get("_type").is_some(), "a statement without a signature"),
        (is_old(&statement) || is_old(&outer), "an in-toto Statement v0.1, not v1"),
        (
            other.is_some_and(|der| der.starts_with(&[0x30]) && der.len() < 256),
            "signed with ECDSA, not Ed25519",
        ),
        (other.is_some_and(|signature| signature.len() >= 256), "signed with RSA, not Ed25519"),
        (payload.len() > MAX_ENTRY_BYTES, "larger than an entry"),
    ];
    let traits: Vec<_> = traits.into_iter().filter_map(|(holds, text)| holds.then_some(text)).collect();
    (!traits.is_empty()).then(|| traits.join(", and "))
}

/// Returns true if an attestation's signature is one of Ed25519ph with an empty context (RFC 8032, section 5.1). This only
/// chooses the words of a refusal.
pub(super) fn is_prehashed(attestation: &Attestation) -> bool {
    /// `dom2(1, "")`
    const DOMAIN: &[u8] = b"SigEd25519 no Ed25519 collisions\x01\x00";

    let key = attestation.attestor().key().as_bytes();
    let signature = attestation.signature().to_bytes();
    let (Some(r), Some(s)) = (signature.first_chunk::<32>(), signature.last_chunk::<32>()) else {
        return false;
    };
    let Some(point) = CompressedEdwardsY(*key).decompress() else { return false };

    let prehash = Sha512::digest(attestation.signed_message());
    let challenge = Sha512::digest([DOMAIN, r, key, &prehash].concat());
    let challenge = Scalar::from_bytes_mod_order_wide(&challenge.into());
    let expected = EdwardsPoint::vartime_double_scalar_mul_basepoint(
        &-challenge,
        &point,
        &Scalar::from_bytes_mod_order(*s),
    );
    expected.compress().as_bytes() == r
}

fn decode(text: &Value) -> Option<Vec<u8>> {
    let text = text.as_str()?.as_bytes();
    BASE64.decode(text).or_else(|_| BASE64URL.decode(text)).ok()
}

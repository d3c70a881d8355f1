//! Public keys in the formats of other programs: PEM, OpenSSH, minisign, hex, base64 or 32 bare bytes.

use std::{ffi::OsStr, io::ErrorKind, path::Path};

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};
use jurat_crypto::{KeyName, SecretKey, SignatureType, VerifyingKey, Vkey, is_secret};
use jurat_log::restore_text;
use jurat_os::files;
use spki::{ObjectIdentifier, SubjectPublicKeyInfoRef, der::pem};

use crate::Failure;

/// Maximum size of a file with a public key, in bytes. One of RSA takes a few hundred.
const MAX_BYTES: usize = 16 * 1024;
/// The algorithms of keys in DER (RFC 8410, RFC 5480 and RFC 3279).
const ED25519: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.112");
const ECDSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");
const RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
/// Size of the fields that minisign and signify write before the key, in bytes: "Ed" and 8 bytes of its id.
const MINISIGN_PREFIX: usize = 10;

/// A public key, with the name beside it if there is one.
#[derive(Debug, PartialEq, Eq)]
pub struct PublicKey {
    /// The key.
    pub key: VerifyingKey,
    /// The name of its owner.
    pub name: Option<KeyName>,
    /// True if it was written as a key for cosignatures.
    pub is_cosigner: bool,
}

impl PublicKey {
    /// Reads a key that is given as text, or else a file with one.
    pub fn read(text: impl AsRef<OsStr>) -> Result<Self, Failure> {
        let path = Path::new(&text);
        let text = path.to_str().unwrap_or_default();
        if let Ok(key) = Self::parse_text(text) {
            return Ok(key);
        }
        if !path.exists() {
            let is_hex = text.len() > 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            let why = if is_hex && text.len() == 64 {
                "these 64 hex digits are not an Ed25519 key".into()
            } else if is_hex {
                format!("a public key has 64 hex digits, this has {}", text.len())
            } else {
                format!("{text:?} is neither a public key nor a file with one")
            };
            return Err(Failure::Usage(why));
        }
        Self::parse(&files::read_content(path, MAX_BYTES, "public key")?)
            .map_err(|reason| refusal(path, reason))
    }

    /// Returns true if a text is a key, and not the name of a file.
    pub fn is_written_out(text: &str) -> bool {
        Self::parse_text(text).is_ok()
    }

    /// Refuses a file with a public key that is not of the type Ed25519.
    pub(super) fn refuse_other_type(path: &Path) -> Result<(), Failure> {
        match files::read_content(path, MAX_BYTES, "public key").map(|content| Self::parse(&content)) {
            Ok(Err(reason @ Refusal::OtherType(_))) => {
                Err(Failure::io(path, &ErrorKind::InvalidData.into(), refusal(path, reason).to_string()))
            }
            _ => Ok(()),
        }
    }

    /// Returns the vkey under which this key attests.
    pub fn into_attestor(self) -> Result<Vkey, Failure> {
        Ok(Vkey::new(self.name.ok_or_else(unnamed)?, SignatureType::Ed25519, self.key))
    }

    /// Parses the content of a file.
    fn parse(content: &[u8]) -> Result<Self, Refusal> {
        // 32 letters are a text, which may be secret.
        let is_text = content.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
        if let Ok(raw) = <[u8; 32]>::try_from(content)
            && !is_text
        {
            return Self::raw(raw);
        }
        if let Ok(info) = content.try_into() {
            return Self::der(&info);
        }
        if let Ok(text) = str::from_utf8(content)
            && text.trim().parse::<Vkey>().is_ok()
        {
            return Self::parse_text(text);
        }
        Self::parse_text(str::from_utf8(&restore_text(content)).map_err(|_| NO_KEY)?)
    }

    /// Parses a key in text form.
    fn parse_text(text: &str) -> Result<Self, Refusal> {
        // U+FEFF is a byte-order mark, unless the key's id shows that its name begins so.
        let is_vkey = text.trim().parse::<Vkey>().is_ok();
        let text = if is_vkey { text } else { text.trim_start_matches('\u{feff}') }.trim();
        if is_secret(text.as_bytes()) {
            return Self::of_secret(text);
        }
        if text.starts_with("-----BEGIN") {
            return Self::pem(text);
        }
        // Minisign's files begin with a comment.
        let lines = text.lines().map(str::trim);
        let mut lines = lines.filter(|line| {
            !line.is_empty() && !line.starts_with('#') && !line.starts_with("untrusted comment:")
        });
        let (Some(line), None) = (lines.next(), lines.next()) else { return Err(NO_KEY) };
        if let Ok(vkey) = line.parse::<Vkey>() {
            let is_cosigner = vkey.kind() == SignatureType::CosignatureV1;
            return Ok(Self { key: *vkey.key(), name: Some(vkey.name().clone()), is_cosigner });
        }
        let mut words = line.split_whitespace();
        match (words.next(), words.next()) {
            (Some("ssh-ed25519"), Some(key)) => {
                let name = words.next().and_then(|comment| KeyName::new(comment).ok());
                Ok(Self { name, ..Self::ssh(key)? })
            }
            (Some("ssh-rsa"), Some(_)) => Err(IS_RSA),
            (Some(kind), Some(_)) if kind.starts_with("ecdsa-") => Err(IS_ECDSA),
            (Some(kind), Some(_)) if kind.starts_with("ssh-") || kind.starts_with("sk-") => Err(IS_OTHER),
            (Some(word), None) => Self::word(word),
            _ => Err(NO_KEY),
        }
    }

    fn raw(bytes: [u8; 32]) -> Result<Self, Refusal> {
        let key = VerifyingKey::from_bytes(bytes)
            .map_err(|_| Refusal::Malformed("these 32 bytes are not an Ed25519 key"))?;
        Ok(Self { key, name: None, is_cosigner: false })
    }

    /// Returns the public half of one of Jurat's key files.
    fn of_secret(text: &str) -> Result<Self, Refusal> {
        match SecretKey::parse(text, None) {
            Ok(SecretKey::Key { name, kind: SignatureType::Ed25519, key }) => {
                Ok(Self { key: key.verifying_key(), name: Some(name), is_cosigner: false })
            }
            _ => Err(Refusal::Malformed(
                "this secret key is sealed, a seed or not Jurat's; give the public one",
            )),
        }
    }

    fn pem(text: &str) -> Result<Self, Refusal> {
        const DAMAGED: Refusal = Refusal::Malformed("the PEM file is damaged");
        // Keys in YAML are indented, and a shell turns line ends into spaces.
        let parts = text.split("-----").enumerate().map(|(place, part)| match place {
            2 => format!("\n{}\n", part.split_whitespace().collect::<String>()),
            _ => part.into(),
        });
        let text = parts.collect::<Vec<_>>().join("-----");

        let mut decoder = pem::Decoder::new_detect_wrap(text.as_bytes()).map_err(|_| DAMAGED)?;
        if decoder.type_label() != "PUBLIC KEY" {
            return Err(Refusal::Malformed("this PEM file does not hold one PUBLIC KEY"));
        }
        let mut der = Vec::new();
        decoder.decode_to_end(&mut der).map_err(|_| DAMAGED)?;
        Self::der(&der.as_slice().try_into().map_err(|_| DAMAGED)?)
    }

    fn der(info: &SubjectPublicKeyInfoRef<'_>) -> Result<Self, Refusal> {
        let raw = info.subject_public_key.as_bytes().and_then(|bytes| bytes.try_into().ok());
        match info.algorithm.oid {
            ED25519 => Self::raw(raw.ok_or(Refusal::Malformed("the key is not 32 bytes long"))?),
            ECDSA => Err(IS_ECDSA),
            RSA => Err(IS_RSA),
            _ => Err(IS_OTHER),
        }
    }

    /// Decodes the base64 of an OpenSSH key.
    fn ssh(base64: &str) -> Result<Self, Refusal> {
        let key = ssh_key::PublicKey::from_openssh(&format!("ssh-ed25519 {base64}"));
        Self::raw(
            key.map_err(|_| Refusal::Malformed("the SSH key is damaged"))?
                .key_data()
                .ed25519()
                .ok_or(IS_OTHER)?
                .0,
        )
    }

    /// Decodes hex or base64 of the key, or minisign's base64.
    fn word(word: &str) -> Result<Self, Refusal> {
        let bytes = HEXLOWER_PERMISSIVE.decode(word.as_bytes()).or_else(|_| BASE64.decode(word.as_bytes()));
        let bytes = bytes.map_err(|_| NO_KEY)?;
        if let Ok(info) = bytes.as_slice().try_into() {
            return Self::der(&info);
        }
        let bytes = match bytes.strip_prefix(b"Ed") {
            Some(_) if bytes.len() == MINISIGN_PREFIX + 32 => &bytes[MINISIGN_PREFIX..],
            _ => &bytes,
        };
        Self::raw(bytes.try_into().map_err(|_| NO_KEY)?)
    }
}

/// The reason why something is not a usable public key. It never quotes the input, which may be secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum Refusal {
    #[error("{0}")]
    Malformed(&'static str),
    #[error(
        "{0}; make one with 'jurat keygen' or 'ssh-keygen -t ed25519'. A file that another key signed can be logged by its \
         digest: jurat attest FILE --key KEY --node URL"
    )]
    OtherType(&'static str),
}

const IS_RSA: Refusal = Refusal::OtherType("this key is RSA, not Ed25519");
const IS_ECDSA: Refusal = Refusal::OtherType("this key is ECDSA, not Ed25519");
const IS_OTHER: Refusal = Refusal::OtherType("this key is not of the type Ed25519");
const NO_KEY: Refusal =
    Refusal::Malformed("this is not a public key: known are PEM, OpenSSH, minisign, vkey, hex and base64");

fn refusal(path: &Path, reason: Refusal) -> Failure {
    Failure::Malformed(format!("{}: {reason}", path.display()))
}

pub(super) fn unnamed() -> Failure {
    Failure::Usage("this key has no name; 'jurat vkey' gives it one".into())
}

#[cfg(test)]
mod tests {
    use jurat_crypto::SigningKey;

    use super::*;

    const DER_PREFIX: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
    const SSH_ED25519: &[u8] = b"ssh-ed25519";
    /// The example of RFC 8410, section 10.1.
    const PEM: &str = "-----BEGIN PUBLIC KEY-----\n\
        MCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=\n-----END PUBLIC KEY-----\n";
    const HEX: &str = "19bf44096984cdfe8541bac167dc3b96c85086aa30b6b6cb0c5c38ad703166e1";

    fn key() -> VerifyingKey {
        VerifyingKey::from_bytes(HEXLOWER_PERMISSIVE.decode(HEX.as_bytes()).unwrap().try_into().unwrap())
            .unwrap()
    }

    #[test]
    fn every_form_gives_the_same_key() {
        let raw = key().as_bytes().to_vec();
        let ssh = [&11_u32.to_be_bytes(), SSH_ED25519, &32_u32.to_be_bytes(), &raw].concat();
        let ssh = format!("ssh-ed25519 {}", BASE64.encode(&ssh));
        let minisign = BASE64.encode(&[b"Ed", &[7; 8][..], &raw].concat());
        for content in [
            PEM.as_bytes().to_vec(),
            PEM.replace('\n', "\r\n").into(),
            format!("\u{feff}{PEM}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            PEM.replace('\n', " ").into(),
            HEX.into(),
            HEX.to_uppercase().into(),
            BASE64.encode(&raw).into(),
            [&DER_PREFIX[..], &raw].concat(),
            format!("untrusted comment: minisign public key\n{minisign}\n").into(),
            ssh.clone().into(),
            raw,
        ] {
            let read = PublicKey::parse(&content);
            assert_eq!(
                read,
                Ok(PublicKey { key: key(), name: None, is_cosigner: false }),
                "{}",
                String::from_utf8_lossy(&content)
            );
        }
        let named = PublicKey::parse(format!("{ssh} ana@lab.example\n").as_bytes()).unwrap();
        assert_eq!((named.key, named.name), (key(), KeyName::new("ana@lab.example").ok()));
    }

    #[test]
    fn what_is_not_a_public_key_is_refused_without_being_quoted() {
        let secret = SecretKey::Seed {
            name: KeyName::new("n").unwrap(),
            seed: jurat_crypto::Seed::from_bytes([1; 32]),
        };
        for content in [
            "",
            "hunter2",
            "correct horse battery staple",
            &HEX[2..],
            "ssh-rsa AAAAB3NzaC1yc2E= ana",
            "ssh-ed25519 AAAA",
            "-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEINTuctv5E1hK1bbY8fdp+K06/nwoy/HU++CXqI9EdVhC\n-----END PRIVATE KEY-----",
            &secret.to_text(),
        ] {
            let refused = PublicKey::parse(content.as_bytes()).unwrap_err().to_string();
            assert!(content.len() < 4 || !refused.contains(content), "{refused}");
        }
        // The public half of an attestor's own key file is not secret.
        let key = SigningKey::from_seed(&[4; 32]);
        let (name, public) = (KeyName::new("ana").unwrap(), key.verifying_key());
        let file = SecretKey::Key { name: name.clone(), kind: SignatureType::Ed25519, key }.to_text();
        assert_eq!(
            PublicKey::parse(file.as_bytes()),
            Ok(PublicKey { key: public, name: Some(name), is_cosigner: false })
        );
    }
}

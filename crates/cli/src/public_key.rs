//! Public keys in the formats of other programs: PEM, OpenSSH, minisign, hex, base64 or 32 bare bytes.

use std::{ffi::OsStr, path::Path};

use data_encoding::{BASE64, HEXLOWER_PERMISSIVE};
use jurat_crypto::{KeyName, SecretKey, SignatureType, VerifyingKey, Vkey};
use jurat_log::restore_text;

use super::{Failure, files, secrets::is_secret};

/// Maximum size of a file with a public key, in bytes. One of RSA takes a few hundred.
const MAX_BYTES: usize = 16 * 1024;
/// The bytes before the 32 of an Ed25519 key in DER (RFC 8410, section 4).
const DER_PREFIX: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
const SSH_ED25519: &[u8] = b"ssh-ed25519";
/// Size of the fields that minisign and signify write before the key, in bytes: "Ed" and 8 bytes of its id.
const MINISIGN_PREFIX: usize = 10;

/// A public key, with the name beside it if there is one.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PublicKey {
    pub(super) key: VerifyingKey,
    pub(super) name: Option<KeyName>,
    /// True if it was written as a key for cosignatures.
    pub(super) is_cosigner: bool,
}

impl PublicKey {
    /// Reads a key that is given as text, or else a file with one.
    pub(super) fn read(text: impl AsRef<OsStr>) -> Result<Self, Failure> {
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
            .map_err(|reason| Failure::False(format!("{}: {reason}", path.display())))
    }

    /// Parses the content of a file.
    fn parse(content: &[u8]) -> Result<Self, &'static str> {
        // 32 letters are a text, which may be secret.
        let is_text = content.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
        if let Ok(raw) = <[u8; 32]>::try_from(content)
            && !is_text
        {
            return Self::raw(raw);
        }
        if let Some(raw) = content.strip_prefix(&DER_PREFIX) {
            return Self::raw(raw.try_into().map_err(|_| "the key is not 32 bytes long")?);
        }
        Self::parse_text(str::from_utf8(&restore_text(content)).map_err(|_| NO_KEY)?)
    }

    /// Parses a key in text form.
    fn parse_text(text: &str) -> Result<Self, &'static str> {
        let text = text.trim_start_matches('\u{feff}').trim();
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
            (Some(kind), Some(_))
                if kind.starts_with("ssh-") || kind.starts_with("ecdsa-") || kind.starts_with("sk-") =>
            {
                Err("this SSH key is not of the type ssh-ed25519; attestors and logs sign with Ed25519")
            }
            (Some(word), None) => Self::word(word),
            _ => Err(NO_KEY),
        }
    }

    fn raw(bytes: [u8; 32]) -> Result<Self, &'static str> {
        let key = VerifyingKey::from_bytes(bytes).map_err(|_| "these 32 bytes are not an Ed25519 key")?;
        Ok(Self { key, name: None, is_cosigner: false })
    }

    /// Returns the public half of one of Jurat's key files.
    fn of_secret(text: &str) -> Result<Self, &'static str> {
        match SecretKey::parse(text, None) {
            Ok(SecretKey::Key { name, kind: SignatureType::Ed25519, key }) => {
                Ok(Self { key: key.verifying_key(), name: Some(name), is_cosigner: false })
            }
            _ => Err("this secret key is sealed, a seed or not Jurat's; give the public one"),
        }
    }

    fn pem(text: &str) -> Result<Self, &'static str> {
        let body = text.strip_prefix("-----BEGIN PUBLIC KEY-----");
        let body = body.and_then(|body| body.trim_end().strip_suffix("-----END PUBLIC KEY-----"));
        let body = body.ok_or("this PEM file does not hold one PUBLIC KEY")?;
        let base64: String = body.split_whitespace().collect();
        let der = BASE64.decode(base64.as_bytes()).map_err(|_| "the PEM file is damaged")?;
        let raw = der.strip_prefix(&DER_PREFIX).and_then(|raw| raw.try_into().ok());
        Self::raw(raw.ok_or("this key is not of the type Ed25519, with which attestors and logs sign")?)
    }

    /// Decodes the base64 of an OpenSSH key: its type and the key, each after its length (RFC 8709, section 4).
    fn ssh(base64: &str) -> Result<Self, &'static str> {
        const DAMAGED: &str = "the SSH key is damaged";
        let bytes = BASE64.decode(base64.as_bytes()).map_err(|_| DAMAGED)?;
        let head = [&11_u32.to_be_bytes(), SSH_ED25519, &32_u32.to_be_bytes()].concat();
        let raw = bytes.strip_prefix(&*head).and_then(|raw| raw.try_into().ok());
        Self::raw(raw.ok_or(DAMAGED)?)
    }

    /// Decodes hex or base64 of the key, or minisign's base64.
    fn word(word: &str) -> Result<Self, &'static str> {
        let bytes = HEXLOWER_PERMISSIVE.decode(word.as_bytes()).or_else(|_| BASE64.decode(word.as_bytes()));
        let bytes = bytes.map_err(|_| NO_KEY)?;
        let bytes = match bytes.strip_prefix(b"Ed") {
            Some(_) if bytes.len() == MINISIGN_PREFIX + 32 => &bytes[MINISIGN_PREFIX..],
            _ => bytes.strip_prefix(&DER_PREFIX).unwrap_or(&bytes),
        };
        Self::raw(bytes.try_into().map_err(|_| NO_KEY)?)
    }
}

const NO_KEY: &str = "this is not a public key: known are PEM, OpenSSH, minisign, vkey, hex and base64";

#[cfg(test)]
mod tests {
    use jurat_crypto::SigningKey;

    use super::*;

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
            PEM.encode_utf16().flat_map(u16::to_le_bytes).collect(),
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
            let refused = PublicKey::parse(content.as_bytes()).unwrap_err();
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

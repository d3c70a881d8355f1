//! Signatures by `ssh-agent`, which never hands out its keys (draft-ietf-sshm-ssh-agent, "Private key operations").

use std::{
    env,
    io::{self, Read, Write},
    path::PathBuf,
    time::{Duration, Instant},
};

use jurat_crypto::{Signature, VerifyingKey};
use jurat_os::waits;
use ssh_key::{
    encoding::Encode,
    public::{Ed25519PublicKey, KeyData},
};

const SIGN_REQUEST: u8 = 13;
const SIGN_RESPONSE: u8 = 14;
/// Maximum size of an answer, in bytes. One with an Ed25519 signature has 88.
const MAX_ANSWER_BYTES: usize = 1024;
/// Time limit for a signature. An agent may ask its owner before each.
const TIMEOUT: Duration = Duration::from_mins(1);

/// The address of the user's agent.
#[derive(Debug, Clone)]
pub(super) struct Agent(PathBuf);

impl Agent {
    pub(super) fn from_environment() -> Option<Self> {
        let named = env::var_os("SSH_AUTH_SOCK").filter(|path| !path.is_empty());
        let usual = cfg!(windows).then(|| r"\\.\pipe\openssh-ssh-agent".into());
        named.or(usual).map(|path| Self(path.into()))
    }

    /// Has a message signed, and checks the signature.
    pub(super) fn sign(&self, key: &VerifyingKey, message: &[u8]) -> io::Result<Signature> {
        let mut stream = self.connect()?;
        stream.write_all(&request(key, message).map_err(|error| io::Error::other(error.to_string()))?)?;

        let mut length = [0; 4];
        let start = Instant::now();
        // A read of one byte loses nothing when it times out.
        while let Err(error) = stream.read_exact(&mut length[..1]) {
            if error.kind() != io::ErrorKind::WouldBlock {
                return Err(error);
            }
            if waits::report("ssh-agent to sign").is_break() || start.elapsed() > TIMEOUT {
                return Err(io::Error::other(format!("no response within {} s", start.elapsed().as_secs())));
            }
        }
        stream.read_exact(&mut length[1..])?;
        let mut buffer = [0; MAX_ANSWER_BYTES];
        let answer = buffer.get_mut(..u32::from_be_bytes(length) as usize);
        let answer = answer.ok_or_else(|| io::Error::other("its answer is too long"))?;
        stream.read_exact(answer)?;

        let (Some(&SIGN_RESPONSE), Some(signature)) = (answer.first(), answer.last_chunk()) else {
            return Err(io::Error::other(
                "it doesn't hold this key, or refused to use it; add it with ssh-add",
            ));
        };
        let signature = Signature::from_bytes(*signature);
        key.verify(message, &signature).map_err(|_| io::Error::other("its signature does not verify"))?;
        Ok(signature)
    }

    #[cfg(unix)]
    fn connect(&self) -> io::Result<impl Read + Write> {
        let stream = std::os::unix::net::UnixStream::connect(&self.0)?;
        stream.set_read_timeout(Some(jurat_os::waits::LONG_WAIT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        Ok(stream)
    }

    #[cfg(not(unix))]
    fn connect(&self) -> io::Result<impl Read + Write> {
        std::fs::File::options().read(true).write(true).open(&self.0)
    }
}

fn request(key: &VerifyingKey, message: &[u8]) -> ssh_key::encoding::Result<Vec<u8>> {
    const NO_FLAGS: u32 = 0;

    let mut body = vec![SIGN_REQUEST];
    KeyData::Ed25519(Ed25519PublicKey(*key.as_bytes())).encode_prefixed(&mut body)?;
    message.encode(&mut body)?;
    NO_FLAGS.encode(&mut body)?;
    body.as_slice().encode_vec()
}

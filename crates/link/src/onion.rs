//! Names of onion services.

use std::io::{self, ErrorKind};

use data_encoding::BASE32_NOPAD;
use sha3::{Digest, Sha3_256};

/// Top-level domain of onion services. Only an onion proxy can resolve such names (RFC 7686).
const ONION: &str = ".onion";

/// Returns true if a host is an onion service.
pub fn is_onion(host: &str) -> bool {
    host.trim_end_matches('.').to_ascii_lowercase().ends_with(ONION)
}

/// Returns true if a host is an onion service's name with a mistyped or missing character (Tor's
/// `rend-spec-v3`, section 6). Labels before the name, as in `www.NAME.onion`, are not checked. Neither are
/// names of a very different length, which a proxy may resolve by itself.
#[must_use]
pub fn is_mistyped_onion(host: &str) -> bool {
    let host = host.trim_end_matches('.').to_ascii_uppercase();
    let Some(name) = host.strip_suffix(".ONION") else { return false };
    let name = name.rsplit('.').next().unwrap_or_default();
    if !(50..=62).contains(&name.len()) {
        return false;
    }
    let decoded = BASE32_NOPAD.decode(name.as_bytes()).unwrap_or_default();
    let Ok([key @ .., one, two, version]) = <[u8; 35]>::try_from(decoded) else { return true };
    let checksum = Sha3_256::new().chain_update(".onion checksum").chain_update(key).chain_update([version]);
    version != 3 || checksum.finalize()[..2] != [one, two]
}

/// Refuses a mistyped onion name, and any onion name without a proxy: a DNS lookup would reveal the service to others.
/// A private-only node also refuses public hosts.
pub fn check_reachable(host: &str, is_proxied: bool) -> io::Result<()> {
    if is_mistyped_onion(host) {
        let message = format!("{host} is not an onion address: a character is wrong or missing");
        return Err(io::Error::new(ErrorKind::InvalidInput, message));
    }
    if is_onion(host) && !is_proxied {
        let message = format!("{host} is an onion service: set outgoing.proxy, or give a command --proxy");
        return Err(io::Error::new(ErrorKind::Unsupported, message));
    }
    crate::private::check_private(host)
}

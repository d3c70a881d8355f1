//! The rule of a private-only node: no connection to anything but onion, Reticulum and loopback addresses.

use std::{
    io::{self, ErrorKind},
    net::IpAddr,
    sync::atomic::{AtomicBool, Ordering},
};

use crate::onion::is_onion;

/// The rule is global and can't be lifted, so that no part of the program can forget it.
static PRIVATE_ONLY: AtomicBool = AtomicBool::new(false);

/// Puts the rule into effect for the rest of this process.
pub fn keep_private() {
    PRIVATE_ONLY.store(true, Ordering::SeqCst);
}

/// Returns true if a host is an onion service or this machine. Names below `localhost` don't count, since some
/// resolvers ask a name server for them.
pub fn is_private_host(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    is_onion(host)
        || host.eq_ignore_ascii_case("localhost")
        || address.is_ok_and(|address| address.to_canonical().is_loopback())
}

/// Refuses any other host if the rule is in effect. Reticulum destinations are reached through a bridge, whose host
/// counts in their place.
pub fn check_private(host: &str) -> io::Result<()> {
    if !PRIVATE_ONLY.load(Ordering::SeqCst) || is_private_host(host) {
        return Ok(());
    }
    let message = format!(
        "{host} is refused: outgoing.private_only allows only onion, Reticulum and loopback addresses"
    );
    Err(io::Error::new(ErrorKind::PermissionDenied, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_that_only_looks_private_is_not() {
        for host in ["127.0.0.2", "[::1]", "::ffff:127.0.0.1", "LocalHost", "a.onion"] {
            assert!(is_private_host(host), "{host}");
        }
        for host in ["", "0.0.0.0", "10.0.0.1", "a.localhost", "127.0.0.1.example", "a.onion.example"] {
            assert!(!is_private_host(host), "{host}");
        }
    }
}

//! Checks that the addresses which a member gives to others can lead to a machine. No name is looked up.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use jurat_client::url::{check_peer, check_served};

/// Checks a member's `HOST:PORT` for links, and its URL for readers.
pub(super) fn check(peer: &str, url: &str) -> Result<(), String> {
    check_peer(peer)?;
    check_served(url)?;
    check_authority(peer)?;
    if url.contains(['@', '?', '#']) {
        // The URL is not quoted, since it may contain a password.
        return Err("a log's URL is public, and paths are appended to it: it can't contain @, ? or #".into());
    }
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    check_authority(rest.split('/').next().unwrap_or(rest))
}

/// Checks `HOST` or `HOST:PORT`.
fn check_authority(authority: &str) -> Result<(), String> {
    let with_port = authority.rsplit_once(':').filter(|_| !authority.ends_with(']'));
    let (host, port) = with_port.unwrap_or((authority, "80"));
    let problem = match format!("{host}:{port}").parse::<SocketAddr>() {
        _ if !port.parse::<u16>().is_ok_and(|port| port > 0) => "a port is a number from 1 to 65535",
        Ok(address) if is_unicast(address.ip().to_canonical()) => return Ok(()),
        Ok(_) => "it is not the address of one machine",
        Err(_) if is_name(host) => return Ok(()),
        Err(_) => "the host is not a name, an IPv4 address, or an IPv6 address in brackets",
    };
    Err(format!("nobody can reach {authority}: {problem}"))
}

fn is_unicast(ip: IpAddr) -> bool {
    !ip.is_unspecified() && !ip.is_multicast() && ip != Ipv4Addr::BROADCAST
}

/// Returns true for a host name. Names of containers may have underscores. A number at the end is a mistyped IPv4
/// address (RFC 1123, section 2.1).
fn is_name(host: &str) -> bool {
    let labels = || host.strip_suffix('.').unwrap_or(host).rsplit('.');
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    labels().all(|label| !label.is_empty() && label.bytes().all(is_allowed))
        && labels().next().is_some_and(|last| !last.bytes().all(|byte| byte.is_ascii_digit()))
}

//! Escaping of URL parts (RFC 3986, section 2.1), and the checksum of onion names.

use std::net::IpAddr;

pub use jurat_api::url::{escape, unescape};

use crate::outgoing::reticulum::host_of;

/// Refuses a URL whose host is a mistyped onion name or Reticulum destination.
pub fn check_onion(url: &str) -> Result<(), String> {
    host_of(url).map_or(Ok(()), |host| check_onion_host(url, &host))
}

/// Refuses a URL for others that can't lead to this machine.
pub fn check_served(url: &str) -> Result<(), String> {
    host_of(url).map_or(Ok(()), |host| check_host(url, &host))
}

/// Refuses a `HOST:PORT` for others that can't lead to this machine, or is a URL.
pub fn check_peer(address: &str) -> Result<(), String> {
    if let Some((_, rest)) = address.split_once("://") {
        let rest = rest.trim_end_matches('/');
        return Err(format!("{address} is a URL: members reach each other at HOST:PORT, such as {rest}"));
    }
    check_host(address, address.rsplit_once(':').map_or(address, |(host, _)| host))
}

fn check_host(address: &str, host: &str) -> Result<(), String> {
    let ip = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    if ip.is_ok_and(|ip| ip.is_unspecified()) {
        return Err(format!(
            "nobody can reach {address}, since {host} stands for all addresses of a machine: give the name or address \
             by which others reach this one"
        ));
    }
    check_onion_host(address, host)
}

fn check_onion_host(address: &str, host: &str) -> Result<(), String> {
    if is_mistyped_onion(host) {
        return Err(format!("{address} is not an onion address: a character is wrong or missing"));
    }
    crate::outgoing::reticulum::check_destination(host)
}

/// Returns true if a host is an onion service's name with a mistyped or missing character.
#[must_use]
pub fn is_mistyped_onion(host: &str) -> bool {
    jurat_link::is_mistyped_onion(host)
}

#[cfg(test)]
mod tests {
    use super::is_mistyped_onion;

    #[test]
    fn a_mistyped_onion_name_is_noticed() {
        let name = "duckduckgogg42xjoc72x3sjasowoarfbgcmvfimaftt6twagswzczad";
        for good in [format!("{name}.onion"), format!("www.{}.ONION", name.to_uppercase()), "a.onion".into()]
        {
            assert!(!is_mistyped_onion(&good), "{good}");
        }
        let typo = name.replacen('x', "y", 1);
        for wrong in [format!("{typo}.onion"), format!("{}.onion", &name[1..]), format!("{name}a.onion")] {
            assert!(is_mistyped_onion(&wrong), "{wrong}");
        }
    }
}

//! The public address of a node, and the reverse proxy that serves it.

use std::{
    fmt,
    net::{Ipv6Addr, UdpSocket},
    num::NonZeroU16,
    path::Path,
};

use jurat_config::Config;
use jurat_crypto::Digest;
use url::Url;

use crate::shared::{files, node_dir::local_address};

/// The manual's configuration for nginx.
const NGINX: &str = include_str!("nginx.conf");
/// Maximum size of nginx's configuration, in bytes.
const MAX_NGINX_BYTES: usize = 1 << 20;
const HTTPS_PORT: u16 = 443;

/// An address of the form `https://HOST[:PORT]`.
#[derive(Debug, Clone)]
pub(crate) struct Site {
    /// It has no character with a meaning to nginx or a shell.
    pub(crate) host: String,
    port: u16,
}

impl Site {
    pub(crate) fn parse(url: &str) -> Result<Self, &'static str> {
        const FORM: &str =
            "give https://HOST or https://HOST:PORT without a path, such as https://log.example";

        let parsed = Url::parse(url).map_err(|_| FORM)?;
        let host = parsed.host_str().ok_or(FORM)?;
        let port = NonZeroU16::new(parsed.port().unwrap_or(HTTPS_PORT)).ok_or(FORM)?.get();
        let is_typed_as = |form: &String| url.trim_end_matches('/').eq_ignore_ascii_case(form);
        if ![format!("https://{host}"), format!("https://{host}:{port}")].iter().any(is_typed_as) {
            return Err(FORM);
        }
        let is_label = |label: &str| {
            label.starts_with(char::is_alphanumeric)
                && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        };
        if !host.split('.').all(is_label) {
            return Err(FORM);
        }
        Ok(Self { host: host.into(), port })
    }

    /// Reads a configuration of nginx. A missing one is empty.
    pub(crate) fn read_nginx(path: &Path) -> String {
        let text = files::read_text(path, MAX_NGINX_BYTES, "configuration").unwrap_or_default();
        String::from_utf8_lossy(&text).into_owned()
    }

    /// Returns the address that a configuration of nginx serves.
    pub(crate) fn of_nginx(nginx: &str) -> Option<Self> {
        let values = |directive| {
            nginx
                .lines()
                .filter_map(move |line| line.trim().strip_prefix(directive)?.split([' ', ';']).next())
        };
        let port = values("listen ").find_map(|address| address.rsplit(':').next())?;
        Self::parse(&format!("https://{}:{port}", values("server_name ").next()?)).ok()
    }

    /// Returns the address without its scheme.
    pub(super) fn authority(&self) -> String {
        if self.port == HTTPS_PORT { self.host.clone() } else { format!("{}:{}", self.host, self.port) }
    }

    /// Returns the configuration with which nginx serves this address from a node.
    pub(crate) fn nginx(&self, node: &Config) -> String {
        let has_ipv6 = UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok();
        self.nginx_for_kernel(node.name.as_str(), &local_address(node).to_string(), has_ipv6)
    }

    /// Returns true if a configuration of nginx leads from this address to a node.
    pub(crate) fn is_served_by(&self, nginx: &str, node: &Config) -> bool {
        let directives = [
            format!("server_name {};", self.host),
            format!("listen {} ", self.port),
            format!("{};", local_address(node)),
        ];
        directives.iter().all(|directive| nginx.contains(directive))
    }

    fn nginx_for_kernel(&self, name: &str, address: &str, has_ipv6: bool) -> String {
        // nginx has no optional listeners: it fails to start if the kernel lacks an address family.
        let comment = if has_ipv6 { "" } else { "# " };
        // An organisation may have one name in two logs, but not one address.
        let tag: String = Digest::of(self.authority().as_bytes()).to_string().chars().take(4).collect();
        let name: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
        NGINX
            // With variables of over 14 characters, nginx warns that it can't build its hash table.
            .replace("$jurat_", &format!("$j{tag}_"))
            .replace("jurat_", &format!("jurat_{name}_{tag}_"))
            .replace("listen [::]:443", &format!("{comment}listen [::]:{}", self.port))
            .replace("127.0.0.1:8100", address)
            .replace("listen 443", &format!("listen {}", self.port))
            .replace("log.example", &self.host)
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "https://{}", self.authority())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nginx_listens_on_ipv6_only_if_the_kernel_has_it() {
        let site = Site::parse("https://log.example:8443").unwrap();
        for (has_ipv6, expected) in [(true, &["8443", "[::]:8443"][..]), (false, &["8443"])] {
            let text = site.nginx_for_kernel("paper", "127.0.0.1:8100", has_ipv6);
            let listeners =
                text.lines().filter_map(|line| line.trim().strip_prefix("listen ")?.split(' ').next());
            assert_eq!(listeners.collect::<Vec<_>>(), expected);
            assert_eq!(Site::of_nginx(&text).unwrap().to_string(), site.to_string());
        }
    }

    #[test]
    fn only_a_host_and_a_port_reach_the_configuration() {
        assert_eq!(Site::parse("https://Log.Example:443/").unwrap().to_string(), "https://log.example");
        for rest in ["", "a/log", "a;b", "a b", "a:0", "a:70000", "me@a", "a..b", "-a", "\u{e4}.example"] {
            assert!(Site::parse(&format!("https://{rest}")).is_err(), "{rest}");
        }
    }
}

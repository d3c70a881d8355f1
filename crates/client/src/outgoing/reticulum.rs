//! Reticulum destinations. `rns:HEX` stands for `http://HEX.rns`, which the bridge reaches as a SOCKS5 proxy.

use std::{borrow::Cow, time::Duration};

use jurat_link::{check_private, is_private_host};
use url::Url;

const SCHEME: &str = "rns:";
const DOMAIN: &str = ".rns";
const DIGITS: usize = 32;

/// The port that the proxy is asked for. Tor refuses it, so a destination that is sent there by mistake reaches no exit.
pub(super) const PORT: u16 = 0;

/// Time for finding a path and opening a link, on a line that others use too.
const SETUP: Duration = Duration::from_mins(2);
/// Time for one byte: sixteen requests may share a line of 5 kbit/s.
const PER_BYTE: Duration = Duration::from_millis(40);

/// Returns true if a text names a server, not a file.
pub fn is_url(text: &str) -> bool {
    text.contains("://") || matches!(http_url(text), Cow::Owned(_))
}

/// Converts `rns:HEX`, with whatever follows it, to a URL. Any other text stays as it is.
pub fn http_url(text: &str) -> Cow<'_, str> {
    let Some(rest) = text.strip_prefix(SCHEME) else { return text.into() };
    let rest = rest.trim_start_matches('/');
    let (destination, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    format!("http://{}{DOMAIN}{path}", destination.to_ascii_lowercase()).into()
}

/// Returns a typed URL as a browser spells it, and in the form to which paths are appended. One that was copied from a
/// node's page ends with a fragment, which would swallow them.
pub fn base_url(text: &str) -> String {
    // A password that was cut short would not be recognised, and would be printed.
    let Some(mut url) =
        parsed(text).filter(|url| url.fragment().is_none_or(|fragment| !fragment.contains('@')))
    else {
        return http_url(text).trim_end_matches('/').into();
    };
    url.set_fragment(None);
    url.as_str().trim_end_matches('/').into()
}

/// Parses the URL of a server or a destination.
fn parsed(text: &str) -> Option<Url> {
    // A browser would take the path for the host, as in `https://$UNSET/log`.
    let lacks_host = text.split_once("://").is_some_and(|(_, rest)| rest.starts_with(['/', '\\']));
    Url::parse(&http_url(text)).ok().filter(|_| is_url(text) && !lacks_host)
}

/// Returns true if a host is meant as a destination.
pub(super) fn is_destination(host: &str) -> bool {
    host.trim_end_matches('.').to_ascii_lowercase().ends_with(DOMAIN)
}

/// Refuses a mistyped destination.
pub(crate) fn check_destination(host: &str) -> Result<(), String> {
    let is_hex =
        |digits: &str| digits.len() == DIGITS && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    if is_destination(host) && !host.strip_suffix(DOMAIN).is_some_and(is_hex) {
        return Err(format!("{host} is not a Reticulum destination, which is rns: and {DIGITS} hex digits"));
    }
    Ok(())
}

pub(crate) fn host_of(url: &str) -> Option<String> {
    parsed(url)?.host_str().map(String::from)
}

/// Returns true if a URL names an onion service, a Reticulum destination or this machine.
pub fn is_private_url(url: &str) -> bool {
    host_of(url).is_some_and(|host| is_destination(&host) || is_private_host(&host))
}

/// Refuses any other URL if this process is private-only.
pub fn check_private_url(url: &str) -> Result<(), String> {
    let host = host_of(url).filter(|host| !is_destination(host));
    host.map_or(Ok(()), |host| check_private(&host)).map_err(|error| error.to_string())
}

/// The speed to expect on the way to a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Line {
    /// The usual time limits suffice.
    Internet,
    /// The way leads through Reticulum, and may be a radio line.
    Radio,
}

impl Line {
    /// Returns the line to a URL.
    pub fn to(url: &str) -> Self {
        if host_of(url).is_some_and(|host| is_destination(&host)) { Self::Radio } else { Self::Internet }
    }

    /// Extends a time limit by the time that this line may need for so many bytes.
    pub fn extend(self, limit: Duration, bytes: usize) -> Duration {
        match self {
            Self::Internet => limit,
            Self::Radio => limit.saturating_add(SETUP + PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Servers;

    #[test]
    fn a_url_is_read_as_a_browser_reads_it() {
        for (typed, read) in [
            ("HTTPS://Log.Example:443/", "https://log.example"),
            ("https://bücher.example/mein log/", "https://xn--bcher-kva.example/mein%20log"),
            ("https://log.example/jurat#check", "https://log.example/jurat"),
            ("http://ana:sé@127.1:8100/#check", "http://ana:s%C3%A9@127.0.0.1:8100"),
        ] {
            assert_eq!(Servers::parse(&format!("{typed},{typed}")).unwrap().named(), [read]);
        }
        for wrong in ["https://log.example/?a", "https://log.example:8o", "log.example:8100", "https:///log"]
        {
            assert!(Servers::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_destination_is_a_server_on_a_slow_line() {
        let digits = "0f".repeat(16);
        let servers = Servers::parse(&format!("rns:{}/logs/x,rns:{digits}", digits.to_uppercase())).unwrap();
        assert_eq!((servers.preferred(), servers.count()), (&*format!("http://{digits}.rns/logs/x"), 2));
        assert_eq!(Line::to(servers.preferred()), Line::Radio);
        assert_eq!(Line::to("http://a.rns.example"), Line::Internet);
        assert!(Servers::parse("rns:0f0f").unwrap_err().contains("32 hex digits"));
    }
}

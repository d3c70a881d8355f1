//! The choice of a proxy for each URL.
//!
//! A proxy that was named for the process or in the settings carries everything. Otherwise a server's own proxy applies,
//! or else the usual variables, except to loopback. A variable that can't be understood fails the request, since its owner may depend on not being seen.

use std::{
    env, fmt,
    net::{IpAddr, SocketAddr},
    str::FromStr,
    sync::{Mutex, OnceLock, PoisonError},
};

use hyper::{Uri, header::HeaderValue};
use hyper_util::client::proxy::matcher::Matcher;
use jurat_link::{check_private, check_reachable};
use percent_encoding::percent_decode_str;

use super::{
    password::basic_login,
    reticulum::{base_url, host_of, is_destination},
};

/// The proxy of the whole process. It is global so that no part of a command can forget it.
static OF_PROCESS: OnceLock<Proxy> = OnceLock::new();
/// The proxies of single servers, each with the server's host and port.
static OF_SERVERS: Mutex<Vec<((String, u16), Proxy)>> = Mutex::new(Vec::new());

/// A SOCKS5 or HTTP proxy. Both kinds resolve the names of servers.
#[derive(Clone)]
pub struct Proxy {
    /// The scheme, host and port.
    pub(super) address: Uri,
    /// The user and the password.
    pub(super) login: Option<(String, String)>,
}

impl Proxy {
    /// Sends the requests of all clients that are created later through this proxy. Only the first call counts.
    pub fn use_for_process(self) {
        OF_PROCESS.get_or_init(|| self);
    }

    /// Sends all later requests to the server of a URL through this proxy, unless the process has one for everything.
    pub fn use_for_server(&self, url: &str) {
        let route = base_url(url).parse().ok().map(|url| (server_of(&url), self.clone()));
        OF_SERVERS.lock().unwrap_or_else(PoisonError::into_inner).extend(route);
    }

    fn of_server(url: &Uri) -> Option<Self> {
        let server = server_of(url);
        let routes = OF_SERVERS.lock().unwrap_or_else(PoisonError::into_inner);
        routes.iter().find(|(known, _)| *known == server).map(|(_, proxy)| proxy.clone())
    }

    /// Returns the proxy of the process in the form of `outgoing.proxy`, if it has that form.
    pub fn as_setting() -> Option<SocketAddr> {
        OF_PROCESS.get()?.socks_address()
    }

    /// Returns the address for a node's links, which need SOCKS5 at an IP address and without a login.
    pub fn for_links(&self) -> Option<SocketAddr> {
        self.socks_address().filter(|_| self.login.is_none())
    }

    fn socks_address(&self) -> Option<SocketAddr> {
        self.to_string().replace("localhost:", "127.0.0.1:").parse().ok().filter(|_| self.is_socks())
    }

    fn parse(text: &str, usual_scheme: &str) -> Result<Self, String> {
        let (scheme, rest) = text.split_once("://").unwrap_or((usual_scheme, text));
        let proxy = url::Url::parse(&format!("{scheme}://{rest}")).ok().and_then(|url| Self::at(&url));
        proxy.ok_or_else(|| "a proxy is socks5://HOST:PORT, http://HOST:PORT or https://HOST:PORT".into())
    }

    fn at(url: &url::Url) -> Option<Self> {
        // After an unescaped `/`, `?` or `#` in a login, its first part would be taken for the host, and be printed.
        let is_cut = url[url::Position::BeforePath..].contains('@');
        if is_cut || !matches!(url.scheme(), "socks5" | "socks5h" | "http" | "https") {
            return None;
        }

        let address = format!("{}://{}:{}", url.scheme(), url.host_str()?, url.port_or_known_default()?);
        let decode = |part| percent_decode_str(part).decode_utf8_lossy().into_owned();
        let login = (!url.username().is_empty() || url.password().is_some())
            .then(|| (decode(url.username()), decode(url.password().unwrap_or_default())));
        Some(Self { address: address.parse().ok()?, login })
    }

    /// Returns the value of `Proxy-Authorization`.
    pub(super) fn authorization(&self) -> Option<HeaderValue> {
        let (user, password) = self.login.as_ref()?;
        basic_login(format!("{user}:{password}").as_bytes())
    }

    pub(super) fn is_socks(&self) -> bool {
        matches!(self.address.scheme_str(), Some("socks5" | "socks5h"))
    }

    /// Returns true if the proxy is given the requests for this URL, instead of a tunnel to open.
    pub(super) fn forwards(&self, url: &Uri) -> bool {
        !self.is_socks() && url.scheme_str() == Some("http")
    }
}

/// Parses a URL, or the `HOST:PORT` of a SOCKS5 proxy.
impl FromStr for Proxy {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse(text, "socks5")
    }
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.authority().map_or(Ok(()), |address| address.fmt(f))
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Proxy({})", self.address)
    }
}

/// A proxy, a direct connection, or the reason why there is no way.
type Route = Result<Option<Proxy>, String>;

/// The proxies of one client.
#[derive(Debug)]
pub(super) struct Routes {
    http: Route,
    https: Route,
    /// Matches the hosts that `NO_PROXY` doesn't name. `None` if the proxy was named, and has no exceptions.
    covered: Option<Matcher>,
}

impl Routes {
    pub(super) fn new(setting: Option<SocketAddr>) -> Self {
        let named = OF_PROCESS.get().cloned().map(Ok).or_else(|| Some(setting?.to_string().parse()));
        match named.transpose() {
            Ok(None) => Self::of_variables(|name| Some(env::var_os(name)?.to_string_lossy().into_owned())),
            named => Self { http: named.clone(), https: named, covered: None },
        }
    }

    fn of_variables(variable: impl Fn(&str) -> Option<String>) -> Self {
        // Under CGI, a stranger's header `Proxy` arrives as `HTTP_PROXY`.
        let is_trusted = |name: &String| name != "HTTP_PROXY" || variable("REQUEST_METHOD").is_none();
        let read = |name: &str| {
            let mut names = [name.to_owned(), name.to_uppercase()].into_iter().filter(is_trusted);
            names.find_map(|name| Some((variable(&name).filter(|value| !value.is_empty())?, name)))
        };

        let exceptions = read("no_proxy").map_or_default(|(value, _)| value);
        let route = |name| match read(name).or_else(|| read("all_proxy")).filter(|_| exceptions != "*") {
            None => Ok(None),
            Some((value, name)) => {
                Proxy::parse(&value, "http").map(Some).map_err(|error| format!("{name}: {error}"))
            }
        };
        let covered = Matcher::builder().all("http://any").no(&exceptions).build_lossy();
        Self { http: route("http_proxy"), https: route("https_proxy"), covered: Some(covered) }
    }

    pub(super) fn to(&self, url: &Uri) -> Route {
        let host = url.host().unwrap_or_default();
        let own = self.covered.as_ref().and_then(|_| Proxy::of_server(url));
        let is_named = self.covered.is_none() || own.is_some();
        let proxy = match &self.covered {
            _ if own.is_some() => own,
            Some(covered) if is_loopback(host) || covered.intercept(url).is_none() => None,
            _ if url.scheme_str() == Some("https") => self.https.clone()?,
            _ => self.http.clone()?,
        };

        if let Some(proxy) = &proxy {
            check_private(proxy.address.host().unwrap_or_default())
                .map_err(|error| format!("the proxy {error}"))?;
        }
        if is_destination(host) {
            return proxy.filter(Proxy::is_socks).map(Some).ok_or_else(|| {
                format!("{host} is a Reticulum destination: run jurat-rns, and name it in outgoing.proxy or with --proxy")
            });
        }

        // An office's proxy would ask its name server for an onion name.
        let may_be_tor = proxy.as_ref().is_some_and(|proxy| proxy.is_socks() || is_named);
        check_reachable(host, may_be_tor).map_err(|error| error.to_string())?;
        Ok(proxy)
    }

    /// Returns true if a client that is told to ask `named` would leave its proxy by asking `other`.
    pub(super) fn goes_around(&self, named: &Uri, other: &Uri) -> bool {
        !matches!(self.to(named), Ok(None)) && matches!(self.to(other), Ok(None))
    }
}

/// Returns the host and port of a URL.
fn server_of(url: &Uri) -> (String, u16) {
    let usual_port = if url.scheme_str() == Some("https") { 443 } else { 80 };
    (
        url.host().unwrap_or_default().trim_end_matches('.').to_ascii_lowercase(),
        url.port_u16().unwrap_or(usual_port),
    )
}

/// Returns the IP address that the host of a URL spells out.
pub(super) fn address_of(host: &str) -> Option<IpAddr> {
    Some(host.trim_matches(['[', ']']).parse::<IpAddr>().ok()?.to_canonical())
}

/// Returns true if a URL leads to this machine.
pub fn is_loopback_url(url: &str) -> bool {
    host_of(url).is_some_and(|host| is_loopback(&host))
}

/// Returns true if the host of a URL stands for this machine.
pub(super) fn is_loopback(host: &str) -> bool {
    let last_label = host.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
    last_label.eq_ignore_ascii_case("localhost")
        || address_of(host).is_some_and(|address| address.is_loopback() || address.is_unspecified())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn routes(variables: &str) -> Routes {
        Routes::of_variables(|name| {
            variables.split(' ').find_map(|pair| Some(pair.strip_prefix(name)?[1..].into()))
        })
    }

    #[test]
    fn variables_choose_the_proxy_and_a_wrong_one_is_never_skipped() {
        for (variables, url, expected) in [
            ("HTTPS_PROXY=a:1 ALL_PROXY=b:2", "https://log.example", "a:1"),
            ("HTTPS_PROXY=a:1 ALL_PROXY=b:2", "http://log.example", "b:2"),
            ("https_proxy= HTTPS_PROXY=http://me:secret@a:1", "https://log.example", "a:1"),
            ("ALL_PROXY=a:1 NO_PROXY=.example", "https://log.example", "direct"),
            ("ALL_PROXY=a:1 NO_PROXY=*", "https://192.0.2.1", "direct"),
            ("ALL_PROXY=a:1", "https://127.0.0.1", "direct"),
            ("ALL_PROXY=a:1", "http://[::1]:8100", "direct"),
            ("ALL_PROXY=sock5://a:1", "http://localhost", "direct"),
            ("ALL_PROXY=sock5://a:1", "http://log.example", "ALL_PROXY: a proxy is"),
            ("HTTP_PROXY=a:1 REQUEST_METHOD=GET", "http://log.example", "direct"),
            ("ALL_PROXY=a:1", "http://x.onion", "x.onion is an onion service"),
            ("ALL_PROXY=a:1", "http://x.rns", "x.rns is a Reticulum destination"),
            ("", "http://x.RNS.", "x.RNS. is a Reticulum destination"),
            ("ALL_PROXY=socks5://a:1", "http://x.onion", "a:1"),
        ] {
            let route = routes(variables).to(&Uri::from_static(url));
            let found = route.map(|proxy| proxy.map_or("direct".into(), |proxy| proxy.to_string()));
            assert!(found.unwrap_or_else(|error| error).starts_with(expected), "{variables} {url}");
        }
    }

    #[test]
    fn a_login_is_read_whole_or_refused_and_never_shown() {
        for scheme in ["", "socks5://", "http://", "https://"] {
            for sign in (' '..='~').chain(['é']) {
                let password = format!("47{sign}sesame");
                let parsed = format!("{scheme}ana@press.example:{password}@[::1]:80").parse::<Proxy>();
                assert!(["ana", "47", "sesame"].iter().all(|part| !format!("{parsed:?}").contains(part)));
                match parsed {
                    Ok(proxy) => {
                        assert_eq!(proxy.to_string(), "[::1]:80");
                        assert_eq!(proxy.login, Some(("ana@press.example".into(), password)));
                    }
                    Err(_) => assert!("/?#\\".contains(sign), "{scheme} {sign}"),
                }
            }
        }
    }

    #[test]
    fn a_way_around_the_proxy_is_noticed() {
        let [secure, plain] = ["https://a.example", "http://b.example"].map(Uri::from_static);
        assert!(routes("HTTPS_PROXY=a:1").goes_around(&secure, &plain));
        assert!(!routes("ALL_PROXY=a:1").goes_around(&secure, &plain));
        assert!(!routes("").goes_around(&secure, &plain));
    }
}

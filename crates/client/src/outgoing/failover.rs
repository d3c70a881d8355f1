//! The rule for repeating a request, at the same server or at another one.

mod turns;

use std::{
    fmt,
    num::IntErrorKind,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, SystemTime},
};

use hyper::{HeaderMap, Response, Uri, header};
use jurat_os::waits::LONG_WAIT;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use super::{
    Outgoing,
    known_nodes::{KnownNodes, Notice, VERY_LONG_WAIT},
    password::without_passwords,
    progress::Progress,
    proxy::Routes,
    reticulum::base_url,
    silence::{Lapse, Lapses, Probe},
};
use crate::url::check_onion;

/// Maximum number of attempts at a server that says it is busy.
const BUSY_ATTEMPTS: u32 = 9;
/// Maximum number of attempts at a server whose connections or gateway fail.
const BROKEN_ATTEMPTS: u32 = 4;
/// Delay before the second attempt. It doubles with each further one, up to [`LONGEST_REST`].
const FIRST_REST: Duration = Duration::from_millis(200);
const LONGEST_REST: Duration = Duration::from_secs(2);
/// Longest delay that a server can ask for.
const MAX_RETRY_AFTER: Duration = Duration::from_hours(1);

/// The step that follows an attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// The answer stands.
    Done,
    /// The server asks for patience, for at least this long.
    Busy(Duration),
    /// The connection or a gateway failed, which may pass.
    Again,
    /// The server has answered, but another one may do better.
    Elsewhere,
    /// The server lacks a file, which is no failure. Another of the user's own servers may have it.
    Missing,
    /// The server refuses the request. Nothing proves that, so a submission also goes to those with the same checkpoint.
    Refused,
    /// The server can't be reached, or is not a node.
    Down,
}

impl Next {
    /// Judges an answer by its status and its `Retry-After`.
    pub fn after<B>(answer: &Response<B>) -> Self {
        let asked = retry_after(answer.headers());
        match answer.status().as_u16() {
            429 | 503 => Self::Busy(asked),
            408 | 500.. if !asked.is_zero() => Self::Busy(asked),
            408 | 502 | 504 => Self::Again,
            500.. => Self::Elsewhere,
            _ => Self::Done,
        }
    }

    /// Returns the delay before a server is asked again after so many attempts, or `None` if it is given up.
    fn rest(self, attempts: u32) -> Option<Duration> {
        let asked = match self {
            Self::Busy(asked) if attempts < BUSY_ATTEMPTS => asked,
            Self::Again if attempts < BROKEN_ATTEMPTS => Duration::ZERO,
            _ => return None,
        };
        let usual = (FIRST_REST * (1 << (attempts - 1))).min(LONGEST_REST);
        // The delay varies, so that clients that were refused together don't return together.
        Some(usual.max(asked) + usual * (getrandom::u32().unwrap_or(0) % 50) / 100)
    }
}

/// Returns the delay that an answer asks for (RFC 9110, section 10.2.3). A date in the past asks for zero.
pub(crate) fn asked_delay(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get(header::RETRY_AFTER)?.to_str().ok()?;
    match value.parse::<u64>() {
        // Rust's numbers may have a sign, but HTTP's may not.
        _ if value.starts_with('+') => return None,
        Ok(seconds) => return Some(Duration::from_secs(seconds)),
        Err(error) if *error.kind() == IntErrorKind::PosOverflow => return Some(MAX_RETRY_AFTER),
        Err(_) => {}
    }
    Some(httpdate::parse_http_date(value).ok()?.duration_since(SystemTime::now()).unwrap_or_default())
}

/// Returns the time for which to leave a server alone: the delay that it asks for, up to an hour, or zero.
pub fn retry_after(headers: &HeaderMap) -> Duration {
    asked_delay(headers).unwrap_or_default().min(MAX_RETRY_AFTER)
}

/// The kind of a request, which decides when a second server gets it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The request reads, so any server's response will do.
    Read,
    /// The request submits this many bytes. A log takes an entry only once, wherever it is submitted.
    Submission(usize),
    /// The request must not be open at two servers.
    Exclusive,
}

/// The reason why a client knows a server, which decides when it is asked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Role {
    /// The user named or pinned it.
    Own,
    /// It is a member of the council, and is asked if the user's own servers fail or are stale.
    Spare,
    /// It is listed beside a server that the user named, and is asked only if no other server answers.
    StandIn,
}

/// The URLs of one or more servers that can stand in for each other.
#[derive(Clone)]
pub struct Servers {
    urls: Vec<String>,
    /// The role of each URL.
    roles: Vec<Role>,
    /// True if the servers were put in order by their checkpoints.
    is_chosen: bool,
    /// Number of servers at the start that have the same checkpoint, and the time in which each has to begin an answer.
    equals: (usize, Duration),
    /// Index of the server that answered last, and is asked first. Clones share it while their lists are equal.
    preferred: Arc<AtomicUsize>,
    /// The servers that are asked last.
    lapses: Lapses,
    /// Has a receiver for each request that a rate limit has refused. New requests wait for those, or they would use up
    /// the allowance before each further attempt.
    throttled: watch::Sender<()>,
    notify: fn(Notice<'_>),
}

impl Servers {
    /// Parses URLs that are separated by commas.
    pub fn parse(list: &str) -> Result<Self, String> {
        // A comma may also be part of a path or a password.
        let starts_url = |text: &str| {
            let text = text.trim_start().to_ascii_lowercase();
            ["http://", "https://", "rns:"].iter().any(|scheme| text.starts_with(scheme))
        };
        let commas = list.match_indices(',').map(|(at, _)| at).filter(|at| starts_url(&list[at + 1..]));

        let mut servers = Self {
            urls: Vec::new(),
            roles: Vec::new(),
            is_chosen: false,
            equals: (0, Duration::ZERO),
            preferred: Arc::default(),
            lapses: Lapses::default(),
            notify: |_| {},
            throttled: watch::Sender::new(()),
        };
        let mut start = 0;
        for end in commas.chain([list.len()]) {
            servers.add(&list[start..end], Role::Own).map_err(|error| without_passwords(&error))?;
            start = end + 1;
        }
        Ok(servers)
    }

    /// Adds the other nodes that a command knows for the `list` that was parsed, and a function that tells its user.
    #[must_use]
    pub fn with_known(self, list: &str, known: &KnownNodes, notify: fn(Notice<'_>)) -> Self {
        let mut servers = Self { lapses: known.lapses.clone(), notify, ..self };
        if let Some(spares) = known.spares.get(list) {
            servers.add_hints(spares, Role::Spare);
        }
        servers.add_stand_ins(&known.stand_ins);
        servers
    }

    /// Returns true if both have the same URLs in the same roles.
    pub fn is_same(&self, other: &Self) -> bool {
        self.urls == other.urls && self.roles == other.roles
    }

    /// Returns true if both have a server in common, however its URL is spelt.
    pub fn shares_server_with(&self, other: &Self) -> bool {
        let theirs: Vec<_> = other.urls.iter().filter_map(|url| normalised(url)).collect();
        self.urls.iter().filter_map(|url| normalised(url)).any(|url| theirs.contains(&url))
    }

    /// Adds the nodes of a log if one of them was named. A user who names another server, such as a mirror of their
    /// own, may not want the log's nodes to see the request.
    fn add_stand_ins(&mut self, nodes: &[String]) {
        if nodes.iter().any(|node| self.position(&base_url(node)).is_some()) {
            self.add_hints(nodes, Role::StandIn);
        }
    }

    /// Adds the nodes that can be reached without going around the proxy of the first server.
    fn add_hints(&mut self, nodes: &[String], role: Role) {
        let Ok(first) = self.preferred().parse() else { return };
        let routes = Routes::new(None);
        for node in
            nodes.iter().filter(|node| node.parse().is_ok_and(|node| !routes.goes_around(&first, &node)))
        {
            // The URLs are only hints, so an unusable one is left out.
            let _ = self.add(node, role);
        }
    }

    /// Drops the servers that were not named.
    pub(crate) fn drop_stand_ins(&mut self) {
        self.urls.truncate(self.named().len());
        self.roles.truncate(self.urls.len());
        self.preferred = Arc::default();
    }

    fn position(&self, url: &str) -> Option<usize> {
        self.urls.iter().position(|known| without_passwords(known) == without_passwords(url))
    }

    pub(crate) fn add(&mut self, url: &str, role: Role) -> Result<(), String> {
        let url = &*base_url(url.trim());
        // Without a scheme, a password would not be recognised in the message.
        let shown = url.rsplit_once('@').filter(|_| !url.contains("://")).map_or(url, |(_, host)| host);
        let uri: Uri = url.parse().map_err(|error| format!("{shown:?} is not a URL: {error}"))?;
        if !matches!(uri.scheme_str(), Some("http" | "https")) || uri.host().is_none() {
            return Err(format!("{shown:?}: nodes are reached by http://HOST:PORT or https://HOST"));
        }
        // `Uri` takes a mistyped port for the usual one.
        url::Url::parse(url).map_err(|error| format!("{shown:?} is not a URL: {error}"))?;
        if uri.query().is_some() {
            return Err("a node's URL can't have a query, since paths are appended to it".into());
        }
        check_onion(url)?;

        if let Some(known) = self.position(url) {
            self.roles[known] = role.min(self.roles[known]);
        } else {
            self.urls.push(url.into());
            self.roles.push(role);
            // Clones keep the shorter list, in which the new server's index would be out of bounds.
            self.preferred = Arc::new(self.preferred.load(Ordering::Relaxed).into());
        }
        Ok(())
    }

    /// Returns the URL that is asked first, with its password.
    pub fn preferred(&self) -> &str {
        &self.urls[self.preferred.load(Ordering::Relaxed)]
    }

    /// Returns the number of servers.
    pub fn count(&self) -> usize {
        self.urls.len()
    }

    /// The URLs that were named, for a command that asks each of them.
    pub fn named(&self) -> &[String] {
        &self.urls[..self.roles.iter().take_while(|role| **role == Role::Own).count()]
    }

    /// Returns the indexes of the servers that have a role.
    pub fn with_role(&self, role: Role) -> Vec<usize> {
        (0..self.count()).filter(|server| self.roles[*server] == role).collect()
    }

    /// Returns the servers with these indexes, which are then asked in this order whatever their lapses.
    #[must_use]
    pub fn select(&self, first: usize, others: &[usize]) -> Self {
        let all = [&[first], others].concat();
        Self {
            urls: all.iter().map(|server| self.urls[*server].clone()).collect(),
            roles: all.iter().map(|server| self.roles[*server]).collect(),
            is_chosen: true,
            notify: self.notify,
            equals: (0, Duration::ZERO),
            preferred: Arc::default(),
            lapses: Lapses::default(),
            throttled: watch::Sender::new(()),
        }
    }

    /// Lets the first `count` servers take over each other's requests if a response makes no progress for `patience`.
    #[must_use]
    pub fn with_equals(self, count: usize, patience: Duration) -> Self {
        Self { equals: (count, patience), ..self }
    }

    /// Returns the later servers that work and have the same checkpoint. The last one has none, and so is never hurried.
    fn equals_after(&self, server: usize) -> Vec<usize> {
        (server + 1..self.equals.0).filter(|other| self.lapse(*other).is_none()).collect()
    }

    /// Returns one server, as if the user had named only that.
    #[must_use]
    pub fn only(&self, server: usize) -> Self {
        Self { roles: vec![Role::Own], ..self.select(server, &[]) }
    }

    /// Returns a copy that keeps its own record of the server that answered last.
    #[must_use]
    pub fn detached(&self) -> Self {
        Self { preferred: Arc::default(), ..self.clone() }
    }

    /// Returns the reason why a server is asked last, if it is.
    pub fn lapse(&self, server: usize) -> Option<Lapse> {
        self.lapses.of(&self.urls[server])
    }

    /// Records the state of a server, for all clients of a command.
    pub fn set_lapse(&self, server: usize, lapse: Option<Lapse>) {
        self.lapses.set(&self.urls[server], lapse);
    }

    /// Records that a server has shown no checkpoint in time. A user who named it is told, since it may know more.
    pub fn leave_out(&self, server: usize) {
        self.set_lapse(server, Some(Lapse::Silent(Instant::now())));
        if self.roles[server] == Role::Own {
            (self.notify)(Notice::LeftOut(&without_passwords(&self.urls[server])));
        }
    }

    /// Returns the URLs with their passwords, in the order in which they are asked and as [`parse`](Self::parse) reads them.
    pub(crate) fn list(&self) -> String {
        let urls: Vec<&str> = self.in_order().into_iter().map(|server| self.urls[server].as_str()).collect();
        urls.join(",")
    }

    /// Returns the indexes of the servers: the preferred one first, and those with a lapse last.
    fn in_order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.count()).collect();
        order[..=self.preferred.load(Ordering::Relaxed)].rotate_right(1);
        order.sort_by_cached_key(|server| self.lapse(*server));
        order
    }

    /// Makes attempts until one is [done](Next::Done). Each server gets one, and further ones if they can begin within
    /// `patience`. If all fail, the result is that of the last server that was reached, or else that of the first.
    pub async fn ask<T, F>(&self, patience: Duration, mut attempt: impl FnMut(String) -> F) -> T
    where
        F: Future<Output = (T, Next)>,
    {
        self.ask_for("an answer", Kind::Exclusive, patience, None::<&Outgoing>, |url, _| attempt(url)).await
    }

    /// Like [`ask`](Self::ask). With a `probe`, a silent server gives way to the next, so the request must be one that can
    /// be repeated. A user who waits is told that it is for `awaited`.
    pub(crate) async fn ask_for<T, F>(
        &self,
        awaited: &str,
        kind: Kind,
        patience: Duration,
        probe: Option<&impl Probe>,
        attempt: impl FnMut(String, Progress) -> F,
    ) -> T
    where
        F: Future<Output = (T, Next)>,
    {
        let mut request = Box::pin(self.take_turns(kind, patience, probe, attempt));
        if let Ok(result) = timeout(LONG_WAIT, &mut request).await {
            return result;
        }
        let server = without_passwords(&self.urls[self.in_order()[0]]);
        let awaited = format!("{awaited} from {server}");
        (self.notify)(Notice::Waiting(&awaited));
        if let Ok(result) = timeout(VERY_LONG_WAIT, &mut request).await {
            return result;
        }
        (self.notify)(Notice::StillWaiting(&awaited));
        request.await
    }

    fn prefer(&self, server: usize) {
        self.preferred.store(server, Ordering::Relaxed);
        self.set_lapse(server, None);
        if self.roles[server] != Role::Own {
            (self.notify)(Notice::StandIn(&without_passwords(&self.urls[server])));
        }
    }
}

/// Returns a URL without its password, and in one spelling of its host, port and path.
fn normalised(url: &str) -> Option<String> {
    let url = url::Url::parse(url).ok()?;
    let host = match url.host_str()?.trim_end_matches('.') {
        "127.0.0.1" | "[::1]" => "localhost",
        host => host,
    };
    let path = url.path().trim_end_matches('/');
    Some(format!("{}://{host}:{}{path}", url.scheme(), url.port_or_known_default()?))
}

impl fmt::Debug for Servers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.urls.iter().map(|url| without_passwords(url))).finish()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    /// Returns the hosts that are asked when `a` and `b` always fare alike, and the host whose result counts.
    async fn asked(servers: &Servers, a: Next, b: Next) -> String {
        let mut hosts = String::new();
        let attempt = |url: String| {
            let host = url.chars().last().unwrap();
            hosts.push(host);
            async move { (host, if host == 'a' { a } else { b }) }
        };
        let result = servers.ask(Duration::from_mins(1), attempt).await;
        format!("{hosts} {result}")
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_are_bounded_and_the_server_that_answers_is_remembered() {
        let servers = Servers::parse("http://me:x,y@a/, http://b,http://a").unwrap();
        let busy = |seconds| Next::Busy(Duration::from_secs(seconds));
        for (a, b, expected) in [
            (Next::Down, Next::Down, "ab a"),
            (Next::Down, Next::Elsewhere, "ab b"),
            (Next::Again, Next::Down, "abaaa a"),
            (busy(0), Next::Down, "abaaaaaaaa a"),
            (busy(25), busy(600), "abaa a"),
            (busy(1), Next::Done, "ab b"),
            (Next::Done, Next::Done, "b b"),
        ] {
            assert_eq!(asked(&servers, a, b).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_stands_in_only_for_one_of_its_log_that_does_not_answer() {
        for (nodes, a, expected) in [
            (["http://b", "http://a/"], Next::Down, "ab b"),
            (["http://b", "http://a"], Next::Elsewhere, "a a"),
            (["http://b", "http://c"], Next::Down, "a a"),
        ] {
            let mut servers = Servers::parse("http://me:x@a").unwrap();
            servers.add_stand_ins(&nodes.map(String::from));
            assert_eq!(asked(&servers, a, Next::Done).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_spare_is_asked_after_a_failure_but_not_for_a_missing_file() {
        let mut servers = Servers::parse("http://a").unwrap();
        servers.add("http://b", Role::Spare).unwrap();
        assert_eq!(asked(&servers, Next::Missing, Next::Done).await, "a a");
        assert_eq!(asked(&servers, Next::Elsewhere, Next::Done).await, "ab b");
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_that_is_added_to_a_clone_does_not_affect_the_original() {
        let original = Servers::parse("http://a").unwrap();
        let mut extended = original.clone();
        extended.add("http://b", Role::Spare).unwrap();
        assert_eq!(asked(&extended, Next::Down, Next::Done).await, "ab b");
        assert_eq!(asked(&original, Next::Down, Next::Done).await, "a a");
    }

    #[tokio::test(start_paused = true)]
    async fn many_requests_share_the_rate_limit_of_the_chosen_server() {
        let servers = Servers::parse("http://a,http://b").unwrap().select(0, &[1]);
        let start = Instant::now();
        let served = Arc::new(AtomicUsize::new(0));
        let mut readers = tokio::task::JoinSet::new();
        for _ in 0..16 {
            let servers = servers.clone();
            let served = served.clone();
            readers.spawn(async move {
                let attempt = |url: String| async {
                    sleep(Duration::from_millis(5)).await;
                    if served.load(Ordering::Relaxed) as u128 > start.elapsed().as_millis() / 50 {
                        return (None, Next::Busy(Duration::ZERO));
                    }
                    served.fetch_add(1, Ordering::Relaxed);
                    (Some(url), Next::Done)
                };
                for _ in 0..50 {
                    assert_eq!(servers.ask(Duration::from_secs(30), attempt).await.unwrap(), "http://a");
                }
            });
        }
        readers.join_all().await;
    }

    /// The behaviour of a server.
    #[derive(Clone, Copy)]
    enum Conduct {
        /// It responds after this many seconds.
        After(u64, Next),
        /// It sends this many bytes per second, and finishes after 20 s.
        Sending(usize),
    }

    const PROMPT: Conduct = Conduct::After(0, Next::Done);
    const SLOW: Conduct = Conduct::After(50, Next::Done);

    /// Returns the hosts that are asked, the host whose result counts, and the seconds on the paused clock.
    async fn raced(kind: Kind, equals: usize, conducts: [Conduct; 3]) -> String {
        let chosen = Servers::parse("http://a,http://b,http://c").unwrap().select(0, &[1, 2]);
        let servers = chosen.with_equals(equals, Duration::from_secs(2));
        let start = Instant::now();
        let mut hosts = String::new();
        let attempt = |url: String, progress: Progress| {
            let host = url.chars().last().unwrap();
            hosts.push(host);
            async move {
                match conducts["abc".find(host).unwrap()] {
                    Conduct::After(seconds, next) => {
                        sleep(Duration::from_secs(seconds)).await;
                        (host, next)
                    }
                    Conduct::Sending(bytes) => {
                        for _ in 0..20 {
                            progress.advance(bytes);
                            sleep(Duration::from_secs(1)).await;
                        }
                        (host, Next::Done)
                    }
                }
            }
        };
        let result = servers.ask_for("", kind, Duration::from_mins(1), None::<&Outgoing>, attempt).await;
        format!("{hosts} {result} {}", start.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_server_is_awaited_if_its_equal_is_gone() {
        assert_eq!(raced(Kind::Read, 2, [SLOW, Conduct::After(0, Next::Down), PROMPT]).await, "ab a 50");
    }

    #[tokio::test(start_paused = true)]
    async fn an_overdue_submission_goes_only_to_equal_servers() {
        for (equals, bytes, expected) in
            [(3, 500, "abc c 4"), (3, 160 << 10, "abc c 24"), (2, 500, "ab a 50")]
        {
            assert_eq!(raced(Kind::Submission(bytes), equals, [SLOW, SLOW, PROMPT]).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_stalled_response_gives_way_and_a_slow_one_does_not() {
        for (kind, equals, speed, expected) in [
            (Kind::Read, 3, 0, "ab b 2"),
            (Kind::Read, 3, 1, "ab b 2"),
            (Kind::Read, 1, 0, "ab b 5"),
            (Kind::Read, 3, 300, "a a 20"),
            (Kind::Submission(500), 3, 0, "ab b 2"),
            (Kind::Exclusive, 3, 0, "a a 20"),
        ] {
            assert_eq!(raced(kind, equals, [Conduct::Sending(speed), PROMPT, PROMPT]).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_success_cancels_a_response_that_has_begun() {
        for (next, first, expected) in [
            (Next::Missing, Conduct::Sending(0), "abc a 20"),
            (Next::Refused, Conduct::Sending(0), "ab a 20"),
            (Next::Missing, SLOW, "abc c 2"),
            (Next::Refused, SLOW, "ab b 2"),
        ] {
            let failing = Conduct::After(0, next);
            assert_eq!(raced(Kind::Read, 3, [first, failing, failing]).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_stands_only_if_no_equal_server_accepts() {
        let refusing = Conduct::After(0, Next::Refused);
        for (conducts, expected) in [
            ([refusing, PROMPT, PROMPT], "ab b 0"),
            ([refusing, refusing, PROMPT], "ab a 0"),
            ([refusing, SLOW, PROMPT], "ab a 10"),
            ([SLOW, refusing, PROMPT], "ab a 50"),
        ] {
            assert_eq!(raced(Kind::Submission(500), 2, conducts).await, expected);
        }
    }

    /// The seconds that `a` and `b` take to answer a probe.
    #[derive(Clone)]
    struct Delays([u64; 2]);

    impl Probe for Delays {
        async fn answers(self, server: String) -> bool {
            sleep(Duration::from_secs(self.0[usize::from(server.ends_with('b'))])).await;
            true
        }
    }

    /// Like `asked`, for a request that `a` answers after 50 s. Also returns the seconds on the paused clock.
    async fn asked_slowly(servers: &Servers, delays: Delays, b: Next) -> String {
        let start = Instant::now();
        let mut hosts = String::new();
        let attempt = |url: String, _| {
            let host = url.chars().last().unwrap();
            hosts.push(host);
            async move {
                if host == 'b' {
                    return (host, b);
                }
                sleep(Duration::from_secs(50)).await;
                (host, Next::Done)
            }
        };
        let result = servers.ask_for("", Kind::Read, Duration::from_mins(1), Some(&delays), attempt).await;
        format!("{hosts} {result} {}", start.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_server_that_is_silent_while_another_answers_gives_way() {
        for (what, delays, b, expected) in [
            ("a frozen node", [999, 0], Next::Done, "ab b 2"),
            ("a busy council", [0, 0], Next::Done, "a a 50"),
            ("a slow line", [12, 5], Next::Done, "a a 50"),
            ("no line", [999, 999], Next::Done, "a a 50"),
            ("a missing file", [999, 0], Next::Elsewhere, "ab b 2"),
            ("the last resort", [999, 0], Next::Down, "aba a 52"),
        ] {
            let servers = Servers::parse("http://a,http://b").unwrap();
            assert_eq!(asked_slowly(&servers, Delays(delays), b).await, expected, "{what}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_further_client_of_a_command_does_not_wait_for_a_silent_server() {
        let first = Servers::parse("http://me:x@a,http://b").unwrap();
        let further =
            Servers { lapses: first.lapses.clone(), ..Servers::parse("http://a,http://b").unwrap() };
        assert_eq!(asked_slowly(&first, Delays([999, 0]), Next::Done).await, "ab b 2");
        assert_eq!(asked_slowly(&further, Delays([999, 0]), Next::Done).await, "b b 0");
    }

    #[test]
    fn a_server_is_recognised_in_any_spelling() {
        let pinned = Servers::parse("https://log.example/a,http://127.0.0.1:81").unwrap();
        for (named, is_shared) in [
            ("https://me:x@LOG.example.:443/b/../a/#check", true),
            ("http://other,http://localhost:81/", true),
            ("https://log.example", false),
            ("http://log.example/a", false),
            ("http://127.0.0.1:82", false),
        ] {
            assert_eq!(pinned.shares_server_with(&Servers::parse(named).unwrap()), is_shared, "{named}");
        }
    }

    #[test]
    fn a_delay_is_a_number_or_a_date() {
        for (value, seconds) in [
            ("7", 7),
            ("-1", 0),
            ("Sun, 06 Nov 1994 08:49:37 GMT", 0),
            ("Fri, 01 Jan 2100 00:00:00 GMT", 3600),
        ] {
            let answer = Response::builder().status(429).header("retry-after", value).body(()).unwrap();
            assert_eq!(Next::after(&answer), Next::Busy(Duration::from_secs(seconds)));
        }
    }
}

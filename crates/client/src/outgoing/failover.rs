//! The rule for repeating a request, at the same server or at another one.

use std::{
    collections::BTreeSet,
    fmt,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, SystemTime},
};

use hyper::{HeaderMap, Response, Uri, header};
use tokio::time::{Instant, sleep};

use super::{
    password::without_passwords,
    proxy::Routes,
    reticulum::base_url,
    surroundings::{Surroundings, explaining_delay},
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
    /// The server can't be reached.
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

/// Returns the delay that an answer asks for (RFC 9110, section 10.2.3), or zero.
pub fn retry_after(headers: &HeaderMap) -> Duration {
    let value = headers.get(header::RETRY_AFTER).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let until_date = || httpdate::parse_http_date(value).ok()?.duration_since(SystemTime::now()).ok();
    value.parse().ok().map(Duration::from_secs).or_else(until_date).unwrap_or_default().min(MAX_RETRY_AFTER)
}

/// The URLs of one or more servers that can stand in for each other.
#[derive(Clone)]
pub struct Servers {
    urls: Vec<String>,
    /// Number of URLs at the start that were named. The others are asked only if no server answers.
    named: usize,
    /// Index of the server that answered last, and is asked first. Clones share it.
    preferred: Arc<AtomicUsize>,
}

impl Servers {
    /// Parses URLs that are separated by commas.
    pub fn parse(list: &str) -> Result<Self, String> {
        // A comma may also be part of a path or a password.
        let starts_url = |text: &str| {
            ["http://", "https://", "rns:"].iter().any(|scheme| text.trim_start().starts_with(scheme))
        };
        let commas = list.match_indices(',').map(|(at, _)| at).filter(|at| starts_url(&list[at + 1..]));

        let mut servers = Self { urls: Vec::new(), named: 0, preferred: Arc::default() };
        let mut start = 0;
        for end in commas.chain([list.len()]) {
            servers.add(&list[start..end]).map_err(|error| without_passwords(&error))?;
            start = end + 1;
        }
        if let Some(surroundings) = Surroundings::of_process() {
            servers.add_stand_ins(&surroundings.nodes);
        }
        Ok(servers)
    }

    /// Adds the nodes of a log if one of them was named. A user who names another server, such as a mirror of their
    /// own, may not want the log's nodes to see the request.
    fn add_stand_ins(&mut self, nodes: &[String]) {
        let Ok(first) = self.preferred().parse() else { return };
        if !nodes.iter().any(|node| self.has(node.trim_end_matches('/'))) {
            return;
        }

        let named = self.named;
        let routes = Routes::new(None);
        for node in
            nodes.iter().filter(|node| node.parse().is_ok_and(|node| !routes.goes_around(&first, &node)))
        {
            // The URLs are only hints, so an unusable one is left out.
            let _ = self.add(node);
        }
        self.named = named;
    }

    /// Drops the servers that were not named.
    pub(crate) fn drop_stand_ins(&mut self) {
        self.urls.truncate(self.named);
        self.preferred = Arc::default();
    }

    fn has(&self, url: &str) -> bool {
        self.urls.iter().any(|known| without_passwords(known) == without_passwords(url))
    }

    pub(crate) fn add(&mut self, url: &str) -> Result<(), String> {
        let url = &*base_url(url.trim());
        // Without a scheme, a password would not be recognised in the message.
        let shown = url.rsplit_once('@').filter(|_| !url.contains("://")).map_or(url, |(_, host)| host);
        let uri: Uri = url.parse().map_err(|error| format!("{shown:?} is not a URL: {error}"))?;
        if !matches!(uri.scheme_str(), Some("http" | "https")) || uri.host().is_none() {
            return Err(format!("{shown:?}: nodes are reached by http://HOST:PORT or https://HOST"));
        }
        // `Uri` takes a mistyped port for the usual one.
        url::Url::parse(url).map_err(|error| format!("{shown:?} is not a URL: {error}"))?;
        check_onion(url)?;

        if !self.has(url) {
            self.urls.push(url.into());
        }
        self.named = self.urls.len();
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

    /// Makes attempts until one is [done](Next::Done). Each server gets one, and further ones if they can begin within
    /// `patience`. If all fail, the result is that of the last server that was reached, or else that of the first.
    pub async fn ask<T, F>(&self, patience: Duration, attempt: impl FnMut(String) -> F) -> T
    where
        F: Future<Output = (T, Next)>,
    {
        self.ask_for("an answer", patience, attempt).await
    }

    /// Like [`ask`](Self::ask). A user who waits is told that it is for `awaited`.
    pub(crate) async fn ask_for<T, F>(
        &self,
        awaited: &str,
        patience: Duration,
        attempt: impl FnMut(String) -> F,
    ) -> T
    where
        F: Future<Output = (T, Next)>,
    {
        let awaited = || format!("{awaited} from {}", without_passwords(self.preferred()));
        explaining_delay(Box::pin(self.take_turns(patience, attempt)), awaited).await
    }

    async fn take_turns<T, F>(&self, patience: Duration, mut attempt: impl FnMut(String) -> F) -> T
    where
        F: Future<Output = (T, Next)>,
    {
        let start = Instant::now();
        let first = self.preferred.load(Ordering::Relaxed);
        let fresh = |offset| Turn { due: Duration::ZERO, offset, attempts: 1 };
        let mut waiting: BTreeSet<Turn> = (1..self.count()).map(fresh).collect();
        let mut turn = fresh(0);
        let mut earlier = None;

        loop {
            let index = (first + turn.offset) % self.count();
            let (result, next) = attempt(self.urls[index].clone()).await;
            if next == Next::Done {
                self.preferred.store(index, Ordering::Relaxed);
                if let Some(surroundings) = Surroundings::of_process().filter(|_| index >= self.named) {
                    (surroundings.on_stand_in)(&without_passwords(&self.urls[index]));
                }
                return result;
            }
            if next == Next::Elsewhere && index < self.named {
                waiting.retain(|turn| (first + turn.offset) % self.count() < self.named);
            }

            let due =
                next.rest(turn.attempts).map(|rest| start.elapsed() + rest).filter(|due| *due < patience);
            waiting.extend(due.map(|due| Turn { due, attempts: turn.attempts + 1, ..turn }));
            let result = earlier.take().filter(|_| next == Next::Down).unwrap_or(result);
            let Some(following) = waiting.pop_first() else { return result };

            earlier = Some(result);
            turn = following;
            sleep(turn.due.saturating_sub(start.elapsed())).await;
        }
    }
}

/// A planned attempt. The earliest sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// Time since the first attempt.
    due: Duration,
    /// Position of the server behind the preferred one.
    offset: usize,
    /// Number of attempts at this server, including this one.
    attempts: u32,
}

impl fmt::Debug for Servers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.urls.iter().map(|url| without_passwords(url))).finish()
    }
}

#[cfg(test)]
mod tests {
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

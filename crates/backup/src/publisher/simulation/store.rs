//! An object store in memory, with a virtual clock. It runs one thread at a time, and switches between two requests.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

use hyper::StatusCode;
use jurat_crypto::Digest;
use jurat_store::MemFs;
use object_store::{PutMode, UpdateVersion};
use rand::{
    RngExt as _, SeedableRng as _,
    rngs::StdRng,
    seq::{IteratorRandom as _, SliceRandom as _},
};

use crate::publisher::{
    PublishProgress,
    destination::{Fetched, PublishError},
    store::{Request, Store},
    transport::StoreError,
};

pub(super) type Files = BTreeMap<String, Vec<u8>>;
/// The work of one thread.
pub(super) type Job<'a> = Box<dyn FnOnce() + Send + 'a>;

/// The duration of a round trip.
const LATENCY: Duration = Duration::from_millis(100);

/// The behaviour of a provider.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Provider {
    /// It honours conditions, like S3.
    Conditional,
    /// It honours conditions, and refuses a second write to a name within a second, like R2.
    Throttled,
    /// It ignores conditions, and has that limit too, like Google Cloud Storage.
    Ignoring,
    /// It refuses conditions, and may swap two writes to a name within a second, like B2.
    Refusing,
    /// It is a directory with a lock.
    Directory,
}

impl Provider {
    /// Returns true if the provider keeps several writers apart.
    pub(super) const fn has_conditions(self) -> bool {
        !matches!(self, Self::Ignoring | Self::Refusing)
    }
}

pub(super) struct CloudState {
    pub(super) provider: Provider,
    pub(super) files: Files,
    /// Number of times that the files have changed.
    pub(super) changes: u64,
    /// The disk of a directory, whose files are in `files` between the threads' turns.
    pub(super) disk: Option<MemFs>,
    pub(super) rng: StdRng,
    pub(super) now: Instant,
    /// The probability of a fault for each write.
    pub(super) faults: f64,
    /// The writes that are still on their way.
    pub(super) late: Vec<(String, Request)>,
    /// True if the copy has suffered something that no protocol can prevent: damage, or a late write without a condition.
    pub(super) is_hurt: bool,
    /// True if a late commit has met a copy that was hurt, whose condition may be true again.
    pub(super) has_stray_commit: bool,
    /// The number of round trips after which a node's process dies.
    pub(super) crashes: BTreeMap<usize, u32>,
    pub(super) round_trips: usize,
    /// The files that can't be written.
    pub(super) read_only: BTreeSet<String>,
    pub(super) trace: Vec<String>,
    tags: BTreeMap<String, PutMode>,
    written: BTreeMap<String, Instant>,
    threads: BTreeSet<usize>,
    turn: usize,
}

#[derive(Clone)]
pub(super) struct Cloud(Arc<(Mutex<CloudState>, Condvar)>);

/// Returns the condition that a file has some content. As at S3, equal contents have equal tags.
fn tag(content: Option<&Vec<u8>>) -> PutMode {
    let tag =
        content.map(|content| UpdateVersion { e_tag: Some(Digest::of(content).to_string()), version: None });
    tag.map_or(PutMode::Create, PutMode::Update)
}

fn refused(name: &str, status: StatusCode) -> PublishError {
    PublishError::Store(
        name.into(),
        StoreError::Refused { status, code: None, reason: String::new(), retry_after: Duration::ZERO },
    )
}

impl CloudState {
    /// Returns the condition that a file is as it is.
    pub(super) fn version(&self, name: &str) -> PutMode {
        self.tags.get(name).cloned().unwrap_or(PutMode::Create)
    }

    fn apply(&mut self, name: &str, request: &Request) -> Result<Option<Fetched>, PublishError> {
        let response = |version| Fetched { name: name.into(), content: None, version };
        let version = self.version(name);
        let (content, mode) = match request {
            Request::Get => {
                return Ok(Some(Fetched { content: self.files.get(name).cloned(), ..response(version) }));
            }
            Request::Put(content, mode) => (Some(content), mode),
            Request::Delete => (None, &PutMode::Overwrite),
        };
        if self.read_only.contains(name) {
            return Err(refused(name, StatusCode::FORBIDDEN));
        }
        if self.provider == Provider::Refusing && *mode != PutMode::Overwrite {
            return Err(refused(name, StatusCode::NOT_IMPLEMENTED));
        }
        let is_true = *mode == PutMode::Overwrite || *mode == version;
        if self.provider.has_conditions() && !is_true {
            return Ok(None);
        }

        let is_hasty = self.written.get(name).is_some_and(|time| self.now < *time + Duration::from_secs(1));
        match self.provider {
            Provider::Throttled | Provider::Ignoring if is_hasty => {
                return Err(refused(name, StatusCode::TOO_MANY_REQUESTS));
            }
            Provider::Refusing if is_hasty && self.rng.random() => return Ok(Some(response(tag(content)))),
            _ => {}
        }
        self.written.insert(name.into(), self.now);
        self.set(name, content.cloned());
        Ok(Some(response(self.tags[name].clone())))
    }

    /// Replaces or removes a file.
    pub(super) fn set(&mut self, name: &str, content: Option<Vec<u8>>) {
        if let Some(disk) = &self.disk {
            super::disk::edit(disk, name, content.as_deref());
        }
        self.tags.insert(name.into(), tag(content.as_ref()));
        match content {
            Some(content) => self.files.insert(name.into(), content),
            None => self.files.remove(name),
        };
        self.changes += 1;
    }

    /// Replaces the whole copy.
    pub(super) fn replace_all(&mut self, files: &Files) {
        let names: BTreeSet<_> = self.files.keys().chain(files.keys()).cloned().collect();
        for name in names {
            if self.files.get(&name) != files.get(&name) {
                self.set(&name, files.get(&name).cloned());
            }
        }
    }

    /// Lets one of the late writes arrive.
    pub(super) fn deliver(&mut self) {
        let place = self.rng.random_range(0..self.late.len());
        let (name, request) = self.late.swap_remove(place);
        let before = self.files.get(&name).cloned();
        let _ = self.apply(&name, &request);
        let has_changed = before.as_ref() != self.files.get(&name);
        self.trace.push(format!("  late write of {name}, with effect: {has_changed}"));
        let is_conditional = matches!(request, Request::Put(_, mode) if mode != PutMode::Overwrite);
        self.has_stray_commit |=
            self.is_hurt && has_changed && is_conditional && name.starts_with("decisions/");
        // Even a write without effect may swap with the next one.
        self.is_hurt |= (has_changed && !is_conditional) || self.provider == Provider::Refusing;
    }
}

impl Cloud {
    pub(super) fn new(provider: Provider, seed: u64) -> Self {
        let state = CloudState {
            provider,
            files: Files::new(),
            changes: 0,
            disk: (provider == Provider::Directory).then(MemFs::new),
            rng: StdRng::seed_from_u64(seed),
            now: Instant::now(),
            faults: 0.0,
            late: Vec::new(),
            is_hurt: false,
            has_stray_commit: false,
            crashes: BTreeMap::new(),
            round_trips: 0,
            read_only: BTreeSet::new(),
            trace: Vec::new(),
            tags: BTreeMap::new(),
            written: BTreeMap::new(),
            threads: BTreeSet::new(),
            turn: 0,
        };
        Self(Arc::new((Mutex::new(state), Condvar::new())))
    }

    pub(super) fn state(&self) -> MutexGuard<'_, CloudState> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs jobs to their end, with their requests interleaved.
    pub(super) fn interleave(&self, mut jobs: Vec<Job<'_>>) {
        /// Passes the turn on when a job ends, even by a panic.
        struct Leave<'a>(&'a Cloud, usize);
        impl Drop for Leave<'_> {
            fn drop(&mut self) {
                let mut state = self.0.state();
                state.threads.remove(&self.1);
                self.0.pass_turn(&mut state);
            }
        }

        let mut state = self.state();
        if jobs.len() < 2 || state.disk.is_some() {
            jobs.shuffle(&mut state.rng);
            let steps = state.disk.as_ref().map(MemFs::steps);
            drop(state);
            for job in jobs {
                job();
            }
            let mut state = self.state();
            if state.disk.as_ref().map(MemFs::steps) != steps {
                state.read_disk();
            }
            return;
        }
        state.threads = (0..jobs.len()).collect();
        self.pass_turn(&mut state);
        drop(state);
        thread::scope(|scope| {
            for (number, job) in jobs.into_iter().enumerate() {
                scope.spawn(move || {
                    drop(self.await_turn(self.state(), number));
                    let _leave = Leave(self, number);
                    job();
                });
            }
        });
    }

    fn pass_turn(&self, state: &mut CloudState) {
        state.turn = state.threads.iter().copied().choose(&mut state.rng).unwrap_or(0);
        self.0.1.notify_all();
    }

    fn await_turn<'a>(&self, state: MutexGuard<'a, CloudState>, thread: usize) -> MutexGuard<'a, CloudState> {
        self.0.1.wait_while(state, |state| state.turn != thread).unwrap_or_else(PoisonError::into_inner)
    }
}

/// One node's connection to the store.
#[derive(Clone)]
pub(in crate::publisher) struct Client {
    pub(super) cloud: Cloud,
    pub(super) node: usize,
    pub(super) progress: PublishProgress,
}

impl Client {
    /// Sends one request through a network that may lose, delay or repeat it, or lose its response.
    fn exchange(
        &self,
        state: &mut CloudState,
        name: &str,
        request: &Request,
    ) -> Result<Option<Fetched>, PublishError> {
        let is_read = matches!(request, Request::Get);
        let timeout = || Err(PublishError::Store(name.into(), StoreError::Other("no answer".into())));
        // A redaction has 512 reads, and must still get through.
        let fault = state.rng.random_bool(if is_read { state.faults / 50.0 } else { state.faults });
        if !fault {
            return state.apply(name, request);
        }
        if is_read {
            return timeout();
        }
        self.progress.unanswered(name.into());
        match state.rng.random_range(0..5) {
            0 => timeout(),
            1 => state.apply(name, request).and_then(|_| timeout()),
            2 => state.apply(name, request).and_then(|_| state.apply(name, request)),
            kind => {
                state.late.push((name.into(), request.clone()));
                if kind == 3 { timeout() } else { state.apply(name, request) }
            }
        }
    }
}

impl Store for Client {
    fn send(&mut self, requests: Vec<(String, Request)>) -> Result<Vec<Option<Fetched>>, PublishError> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let mut state = self.cloud.state();
        // The probe's races have tests of their own. So many writes would seldom get through this network.
        if requests.len() > 1 && requests.iter().all(|(name, _)| name.starts_with("probe-")) {
            return requests.iter().map(|(name, request)| state.apply(name, request)).collect();
        }
        let thread = state.turn;
        state.now += LATENCY;
        state.round_trips += 1;
        if let Some(left) = state.crashes.get_mut(&self.node) {
            let was_alive = *left > 0;
            *left = left.saturating_sub(1);
            if *left == 0 {
                // A process that dies may have sent any of its requests.
                for request in requests {
                    if was_alive && !matches!(request.1, Request::Get) && state.rng.random() {
                        state.late.push(request);
                    }
                }
                return Err(PublishError::Stopped);
            }
        }

        let mut order: Vec<_> = (0..requests.len()).collect();
        order.shuffle(&mut state.rng);
        let mut responses = vec![None; requests.len()];
        let mut failure = None;
        for place in order {
            let (name, request) = &requests[place];
            let is_read = matches!(request, Request::Get);
            if state.threads.len() > 1 && state.rng.random_bool(if requests.len() > 8 { 0.02 } else { 0.4 }) {
                self.cloud.pass_turn(&mut state);
                state = self.cloud.await_turn(state, thread);
            }
            if !state.late.is_empty()
                && state.faults > 0.0
                && state.rng.random_bool(if is_read { 0.01 } else { 0.1 })
            {
                state.deliver();
            }
            // The transport repeats a request that the store has throttled.
            let mut response = self.exchange(&mut state, name, request);
            if let Err(PublishError::Store(
                _,
                StoreError::Refused { status: StatusCode::TOO_MANY_REQUESTS, .. },
            )) = response
            {
                state.now += Duration::from_secs(1);
                response = self.exchange(&mut state, name, request);
            }
            if !is_read && !name.starts_with("probe-") {
                let verb = if matches!(request, Request::Delete) { "removes" } else { "puts" };
                let outcome = response.as_ref().map(Option::is_some).map_err(ToString::to_string);
                state.trace.push(format!("  node {} {verb} {name}: {outcome:?}", self.node));
            }
            match response {
                Ok(response) => responses[place] = response,
                Err(error) => failure = Some(error),
            }
        }
        failure.map_or(Ok(responses), Err)
    }

    fn now(&self) -> Instant {
        self.cloud.state().now
    }

    fn sleep(&mut self, time: Duration) -> Result<(), PublishError> {
        self.cloud.state().now += time;
        Ok(())
    }
}

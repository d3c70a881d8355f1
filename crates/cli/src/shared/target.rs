//! The one rule for the log that a command trusts. A pin applies by the log's identity, however its node was named.

use std::{ffi::OsStr, path::Path, time::Duration};

use jurat_attest::Council;
use jurat_client::{Client, Lapse, Servers, without_passwords};
use jurat_council::CouncilHistory;
use jurat_verify::{Anchor, rules::Need, source::View};

use crate::{
    Failure,
    shared::{
        context::{Context, TIMEOUT},
        defaults::{Naming, Pin},
        history::{anchor::learn, read_history},
        log_source::source_in,
        needs::Access,
        network::tell_once,
        signers,
    },
};

/// The part of a pin that binds a command. Each demand includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Demand {
    /// The history alone. A fresh receipt has no outside witnesses, so this is all that a writer can demand.
    History,
    /// The history with the outside witnesses of the pin's policy.
    Witnesses,
    /// Any policy. That of the default log also binds a source that has no pinned log.
    Policy,
    /// The command can't work without an anchor, so the default log's history binds such a source too.
    Required,
}

/// The result of comparing a source with the pins.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Sighting {
    /// The position of the pin that applies.
    pin: Option<usize>,
    /// False if the source is down, or hides its history.
    shows_history: bool,
}

impl Context {
    /// Returns the anchor for the log at a source: a URL, several of them, or a directory.
    ///
    /// 1. A `typed` anchor wins, and so does `JURAT_POLICY` in a command that takes any policy. In one that takes only
    ///    witnesses, it replaces the policy of a pin whose council it describes.
    /// 2. A pinned URL that shows another network stops a writer, and any command that remembered it. A reader who named it
    ///    is warned.
    /// 3. The pin whose network the source shows applies. A source that shows none is held to the pin of its URL.
    /// 4. Otherwise there is no anchor, unless the `demand` falls back on the default log, as a command without a source does.
    pub(crate) fn target(
        &self,
        source: Option<&OsStr>,
        typed: Option<Anchor>,
        demand: Demand,
    ) -> Result<Option<Anchor>, Failure> {
        Ok(self.choose_anchor(source, typed, demand)?.map(|anchor| self.remembering(anchor)))
    }

    fn choose_anchor(
        &self,
        source: Option<&OsStr>,
        typed: Option<Anchor>,
        demand: Demand,
    ) -> Result<Option<Anchor>, Failure> {
        let pins = &self.settings().pins;
        let sighted = source.map(|source| self.sight(source)).transpose()?;
        if typed.is_some() {
            return Ok(typed);
        }
        let variable = self.settings().policy_of_environment.as_deref().filter(|_| demand > Demand::History);
        if demand >= Demand::Policy
            && let Some(policy) = variable
        {
            return signers::read_file(policy).map(Some);
        }

        let falls_back = |default: &&Pin| {
            source.is_none()
                || demand == Demand::Required
                || (demand == Demand::Policy && default.policy.is_some())
        };
        let pin = match sighted.and_then(|sighting| sighting.pin) {
            Some(place) => pins.get(place),
            None => pins.first().filter(falls_back),
        };
        let Some(pin) = pin else { return Ok(None) };
        match variable.and_then(|policy| pin.witnessed_by(policy)) {
            Some(anchor) => Ok(Some(anchor)),
            None => pin.anchor(demand),
        }
    }

    /// Like [`target`](Self::target), for a command that can't work without an anchor.
    pub(crate) fn required_target(&self, source: &OsStr, typed: Option<Anchor>) -> Result<Anchor, Failure> {
        self.target(Some(source), typed, Demand::Required)?.ok_or_else(no_anchor)
    }

    /// Returns the council to which a command writes.
    pub(crate) fn council(&self, nodes: &str, typed: Option<Anchor>) -> Result<Council, Failure> {
        let anchor = match self.anchor_without_asking().filter(|_| typed.is_none()) {
            Some(anchor) if self.invocation().goes_to(nodes.as_ref()) => Some(anchor),
            _ => self.writers_anchor(nodes, typed)?,
        };
        Ok(Council::at(self.location(nodes)?, anchor))
    }

    /// Returns the default log's anchor if a writer goes to that log's own nodes. They must satisfy it whatever they show, so
    /// the poll can wait for the writer's questions.
    fn anchor_without_asking(&self) -> Option<Anchor> {
        let invocation = self.invocation();
        let applies = invocation.needs.asks_with_poll && invocation.naming == Naming::Remembered;
        let pin = self.settings().pins.first().filter(|_| applies && !invocation.names_anchor)?;
        pin.history().ok()??;
        Some(self.remembering(pin.anchor(Demand::History).ok()??))
    }

    /// Runs a command, and [checks its nodes](Self::check_nodes). That comes last if the command's own poll serves it.
    pub(crate) fn with_checked_nodes(
        &self,
        run: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if self.anchor_without_asking().is_none() {
            return self.check_nodes().and_then(|()| run());
        }
        let outcome = run();
        // A node of another log is the cause of any other failure.
        if self.has_polled() { self.check_nodes().and(outcome) } else { outcome }
    }

    /// Returns a client for a writer that makes its own requests. A node that hides its history must satisfy its pin too.
    pub(crate) fn writer(&self, nodes: &str, timeout: Duration) -> Result<Client, Failure> {
        if self.writers_anchor(nodes, None)?.is_none() {
            return self.client(nodes, timeout);
        }
        Ok(self.council(nodes, None)?.check(None)?.node()?.with_timeout(timeout))
    }

    fn writers_anchor(&self, nodes: &str, typed: Option<Anchor>) -> Result<Option<Anchor>, Failure> {
        let mut anchor = self.target(Some(nodes.as_ref()), typed, Demand::History)?;
        // The founder of a grown log can still sign receipts alone, and could escape the pin by hiding its history.
        if anchor.is_none() && !self.sight(nodes.as_ref())?.shows_history {
            let mut histories = self.settings().pins.iter().filter_map(|pin| pin.history().ok()?);
            anchor =
                histories.find(|history| history.growth().is_some()).map(|it| self.remembering(it.into()));
        }
        Ok(anchor)
    }

    /// Returns the file with the default log's history, after an update from its nodes.
    pub(crate) fn default_history(&self) -> Result<&Path, Failure> {
        let file = self.settings().council.as_deref().ok_or_else(|| {
            Failure::Usage(
                "name a council's history, URL or directory, or pin one with 'jurat use URL'".into(),
            )
        })?;
        if let Some(nodes) = &self.settings().node {
            self.check_source(nodes.as_ref(), self.settings().pins.first())?;
        }
        Ok(file)
    }

    /// Applies the rules for pinned URLs to the command's nodes, and updates their pin. It precedes any submission.
    pub(crate) fn check_nodes(&self) -> Result<(), Failure> {
        self.invocation().nodes.as_ref().map_or(Ok(()), |nodes| self.sight(nodes.as_ref()).map(drop))
    }

    /// Like [`check_source`](Self::check_source), but asks each source once.
    fn sight(&self, source: &OsStr) -> Result<Sighting, Failure> {
        if let Some(known) = self.sightings().get(source) {
            return Ok(*known);
        }
        let is_remembered =
            self.invocation().naming == Naming::Remembered && self.invocation().goes_to(source);
        let sighting = self.check_source(source, self.settings().pins.first().filter(|_| is_remembered))?;
        self.sightings().insert(source.into(), sighting);
        Ok(sighting)
    }

    /// Applies the rules for pinned URLs to a source, finds its pin, and teaches that the council's later epochs.
    /// `remembered_by` is the pin from which its URLs came.
    pub(crate) fn check_source(
        &self,
        source: &OsStr,
        remembered_by: Option<&Pin>,
    ) -> Result<Sighting, Failure> {
        self.check_source_expecting(source, remembered_by, &[])
    }

    /// Like [`check_source`](Self::check_source). The command's first questions go with the poll.
    pub(crate) fn check_source_expecting(
        &self,
        source: &OsStr,
        remembered_by: Option<&Pin>,
        needs: &[Need],
    ) -> Result<Sighting, Failure> {
        let invocation = self.invocation();
        // The status helps to find out what is wrong with a node.
        let must_agree = remembered_by.is_some() && !invocation.needs.only_warns;
        let is_writer = invocation.writes_to(source);
        let must_stop = must_agree || (is_writer && !invocation.overrides_pin);
        let stop_if = |must_stop: bool, failure: Failure| {
            if must_stop && !failure.is_inconclusive() {
                return Err(failure);
            }
            tell_once(failure.message());
            Ok(())
        };

        let mut pins = Vec::new();
        let mut lost = None;
        for (place, pin) in self.settings().pins.iter().enumerate() {
            let has_url = remembered_by.map_or_else(|| pin.has_url_in(source), |own| std::ptr::eq(own, pin));
            match pin.history() {
                Ok(history) => {
                    pins.extend(history.map(|history| ReadablePin { place, pin, history, has_url }));
                }
                // A lost pin is not replaced on a node's word.
                Err(failure) if has_url || place == 0 => {
                    stop_if(must_agree && has_url, failure)?;
                    lost = lost.or((has_url && must_stop).then_some(place));
                }
                Err(_) => {}
            }
        }
        // Several pins have one URL if a log was created anew there, and both are pinned.
        pins.sort_by_key(|known| !known.has_url);
        let Some(likeliest) = pins.first() else { return Ok(Sighting { pin: lost, ..Sighting::default() }) };
        let mut offered = self.histories_at(source, &likeliest.history, needs);
        let Some(shown) = offered.first().cloned() else {
            let pin = likeliest.has_url.then_some(likeliest.place).or(lost);
            return Ok(Sighting { pin, shows_history: false });
        };

        if remembered_by.is_none()
            && let Some(first) = self.foreign_first_node(source, &likeliest.history, &shown)
        {
            return self.check_source(first.as_ref(), None);
        }

        let found = pins.iter().find(|known| known.history.genesis() == shown.genesis());
        // The default log's URL must show the default log, even if another pin has that URL too.
        let owns_url =
            |known: &ReadablePin<'_>| known.has_url && (known.place == 0) == (likeliest.place == 0);
        if likeliest.has_url && !found.is_some_and(owns_url) {
            if must_stop {
                return Err(Failure::CheckFailed(other_network(
                    &likeliest.history,
                    &shown,
                    "; nothing was sent",
                )));
            } else if !invocation.overrides_pin {
                tell_once(&format!("warning: {}", other_network(&likeliest.history, &shown, " at its URL")));
            }
        }
        if is_writer && let Some(default) = pins.iter().find(|known| known.place == 0) {
            self.tell_of_other_log(&default.history, &shown);
        }

        let Some(found) = found else { return Ok(Sighting { pin: lost, shows_history: true }) };
        if found.place != likeliest.place {
            offered = self.histories_at(source, &found.history, &[]);
        }
        if let Some(file) = &found.pin.council {
            offered
                .iter()
                .try_for_each(|offered| learn(file, offered))
                .or_else(|failure| stop_if(must_stop, failure))?;
        }
        Ok(Sighting { pin: Some(found.place), shows_history: true })
    }

    /// Returns a source's histories of a known network, or else its first one of another. The command itself reports a source
    /// that fails.
    fn histories_at(&self, source: &OsStr, known: &CouncilHistory, needs: &[Need]) -> Vec<CouncilHistory> {
        if self.invocation().needs.access == Access::OneNode {
            return Vec::from_iter(self.history(source));
        }
        // The command's view begins with this poll, which so costs no round trip.
        let anchor = self.remembering(known.clone().into());
        let view = source_in(self, source).and_then(|source| View::expecting(source, Some(&anchor), needs));
        view.map_or_default(|view| view.histories().to_vec())
    }

    /// Returns the first of several nodes if it has another log than the known one. The user's first choice decides which log
    /// a list means, and a later node must not draw the command to a pinned one.
    fn foreign_first_node(
        &self,
        source: &OsStr,
        known: &CouncilHistory,
        shown: &CouncilHistory,
    ) -> Option<String> {
        let client = self.client(source.to_str()?, TIMEOUT).ok()?;
        let [first, _, ..] = client.servers().named() else { return None };
        // The poll has marked a node of another log as failed, unless none had the known log.
        let is_suspect =
            client.servers().lapse(0) == Some(Lapse::Failed) || shown.genesis() != known.genesis();
        let is_foreign = is_suspect && read_history(first).ok()?.genesis() != known.genesis();
        is_foreign.then(|| first.clone())
    }

    fn tell_of_other_log(&self, default: &CouncilHistory, shown: &CouncilHistory) {
        if default.genesis() == shown.genesis() {
            return;
        }
        let reason = match (&self.invocation().nodes, self.invocation().naming) {
            (Some(nodes), Naming::Variable) => format!("JURAT_NODE names {}", without_passwords(nodes)),
            (Some(nodes), _) => format!("the command line leads to {}", without_passwords(nodes)),
            (None, _) => "the given policy or history names its nodes".into(),
        };
        let name = |history: &CouncilHistory| {
            format!("{} (network {:.8})", history.genesis().origin(), history.genesis().network().to_string())
        };
        tell_once(&format!(
            "this goes to the log {}, not to your default {}, because {reason}",
            name(shown),
            name(default)
        ));
    }
}

/// A pin whose history can be read.
struct ReadablePin<'a> {
    place: usize,
    pin: &'a Pin,
    history: CouncilHistory,
    /// True if the source has one of its URLs.
    has_url: bool,
}

impl Pin {
    pub(crate) fn has_url_in(&self, source: &OsStr) -> bool {
        let [own, named] = [self.node.as_deref(), source.to_str()].map(|nodes| Servers::parse(nodes?).ok());
        own.zip(named).is_some_and(|(own, named)| own.shares_server_with(&named))
    }

    /// Returns the anchor for a demand, if this pin has one.
    pub(crate) fn anchor(&self, demand: Demand) -> Result<Option<Anchor>, Failure> {
        if demand >= Demand::Witnesses
            && let Some(witnessed) = self.witnessed()
        {
            return Ok(Some(witnessed));
        }
        match self.policy.as_deref() {
            // A policy goes first, since it may demand outside witnesses.
            Some(policy) if demand >= Demand::Policy => signers::read_file(policy).map(Some),
            _ => signers::read(None, self.council.as_deref(), None),
        }
    }
}

pub(crate) fn no_anchor() -> Failure {
    Failure::Usage(
        "say which log you trust: give --council FILE or --policy FILE, or pin one with 'jurat use URL'"
            .into(),
    )
}

fn other_network(pinned: &CouncilHistory, shown: &CouncilHistory, note: &str) -> String {
    let [ours, theirs] = [pinned, shown].map(|history| history.genesis().network());
    format!(
        "the node belongs to network {theirs}, but you have pinned {ours}{note}. 'jurat use URL --network ID' changes to \
         another network"
    )
}

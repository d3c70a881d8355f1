//! The logs and signers that `jurat verify` relies on: those of its flags, or else those of the user's settings.

mod search;

use std::{ffi::OsStr, time::SystemTime};

use jurat_client::is_url;
use jurat_crypto::VerifyingKey;
use jurat_trust::FederationId;
use jurat_verify::{Anchor, Log, PinnedLog, Verifier, rules::Need};

use super::Arguments;
use crate::{
    Failure,
    shared::{
        asked_nodes::AskedNodes,
        context::Context,
        defaults::{Defaults, Naming, Pin},
        history::check_network,
        log_source::{node_source, source_in},
        network::tell_once,
        output::Output,
        signers,
        target::{Demand, no_anchor},
    },
};

const SIGNERS_UNUSED: &str = "the signers in your settings were not used, because they belong to another log than the one \
    that you named, so nobody is trusted; leave that flag out, or add --attestor";

const FEDERATIONS_UNUSED: &str = "the federations in your settings were not used, because your default policy is not only \
    of the log in which you trust them; 'jurat use' shows both";

const NOT_REMEMBERED: &str = "your settings don't trust its signer; if you know the key from its owner, add it with 'jurat use --attestor'";

const NOT_IN_THIS_LOG: &str = "your settings don't trust this signer in this log; if you know that the key's owner uses it, add the key \
    with 'jurat use LOG --attestor'";

const ONLY_IN_DEFAULT: &str =
    "--attestor and --federation count only in your default log; for another pinned log, add --network ID";

const NEWER_HISTORY: &str = "the council has changed since your history; 'jurat council show URL --keep council.json' \
    gets a newer one from a node's /api/v1/council";

/// The flags of a command, and the settings that they override.
pub(crate) struct Trust<'a> {
    pub(super) context: &'a Context,
    pub(super) arguments: &'a Arguments,
    demand: Demand,
}

/// A log that the command may use.
struct Choice<'a> {
    anchor: Anchor,
    /// Its settings, if it is pinned.
    pin: Option<&'a Pin>,
    /// False if it is pinned beside the default log.
    is_default: bool,
}

impl<'a> Trust<'a> {
    pub(crate) const fn new(context: &'a Context, arguments: &'a Arguments, demand: Demand) -> Self {
        Self { context, arguments, demand }
    }

    fn settings(&self) -> &'a Defaults {
        self.context.settings()
    }

    /// Returns true if the command line or the environment names a history or a policy.
    fn is_log_named(&self) -> bool {
        let has_variable = self.settings().policy_of_environment.is_some() && self.demand >= Demand::Policy;
        self.context.invocation().names_anchor || has_variable
    }

    fn is_node_named(&self) -> bool {
        self.context.invocation().naming == Naming::Typed
    }

    fn council_url(&self) -> Option<&'a str> {
        self.arguments.council.as_ref()?.to_str().filter(|text| is_url(text))
    }

    /// Returns true if the log is also asked about files without any evidence at hand.
    pub(super) fn asks_about_any_file(&self) -> bool {
        self.arguments.online || self.is_node_named() || self.arguments.proof.is_some()
    }

    /// Returns the nodes of a log, if any are known.
    fn nodes_of(&self, choice: &Choice<'a>) -> Option<String> {
        let given = self.context.nodes_if_any(&self.arguments.node);
        let given = given.as_deref();
        let variable = self.settings().node_of_environment.as_deref().filter(|_| choice.is_default);
        let remembered = choice.pin.and_then(|pin| pin.node.as_deref());
        let named = given.filter(|_| self.is_node_named()).or(self.council_url());
        // The default node may serve a log that is named but not pinned, which only --online takes for granted.
        let assumed = given.filter(|_| self.arguments.online && choice.is_default);
        named.or(variable).or(remembered).or(assumed).map(Into::into)
    }

    fn names_signers(&self) -> bool {
        !self.arguments.attestor.is_empty() || !self.arguments.federation.is_empty()
    }

    /// Returns true if only the signers in the settings may pass.
    fn uses_remembered_signers(&self) -> bool {
        self.settings().names_signers && !self.names_signers()
    }

    /// Fails if there is no log to check by, before any file is read.
    pub(super) fn check_usage(&self) -> Result<(), Failure> {
        let default = self.settings().pins.first().filter(|pin| pin.names_log());
        if !self.is_log_named() && default.is_none() {
            return Err(no_anchor());
        }
        if self.arguments.offline && self.council_url().is_some() {
            return Err(Failure::Usage("--offline sends nothing: give --council a file, not a URL".into()));
        }
        let uses_history =
            |pin: &Pin| !self.is_log_named() && (pin.policy.is_none() || pin.witnessed().is_some());
        if self.arguments.network.is_some()
            && self.arguments.council.is_none()
            && !default.is_some_and(uses_history)
        {
            return Err(signers::network_needs_history());
        }
        Ok(())
    }

    /// Returns advice for a genuine receipt whose signer is not trusted.
    pub(super) fn advice_on_signer(&self) -> Option<&'static str> {
        let has_several_pins = self.settings().pins.len() > 1;
        if self.uses_remembered_signers() {
            Some(if has_several_pins { NOT_IN_THIS_LOG } else { NOT_REMEMBERED })
        } else if self.names_signers()
            && has_several_pins
            && !self.is_log_named()
            && self.arguments.network.is_none()
        {
            Some(ONLY_IN_DEFAULT)
        } else {
            None
        }
    }

    /// Returns the histories or policies by which a receipt or a proof may be checked.
    pub(super) fn anchors(&self) -> Result<Vec<Anchor>, Failure> {
        Ok(self.choices(false)?.into_iter().map(|choice| choice.anchor).collect())
    }

    /// Returns the logs, or `only` one of them, each with the signers that count there. `keys` are those of `--attestor`.
    pub(super) fn logs(
        &'a self,
        keys: &[VerifyingKey],
        only: Option<&Anchor>,
        output: Output,
    ) -> Result<Vec<PinnedLog<'a>>, Failure> {
        let Arguments { online, offline, registry, .. } = self.arguments;
        let mut logs = Vec::new();
        for (place, choice) in self.choices(self.uses_remembered_signers())?.into_iter().enumerate() {
            if only.is_some_and(|only| !only.is_of_same_log(&choice.anchor)) {
                continue;
            }
            let mut log = PinnedLog::new(self.verifier(&choice, keys, place == 0)?);
            if self.asks_about_any_file() {
                log = log.about_any_file();
            }
            if !offline && (*online || registry.is_some() || self.nodes_of(&choice).is_some()) {
                log = log.asking(move |verifier| self.ask(&choice, verifier, output));
            }
            logs.push(log);
        }
        Ok(logs)
    }

    /// Returns the named log, or else all pinned ones, among which each receipt then names its own. With `needs_pin`, the
    /// pinned logs must be readable even if the command names its log.
    fn choices(&self, needs_pin: bool) -> Result<Vec<Choice<'a>>, Failure> {
        let Arguments { policy, council, network, .. } = self.arguments;
        let pins = &self.settings().pins;
        if self.is_log_named() {
            let typed = signers::read(policy.as_deref(), council.as_deref(), *network)?;
            let anchor = self.context.target(None, typed, self.demand)?.ok_or_else(no_anchor)?;
            let found = self.settings().pin_of(&anchor, needs_pin)?;
            // Signers that were named before any log was pinned count in all.
            let pin = found.map(|(_, pin)| pin).or(pins.first().filter(|pin| !pin.names_log()));
            return Ok(vec![Choice { anchor, pin, is_default: found.is_none_or(|(place, _)| place == 0) }]);
        }

        let mut choices = Vec::new();
        let mut refusal = None;
        for (place, pin) in pins.iter().enumerate() {
            if network.is_some() {
                let Some((file, history)) = pin.council.as_ref().zip(pin.history()?) else { continue };
                if let Err(failure) = check_network(&history, file, *network) {
                    refusal.get_or_insert(failure);
                    continue;
                }
            }
            let anchor = pin.anchor(Demand::Required)?.ok_or_else(no_anchor)?;
            choices.push(Choice { anchor, pin: Some(pin), is_default: place == 0 });
        }
        if choices.is_empty() { Err(refusal.unwrap_or_else(no_anchor)) } else { Ok(choices) }
    }

    /// The flags name signers for the first log. In any other, they only narrow those whom the user trusts there.
    fn verifier(
        &self,
        choice: &Choice<'_>,
        named: &[VerifyingKey],
        is_first: bool,
    ) -> Result<Verifier, Failure> {
        let (keys, federations) = if self.uses_remembered_signers() {
            self.remembered(choice)?
        } else if is_first {
            (named.to_vec(), self.arguments.federation.clone())
        } else {
            let (mut keys, mut federations) = self.remembered(choice)?;
            keys.retain(|key| named.contains(key));
            federations.retain(|id| self.arguments.federation.contains(id));
            (keys, federations)
        };

        let mut verifier = Verifier::new(self.context.remembering(choice.anchor.clone()));
        if self.names_signers() || self.uses_remembered_signers() {
            verifier = verifier.require_signer();
        }
        if self.arguments.any_signer {
            verifier = verifier.trust_any_signer();
        }
        if let Some(authors) = self.arguments.at_least {
            verifier = verifier.require_authors(authors.get());
        }
        let verifier = keys.iter().fold(verifier, Verifier::trust);
        let verifier = federations.into_iter().fold(verifier, Verifier::trust_federation);
        Ok(self.arguments.predicate_type.iter().fold(verifier, Verifier::require_type))
    }

    fn remembered(&self, choice: &Choice<'_>) -> Result<(Vec<VerifyingKey>, Vec<FederationId>), Failure> {
        let Some(pin) = choice.pin else {
            tell_once(SIGNERS_UNUSED);
            return Ok((Vec::new(), Vec::new()));
        };
        let keys = pin.read_keys(&self.settings().file)?.iter().map(|public| public.key).collect();

        // A federation's id holds in one network only, and a policy may describe another.
        let mut federations = pin.trusted_federations.clone();
        if !federations.is_empty()
            && pin.history()?.is_some_and(|history| !choice.anchor.is_of_same_log(&history.into()))
        {
            tell_once(FEDERATIONS_UNUSED);
            federations.clear();
        }
        Ok((keys, federations))
    }

    /// Opens a log at the source that the flags name, or else at its own nodes.
    fn ask(&self, choice: &Choice<'a>, verifier: &mut Verifier, output: Output) -> Result<Log, Failure> {
        let remembered = choice.pin.and_then(|pin| pin.node.as_deref());
        let nodes = self.nodes_of(choice);
        let node = nodes.as_deref();
        let (place, mut opened) = match (&self.arguments.registry, node) {
            (Some(log), _) => (log.as_os_str(), source_in(self.context, log)),
            (None, Some(node)) => (OsStr::new(node), node_source(self.context, node)),
            (None, None) => {
                return Err(Failure::Usage(
                    "--online needs a node: run 'jurat use URL', or give --node".into(),
                ));
            }
        };

        let may_be_replayed = self.arguments.registry.is_none() && !self.is_node_named();
        let noted = choice.pin.zip(node).filter(|_| may_be_replayed);
        let noted = noted.and_then(|(pin, urls)| AskedNodes::of(pin, urls));
        if choice.pin.is_some() {
            let is_remembered =
                !self.is_node_named() && self.arguments.registry.is_none() && node == remembered;
            // A node of another log says nothing about the file.
            let has_url = |pin: &Pin| pin.has_url_in(place);
            let is_of_other_log =
                !choice.pin.is_some_and(has_url) && self.settings().pins.iter().any(has_url);
            let may_learn = if may_be_replayed {
                noted.as_ref().is_some_and(AskedNodes::are_asked)
            } else {
                self.arguments.registry.is_none() && !is_of_other_log
            };
            let mut needs = verifier.take_expected();
            needs.retain(|_| may_learn);
            needs.extend(self.arguments.registry.is_none().then_some(Need::Start));
            let pin = choice.pin.filter(|_| is_remembered);
            let checked = self.context.check_source_expecting(place, pin, &needs);
            let checked = checked.inspect_err(|failure| tell_once(failure.message()));
            opened = checked.map_err(Failure::into_inconclusive).and(opened);
        }

        let known = verifier.anchor().epoch();
        let log = match opened {
            Ok(source) if self.arguments.registry.is_some() => verifier.replay(source),
            Ok(source) if self.is_node_named() => verifier.ask(source),
            Ok(source) => verifier.ask_or_replay(source),
            Err(failure) => Log::new(Err(failure), self.arguments.registry.is_some()),
        };
        if let Some(noted) = noted.filter(|_| log.failure().is_none()) {
            noted.note(log.takes_questions());
        }
        if let Some(conflict) = log.conflict() {
            return Err(conflict.clone().into_inconclusive());
        }
        if let Some(failure @ Failure::Usage(_)) = log.failure() {
            return Err(failure.clone());
        }
        if self.is_log_named() && verifier.anchor().epoch() > known {
            output.complain(NEWER_HISTORY);
        }
        output.complain_of(log.staleness(SystemTime::now()).as_ref().map(ToString::to_string));
        Ok(log)
    }
}

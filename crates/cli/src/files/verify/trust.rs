//! The logs and signers that `jurat verify` relies on: those of its flags, or else those of the user's settings.

mod search;

use std::{ffi::OsStr, time::SystemTime};

use jurat_client::internal::is_url;
use jurat_crypto::VerifyingKey;
use jurat_trust::FederationId;
use jurat_verify::{Anchor, Log, PinnedLog, Verifier};

use super::Arguments;
use crate::{
    Failure,
    shared::{
        context::Context,
        defaults::{Defaults, Pin},
        history::anchor::Refresh,
        log_source::{node_source, source_in},
        network::tell_once,
        output::Output,
        signers,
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

/// The user's settings, and the flags that override them.
#[derive(Debug, Default)]
pub(super) struct Settings {
    defaults: Defaults,
    /// True if the command line or the environment names a history or a policy.
    is_log_named: bool,
    /// True if the command line names a node.
    is_node_named: bool,
}

/// A log that the command may use.
struct Choice<'a> {
    anchor: Anchor,
    /// Its settings, if it is pinned.
    pin: Option<&'a Pin>,
    /// False if it is pinned beside the default log.
    is_default: bool,
}

impl Arguments {
    /// Adds the user's logs and signers. `added` has the flags that came from those settings, and were not typed.
    pub(crate) fn use_settings(&mut self, defaults: Defaults, added: &[&str]) {
        let names_council = self.council.is_some() && !added.contains(&"council");
        let names_policy =
            self.policy.is_some() && (!added.contains(&"policy") || defaults.has_policy_of_environment);
        let is_node_named = self.node.is_some() && !added.contains(&"node");
        self.settings = Settings { defaults, is_log_named: names_council || names_policy, is_node_named };
    }

    fn names_signers(&self) -> bool {
        !self.attestor.is_empty() || !self.federation.is_empty()
    }

    /// Returns true if only the signers in the settings may pass.
    fn uses_remembered_signers(&self) -> bool {
        self.settings.defaults.names_signers && !self.names_signers()
    }

    /// Returns advice for a genuine receipt whose signer is not trusted.
    pub(super) fn advice_on_signer(&self) -> Option<&'static str> {
        let has_several_logs = !self.settings.is_log_named && self.settings.defaults.pins.len() > 1;
        if self.uses_remembered_signers() {
            Some(if self.settings.defaults.pins.len() > 1 { NOT_IN_THIS_LOG } else { NOT_REMEMBERED })
        } else if self.names_signers() && has_several_logs && self.network.is_none() {
            Some(ONLY_IN_DEFAULT)
        } else {
            None
        }
    }

    /// Returns the histories or policies by which a receipt or a proof may be checked.
    pub(super) fn anchors(&self) -> Result<Vec<Anchor>, Failure> {
        Ok(self.choices(false)?.into_iter().map(|choice| choice.anchor).collect())
    }

    /// Returns the logs, each with the signers that count there. `keys` are those of `--attestor`.
    pub(super) fn logs<'a>(
        &'a self,
        context: &'a Context,
        keys: &[VerifyingKey],
        output: Output,
    ) -> Result<Vec<PinnedLog<'a>>, Failure> {
        let mut logs = Vec::new();
        for choice in self.choices(self.uses_remembered_signers())? {
            let log = PinnedLog::new(self.verifier(&choice, keys, logs.is_empty())?);
            let is_asked = self.online || self.node.is_some() || self.registry.is_some();
            logs.push(if is_asked {
                log.asking(move |verifier| self.ask(context, &choice, verifier, output))
            } else {
                log
            });
        }
        Ok(logs)
    }

    /// With `needs_pin`, the pinned logs must be readable even if the command names its log.
    fn choices(&self, needs_pin: bool) -> Result<Vec<Choice<'_>>, Failure> {
        let pins = &self.settings.defaults.pins;
        let read = |policy, council, network| {
            signers::read(policy, council, network)?.ok_or_else(|| Failure::Usage("no --policy".into()))
        };

        let mut choices = Vec::new();
        for (place, pin) in pins.iter().enumerate().filter(|_| !self.settings.is_log_named) {
            if let Some(network) = self.network
                && !pin.history()?.is_some_and(|history| network.is(history.genesis().network()))
            {
                continue;
            }
            let anchor = match pin.witnessed() {
                Some(anchor) => anchor,
                // A policy goes first, since it may demand outside witnesses.
                None if pin.policy.is_some() => read(pin.policy.as_deref(), None, None)?,
                None => read(None, pin.council.as_deref(), None)?,
            };
            choices.push(Choice { anchor, pin: Some(pin), is_default: place == 0 });
        }
        if !choices.is_empty() {
            return Ok(choices);
        }

        let anchor = read(self.policy.as_deref(), self.council.as_deref(), self.network)?;
        for (place, pin) in pins.iter().enumerate() {
            let is_pinned = match pin.is_log_of(&anchor) {
                Err(failure) if needs_pin => return Err(failure),
                is_pinned => is_pinned.unwrap_or(false),
            };
            if is_pinned || !pin.names_log() {
                return Ok(vec![Choice { anchor, pin: Some(pin), is_default: place == 0 }]);
            }
        }
        Ok(vec![Choice { anchor, pin: None, is_default: true }])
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
            (named.to_vec(), self.federation.clone())
        } else {
            let (mut keys, mut federations) = self.remembered(choice)?;
            keys.retain(|key| named.contains(key));
            federations.retain(|id| self.federation.contains(id));
            (keys, federations)
        };

        let mut verifier = Verifier::new(choice.anchor.clone());
        if self.names_signers() || self.uses_remembered_signers() {
            verifier = verifier.require_signer();
        }
        let verifier = keys.iter().fold(verifier, Verifier::trust);
        let verifier = federations.into_iter().fold(verifier, Verifier::trust_federation);
        Ok(self.predicate_type.iter().fold(verifier, Verifier::require_type))
    }

    fn remembered(&self, choice: &Choice<'_>) -> Result<(Vec<VerifyingKey>, Vec<FederationId>), Failure> {
        let Some(pin) = choice.pin else {
            tell_once(SIGNERS_UNUSED);
            return Ok((Vec::new(), Vec::new()));
        };
        let keys = pin.read_keys(&self.settings.defaults.file)?.iter().map(|public| public.key).collect();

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
    fn ask(
        &self,
        context: &Context,
        choice: &Choice<'_>,
        verifier: &mut Verifier,
        output: Output,
    ) -> Result<Log, Failure> {
        let remembered = choice.pin.and_then(|pin| pin.node.as_deref());
        let node =
            if self.settings.is_node_named || choice.is_default { self.node.as_deref() } else { remembered };
        let (place, opened) = match (&self.registry, node) {
            (Some(log), _) => (log.as_os_str(), source_in(context, log)),
            (None, Some(node)) => (OsStr::new(node), node_source(context, node)),
            (None, None) => {
                return Err(Failure::Usage(
                    "--online needs a node: run 'jurat use URL', or give --node".into(),
                ));
            }
        };

        if let Some(file) = choice.pin.and_then(|pin| pin.council.clone())
            && let Some(url) = place.to_str().filter(|place| is_url(place))
        {
            let must_agree = !self.settings.is_node_named && self.registry.is_none() && node == remembered;
            Refresh { file, node: url.into(), must_agree, polls: true }.run(context, output)?;
        }

        let known = verifier.anchor().epoch();
        let log = match opened {
            Ok(source) if self.registry.is_some() => verifier.replay(source),
            Ok(source) => verifier.ask(source),
            Err(failure) => Log::new(Err(failure), self.registry.is_some()),
        };
        if let Some(conflict) = log.conflict() {
            return Err(Failure::unreachable(conflict));
        }
        if let Some(failure @ Failure::Usage(_)) = log.failure() {
            return Err(failure.clone());
        }
        if self.settings.is_log_named && verifier.anchor().epoch() > known {
            output.complain(NEWER_HISTORY);
        }
        output.complain_of(log.staleness(SystemTime::now()).as_ref().map(ToString::to_string));
        Ok(log)
    }
}

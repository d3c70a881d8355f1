//! The two operations that move a federation to a successor: the new link key becomes an admin key, and the old one is
//! retired.

use jurat_api::Trouble;
use jurat_attest::Signer;
use jurat_client::registry_json::{FederationShown, Query, Sequences, Summary};
use jurat_config::Succession;
use jurat_crypto::{KeyUse, SecretKey, SignatureType, VerifyingKey};
use jurat_text::{Command, names};
use jurat_trust::{
    Act, FederationId, KeyBytes, KeyGroup, Operation, OperationSignature, OrderedTime, RevocationTerms,
    RulesVersion, SignedOperation, Status,
};

use super::Successor;
use crate::{
    Failure,
    shared::{
        client::Client,
        keys::signer,
        operation_arguments::now,
        registry::{OpenRegistry, ask_node},
    },
};

/// Time for which a retired key still works under the first rules, which refuse a time in the past, in milliseconds.
const FIRST_RULES_GRACE: u64 = 10 * 60 * 1000;

impl Successor<'_> {
    /// Does the steps that are due. Those that it can't do stay in `remaining`.
    pub(super) fn move_federation(&self, remaining: &mut Vec<Trouble>) -> Result<(), Failure> {
        let Some(node) = &self.node else {
            let reason = "only a running node can move the federation: give --council a member's URL";
            return Err(Failure::Local(reason.into()));
        };
        let registry = OpenRegistry::Node(node.clone());
        let holder = |key: &VerifyingKey| -> Result<_, Failure> {
            Ok(registry.key(key)?.answer.federation.map(|holder| holder.id))
        };
        let link = Signer::from(SecretKey::Key {
            name: self.former.member.link.name().clone(),
            kind: SignatureType::Ed25519,
            key: self.seed.signing_key(KeyUse::Link),
        });
        let old = self.former.member.link.key();
        let given: Vec<Signer> = self
            .given
            .keys
            .iter()
            .map(|path| signer::open(path, self.passphrase))
            .collect::<Result<_, _>>()?;

        // A member that joined by a proposal has a federation that doesn't know its link key.
        let id = match (holder(old)?, given.first()) {
            (None, Some(key)) => holder(&key.verifying_key())?,
            (id, _) => id,
        };
        let Some(id) = id else { return Ok(()) };
        let federation = registry.ask::<FederationShown>(&Query::Federation(id.clone()))?.answer;
        let present_holder = holder(&link.verifying_key())?;
        if federation.status == Status::Dissolved
            || present_holder.as_ref().is_some_and(|holder| *holder != id)
        {
            return Ok(());
        }
        if let Some((path, _)) =
            self.given.keys.iter().zip(&given).find(|(_, key)| !is_admin(&federation, &key.verifying_key()))
        {
            remaining.extend(present_holder.is_none().then(|| Succession::unmoved(&id)));
            return Err(Failure::Rejected(format!("{} is not an admin key of {id}", names::shown(path))));
        }

        if present_holder.is_none() {
            remaining.push(Succession::unmoved(&id));
            let Some(mut signers) = self.signers(given.clone(), &federation)? else { return Ok(()) };
            signers.push(link.clone());
            let add = vec![link.verifying_key()];
            let act = Act::ChangeKeys { group: KeyGroup::Admin, add, threshold: federation.threshold };
            self.submit(node, &id, act, &signers)?;
            remaining.pop();
            self.output.say(&format!("the new node's key is an admin key of {id}"));
        }

        let retired =
            federation.retired_keys.iter().find(|shown| shown.key == KeyBytes::from(old).to_string());
        if let Some(successor) = retired.and_then(|shown| shown.successor.as_ref()) {
            remaining.extend(Succession::rotated(&id, self.former, successor, self.history));
        }
        // Whoever has the old key can give it a long grace, which only the third rules let admins end.
        let is_in_grace =
            retired.is_some_and(|shown| shown.works) && rules(node)? >= RulesVersion::THIRD.number();
        if self.former.left.is_some() && (is_admin(&federation, old) || is_in_grace) {
            remaining.push(Succession::unretired(&id, self.former));
            let others = given
                .into_iter()
                .filter(|key| key.verifying_key() != *old && key.verifying_key() != link.verifying_key());
            let signers: Vec<_> = [link.clone()].into_iter().chain(others).collect();
            let Some(signers) = signers.get(..federation.threshold.into()) else { return Ok(()) };
            self.submit(node, &id, RevocationTerms::GraceUntil(soonest_end(node)?).revoke(*old), signers)?;
            remaining.pop();
            self.output.say("the old node's key is retired");
        }
        self.output.say(&format!(
            "if the old key was stolen, report that:{}\nand revoke each key that isn't yours in this list:{}",
            Succession::report_of_theft(&id, self.former).line(),
            Command::new("jurat federation show").operand(&id, "FEDERATION").line()
        ));
        Ok(())
    }

    /// Returns as many admin keys as the federation needs, if there are enough. The old node's key is the last resort.
    fn signers(
        &self,
        mut keys: Vec<Signer>,
        federation: &FederationShown,
    ) -> Result<Option<Vec<Signer>>, Failure> {
        let needed = usize::from(federation.threshold);
        if let Some(from) = &self.given.from
            && keys.len() < needed
            && is_admin(federation, self.former.member.link.key())
        {
            keys.push(signer::open(from, self.passphrase)?);
        }
        keys.truncate(needed);
        Ok((keys.len() == needed).then_some(keys))
    }

    fn submit(&self, node: &Client, id: &FederationId, act: Act, signers: &[Signer]) -> Result<(), Failure> {
        let last = ask_node::<Sequences>(node, &Query::Sequences(id.clone()))?.answer.sequences;
        let sequence = last.get(&act.domain()).copied().unwrap_or(0).saturating_add(1);
        let operation = Operation { federation: id.clone(), sequence, act };
        let network = self.history.genesis().network();
        let message = operation.message(network);
        let mut signed = SignedOperation::new(operation).map_err(Failure::internal)?;
        for key in signers {
            let signature = key.sign_for(network, &message)?;
            signed
                .add(OperationSignature { key: key.verifying_key(), signature })
                .map_err(Failure::internal)?;
        }

        let request =
            node.post("/api/v1/operations?wait=receipt", "application/octet-stream", signed.encode());
        crate::runtime()?.block_on(request)?;
        Ok(())
    }
}

fn is_admin(federation: &FederationShown, key: &VerifyingKey) -> bool {
    federation.admin_keys.contains(&KeyBytes::from(key).to_string())
}

/// Returns the end of the shortest grace period that the rules in force allow.
fn soonest_end(node: &Client) -> Result<OrderedTime, Failure> {
    Ok(OrderedTime(if rules(node)? < RulesVersion::SECOND.number() {
        now().0 + FIRST_RULES_GRACE
    } else {
        0
    }))
}

fn rules(node: &Client) -> Result<u8, Failure> {
    Ok(ask_node::<Summary>(node, &Query::Summary)?.answer.rules)
}

//! `jurat revoke`

use clap::Args;
use jurat_client::registry_json::{FederationShown, Query};
use jurat_crypto::VerifyingKey;
use jurat_trust::{Operation, OrderedTime};

use crate::{
    Failure,
    registry::operation::AskArguments,
    shared::{
        context::Context, keys::key_names::KeyNames, operation_arguments::past_time, output::Output,
        registry::OpenRegistry,
    },
};

/// Revoke your own key if it is lost or stolen, or prepare its revocation
#[derive(Debug, Args)]
#[command(
    mut_arg("keys", |key| key.required(true).help("The key that revokes itself: its file, or its public half if it is in ssh-agent")),
    mut_arg("sign_only", |file| file.help("Save the revocation to a file for later, instead of submitting it")),
    mut_arg("sequence", |sequence| sequence.hide(true).conflicts_with("keys")),
    after_help = "Example: jurat revoke --key ana.key --sign-only ana.revocation --node http://127.0.0.1:8100\n\
    Keep the file apart from the key. Anyone who has it can run 'jurat operation submit ana.revocation'.\n\
    The key need not belong to a federation. Its receipts stay valid, and the log accepts nothing new\n\
    from it. Without --stolen-since, all its signatures become suspect. If you merely stop using\n\
    a key, ask an admin for 'jurat federation retire-key' instead."
)]
pub(crate) struct Arguments {
    /// Report the key as compromised since this time, such as 2026-11-20T08:00:00Z
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    stolen_since: Option<OrderedTime>,
    #[command(flatten)]
    ask: AskArguments,
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { stolen_since, ask } = arguments;
    // A missing node is reported before a passphrase is asked for.
    ask.nodes(context)?;
    let signer = ask.only_key()?;
    match (ask.require_fourth_rules(context, "a key's revocation of itself"), ask.client(context)?) {
        (Err(Failure::Rejected(reason)), _) if ask.sign_only.is_some() => output.complain(&reason),
        (Err(failure), _) => return Err(failure),
        (Ok(()), Some(client)) if ask.sign_only.is_none() => {
            check_consequences(&OpenRegistry::Node(client), &signer.verifying_key(), output)?;
        }
        (Ok(()), _) => {}
    }

    let operation = Operation::self_revocation(signer.vkey()?, *stolen_since);
    ask.sign_and_deliver(context, operation, &signer, output)
}

/// Names a successor that stays in use, and refuses to lock a federation's admins out by accident.
fn check_consequences(registry: &OpenRegistry, key: &VerifyingKey, output: Output) -> Result<(), Failure> {
    let shown = registry.key(key)?.answer;
    let Some(id) = shown.federation.map(|federation| federation.id) else { return Ok(()) };
    if let Some(successor) = &shown.successor {
        output.complain(&format!(
            "this key was replaced by {}, which stays in use: if you don't have that key, ask the admins of {id} to revoke it",
            KeyNames::read().describe(successor)
        ));
    }

    let FederationShown { admin_keys, threshold, .. } = registry.ask(&Query::Federation(id.clone()))?.answer;
    if admin_keys.contains(&shown.key) && admin_keys.len() <= threshold.into() {
        return Err(Failure::Rejected(format!(
            "{id} can't sign anything without this admin key: add another one first ('jurat federation add-keys'), \
             or revoke it anyway with --sign-only FILE and 'jurat operation submit FILE'"
        )));
    }
    Ok(())
}

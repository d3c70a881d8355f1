//! The end of a key that is enrolled until a time. It is a retirement whose grace period lasts until then: the log takes the
//! key's statements, but the key can't be rotated, and the period can't be extended.

use jurat_crypto::VerifyingKey;
use jurat_text::Command;
use jurat_trust::{FederationId, MAX_GRACE_DAYS, OrderedTime, RevocationTerms};

use crate::{
    Failure,
    registry::operation::{AskArguments, Request, ask_as},
    shared::{
        context::Context,
        keys::key_names::hex,
        operation_arguments::{self, now},
        output::Output,
        registry::OpenRegistry,
    },
};

/// Parses an end that the registry will accept, so that no key is enrolled and then left without one.
pub(super) fn time(text: &str) -> Result<OrderedTime, String> {
    let time = operation_arguments::time(text)?;
    if time <= now() {
        Err(format!("{time} has passed"))
    } else if time > now().plus_days(MAX_GRACE_DAYS) {
        Err(format!("a key's end can be at most {MAX_GRACE_DAYS} days ahead"))
    } else {
        Ok(time)
    }
}

/// Gives newly enrolled keys their end.
pub(super) fn set(
    context: &Context,
    by: &FederationId,
    keys: &[VerifyingKey],
    until: OrderedTime,
    arguments: &AskArguments,
    output: Output,
) -> Result<(), Failure> {
    let retirement = |key| {
        Command::new("jurat federation retire-key").operand(hex(key), "KEY").option("--as", by, "FEDERATION")
    };
    for (done, key) in keys.iter().enumerate() {
        let act = RevocationTerms::GraceUntil(until).revoke(*key);
        let request = Request { by, act, enrolments: &[], bystanders: keys };
        ask_as(context, request, arguments, output).map_err(|failure| {
            let rest = keys[done..].iter().map(|key| retirement(key).option("--until", until, "TIME"));
            let commands: String = rest.map(|command| command.flag("--key ADMIN").line()).collect();
            failure.map(|cause| format!("enrolled, but still without an end: {cause}; to set it:{commands}"))
        })?;
    }

    // Between the two operations, a key's holder could replace it with a key that has no end.
    for key in keys {
        if is_replaced(context, key, arguments)? {
            return Err(Failure::Rejected(format!(
                "a key was replaced before it got its end, and its successor has none; to stop both:{}",
                retirement(key).flag("--with-successors --key ADMIN").line()
            )));
        }
    }
    Ok(())
}

fn is_replaced(context: &Context, key: &VerifyingKey, arguments: &AskArguments) -> Result<bool, Failure> {
    let Some(client) = arguments.client(context)? else { return Ok(false) };
    Ok(OpenRegistry::Node(client).key(key)?.answer.successor.is_some())
}

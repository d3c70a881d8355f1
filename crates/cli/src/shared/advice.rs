//! The library's advice, in terms of commands and flags.

use std::path::Path;

use jurat_server::completed;
use jurat_text::Message;
use jurat_verify::rules::Advice;

/// Words the library's advice for a user of the command.
pub(crate) const fn with_flags(advice: Advice) -> &'static str {
    match advice {
        Advice::NewerHistory => {
            "'jurat council show URL --keep council.json' gets a newer one from a node's /api/v1/council"
        }
        Advice::UseHistory => {
            "verify with --council COUNCIL.json, from a node's /api/v1/council, instead of --policy"
        }
        Advice::AddHistory => "add --council COUNCIL.json, from a node's /api/v1/council, beside --policy",
        Advice::AskWitnesses => {
            "'jurat witness ask' gets them for a receipt, and a node with http.checkpoint_policy for its checkpoint"
        }
        Advice::KeepBoth => "keep both with 'jurat council show SOURCE --keep council.json'",
        Advice::Replay => "'jurat verify --registry' reads the whole log",
        Advice::IsProof => "this is a proof from 'jurat find --prove', not a receipt: give it with --proof",
        Advice::ReadFiles => "use --log instead of --node",
        Advice::OtherSource => "try another node, or --log",
        Advice::AcceptLoss => {
            "run 'jurat use --accept-loss', or 'jurat use URL --accept-loss' if this is not your default log"
        }
    }
}

/// Completes the commands in a message about the node in a directory.
pub(crate) fn for_directory(message: &str, dir: &Path) -> String {
    completed(message, Some(dir)).to_string()
}

/// Puts a node's URL into those commands in its advice that don't need its directory.
pub(crate) fn for_url(advice: &str, url: &str) -> String {
    Message::parse(advice).with_option("--node", url).to_string()
}

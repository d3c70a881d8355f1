//! `jurat dm fetch`

use std::{path::PathBuf, time::Duration};

use clap::Args;
use data_encoding::{BASE64, HEXLOWER};
use jurat_client::time::rfc3339_seconds;
use jurat_crypto::{SigningKey, VerifyingKey};
use jurat_member::{AnswerLetter, Incoming, open_answers};
use serde::Serialize;

use super::words::WordsArguments;
use crate::{
    Failure,
    client::Client,
    operation::{public_key, signing_key},
    output::Output,
    passphrase::PassphraseArguments,
    saved_files::save,
    text::shown_content,
};

/// Time limit for fetching. The answers of a whole week may come through three relays.
const TIMEOUT: Duration = Duration::from_mins(5);

/// Fetch the answers to what you wrote with `jurat dm write`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat dm fetch --node http://127.0.0.1:8101 --from ADDRESS --proxy 127.0.0.1:9050\n\
    Any member of the network has the answers, for a week, also when the node that wrote them is down. The command\n\
    asks for all answers to anybody and opens yours here, so no node learns which are yours. They stay there."
)]
pub(crate) struct Arguments {
    /// A member's node, such as http://127.0.0.1:8100; repeat it to ask several, in case one withholds something
    #[arg(long, value_name = "URL", required = true)]
    node: Vec<String>,
    /// The address to which you wrote, 64 hex digits
    #[arg(long, value_name = "ADDRESS", value_parser = public_key)]
    from: VerifyingKey,
    /// Save files in this directory, under their names; none is overwritten
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    #[command(flatten)]
    words: WordsArguments,
    /// The key file with which you wrote, if it was one
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// An answer, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Shown {
    id: String,
    from: String,
    time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    content: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let key = match &arguments.key {
        Some(path) => signing_key(path, &arguments.passphrase)?,
        None => arguments.words.read(true)?.key_for(&arguments.from),
    };
    let (mut answers, mut failure, mut reached) = (Vec::new(), None, false);
    for node in &arguments.node {
        match fetch(node, &key) {
            Ok(fetched) => {
                reached = true;
                answers.extend(fetched);
            }
            Err(error) => {
                output.complain(error.message());
                failure = Some(error);
            }
        }
    }
    if let Some(failure) = failure.filter(|_| !reached) {
        return Err(failure);
    }
    // Anyone who knows the key could seal something to it, but only the node that the reader wrote to can
    // answer.
    answers.retain(|answer| answer.author == arguments.from);
    answers.sort_by_key(|answer| (answer.time, answer.id));
    answers.dedup_by_key(|answer| answer.id);
    for answer in &answers {
        let Incoming { content, file, .. } = Incoming::of(&answer.text);
        let id = HEXLOWER.encode(&answer.id.0);
        let saved = save(arguments.save.as_deref(), &id, file.as_deref(), content)?;
        let shown = Shown {
            id,
            from: HEXLOWER.encode(answer.author.as_bytes()),
            time: rfc3339_seconds(answer.time.into()),
            file,
            content: BASE64.encode(content),
        };
        let text = || shown_content(content, shown.file.as_deref(), saved.as_deref(), "--save DIR");
        output.result(&shown, || format!("{}  {}", shown.time, text()));
    }
    if answers.is_empty() {
        output.say("there is no answer");
    }
    Ok(())
}

fn fetch(node: &str, key: &SigningKey) -> Result<Vec<AnswerLetter>, Failure> {
    let client = Client::new(node, TIMEOUT)?;
    let answers = crate::runtime()?.block_on(client.get("/api/v1/answers"))?.success()?;
    open_answers(&answers, key)
        .ok_or_else(|| Failure::Unreachable(format!("the answers from {node} are cut short")))
}

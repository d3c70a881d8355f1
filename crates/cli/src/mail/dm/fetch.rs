//! `jurat dm fetch`

use std::{path::PathBuf, time::Duration};

use clap::Args;
use data_encoding::HEXLOWER;
use hyper::{StatusCode, body::Bytes};
use jurat_client::{time::rfc3339_seconds, without_passwords};
use jurat_council::CouncilHistory;
use jurat_crypto::{SigningKey, VerifyingKey};
use jurat_mail::{
    AnswerLetter, Attachment, GapNotice, Incoming, TipReport, answer_number, expired_answers, open_answers,
    open_gap_notices, open_reports,
};
use serde::Serialize;

use super::{download::download, line::Line, losses, words::WordsArguments};
use crate::{
    Failure,
    mail::common::{received::Received, saved_files::make_dir, text::short_id},
    shared::{
        context::Context,
        defaults::TypedNode,
        keys::{passphrase::PassphraseArguments, signer},
        operation_arguments::public_key,
        output::Output,
    },
};

/// Time limit for fetching. The answers of a whole week may come through three relays.
const TIMEOUT: Duration = Duration::from_mins(5);

/// Fetch the answers to messages sent with `jurat dm write`
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat dm fetch --node http://127.0.0.1:8100 --from ADDRESS --proxy 127.0.0.1:9050\n\
    Every member of the network keeps the answers for a week, even if the node that wrote them is down.\n\
    The command downloads all answers and decrypts yours locally, so no node learns which are yours.\n\
    Fetching deletes nothing. A file over 55 KiB needs --save, and the node sees that download. A\n\
    guest also reports each message as delivered or lost. A report expires after a week, and is\n\
    republished only while the guest is online, so fetch weekly. After a restore or a key change, the\n\
    command says to write again. It warns before it shows answers from a key that has left or is stolen."
)]
pub(crate) struct Arguments {
    /// A member's node, such as http://127.0.0.1:8100; repeat it to ask several, in case one withholds something
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// The address to which you wrote, 64 hex digits
    #[arg(long, value_name = "ADDRESS", value_parser = public_key)]
    from: VerifyingKey,
    /// Save files in this directory, under their names; none is overwritten
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    #[command(flatten)]
    words: WordsArguments,
    /// The key file that signed your message, if any
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// An answer, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct AnswerJson {
    /// Id of the answer, the same wherever it is fetched.
    id: String,
    /// The address of the node that answered.
    from: String,
    /// The time of writing.
    time: String,
    /// Only for a file: its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    /// The content, in base64; for a [sealed file](messages.md#files) only with `--save`, and up to 4 MiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    content: Option<String>,
    /// Only if the key that answered has left or is reported stolen: a warning that somebody else may have written this.
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let urls = context.each_node(&arguments.node)?;
    let key = match &arguments.key {
        Some(path) => signer::key_for_messages(path, &arguments.passphrase)?,
        None => arguments.words.read(true)?.key_for(&arguments.from),
    };
    let mut found = Found::default();
    let mut result = Ok(());
    // The time for opening depends on the reader's answers, so no node may see it between two requests.
    let downloads: Vec<_> = urls.iter().map(|node| Download::of(node, output)).collect();
    for download in downloads {
        let opened = download.and_then(|download| found.open(download, &key));
        result = opened.inspect_err(|failure| output.complain(failure.message()));
    }
    let Found { mut lines, mut answers, mut notices, mut reports, gaps, histories, departures } = found;
    if lines.is_empty() {
        return result;
    }

    // The warning comes first, so that nobody acts on a thief's answer before seeing it.
    let departure = losses::of_departure(&arguments.from, &histories, &departures);
    if let Some(warning) = &departure {
        remark(warning, output);
    }

    // Anyone who knows the key could seal something to it, but only the node that the reader wrote to can
    // answer.
    for letters in [&mut answers, &mut notices] {
        letters.retain(|answer| answer.author == arguments.from);
        letters.sort_by_key(|answer| (position(answer), answer.id));
        letters.dedup_by_key(|answer| answer.id);
    }

    reports.retain(|report| report.author == arguments.from);
    reports.sort_by_key(|report| (report.time, report.id));
    reports.dedup();
    let is_unreported = reports.is_empty();
    for TipReport { id, time, lost, .. } in reports {
        let time = rfc3339_seconds(time.into());
        let fate = lost.map_or_else(
            || format!("delivered {time}"),
            |reason| format!("lost {time}: {reason}; write it again"),
        );
        remark(&format!("your message {} was {fate}", short_id(&id.to_string())), output);
    }

    let mut last = 0;
    let mut result = Ok(());
    for answer in &answers {
        let number = answer_number(answer).unwrap_or(last);
        if let missing @ 1.. = number.saturating_sub(last).saturating_sub(1) {
            remark(
                &format!("gap: {missing} of the answers expired after a week, or the node withholds them"),
                output,
            );
        }
        last = number;
        // A file that can't be had keeps no later answer back.
        result = result.and(show(arguments, answer, departure.as_deref(), &mut lines, output));
    }

    match notices.last().filter(|notice| Some(position(notice)) > answers.last().map(position)) {
        Some(notice) => remark(
            &format!(
                "the answer of {} has expired, and so have any before it",
                rfc3339_seconds(notice.time.into())
            ),
            output,
        ),
        None if answers.is_empty() && is_unreported => output.say(
            "there is no answer\n(nor a report: a message to a guest is unconfirmed, or its report is over a week old)",
        ),
        None if answers.is_empty() => output.say("there is no answer"),
        None => {}
    }
    if let Some(warning) = losses::of_restore(&arguments.from, &gaps, &histories) {
        // Writing again must not lead to a key that has left.
        let caution = if departure.is_some() { ", but only to a new address" } else { "" };
        remark(&format!("{warning}{caution}"), output);
    }
    result
}

/// Returns the place of an answer in the conversation. Time comes first, since a restored node counts from 1 again.
fn position(answer: &AnswerLetter) -> (u32, Option<u32>) {
    (answer.time, answer_number(answer))
}

/// What the nodes have for the reader.
#[derive(Default)]
struct Found {
    /// The nodes that have answered.
    lines: Vec<Line>,
    answers: Vec<AnswerLetter>,
    /// Notices of answers that have expired.
    notices: Vec<AnswerLetter>,
    reports: Vec<TipReport>,
    gaps: Vec<GapNotice>,
    histories: Vec<CouncilHistory>,
    /// The nodes' lists of stolen keys and dismissed guests.
    departures: String,
}

impl Found {
    /// Opens the reader's part of a download.
    fn open(
        &mut self,
        Download { node, line, sealed, history, departures }: Download<'_>,
        key: &SigningKey,
    ) -> Result<(), Failure> {
        // A node whose answers are damaged or missing can still warn.
        self.histories.extend(history);
        self.departures += &format!("{}\n", String::from_utf8_lossy(&departures));

        let sealed = sealed?;
        let cut_short = || Failure::BadResponse(format!("the answers from {node} are cut short"));
        self.answers.extend(open_answers(&sealed, key).ok_or_else(cut_short)?);
        self.notices.extend(expired_answers(&sealed, key).ok_or_else(cut_short)?);
        self.reports.extend(open_reports(&sealed, key).ok_or_else(cut_short)?);
        self.gaps.extend(open_gap_notices(&sealed).ok_or_else(cut_short)?);
        self.lines.push(line);
        Ok(())
    }
}

/// The responses that one node gives to every source.
struct Download<'a> {
    node: &'a str,
    line: Line,
    sealed: Result<Bytes, Failure>,
    history: Option<CouncilHistory>,
    /// Empty if a proxy doesn't pass the list on.
    departures: Bytes,
}

impl<'a> Download<'a> {
    fn of(node: &'a str, output: Output) -> Result<Self, Failure> {
        let mut line = Line::new(Context::default().client(node, TIMEOUT)?, output)?;
        // A line repeats requests only once the node has answered one, and a short answer is the likeliest to arrive.
        line.get("/healthz").inspect_err(|_| warn_of_missing_list(node, output))?;
        // The history shows a key change. A proxy for sources may not pass it on, and the answers count without it.
        let history = line.get_once("/api/v1/council");
        let history = history.and_then(|json| CouncilHistory::from_json(&json.success().ok()?).ok());
        if history.is_none() {
            output.complain(&format!(
                "{} gave no history of its council, so a key change can't be seen",
                without_passwords(node)
            ));
        }
        let departures = match line.get_once("/api/v1/departures") {
            Some(list) if list.status.is_success() => list.body,
            Some(refusal) if refusal.status == StatusCode::NOT_FOUND => Bytes::new(),
            _ => {
                warn_of_missing_list(node, output);
                Bytes::new()
            }
        };
        // The answers come last, since the largest download is the likeliest to fail.
        let sealed = line.get("/api/v1/answers").and_then(|answers| Ok(answers.success()?));
        Ok(Self { node, line, sealed, history, departures })
    }
}

fn warn_of_missing_list(node: &str, output: Output) {
    let node = without_passwords(node);
    output.complain(&format!("{node} gave no list of stolen keys, so a theft can't be seen"));
}

fn show(
    arguments: &Arguments,
    answer: &AnswerLetter,
    warning: Option<&str>,
    lines: &mut [Line],
    output: Output,
) -> Result<(), Failure> {
    let dir = arguments.save.as_deref();
    let mut part = None;
    let (file, content) = match (Attachment::of(&answer.text), dir) {
        (Some(attachment), Some(dir)) => {
            make_dir(dir)?;
            let part = part.insert(dir.join(format!(".{}.part", attachment.id)));
            download(lines, &attachment.id, part, output).map_err(|failure| {
                Failure::Incomplete(format!(
                    "the file of an answer is not whole; repeat this to go on: {}",
                    failure.message()
                ))
            })?;
            (attachment.name.clone(), Received::sealed(part.clone(), attachment)?.checked()?)
        }
        // Without a directory the file is only listed.
        (Some(attachment), None) => (attachment.name.clone(), Received::Long(PathBuf::new(), attachment)),
        (None, _) => {
            let Incoming { content, file, .. } = Incoming::of(&answer.text);
            (file, Received::Bytes(content.to_vec().into()))
        }
    };

    let id = HEXLOWER.encode(&answer.id.0);
    let saved = content.save(dir, &id, file.as_deref())?;
    part.map_or(Ok(()), std::fs::remove_file).map_err(Failure::local)?;

    let from = HEXLOWER.encode(answer.author.as_bytes());
    let shown = AnswerJson {
        id,
        from,
        time: rfc3339_seconds(answer.time.into()),
        file,
        content: content.base64(),
        warning: warning.map(Into::into),
    };
    let text = || content.shown(shown.file.as_deref(), saved.as_deref(), "--save DIR");
    output.result(&shown, || format!("{}  {}", shown.time, text()));
    Ok(())
}

/// Prints a remark among the answers. Programs take each line of JSON for an answer, so theirs goes to standard error.
fn remark(text: &str, output: Output) {
    if output.is_json() {
        output.complain(text);
    } else {
        output.say(&format!("({text})"));
    }
}

//! `jurat log fsck`

mod other_copy;

use std::{path::PathBuf, sync::Arc};

use clap::Args;
use jurat_api::counts;
use jurat_backup::audit_copy;
use jurat_client::without_passwords;
use jurat_config::{Config, is_unused};
use jurat_council::{CouncilHistory, Genesis};
use jurat_crypto::Digest;
use jurat_log::{LeafIndex, Note, TreeSize};
use jurat_member::State;
use jurat_server::Loss;
use jurat_store::{DataDir, FsckReport, LogError, LogReader, LogStore, RepairReport, ScratchFs, StdFs, Vfs};
use jurat_text::names;
use serde::Serialize;

use self::other_copy::OtherCopy;
use crate::{
    Failure,
    shared::{
        node_data::{IF_IT_HAS_RUN, denied_access, other_owner},
        node_dir::NodeDir,
        output::Output,
    },
};

/// Maximum number of findings about a copy that are listed.
const MAX_FINDINGS: usize = 1000;

/// Check a stopped node's log for corruption: entries, hashes, tiles, index, root, checkpoints, synchronous copy
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat log fsck council/node-1\n\
    Exit code 1 if anything is wrong, or still wrong after --repair; each error names its file.\n\
    A repair trusts only the root that this node recorded. Run it as the node's user.")]
pub(crate) struct Arguments {
    /// The node's directory
    dir: PathBuf,
    /// Replace missing and damaged tiles, bundles and index, and then the files of a synchronous copy; the node's old
    /// files are kept in data/damaged and data/lost-N
    #[arg(long)]
    repair: bool,
    /// Another copy of the log: a member, a mirror or a backup; several are tried in order. Without one, the node
    /// can only rebuild files from its other files
    #[arg(long, requires = "repair", num_args = 1.., value_name = "URL|DIR")]
    from: Vec<String>,
}

/// The findings, as `--json` prints them.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct ShownFindings {
    /// The data directory.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    data: PathBuf,
    /// The log's size, according to its index.
    log_size: u64,
    /// Its root.
    root: String,
    /// The number of certified checkpoints whose signatures and roots were checked.
    checkpoints: u64,
    /// The faults; if there are any, the exit code is 1.
    findings: Vec<FsckFinding>,
    /// The number of findings beyond the first 1000.
    more: u64,
    /// The number of files that `--repair` restored or removed; `findings` has the faults that remain.
    repaired: u64,
    /// A text for each `--from` that failed, lacked a file or had a wrong one.
    source_problems: Vec<String>,
    /// The number of files that were checked in a solo log's synchronous copy; null if it has none, or if the log is
    /// damaged or the copy can't be read.
    copy_files: Option<u64>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct FsckFinding {
    /// The faulty file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    path: PathBuf,
    /// The fault, in words.
    problem: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let complete = |message: String| crate::shared::advice::for_directory(&message, &arguments.dir);
    check_node(arguments, output).map_err(|failure| failure.map(complete))
}

fn check_node(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let config = NodeDir::in_force(&arguments.dir)?.config;
    let genesis = config.read_genesis().map_err(Failure::local)?;
    let open = |vfs: Arc<dyn Vfs>| {
        DataDir::open_existing(vfs, &config.data, genesis.network())
            .map_err(Failure::local)?
            .filter(|_| !is_unused(&config.data))
            .ok_or_else(|| {
                let data = names::shown(&config.data);
                Failure::Local(format!(
                    "there is no log in {data} yet: the node has not run here; {IF_IT_HAS_RUN}"
                ))
            })
    };
    if let Some(denied) = denied_access(&config) {
        return Err(Failure::Local(denied));
    }
    let is_rehearsal = !arguments.repair && other_owner(&config).is_some();
    if arguments.repair {
        crate::shared::remains::rebuild_lost_index(&config, &arguments.from, output)?;
    }
    let mut dir = if is_rehearsal { open(Arc::new(ScratchFs::default())) } else { open(Arc::new(StdFs)) }?;
    let old_index = jurat_server::losses(&config).into_iter().find(|loss| matches!(loss, Loss::Index(_)));
    if let Some(loss) = &old_index {
        output.complain(&format!("warning: {loss}"));
    }
    let verified = LogStore::check_index(&config.data);
    if verified.is_ok()
        && !is_rehearsal
        && let Some(notice) = LogStore::conversion_notice(&config.data)
    {
        output.complain(&format!("warning: {notice}"));
    }
    let index = config.data.join("index.redb");
    let unrepaired = |left| RepairReport { repaired: 0, left, sources: Vec::new() };
    let RepairReport { mut repaired, left: mut checked, sources } = if let Err(error) = verified {
        if matches!(error, LogError::Disk(_)) {
            return Err(Failure::local(error));
        }
        // Nothing may be written to a damaged index, or repaired to match its root.
        drop(dir);
        dir = open(Arc::new(ScratchFs::default()))?;
        let Some(Ok(FsckReport { head, .. })) = jurat_store::catch_damage(|| jurat_store::scrub(&dir)) else {
            return Err(Failure::local(error));
        };
        let findings = vec![jurat_store::Finding { path: index.clone(), problem: error.to_string() }];
        unrepaired(FsckReport { head, findings, more: 0 })
    } else if arguments.repair {
        let runtime = crate::runtime()?;
        let copies = arguments.from.iter().map(|from| OtherCopy::new(from, &config, &runtime));
        jurat_store::repair(&dir, &mut copies.collect::<Result<Vec<_>, _>>()?).map_err(Failure::local)?
    } else {
        unrepaired(jurat_store::scrub(&dir).map_err(Failure::local)?)
    };
    // A damaged entry would make a sound index look wrong.
    if checked.findings.is_empty() {
        checked = jurat_store::fsck(&dir).map_err(Failure::local)?;
        if arguments.repair && LogStore::discard_damaged_tables(&dir, &checked).map_err(Failure::local)? {
            repaired += 1;
            checked = jurat_store::fsck(&dir).map_err(Failure::local)?;
        }
    }
    let finding =
        |finding: jurat_store::Finding| FsckFinding { path: finding.path, problem: finding.problem };
    let mut findings: Vec<FsckFinding> = checked.findings.into_iter().map(finding).collect();
    let mut checkpoints = 0;
    let mut copy = None;
    // Roots can only be compared with an undamaged log.
    if findings.is_empty() {
        if old_index.is_some() || !arguments.repair {
            // Opening the log replaces its checkpoint, which may be the only sign of old files.
            drop(dir);
            dir = open(Arc::new(ScratchFs::default()))?;
        }
        let (store, state) = LogStore::open(&dir).map_err(Failure::local)?;
        let history = council(genesis, &state)?;
        let problems;
        (checkpoints, problems) = check_checkpoints(&store.reader(), &history).map_err(Failure::local)?;
        findings.extend(problems.into_iter().map(|problem| FsckFinding { path: index.clone(), problem }));
        if findings.is_empty() && config.is_synchronous() && keeps_alone(&config, &history) {
            copy = Some(audit_copy(&config, &store.reader(), &history, arguments.repair));
        }
    }
    let mut copy_files = None;
    let mut more = checked.more;
    if let (Some(Ok(copy)), Some(publish)) = (&copy, &config.publish) {
        copy_files = Some(copy.files);
        repaired += copy.repaired;
        let listed = copy.findings.iter().take(MAX_FINDINGS);
        findings.extend(
            listed
                .map(|(name, problem)| FsckFinding { path: publish.to.join(name), problem: problem.clone() }),
        );
        more = copy.findings.len().saturating_sub(MAX_FINDINGS) as u64;
        if let Some(size) = copy.ahead {
            output.complain(&format!(
                "warning: the copy has {}, more than the stored log, so its end was not compared, and nothing there is \
                 repaired: start and stop the node, and repeat this",
                counts::entries(size)
            ));
        }
    }
    let subject = if copy.is_some() { "the synchronous copy" } else { "the log" };
    let is_unusable = matches!(&copy, Some(Ok(copy)) if copy.is_unusable);
    let advice = if copy.is_some() && arguments.repair {
        "this command can't repair that: docs/recovery.md, \"A solo log\""
    } else if copy.is_some() {
        "'jurat log fsck DIR --repair' repairs it from the log, which is sound"
    } else if findings.iter().any(|finding| finding.path == index) {
        "move index.redb away, and 'jurat log fsck DIR --repair' rebuilds it: docs/recovery.md"
    } else if !arguments.repair
        && findings.iter().any(|finding| finding.path.starts_with(config.data.join("index")))
    {
        "'jurat log fsck DIR --repair' rebuilds the search tables from the log"
    } else if arguments.repair {
        "name another member, a mirror or a backup with --from, and keep the data directory"
    } else {
        "'jurat log fsck DIR --repair --from URL' takes these files from another member, a mirror or a backup"
    };
    let sources = arguments.from.iter().zip(sources);
    let report = ShownFindings {
        data: config.data,
        log_size: checked.head.size.value(),
        root: checked.head.root.to_string(),
        checkpoints,
        findings,
        more,
        copy_files,
        repaired,
        source_problems: sources
            .filter_map(|(from, problem)| Some(format!("{}: {}", without_passwords(from), problem?)))
            .collect(),
    };
    output.result(&report, || describe(&report, matches!(copy, Some(Err(_)))));
    if let (true, [finding]) = (is_unusable, &report.findings[..]) {
        return Err(Failure::CheckFailed(format!(
            "the synchronous copy was not compared: {}: {}",
            finding.path.file_name().unwrap_or_default().display(),
            finding.problem
        )));
    }
    if let Some(Err(error)) = copy {
        return Err(Failure::Local(format!(
            "the log is sound, but its synchronous copy can't be used: {error}"
        )));
    }
    match report.findings.len() {
        0 => Ok(()),
        1 => Err(Failure::CheckFailed(format!("{subject} is damaged, 1 finding; {advice}"))),
        found => Err(Failure::CheckFailed(format!(
            "{subject} is damaged, {}; {advice}",
            counts::counted(found as u64 + report.more, "finding", "findings")
        ))),
    }
}

/// Returns true if a node publishes a log of which it is the only member.
fn keeps_alone(config: &Config, history: &CouncilHistory) -> bool {
    let owner = DataDir::owner(&StdFs, &config.data);
    let seat = owner.and_then(|owner| history.seat_with_link(owner.key()));
    config.publish.is_some() && history.council().size() == 1 && seat.is_some_and(|seat| seat.left.is_none())
}

/// Returns the council's history that is stored with the log.
fn council(genesis: Genesis, state: &[u8]) -> Result<CouncilHistory, Failure> {
    if state.is_empty() {
        return CouncilHistory::new(genesis).map_err(Failure::local);
    }
    let position = State::position(state).map_err(Failure::local)?;
    CouncilHistory::decode(genesis, &position.council).map_err(Failure::local)
}

/// Checks every certified checkpoint: its quorum, and its root against the log's.
fn check_checkpoints(reader: &LogReader, history: &CouncilHistory) -> Result<(u64, Vec<String>), LogError> {
    let (mut count, mut problems) = (0, Vec::new());
    let mut from = LeafIndex::default();
    while let Some((size, text)) = reader.checkpoint_covering(from)? {
        count += 1;
        if let Err(problem) = check_checkpoint(&text, size, reader.root_at(size)?, history) {
            problems.push(format!("the checkpoint of {size} leaves {problem}"));
        }
        match LeafIndex::new(size.value()) {
            Ok(next) => from = next,
            Err(_) => break,
        }
    }
    Ok((count, problems))
}

fn check_checkpoint(
    text: &str,
    size: TreeSize,
    root: Digest,
    history: &CouncilHistory,
) -> Result<(), String> {
    let note = Note::parse(text.as_bytes()).map_err(|error| format!("is not a signed note: {error}"))?;
    let policy = history.policy_of(history.epoch_at(size)).ok().flatten().ok_or("has no policy")?;
    let endorsed = policy.check(&note).map_err(|error| format!("is not certified: {error}"))?;
    let (stated_size, stated_root) = (endorsed.checkpoint.size(), *endorsed.checkpoint.root());
    if (stated_size, stated_root) != (size, root) {
        return Err(format!("says size {stated_size} and root {stated_root}, the entries make {root}"));
    }
    Ok(())
}

fn describe(report: &ShownFindings, is_copy_unread: bool) -> String {
    let mut text = format!(
        "{}\n  log          {}\n  root         {}\n  checkpoints  {} checked",
        names::shown(&report.data),
        counts::entries(report.log_size),
        report.root,
        report.checkpoints
    );
    if let Some(files) = report.copy_files {
        text += &format!("\n  copy         {} checked", counts::counted(files, "file", "files"));
    }
    if report.repaired > 0 {
        text += &format!("\n  repaired     {}", counts::counted(report.repaired, "file", "files"));
    }
    for problem in &report.source_problems {
        text += &format!("\n  source       {problem}");
    }
    for finding in &report.findings {
        text += &format!("\n  {}: {}", names::shown(&finding.path), finding.problem);
    }
    if report.more > 0 {
        text += &format!("\n  and {} more", report.more);
    }
    if is_copy_unread {
        text += "\n  copy         not checked";
    } else if report.findings.is_empty() {
        text += "\n  sound";
    }
    text
}

//! Notes on the safeguards that a solo log lacks. A private log may do without them, so none needs a person.

use jurat_api::internal::Urgency;
use jurat_client::{
    key_file,
    registry_json::{FederationShown, Query},
};
use jurat_server::internal::{BETTER_STORES, WITHOUT_CONDITIONS, layout::UNCONDITIONAL};
use jurat_trust::{FederationId, internal::WriterMode};

use super::{Finding, checks::PATIENCE};
use crate::shared::{
    client::Client,
    files::is_same_disk,
    history::fetch_history,
    keys::key_names::hex,
    node_dir::NodeDir,
    registry::{OpenRegistry, ask_node},
    writers,
};

/// The safeguards that are in the log's registry.
struct Registered {
    is_open: bool,
    has_spare: bool,
    has_writer: bool,
}

fn note(found: &str, advice: &str) -> Finding {
    Urgency::Note.of("solo log", found, advice).into()
}

/// Returns the notes on a node, if it keeps a log alone.
pub(super) fn notes(node: &NodeDir) -> Vec<Finding> {
    let config = &node.config;
    if config.follow.is_some() || node.history().is_none_or(|history| history.council().size() > 1) {
        return Vec::new();
    }

    let mut notes = match of_running(node).or_else(|| of_empty(node)) {
        Some(registered) => registered.notes(),
        None => vec![note(
            "its writers and its spare admin key were not checked",
            "ask again while the node runs",
        )],
    };
    if config.key.is_file() && !key_file::is_sealed(&config.key) {
        notes.push(note(
            "the node's key is not sealed, so a stolen disk or backup can sign for the log",
            "run 'jurat passphrase DIR': docs/operating.md, \"Key encryption\"",
        ));
    }
    let advice = "publish it to another disk or a bucket: docs/mirrors.md, \"Publishing a log\"";
    match &config.publish {
        None => {
            notes.push(note("it has no published copy, so losing the disk between backups forks it", advice));
        }
        Some(copy) if is_same_disk(&copy.to, &config.data) => {
            notes.push(note("its published copy is on the node's own disk", advice));
        }
        Some(_) => {}
    }
    if node.later.is_synchronous(config) && config.data.join(UNCONDITIONAL).exists() {
        notes.push(note(WITHOUT_CONDITIONS, BETTER_STORES));
    }
    let is_wanted = node.later.synchronous == Some(true);
    if is_wanted && !node.later.is_synchronous(config) {
        notes.push(note(
            "its copy stays asynchronous, since http.checkpoint_policy makes it wait for the witnesses",
            "losing the disk can lose the latest receipts: docs/recovery.md, \"What you can lose\"",
        ));
    } else if config.publish.is_some() && config.http.checkpoint_policy.is_none() && !is_wanted {
        notes.push(note(
            "its copy is asynchronous, so losing the disk can lose the latest receipts",
            "set 'synchronous = true' under [publish] in node.toml, and restart the node",
        ));
    }
    notes
}

fn of_running(node: &NodeDir) -> Option<Registered> {
    let url = node.url();
    let client = Client::new(&url, PATIENCE).ok()?;
    let runtime = crate::runtime().ok()?;
    // Another node may have the port.
    if runtime.block_on(fetch_history(&client)).ok()?.genesis() != node.history()?.genesis() {
        return None;
    }
    let terms = runtime.block_on(writers::fetch(&client))?;
    drop(runtime);

    let id = FederationId::new(node.federation(Some(&url))?).ok()?;
    let federation = ask_node::<FederationShown>(&client, &Query::Federation(id.clone())).ok()?.answer;
    let own = hex(&node.owner_of_data()?);
    let spares = federation.admin_keys.iter().filter(|key| **key != own).count();
    Some(Registered {
        is_open: terms.mode == WriterMode::Open,
        has_spare: spares >= usize::from(federation.threshold),
        has_writer: !OpenRegistry::Node(client).attestors(&id).ok()?.answer.attestors.is_empty(),
    })
}

/// A log without entries is as its genesis made it.
fn of_empty(node: &NodeDir) -> Option<Registered> {
    if node.config.data.join("log/tile").exists() {
        return None;
    }
    let is_open = node.history()?.genesis().writers().mode == WriterMode::Open;
    Some(Registered { is_open, has_spare: false, has_writer: false })
}

impl Registered {
    fn notes(&self) -> Vec<Finding> {
        let mut notes = Vec::new();
        if !self.has_writer {
            notes.push(note(
                "no writer is enrolled in its federation",
                "run 'jurat keygen --name you > you.pub' and 'jurat federation add-attestors you.pub --key DIR --key you.key'",
            ));
        }
        if self.is_open {
            notes.push(note(
                "it is open to all writers, without limit",
                "before it faces the public, run 'jurat proposal create --writers known --description closed --key DIR'",
            ));
        }
        if !self.has_spare {
            notes.push(note(
                "it has no spare admin key, which the remedy for a stolen node key needs",
                "run 'jurat keygen --name spare > spare.pub' and 'jurat federation add-keys spare.pub --threshold 1 --key DIR --key \
                 spare.key', and keep that key on another machine",
            ));
        }
        notes
    }
}

//! Missing or damaged data that does not keep a node from starting.

use std::{fmt, sync::Arc};

use jurat_store::{BulletinStore, Journal, LogStore, MirrorDir, StdFs};

use jurat_config::Config;
use jurat_mail_node::lost_keys;

/// The end of the advice about a file of the mail. A start destroys keys and attachments that only the file needed.
const UNLESS_STARTED: &str = "before the node starts. Once it has started, that is too late: have the node removed from its \
    gates and invited again; the log is not affected";

/// A description of missing or damaged data, with advice.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Loss {
    /// Data of messages and gates.
    Messages(String),
    /// Data of a mirrored log.
    Mirror(String),
    /// The record of how much of the journal was synced.
    Mark(String),
    /// The latest entries of the index.
    Index(String),
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Messages(loss) | Self::Mirror(loss) | Self::Mark(loss) | Self::Index(loss) => {
                f.write_str(loss)
            }
        }
    }
}

/// Returns descriptions of missing or damaged data that does not keep the node from starting.
#[must_use]
pub fn losses(config: &Config) -> Vec<Loss> {
    let (data, mut losses) = (&config.data, Vec::new());
    let lacks = |name: &str| !data.join(name).exists();
    // A node creates the index first and the keys last.
    if config.follow.is_none() && !lacks("index.redb") {
        losses.extend(Journal::lost_mark(&StdFs, data).map(|mark| {
            Loss::Mark(format!(
                "{} is {}, so a shortened or old journal may go unnoticed. This is harmless after a power cut, or an \
                 upgrade from a version without this file. If files were copied, restored or damaged, don't run the \
                 node: docs/recovery.md",
                mark.display(),
                if mark.exists() { "damaged or belongs to another journal" } else { "missing" }
            ))
        }));
        losses.extend(LogStore::outdated_index(data).map(|(indexed, published)| {
            Loss::Index(format!(
                "{} is an old one: it has {indexed} entries, and log/checkpoint has {published}. Put the current \
                 index back. Without it, the node may need 'jurat log fsck --repair' before it starts. If the journal \
                 is old too, the data directory is lost: docs/recovery.md, \"Old files\"",
                data.join("index.redb").display()
            ))
        }));
        if BulletinStore::is_outdated(data) {
            losses.push(Loss::Messages(format!(
                "{} is an old one, without the latest messages and states of gates: put the current file back \
                 {UNLESS_STARTED}",
                data.join("bulletins.redb").display()
            )));
        }
        let lost = if lacks("bulletins.redb") {
            Some(("bulletins.redb", "unread messages and the node's gates"))
        } else if lacks("owner") {
            Some(("owner", "the keys to unread messages and to the node's gates"))
        } else {
            losses.extend(lost_keys(config).into_iter().flatten().map(Loss::Messages));
            None
        };
        losses.extend(lost.map(|(name, content)| {
            Loss::Messages(format!(
                "{} is missing, and with it {content}: put it back {UNLESS_STARTED}",
                data.join(name).display()
            ))
        }));
    }
    let mirrors = MirrorDir::new(Arc::new(StdFs), &config.mirrors);
    match (mirrors.logs(), mirrors.without_policy()) {
        (Ok(logs), Ok(without)) => {
            losses.extend(logs.into_iter().filter_map(|log| Some(Loss::Mirror(log.err()?.to_string()))));
            losses.extend(without.iter().map(|policy| {
                Loss::Mirror(format!(
                    "{} is missing, so that log is not mirrored: 'jurat mirror add' writes the file again, and \
                     'jurat mirror remove' forgets the log",
                    policy.display()
                ))
            }));
        }
        (Err(error), _) | (_, Err(error)) => losses.push(Loss::Mirror(error.to_string())),
    }
    losses
}

//! `jurat dm erase`

use std::path::PathBuf;

use clap::Args;
use jurat_mail_node::{OwnerAnswer, OwnerRequest};

use crate::{
    Failure,
    shared::{
        output::Output,
        owner::{ask, other_answer},
    },
};

/// Erase messages from your node permanently
#[derive(Debug, Args)]
#[command(after_help = "Examples: jurat dm erase council/node-2 576c1e50\n\
    jurat dm erase council/node-2 --read\n\
    Your node re-encrypts the rest with a new key, so leftover copies on its disk become unreadable.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The messages: their ids, or prefixes
    #[arg(value_name = "ID", required_unless_present = "read")]
    ids: Vec<String>,
    /// Erase all messages that were read
    #[arg(long, conflicts_with = "ids")]
    read: bool,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let mut ids = Vec::new();
    for id in &arguments.ids {
        match ask(&arguments.dir, &OwnerRequest::Letter { id: id.clone() })? {
            OwnerAnswer::Letter(letter) => ids.push(letter.id),
            _ => return Err(other_answer()),
        }
    }
    if arguments.read {
        let OwnerAnswer::Letters(letters) = ask(&arguments.dir, &OwnerRequest::Letters)? else {
            return Err(other_answer());
        };
        ids.extend(letters.into_iter().filter(|letter| letter.read.is_some()).map(|letter| letter.id));
    }
    ids.sort_unstable();
    ids.dedup();
    let count = ids.len();
    crate::shared::confirmation::confirm(&format!("Messages to erase: {count}."))?;
    match ask(&arguments.dir, &OwnerRequest::Erase { ids })? {
        OwnerAnswer::Done => output.say(&format!("{count} erased")),
        _ => return Err(other_answer()),
    }
    Ok(())
}

//! `jurat council replace`

use clap::Args;

use super::{
    join::{self, JoinArguments, NewcomerArguments},
    succession::PredecessorArguments,
};
use crate::{
    Failure,
    shared::{keys::new_passphrase, output::Output},
};

/// Prepare a new node that takes a member's place, and write the request
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat council replace node-5 --member node-2 --name node-5 --council http://10.0.0.1:8100 \\\n    \
    --peer 10.0.0.5:8101 --http 10.0.0.5:8100\n\
    The council stays available and keeps its size.\n\n\
    Example: jurat council replace press-2 --member press --name press --council http://10.0.0.1:8100 \\\n    \
    --peer 10.0.0.5:8101 --http 10.0.0.5:8100 --from press --key spare.key\n\
    gives your own node new keys, and moves your federation to it. Repeat the command to finish any\n\
    remaining steps."
)]
#[command(mut_arg("passphrase_file", |arg| arg.help(new_passphrase::HELP)))]
pub(crate) struct Arguments {
    /// The member to replace; it need not be running
    #[arg(long, value_name = "NAME")]
    member: String,
    #[command(flatten)]
    newcomer: NewcomerArguments,
    #[command(flatten)]
    predecessor: PredecessorArguments,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let replaces = Some((arguments.member.as_str(), &arguments.predecessor));
    join::request(&arguments.newcomer, &JoinArguments::default(), replaces, output)
}

//! `jurat find FEDERATION`, and `jurat find KEY|FEDERATION --expect SHA256SUMS`

use std::ffi::OsStr;

use jurat_text::names;
use jurat_verify::{Audit, Extent, files::checksums};

use super::{Arguments, print};
use crate::{
    Failure,
    shared::{context::Context, log_source::source_in, output::Output},
};

pub(super) fn run(
    context: &Context,
    arguments: &Arguments,
    place: &OsStr,
    output: Output,
) -> Result<(), Failure> {
    if arguments.since.is_some() || arguments.until.is_some() {
        return Err(Failure::Usage("--since and --until take a key or a file, and no federation".into()));
    }
    let watched = arguments.watched("--expect")?;
    let lines = arguments.expect.as_deref().map(checksums::read).transpose()?;
    let audit = Audit::new(arguments.any_anchor(context, place, output)?, watched.clone());
    let audit = match lines {
        Some(lines) => audit.expecting(lines.into_iter().map(|line| (line.name, line.digest))),
        None => audit.limit(arguments.limit),
    };

    let Extent { count, is_cut, has_gap, is_proven, .. } =
        audit.run(source_in(context, place)?, |found| print(&found, output))?;
    if is_cut {
        output.complain(&format!("the list stops at the newest {count}; raise --limit for more"));
    }
    match (arguments.expect.as_deref().map(names::shown), count) {
        (None, 1..) => Ok(()),
        // It may be a further statement, or the withdrawal of a listed one.
        _ if has_gap => {
            Err(Failure::Incomplete("a withheld entry may match; search another copy of the log".into()))
        }
        (Some(list), 1..) => Err(Failure::CheckFailed(format!(
            "statements that stand for {watched}, and that {list} lacks: {count}. After a withdrawal, a listed file \
             needs a line for the new statement too: 'DIGEST  entry INDEX'"
        ))),
        _ if !is_proven => Err(Failure::Incomplete(format!(
            "can't tell what {watched} has signed lately: the log is not proven to be up to date, or to show each \
             withdrawal; try another node"
        ))),
        (Some(list), _) => {
            output.say(&format!("nothing stands for {watched} besides the files in {list}"));
            Ok(())
        }
        (None, _) => Err(Failure::CheckFailed("nothing found for this federation".into())),
    }
}

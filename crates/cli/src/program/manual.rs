//! `jurat manual`

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_text::names;

use crate::{Failure, shared::output::Output};

/// Generate man pages
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat manual /usr/local/share/man/man1\n\
    'man jurat-council-prepare' then shows what 'jurat council prepare --help' says.")]
pub(crate) struct Arguments {
    /// The output directory, created if missing
    dir: PathBuf,
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let dir = &arguments.dir;
    write_pages(dir).map_err(|error| {
        Failure::io(dir, &error, format!("can't write to {}: {error}", names::shown(dir)))
    })?;
    output.say(&format!("the manual begins with {}", names::shown(&dir.join("jurat.1"))));
    Ok(())
}

/// Existing pages are replaced once the new ones are complete.
fn write_pages(dir: &Path) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let pages = tempfile::Builder::new().prefix(".jurat-").tempdir_in(dir)?;
    clap_mangen::generate_to(crate::command(), pages.path())?;
    for page in fs::read_dir(pages.path())? {
        let page = page?;
        fs::rename(page.path(), dir.join(page.file_name()))?;
    }
    pages.close()
}

//! The content of a message: a text, a file or standard input.

use std::path::PathBuf;

use clap::Args;
use zeroize::Zeroizing;

use crate::{Failure, files};

#[derive(Debug, Args)]
pub(super) struct ContentArguments {
    /// The message's text
    #[arg(long, value_name = "TEXT", conflicts_with = "file")]
    text: Option<String>,
    /// A file, which keeps its name
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

impl ContentArguments {
    /// Reads the content, which may have at most `limit` bytes.
    pub(super) fn read(&self, limit: usize) -> Result<Zeroizing<Vec<u8>>, Failure> {
        let content = match (&self.text, &self.file) {
            (Some(text), _) => text.clone().into_bytes(),
            (_, Some(path)) => files::read_content(path, limit, "message")?,
            _ => files::read_standard_input(limit, "message")?,
        };
        Ok(Zeroizing::new(content))
    }

    /// The name, if it is a file.
    pub(super) fn file_name(&self) -> Option<String> {
        self.file.as_deref().and_then(files::name_of)
    }

    /// Returns true if the content comes from standard input.
    pub(super) const fn is_standard_input(&self) -> bool {
        self.text.is_none() && self.file.is_none()
    }
}

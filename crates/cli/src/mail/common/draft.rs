//! The content of a message, post or answer that is to be sent: a text, a file or standard input.

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_mail_node::{OwnerAnswer, OwnerRequest};

use crate::{
    Failure,
    shared::{files, output::Output, owner},
};

#[derive(Debug, Args)]
pub(crate) struct ContentArguments {
    /// The text to send
    #[arg(long, value_name = "TEXT", conflicts_with = "file")]
    text: Option<String>,
    /// A file to send, including its name
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

impl ContentArguments {
    /// Returns one content for the text and one for each file, or else standard input.
    pub(crate) fn each(text: Option<&str>, files: &[PathBuf]) -> Vec<Self> {
        let note =
            (text.is_some() || files.is_empty()).then(|| Self { text: text.map(Into::into), file: None });
        note.into_iter()
            .chain(files.iter().map(|file| Self { text: None, file: Some(file.clone()) }))
            .collect()
    }

    /// Opens the content.
    pub(crate) fn open(&self) -> Result<Box<dyn Read + '_>, Failure> {
        Ok(match (&self.text, &self.file) {
            (Some(text), _) => Box::new(text.as_bytes()),
            (_, Some(path)) if path.is_dir() => {
                return Err(self.unreadable(&io::ErrorKind::IsADirectory.into()));
            }
            (_, Some(path)) => Box::new(File::open(path).map_err(|error| self.unreadable(&error))?),
            _ => Box::new(io::stdin()),
        })
    }

    /// Returns the path and the length if the content is a regular file, which can be read twice.
    pub(crate) fn regular_file(&self) -> Option<(&Path, u64)> {
        let path = self.file.as_deref()?;
        Some((path, path.metadata().ok().filter(std::fs::Metadata::is_file)?.len()))
    }

    /// Refuses a file that is too long, before any of it is read.
    pub(crate) fn check_length(&self, limit: u64) -> Result<(), Failure> {
        if self.regular_file().is_some_and(|(_, length)| length > limit) {
            Err(too_long(limit))
        } else {
            Ok(())
        }
    }

    pub(crate) fn unreadable(&self, error: &io::Error) -> Failure {
        let place =
            self.file.as_ref().map_or("from standard input".into(), |path| path.display().to_string());
        Failure::Local(format!("can't read message {place}: {error}"))
    }

    /// The name, if it is a file.
    pub(crate) fn file_name(&self) -> Option<String> {
        self.file.as_deref().and_then(files::name_of)
    }

    /// Hands the content to the node of a directory, as that of a request.
    pub(crate) fn send(
        &self,
        dir: &Path,
        request: OwnerRequest,
        output: Output,
    ) -> Result<OwnerAnswer, Failure> {
        let content = self.open()?;
        let outlook = owner::outlook(dir, None)?;
        self.check_length(outlook.max_file)?;

        let bar = self
            .regular_file()
            .map_or_else(indicatif::ProgressBar::hidden, |(_, length)| output.progress(length, "sealing"));
        let mut content = bar.wrap_read(content);
        let answer = owner::ask_with(dir, request, |piece| {
            content.read(piece).map_err(|error| self.unreadable(&error))
        });
        bar.finish_and_clear();

        if answer.is_ok() && outlook.is_cut_off {
            output.complain("your node has no link to another member: this reaches others only if it gets one before this expires");
        }
        answer
    }
}

/// Returns the failure for content beyond a node's limit.
pub(crate) fn too_long(limit: u64) -> Failure {
    Failure::Rejected(format!(
        "the content has more than {limit} bytes, which is the node's limit; nothing was sent"
    ))
}

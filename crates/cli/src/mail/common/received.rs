//! The content of a message, post or answer that has arrived.

use std::{
    io::{self, Read},
    path::{Path, PathBuf},
};

use data_encoding::BASE64;
use jurat_mail::{Attachment, FileState, MAX_MESSAGE_BYTES};
use jurat_mail_node::{FileContent, HeldFile, files_dir};
use zeroize::Zeroizing;

use crate::{
    Failure,
    mail::common::{
        saved_files::{is_text_with_zeros, save_in},
        text::{is_file, short_id, shown_content, shown_text},
    },
    shared::{node_dir::NodeDir, output::Output},
};

/// Received content.
pub(crate) enum Received {
    Bytes(Zeroizing<Vec<u8>>),
    /// A sealed file that is too long for memory.
    Long(PathBuf, Attachment),
    /// A sealed file of which this percentage is here.
    Arriving(u64),
    /// A sealed file that the node does not have.
    Lost,
    /// The content is not what its sender announced.
    Damaged,
}

impl Received {
    /// Returns the content that the node of a directory has, in base64 or as a sealed file.
    pub(crate) fn at_node(
        dir: &Path,
        content: Option<&str>,
        file: Option<&HeldFile>,
    ) -> Result<Self, Failure> {
        let Some((state, attachment)) = file.and_then(|file| Some((file.state, file.attachment()?))) else {
            let bytes = content.and_then(|content| BASE64.decode(content.as_bytes()).ok());
            return Ok(bytes.map_or(Self::Damaged, |bytes| Self::Bytes(bytes.into())));
        };
        match state {
            FileState::Arriving(have) => {
                Ok(Self::Arriving(u64::from(have) * 100 / u64::from(attachment.id.chunks())))
            }
            FileState::Lost => Ok(Self::Lost),
            FileState::Whole => {
                let data = NodeDir::in_force(dir)?.config.data;
                Self::sealed(files_dir(&data).join(attachment.id.to_string()), attachment)
            }
        }
    }

    /// Returns the content of a whole sealed file.
    pub(crate) fn sealed(path: PathBuf, attachment: Attachment) -> Result<Self, Failure> {
        if attachment.content.length > MAX_MESSAGE_BYTES as u64 {
            return Ok(Self::Long(path, attachment));
        }
        let mut bytes = Zeroizing::new(Vec::new());
        let read =
            FileContent::open(&path, attachment).and_then(|mut content| content.read_to_end(&mut bytes));
        read.map_or_else(|error| Self::unreadable(&path, &error), |_| Ok(Self::Bytes(bytes)))
    }

    /// Reads a long file once, so that no damaged one is saved or given to a command.
    pub(crate) fn checked(self) -> Result<Self, Failure> {
        if let Self::Long(path, _) = &self
            && let Err(error) = self.open().and_then(|mut content| io::copy(&mut content, &mut io::sink()))
        {
            return Self::unreadable(path, &error);
        }
        Ok(self)
    }

    fn unreadable(path: &Path, error: &io::Error) -> Result<Self, Failure> {
        match error.kind() {
            io::ErrorKind::InvalidData => Ok(Self::Damaged),
            io::ErrorKind::NotFound => Ok(Self::Lost),
            _ => Err(Failure::io(path, error, format!("can't read {}: {error}", path.display()))),
        }
    }

    /// Returns true if the content can be opened.
    pub(crate) const fn is_here(&self) -> bool {
        matches!(self, Self::Bytes(_) | Self::Long(..))
    }

    pub(crate) fn open(&self) -> io::Result<Box<dyn Read + '_>> {
        match self {
            Self::Bytes(bytes) => Ok(Box::new(&bytes[..])),
            Self::Long(path, attachment) => Ok(Box::new(FileContent::open(path, attachment.clone())?)),
            _ => Err(io::ErrorKind::NotFound.into()),
        }
    }

    /// Returns the content for JSON, which has none of a long file.
    pub(crate) fn base64(&self) -> Option<String> {
        let Self::Bytes(bytes) = self else { return None };
        Some(BASE64.encode(bytes))
    }

    /// Saves the content if it is a file and the user gave a directory. A file without a name is named by its id.
    pub(crate) fn save(
        &self,
        dir: Option<&Path>,
        id: &str,
        name: Option<&str>,
    ) -> Result<Option<PathBuf>, Failure> {
        let is_wanted = match self {
            Self::Bytes(bytes) => is_file(bytes, name) || is_text_with_zeros(bytes),
            other => other.is_here(),
        };
        let Some(dir) = dir.filter(|_| is_wanted) else { return Ok(None) };
        let unnamed = format!("{}.bin", short_id(id));
        save_in(dir, name.unwrap_or(&unnamed), self.open().map_err(Failure::local)?).map(Some)
    }

    /// Returns true if printing leaves out content that the reader can still get. It then stays unread.
    pub(crate) fn is_left_out(&self, name: Option<&str>, output: Output) -> bool {
        match self {
            Self::Bytes(bytes) => !output.is_json() && is_file(bytes, name),
            Self::Long(..) | Self::Arriving(_) => true,
            Self::Lost | Self::Damaged => false,
        }
    }

    /// Formats the content for people. `options` are the flags that save a file.
    pub(crate) fn shown(&self, name: Option<&str>, saved: Option<&Path>, options: &str) -> String {
        let file = name.map_or("the content".into(), |name| format!("file {}", shown_text(name.as_bytes())));
        match self {
            Self::Bytes(bytes) => shown_content(bytes, name, saved, options),
            Self::Long(..) if saved.is_some() => shown_content(&[], name, saved, options),
            Self::Long(_, attachment) => {
                format!("{file}, {} bytes; get it with {options}", attachment.content.length)
            }
            Self::Arriving(percent) => format!("{file} is still arriving: {percent} %"),
            Self::Lost => {
                format!("{file} is not here: it never arrived whole, or made room after it was saved")
            }
            Self::Damaged => format!("{file} is damaged: it is not what its sender announced"),
        }
    }
}

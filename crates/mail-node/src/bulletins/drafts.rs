//! The form in which the owner's content travels: in its letter, post or answer, or as a sealed file.

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_mail::{MAX_FILE_NAME_BYTES, MAX_SHARED_BYTES, NotSent};
use zeroize::Zeroizing;

use super::{
    ExchangeThread,
    files::{Intake, Staged},
};

/// Content that the owner wants to send.
pub(super) struct Draft {
    /// The content in base64, unless it came as a stream.
    pub(super) content: String,
    /// The content that came as a stream.
    pub(super) staged: Option<Staged>,
    pub(super) file: Option<String>,
}

/// Content that is ready to be sent.
pub(super) enum Packed {
    /// The bytes, and the name if they are a file.
    Inline(Zeroizing<Vec<u8>>, Option<String>),
    Sealed(Staged),
}

impl ExchangeThread {
    pub(super) fn pack(
        &self,
        draft: Draft,
        reply_to: Option<Digest>,
        has_room_for_file: bool,
    ) -> Result<Packed, String> {
        self.standing.check_sending(&self.own)?;
        if draft.file.as_ref().is_some_and(|name| name.len() > MAX_FILE_NAME_BYTES) {
            return Err(NotSent::FileName.to_string());
        }
        let content = BASE64.decode(draft.content.as_bytes()).map(Zeroizing::new);
        let content = content.map_err(|_| "the content is not base64")?;
        let fits = content.len() <= MAX_SHARED_BYTES && (has_room_for_file || draft.file.is_none());

        let mut staged = match draft.staged {
            Some(staged) => staged,
            None if fits => return Ok(Packed::Inline(content, draft.file)),
            None => {
                let sealed = Intake::new(self.bulletins.files.clone())
                    .and_then(|intake| intake.push(&content)?.finish());
                sealed.map_err(|error| format!("{error}; nothing was sent"))?
            }
        };
        staged.attachment.name = draft.file;
        staged.attachment.reply_to = reply_to;
        Ok(Packed::Sealed(staged))
    }
}

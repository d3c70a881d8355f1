//! A cached note that a pin's first URL is a node, and may get a file's digest in the first request.
//!
//! A reader sends a file's digest with the poll, before it has seen what the source is. A published copy, or a log under
//! earlier rules, must learn nothing. So the state folder notes the URLs if the first has last been a node that proves keys. Without
//! that note, a command takes one more round trip.

use std::{fs, path::PathBuf};

use jurat_client::Request;
use jurat_crypto::Digest;
use jurat_trust::RulesVersion;
use jurat_verify::source::GRACE;

use crate::shared::{
    client::Client,
    defaults::{
        Pin,
        places::{self, Readers},
    },
    files, memory,
};

/// The note about some URLs of a pinned log.
pub(crate) struct AskedNodes {
    file: PathBuf,
    /// URLs may have passwords, so the file has only their digest.
    text: String,
}

impl AskedNodes {
    pub(crate) fn of(pin: &Pin, urls: &str) -> Option<Self> {
        let file = memory::folder_of(pin)?.join("asked-nodes");
        Some(Self { file, text: format!("{}\n", Digest::of(urls.as_bytes())) })
    }

    pub(crate) fn are_asked(&self) -> bool {
        files::read_bounded(&self.file, self.text.len(), "note")
            .is_ok_and(|text| text == self.text.as_bytes())
    }

    /// Notes how the URLs were read, where that is possible.
    pub(crate) fn note(&self, were_asked: bool) {
        if were_asked == self.are_asked() {
            return;
        }
        if !were_asked {
            let _ = fs::remove_file(&self.file);
        } else if places::create_directory(files::directory_of(&self.file)).is_ok() {
            let _ = places::replace(&self.file, self.text.as_bytes(), Readers::Usual);
        }
    }

    /// Notes a new pin's URLs if its log has always had records of keys, and the first of them is a node.
    pub(crate) fn probe(pin: &Pin) -> Option<()> {
        let urls = pin.node.as_deref()?;
        let has_records = pin.history().ok()??.genesis().rules_version() >= RulesVersion::FIFTH;
        let note = Self::of(pin, urls).filter(|_| has_records)?;
        let client = Client::new(urls.split(',').next()?, GRACE).ok()?;
        let answer = crate::runtime().ok()?.block_on(client.send(Request::get("/api/v1/evidence"))).ok()?;
        note.note(jurat_api::evidence::parts(&answer.success().ok()?).next().is_some());
        Some(())
    }
}

//! Encoded frames in transit.

use std::{cell::OnceCell, ops::Deref, rc::Rc};

use jurat_member::Frame;

/// An encoded frame. All its recipients share the bytes and the result of decoding them.
#[derive(Clone)]
pub(super) struct Bytes(Rc<(Vec<u8>, OnceCell<Option<Frame>>)>);

impl Bytes {
    /// Returns the frame, or `None` if the bytes are malformed.
    pub(super) fn decode(&self) -> Option<Frame> {
        self.0.1.get_or_init(|| Frame::decode(self).ok()).clone()
    }
}

impl From<Vec<u8>> for Bytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self(Rc::new((bytes, OnceCell::new())))
    }
}

impl Deref for Bytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0.0
    }
}

impl PartialEq for Bytes {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

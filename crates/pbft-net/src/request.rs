//! The operation that a call to a node asks for, checked and encoded on the caller's thread.

use crate::{Error, MAX_UPDATE_BYTES, Member, StateMachine, VerifyingKey, bundle::Operation, nesting};

pub(crate) struct Request {
    pub(crate) operation: Vec<u8>,
    /// Number of elements in the update's collections, which count towards the limit of its bundle.
    pub(crate) elements: usize,
}

impl Request {
    pub(crate) fn update<S: StateMachine>(update: &S::Update) -> Result<Self, Error> {
        let bytes = jurat_codec::encode(update);
        if bytes.len() > MAX_UPDATE_BYTES {
            return Err(Error::TooLarge(bytes.len()));
        }
        // Other members validate the decoded update, and would drop its whole bundle.
        let (decoded, elements) =
            nesting::decode_and_count(&bytes).map_err(|error| Error::Encoding(error.to_string()))?;
        if !S::validate(&decoded) {
            return Err(Error::Invalid);
        }
        Ok(Self { operation: Operation::Update(&bytes).encode(), elements })
    }

    pub(crate) fn replacement(old: VerifyingKey, new: Member) -> Self {
        Self { operation: Operation::Replace(Box::new((old, new))).encode(), elements: 0 }
    }
}

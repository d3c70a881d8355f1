//! A witness's answer to a log's request for a cosignature (C2SP tlog-witness).

use alloc::{string::String, vec::Vec};
use core::str;

use crate::{NoteError, NoteSignature, TreeSize};

/// Maximum length of a stored refusal message, in characters.
const MAX_REASON_CHARS: usize = 200;

/// An answer that lets the log continue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WitnessAnswer {
    /// The witness's signature lines, not yet verified.
    Cosigned(Vec<NoteSignature>),
    /// The size of the last checkpoint that the witness cosigned. It asks for a consistency proof from there.
    ProveFrom(TreeSize),
}

/// An error requesting a cosignature.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WitnessAnswerError {
    /// The signature lines are malformed.
    #[error("the witness's answer: {0}")]
    Lines(#[from] NoteError),
    /// The answer is neither signature lines nor a size.
    #[error("the witness's answer is neither signature lines nor a size")]
    Malformed,
    /// The witness refused to cosign.
    #[error("the witness answered {status}: {reason}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The beginning of its message.
        reason: String,
    },
}

impl WitnessAnswer {
    /// Parses the response to `POST /add-checkpoint`.
    pub fn read(status: u16, body: &[u8]) -> Result<Self, WitnessAnswerError> {
        let text = str::from_utf8(body);
        match status {
            200 => {
                let lines = NoteSignature::parse_lines(text.map_err(|_| WitnessAnswerError::Malformed)?)?;
                Ok(Self::Cosigned(lines))
            }
            409 => {
                let size = text.ok().and_then(|text| text.strip_suffix('\n')?.parse().ok());
                size.map(Self::ProveFrom).ok_or(WitnessAnswerError::Malformed)
            }
            status => {
                let reason = String::from_utf8_lossy(body).trim().chars().take(MAX_REASON_CHARS).collect();
                Err(WitnessAnswerError::Refused { status, reason })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_lines_a_size_or_a_refusal() {
        let size = TreeSize::new(7).unwrap();
        assert_eq!(WitnessAnswer::read(409, b"7\n"), Ok(WitnessAnswer::ProveFrom(size)));
        for malformed in [&b"7"[..], b"", b"-1\n", b"\xff\n"] {
            assert_eq!(WitnessAnswer::read(409, malformed), Err(WitnessAnswerError::Malformed));
        }
        assert!(matches!(WitnessAnswer::read(200, b"yes\n"), Err(WitnessAnswerError::Lines(_))));
        let long = "no! ".repeat(1_000);
        let Err(WitnessAnswerError::Refused { status: 403, reason }) =
            WitnessAnswer::read(403, long.as_bytes())
        else {
            panic!("a refusal");
        };
        assert_eq!(reason.len(), MAX_REASON_CHARS);
    }
}

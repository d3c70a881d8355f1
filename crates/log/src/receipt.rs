//! Receipts (C2SP tlog-proof): files that prove offline that an entry is in a log.
//!
//! ```text
//! c2sp.org/tlog-proof@v1 LF
//! [extra base64 LF]
//! index decimal LF
//! [base64( hash ) LF]...            at most 63, the leaf's sibling first
//! LF
//! checkpoint's note, verbatim
//! ```
//!
//! In a Jurat receipt, `extra` is the attestation's envelope, written by
//! [`to_envelope`](crate::Attestation::to_envelope).

use alloc::{
    string::{String, ToString},
    vec::Vec,
};
use core::{fmt, str};

use data_encoding::BASE64;

use crate::{
    Attestation, EncodingError, InclusionProof, LeafIndex, Note, ProofError, SizeError, check_utf16,
    text::{decode_base64, parse_hash, push_base64},
};

/// Maximum size of a receipt, in bytes: the largest envelope in base64, a proof and the largest note, with
/// room to spare.
pub const MAX_RECEIPT_BYTES: usize = 1024 * 1024;

const HEADER: &str = "c2sp.org/tlog-proof@v1";
const EXTRA: &str = "extra ";
const INDEX: &str = "index ";

/// A parsed receipt. Verify it with [`verify_receipt`](crate::verify_receipt).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Receipt {
    extra: Vec<u8>,
    index: LeafIndex,
    proof: InclusionProof,
    checkpoint: String,
}

/// An error parsing a receipt.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReceiptError {
    /// The receipt is larger than [`MAX_RECEIPT_BYTES`].
    #[error("a receipt has at most {MAX_RECEIPT_BYTES} bytes, this one has more")]
    TooLarge(usize),
    /// The receipt is not UTF-8.
    #[error("the receipt is not UTF-8")]
    NotUtf8,
    /// The first line is not the header of a tlog-proof.
    #[error("not a receipt: the first line is not {HEADER}")]
    Header,
    /// The extra data is empty or not base64.
    #[error("the receipt's extra data is not base64")]
    Extra,
    /// The index is missing.
    #[error("the receipt has no index line")]
    NoIndex,
    /// The index is not a valid number.
    #[error("the receipt's index: {0}")]
    Index(#[from] SizeError),
    /// A line of the proof is not a hash.
    #[error("hash {0} of the receipt's proof is not 32 bytes in base64")]
    Hash(usize),
    /// The proof is too long.
    #[error(transparent)]
    Proof(#[from] ProofError),
    /// The receipt ends before the empty line and the checkpoint.
    #[error("the receipt has no checkpoint")]
    NoCheckpoint,
    /// The receipt is in UTF-16 that can't be decoded.
    #[error("the receipt: {0}")]
    Encoding(#[from] EncodingError),
}

impl Receipt {
    /// Creates the receipt of an attestation. `checkpoint` is the note of a checkpoint that covers the
    /// attestation.
    #[must_use]
    pub fn new(
        attestation: &Attestation,
        index: LeafIndex,
        proof: InclusionProof,
        checkpoint: &Note,
    ) -> Self {
        let extra = attestation.to_envelope().into_bytes();
        Self { extra, index, proof, checkpoint: checkpoint.to_string() }
    }

    /// Creates the receipt of an entry that is not an attestation. To verify it, one needs the entry too.
    #[must_use]
    pub fn without_extra(index: LeafIndex, proof: InclusionProof, checkpoint: &Note) -> Self {
        Self { extra: Vec::new(), index, proof, checkpoint: checkpoint.to_string() }
    }

    /// Appends the lines of a receipt that precede its checkpoint, so that the receipts of a batch can share the work
    /// of writing that. Each line ends with `line_end`; no other character needs an escape in JSON.
    pub fn write_head(
        text: &mut String,
        extra: &[u8],
        index: LeafIndex,
        proof: &InclusionProof,
        line_end: &str,
    ) {
        text.extend([HEADER, line_end]);
        if !extra.is_empty() {
            text.push_str(EXTRA);
            push_base64(extra, text);
            text.push_str(line_end);
        }
        text.extend([INDEX, itoa::Buffer::new().format(index.value()), line_end]);
        for hash in proof.hashes() {
            push_base64(hash.as_bytes(), text);
            text.push_str(line_end);
        }
        text.push_str(line_end);
    }

    /// Parses a receipt strictly: an accepted receipt is written again with the same bytes.
    pub fn parse(bytes: &[u8]) -> Result<Self, ReceiptError> {
        if bytes.len() > MAX_RECEIPT_BYTES {
            return Err(ReceiptError::TooLarge(bytes.len()));
        }
        if !bytes.starts_with(HEADER.as_bytes()) {
            check_utf16(bytes)?;
        }
        let text = str::from_utf8(bytes).map_err(|_| ReceiptError::NotUtf8)?;
        let (header, rest) = text.split_once('\n').ok_or(ReceiptError::Header)?;
        if header != HEADER {
            return Err(ReceiptError::Header);
        }
        let (mut line, mut rest) = rest.split_once('\n').ok_or(ReceiptError::NoIndex)?;
        let mut extra = Vec::new();
        if let Some(base64) = line.strip_prefix(EXTRA) {
            extra = decode_base64(&BASE64, base64).ok_or(ReceiptError::Extra)?;
            // Without extra data the line is omitted, so an empty one would be a second spelling.
            if extra.is_empty() {
                return Err(ReceiptError::Extra);
            }
            (line, rest) = rest.split_once('\n').ok_or(ReceiptError::NoIndex)?;
        }
        let index = line.strip_prefix(INDEX).ok_or(ReceiptError::NoIndex)?.parse()?;
        let mut hashes = Vec::new();
        loop {
            (line, rest) = rest.split_once('\n').ok_or(ReceiptError::NoCheckpoint)?;
            if line.is_empty() {
                break;
            }
            if hashes.len() == InclusionProof::MAX_HASHES {
                return Err(ProofError::TooLong.into());
            }
            hashes.push(parse_hash(line).ok_or(ReceiptError::Hash(hashes.len()))?);
        }
        if rest.is_empty() {
            return Err(ReceiptError::NoCheckpoint);
        }
        Ok(Self { extra, index, proof: InclusionProof::new(hashes)?, checkpoint: rest.to_string() })
    }

    /// Data for the application, empty if there is none. The receipt does not authenticate it.
    #[must_use]
    pub fn extra(&self) -> &[u8] {
        &self.extra
    }

    /// Position of the entry in the log.
    #[must_use]
    pub const fn index(&self) -> LeafIndex {
        self.index
    }

    /// The inclusion proof from the entry to the checkpoint's root.
    #[must_use]
    pub const fn proof(&self) -> &InclusionProof {
        &self.proof
    }

    /// The checkpoint's note, verbatim and unverified.
    #[must_use]
    pub fn checkpoint(&self) -> &str {
        &self.checkpoint
    }
}

/// Writes the receipt's file.
impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut head = String::new();
        Self::write_head(&mut head, &self.extra, self.index, &self.proof, "\n");
        write!(f, "{head}{}", self.checkpoint)
    }
}

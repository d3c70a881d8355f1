//! Rows, and the blocks in which they are stored.
//!
//! ```text
//! block = row... || zeros || CRC-32C of all that[4]       1024 bytes
//! row   = table[1] || key[32] || index[8]
//!       | 4 || index[8]                                   with the table and key of the previous row
//! ```
//!
//! Numbers are big-endian.

use jurat_crypto::Digest;
use jurat_log::LeafIndex;

/// Size of a block in bytes. Most look-ups want only a few rows.
pub(super) const BLOCK_BYTES: usize = 1024;
/// Size of a row with its key, in bytes.
pub(super) const ROW_BYTES: usize = 41;
const CONTENT_BYTES: usize = BLOCK_BYTES - 4;
const SAME_KEY: u8 = 4;

pub(super) type Block = [u8; BLOCK_BYTES];

/// The kind of key by which a row finds its entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::log_store) enum Table {
    /// The entry's leaf hash as submitted.
    Names = 1,
    /// The key of one of its subjects in the subject map.
    Subjects = 2,
    /// The search term of its attestor.
    Attestors = 3,
}

/// A key, and an entry that has it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::log_store) struct Row {
    pub table: Table,
    /// The digest as numbers, which compare faster than bytes.
    key: [u64; 4],
    pub index: LeafIndex,
}

impl Table {
    pub(in crate::log_store) fn row(self, key: &Digest, index: LeafIndex) -> Row {
        let (words, _) = key.as_bytes().as_chunks();
        Row { table: self, key: std::array::from_fn(|word| u64::from_be_bytes(words[word])), index }
    }
}

impl Row {
    pub(in crate::log_store) fn key(&self) -> Digest {
        let mut bytes = [0; 32];
        bytes.copy_from_slice(self.key.map(u64::to_be_bytes).as_flattened());
        Digest::from_bytes(bytes)
    }

    /// Returns the highest possible row with the same key.
    pub(in crate::log_store) const fn end_of_key(mut self) -> Self {
        self.index = LeafIndex::MAX;
        self
    }

    /// The first bits of the row. A higher row never has a lower rank.
    pub(super) const fn rank(&self) -> u64 {
        (self.table as u64) << 62 | self.key[0] >> 2
    }

    /// Bits of the key that are random even among neighbouring rows.
    pub(super) const fn fingerprint(&self) -> u64 {
        self.key[3]
    }
}

/// Encodes as many of the first rows as fit into a block, and returns their number with it.
pub(super) fn encode(rows: &[Row]) -> (Block, usize) {
    let mut block = [0; BLOCK_BYTES];
    let mut free = &mut block[..CONTENT_BYTES];
    let mut count = 0;
    for row in rows {
        if rows[..count].last().is_some_and(|last| last.key == row.key && last.table == row.table) {
            let Some(bytes) = free.split_off_mut(..9) else { break };
            bytes[0] = SAME_KEY;
            bytes[1..].copy_from_slice(&row.index.value().to_be_bytes());
        } else {
            let Some(bytes) = free.split_off_mut(..ROW_BYTES) else { break };
            bytes[0] = row.table as u8;
            bytes[1..33].copy_from_slice(row.key().as_bytes());
            bytes[33..].copy_from_slice(&row.index.value().to_be_bytes());
        }
        count += 1;
    }

    let check = crc32c::crc32c(&block[..CONTENT_BYTES]);
    block[CONTENT_BYTES..].copy_from_slice(&check.to_be_bytes());
    (block, count)
}

/// Returns the checksum that a block states.
pub(super) const fn check_of(block: &Block) -> u32 {
    let [.., a, b, c, d] = *block;
    u32::from_be_bytes([a, b, c, d])
}

/// Passes a block's rows to `visit`, of which there is at least one. Returns `None` if the block is damaged.
pub(super) fn decode(block: &Block, mut visit: impl FnMut(Row)) -> Option<()> {
    let mut rest = &block[..CONTENT_BYTES];
    if crc32c::crc32c(rest) != check_of(block) {
        return None;
    }

    let mut previous = None;
    while let Some(&tag @ 1..) = rest.split_off_first() {
        let mut row = match tag {
            SAME_KEY => previous?,
            _ => {
                let table = *[Table::Names, Table::Subjects, Table::Attestors].get(usize::from(tag - 1))?;
                table.row(&Digest::from_bytes(*rest.split_off(..32)?.first_chunk()?), LeafIndex::MAX)
            }
        };
        row.index = LeafIndex::new(u64::from_be_bytes(*rest.split_off(..8)?.first_chunk()?)).ok()?;
        visit(row);
        previous = Some(row);
    }
    previous.map(drop)
}

//! The parts of a solo log that its tiles lack: each batch's time, decision and checkpoint.
//!
//! A member of a council copies these from the others. A solo log has no others, so its backup and its published copy
//! keep them: without the checkpoints its entries would lose their dates, and without the decisions no other node could
//! join it.

pub(crate) mod survivors;

use std::{
    fs::File,
    io::{BufRead, BufReader, Cursor, Read as _},
    path::{Path, PathBuf},
};

use jurat_log::{BatchStamp, Checkpoint, Note};

use jurat_content::StoredBatch;

/// Maximum size of a line in the file, in bytes.
const MAX_LINE_BYTES: u64 = 64 << 20;
/// Number of batches in a full file of a published copy. The last file is uploaded again in each round, so it is small.
pub(crate) const PUBLISHED_BATCHES: u64 = 64;
/// Maximum size of such a file, in bytes. The largest batches fill a third of it.
const MAX_PUBLISHED_BYTES: usize = 16 << 20;
/// Maximum number of unverified batches that are searched for a checkpoint. A server could offer them without end.
const MAX_SEARCHED_BATCHES: usize = 1 << 20;

/// The beginning of a line among a copy's decisions that bars a file from being committed. It is not a batch.
pub(crate) const VOID: &str = "void ";

/// Returns the batches in a file's content, up to the first one that is missing or damaged.
pub fn read_batches(content: impl BufRead) -> impl Iterator<Item = StoredBatch> {
    read_from(content, Some((1, 0)))
}

/// Like [`read_batches`], for content that may begin anywhere in the log.
pub(crate) fn read_run(content: impl BufRead) -> impl Iterator<Item = StoredBatch> {
    read_from(content, None)
}

/// Reads consecutive batches. `expected` has the sequence and the first index of the first one.
fn read_from(
    mut content: impl BufRead,
    mut expected: Option<(u64, u64)>,
) -> impl Iterator<Item = StoredBatch> {
    let next = move || {
        let mut line = String::new();
        content.by_ref().take(MAX_LINE_BYTES).read_line(&mut line).ok()?;
        let batch = StoredBatch::from_line(&line)?;
        if expected.is_some_and(|expected| expected != (batch.sequence, batch.first)) {
            return None;
        }
        expected = Some((batch.sequence.checked_add(1)?, batch.end));
        Some(batch)
    };
    std::iter::from_fn(next).fuse()
}

/// Returns the path of a published copy's file of batches.
pub(crate) fn published_path(number: u64) -> String {
    format!("decisions/{number}")
}

/// Returns a published copy's batches from a sequence on, unverified, up to the first one that is missing, damaged or
/// without a decision. `get` reads the file at a path, up to a size.
pub fn published_batches(
    mut sequence: u64,
    get: impl Fn(&str, usize) -> Option<Vec<u8>>,
) -> impl Iterator<Item = StoredBatch> {
    let mut file = None;
    let next = move || {
        let before = sequence.checked_sub(1)?;
        if file.is_none() || before.is_multiple_of(PUBLISHED_BATCHES) {
            let content = get(&published_path(before / PUBLISHED_BATCHES), MAX_PUBLISHED_BYTES)?;
            file = Some(read_run(Cursor::new(content)));
        }
        let batch = file.as_mut()?.find(|batch| batch.sequence == sequence && !batch.record.is_empty())?;
        sequence += 1;
        Some(batch)
    };
    std::iter::from_fn(next).fuse()
}

/// Returns the last checkpoint in a published copy's batches, unverified. The search begins at the batch of `from`.
pub(crate) fn last_decided(
    from: Option<&Checkpoint>,
    get: impl Fn(&str, usize) -> Option<Vec<u8>>,
) -> Option<Note> {
    last_decided_below(u64::MAX, from, get)
}

/// Like [`last_decided`], among the batches that begin below an index.
pub(crate) fn last_decided_below(
    index: u64,
    from: Option<&Checkpoint>,
    get: impl Fn(&str, usize) -> Option<Vec<u8>>,
) -> Option<Note> {
    let batches = published_batches(sequence_of(from), get).take(MAX_SEARCHED_BATCHES);
    let batches = batches.take_while(|batch| batch.first < index);
    Note::parse(batches.filter_map(|batch| batch.checkpoint).last()?.as_bytes()).ok()
}

/// Returns the sequence of a checkpoint's batch, or that of the first batch.
fn sequence_of(checkpoint: Option<&Checkpoint>) -> u64 {
    checkpoint.and_then(|checkpoint| BatchStamp::of(checkpoint).ok()?).map_or(1, |stamp| stamp.sequence)
}

/// The file of batches beside the tiles of a backup.
#[derive(Debug, Clone)]
pub struct BatchFile(pub PathBuf);

impl BatchFile {
    /// Returns the file's place in a directory of tiles.
    #[must_use]
    pub fn beside(tiles: &Path) -> Self {
        Self(tiles.join("batches"))
    }

    /// Returns the batches up to the first one that is missing or damaged.
    pub fn read(&self) -> impl Iterator<Item = StoredBatch> + use<> {
        self.open().into_iter().flat_map(read_batches)
    }

    fn open(&self) -> Option<BufReader<File>> {
        // Opening a pipe would wait for its writer.
        self.0.is_file().then(|| File::open(&self.0).ok())?.map(BufReader::new)
    }

    /// Returns the number of entries whose batches the file has undamaged.
    #[must_use]
    pub fn reach(&self) -> u64 {
        self.read().last().map_or(0, |batch| batch.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_damage_yields_a_wrong_batch() {
        let batch = |sequence, first, end| StoredBatch {
            history: None,
            sequence,
            first,
            end,
            time: 7,
            record: "AA==".into(),
            checkpoint: Some("a note\n".into()),
        };
        let batches = [batch(1, 0, 2), batch(2, 2, 2), batch(3, 2, 5)];
        let mut sound = Vec::new();
        for batch in &batches {
            batch.write_line(&mut sound).unwrap();
        }
        let dir = tempfile::tempdir().unwrap();
        let file = BatchFile::beside(dir.path());
        let read = |bytes: &[u8]| {
            std::fs::write(&file.0, bytes).unwrap();
            file.read().collect::<Vec<_>>()
        };
        assert_eq!(read(&sound), batches);

        let lines: Vec<_> = sound.split_inclusive(|byte| *byte == b'\n').collect();
        assert_eq!(read(&[lines[0], lines[2]].concat()), batches[..1]);
        for at in 0..sound.len() {
            let mut flipped = sound.clone();
            flipped[at] ^= 1;
            for found in [read(&flipped), read(&sound[..at])] {
                assert!(found.len() < batches.len() && batches.starts_with(&found), "{at}");
            }
        }
    }
}

//! The batches that have survived in damaged files. These readers go on past a damaged line and a missing file, since a
//! certified checkpoint and a signed decision prove themselves. Nothing that they return is verified.

use std::{
    io::{BufRead, Cursor, Read as _},
    ops::RangeInclusive,
};

use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, Note};

use super::{
    BatchFile, MAX_LINE_BYTES, MAX_PUBLISHED_BYTES, MAX_SEARCHED_BATCHES, PUBLISHED_BATCHES, StoredBatch,
    VOID, published_path, sequence_of,
};

/// Number of consecutive files without a sound batch at which a copy's decisions are taken to end.
const MAX_LOST_FILES: usize = 8;

/// A batch, or `None` for a damaged line.
type Line = Option<StoredBatch>;

fn lines(mut content: impl BufRead) -> impl Iterator<Item = Line> {
    let mut has_failed = false;
    std::iter::from_fn(move || {
        while !has_failed {
            let mut line = Vec::new();
            match content.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line) {
                Ok(0) => break,
                Ok(_) if line.starts_with(VOID.as_bytes()) => {}
                Ok(_) => return Some(str::from_utf8(&line).ok().and_then(StoredBatch::from_line)),
                Err(_) => {
                    has_failed = true;
                    return Some(None);
                }
            }
        }
        None
    })
}

/// Returns the lines of the files in which a published copy keeps the batches with some sequences. They end after
/// `max_lost_files` consecutive files without a sound batch.
fn published_lines(
    sequences: RangeInclusive<u64>,
    max_lost_files: usize,
    get: impl Fn(&str, usize) -> Option<Vec<u8>>,
) -> impl Iterator<Item = Line> {
    let file_of = |sequence: u64| sequence.saturating_sub(1) / PUBLISHED_BATCHES;
    let mut numbers = file_of(*sequences.start())..=file_of(*sequences.end());
    let mut file = None;
    let mut lost_files = 0;
    std::iter::from_fn(move || {
        loop {
            if let Some((number, lines)) = &mut file
                && let Some(line) = Iterator::next(lines)
            {
                let line = Line::filter(line, |batch| file_of(batch.sequence) == *number);
                if line.is_some() {
                    lost_files = 0;
                }
                return Some(line);
            }
            if lost_files == max_lost_files {
                return None;
            }
            lost_files += 1;
            let number = numbers.next()?;
            let content = get(&published_path(number), MAX_PUBLISHED_BYTES).unwrap_or_default();
            file = Some((number, lines(Cursor::new(content))));
        }
    })
}

/// Returns the lines of a published copy from the file of a checkpoint's batch on, or from its first file.
fn search(
    from: Option<&Checkpoint>,
    get: impl Fn(&str, usize) -> Option<Vec<u8>>,
) -> impl Iterator<Item = Line> {
    let first = sequence_of(from);
    published_lines(first..=first.saturating_add(MAX_SEARCHED_BATCHES as u64), MAX_LOST_FILES, get)
}

/// Returns the undamaged batches in a file's content.
pub(crate) fn in_file(content: impl BufRead) -> impl Iterator<Item = StoredBatch> {
    lines(content).flatten()
}

/// Returns the undamaged batches of a backup.
pub(crate) fn in_backup(file: &BatchFile) -> impl Iterator<Item = StoredBatch> + use<> {
    file.open().into_iter().flat_map(in_file)
}

/// Returns a published copy's undamaged batches, from the file of a sequence to that of a checkpoint's batch.
pub(crate) fn in_copy<G: Fn(&str, usize) -> Option<Vec<u8>>>(
    from: u64,
    to: &Checkpoint,
    get: G,
) -> impl Iterator<Item = StoredBatch> + use<G> {
    between(from, sequence_of(Some(to)), get)
}

fn between<G: Fn(&str, usize) -> Option<Vec<u8>>>(
    from: u64,
    to: u64,
    get: G,
) -> impl Iterator<Item = StoredBatch> + use<G> {
    // A mirror has none of the files. A copy that has the last one is worth a search past any gap.
    let has_last = published_lines(to..=to, 1, &get).flatten().next().is_some();
    published_lines(from..=to, if has_last { usize::MAX } else { MAX_LOST_FILES }, get).flatten()
}

/// Returns the last history in a published copy's batches, if it is valid. The search begins at the file of `from`.
pub(crate) fn decided_history(
    from: Option<&Checkpoint>,
    get: impl Fn(&str, usize) -> Option<Vec<u8>>,
) -> Option<CouncilHistory> {
    let json = search(from, get).filter_map(|line| line?.history).last()?;
    CouncilHistory::from_json(json.as_bytes()).ok()
}

/// The last checkpoint in some batches.
#[derive(Debug, Default)]
pub(crate) struct LastCheckpoint {
    note: Option<String>,
    /// True if a damaged line comes after it.
    pub(crate) precedes_damage: bool,
    /// True if a batch with further entries comes after it.
    pub(crate) precedes_entries: bool,
}

impl LastCheckpoint {
    /// Searches a published copy's files of batches, from that of the checkpoint `from` on.
    pub(crate) fn in_copy(from: Option<&Checkpoint>, get: impl Fn(&str, usize) -> Option<Vec<u8>>) -> Self {
        Self::among(search(from, get))
    }

    /// Searches the batches of a backup.
    pub(crate) fn in_backup(file: &BatchFile) -> Self {
        Self::among(file.open().into_iter().flat_map(lines))
    }

    fn among(lines: impl Iterator<Item = Line>) -> Self {
        let mut last = Self::default();
        for line in lines {
            match line {
                Some(StoredBatch { checkpoint: note @ Some(_), .. }) => {
                    last = Self { note, ..Self::default() }
                }
                Some(batch) => last.precedes_entries |= batch.is_undated(),
                None => last.precedes_damage = true,
            }
        }
        last
    }

    /// Returns the checkpoint, if the batches have one.
    pub(crate) fn note(&self) -> Option<Note> {
        Note::parse(self.note.as_ref()?.as_bytes()).ok()
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    fn line(sequence: u64) -> String {
        let checkpoint = Some(sequence.to_string());
        let (first, end) = (sequence - 1, sequence);
        StoredBatch { sequence, first, end, time: 7, record: "AA==".into(), checkpoint, history: None }
            .to_line()
    }

    #[test]
    fn a_search_passes_seven_lost_files_and_ends_at_eight() {
        for (lost, expected) in [(7, vec![1, 513]), (8, vec![1])] {
            let get = |path: &str, _| {
                let number = [0, lost + 1].into_iter().find(|number| published_path(*number) == path)?;
                Some(line(number * PUBLISHED_BATCHES + 1).into_bytes())
            };
            let found: Vec<_> = search(None, get).flatten().map(|batch| batch.sequence).collect();
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn no_gap_hides_the_batches_before_a_known_end_and_a_mirror_is_asked_for_few_files() {
        let sequences = [1, 30, 50].map(|number| number * PUBLISHED_BATCHES + 1);
        let get = |path: &str, _| {
            let is_there = |sequence: &u64| published_path(sequence / PUBLISHED_BATCHES) == path;
            Some(line(sequences.into_iter().find(is_there)?).into_bytes())
        };
        assert_eq!(between(1, sequences[2], get).map(|batch| batch.sequence).collect::<Vec<_>>(), sequences);

        let requests = Cell::new(0);
        let refuse = |_: &str, _| {
            requests.update(|count| count + 1);
            None
        };
        assert_eq!((between(1, sequences[2], refuse).count(), requests.get()), (0, MAX_LOST_FILES + 1));
    }

    #[test]
    fn a_server_that_sends_one_file_for_every_path_ends_the_search() {
        for content in ["<html>\n".into(), line(1)] {
            let requests = Cell::new(0);
            LastCheckpoint::in_copy(None, |_, _| {
                requests.update(|count| count + 1);
                Some(content.clone().into_bytes())
            });
            assert!(requests.get() <= MAX_LOST_FILES + 1);
        }
    }

    #[test]
    fn only_damage_after_the_last_checkpoint_counts_and_a_void_is_not_damage() {
        let last_in = |text: String| {
            let last = LastCheckpoint::among(lines(text.as_bytes()));
            (last.note.unwrap(), last.precedes_damage)
        };
        assert_eq!(last_in(format!("{}x{}{}", line(1), line(2), line(3))), ("3".into(), false));
        assert_eq!(last_in(format!("{}x{}", line(1), line(2))), ("1".into(), true));
        assert_eq!(last_in(format!("{}{VOID}2 00\n", line(1))), ("1".into(), false));
    }
}

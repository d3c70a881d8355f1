//! The files of several copies of a log, read as one source. Their reader verifies them, wherever they come from.

use std::sync::Arc;

use jurat_log::Note;
use jurat_verify::Source;

use crate::{
    Failure,
    shared::log_source::{OpenedLog, Tiles},
};

/// Sources, in the order in which they are asked.
#[derive(Clone, Default)]
pub(super) struct Pool(pub(super) Vec<Arc<dyn Source>>);

impl Pool {
    /// Opens the log at a checkpoint once with each source in front, since the first file that is found may be damaged.
    pub(super) fn open<'a>(&'a self, note: &'a Note) -> impl Iterator<Item = OpenedLog> + 'a {
        (0..self.0.len()).filter_map(|first| {
            let mut pool = self.clone();
            pool.0.rotate_left(first);
            OpenedLog::new(Tiles::new(Arc::new(pool)), note, note.clone()).ok()
        })
    }
}

impl Source for Pool {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.0.iter().find_map(|source| source.get(path, limit).ok()?))
    }
}

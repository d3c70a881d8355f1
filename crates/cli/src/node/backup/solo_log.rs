//! The copy of a solo log, which no other member has: its tiles, and the batches that they lack.

use std::{fs::File, io::BufWriter, path::Path, sync::Arc};

use jurat_backup::BatchFile;
use jurat_content::{StoredBatch, stored_batches};
use jurat_crypto::NetworkId;
use jurat_engine::DiskSpace;
use jurat_mail_node::{ReaderAnswer, ReaderRequest};
use jurat_store::{DataDir, DataDirError, LogStore, ScratchFs};
use jurat_text::names;

use super::Interruption;
use crate::{
    Failure,
    shared::{files, log_source::LogArguments, node_dir::NodeDir, output::Output, owner},
};

/// A solo log that is being backed up.
pub(super) struct SoloLog<'a> {
    pub(super) node: &'a NodeDir,
    pub(super) network: NetworkId,
    pub(super) interruption: &'a Interruption,
}

impl SoloLog<'_> {
    /// Copies the log, with every entry for which the running node has given a receipt.
    pub(super) fn copy(&self, tiles: &Path, output: Output) -> Result<(), Failure> {
        let data = &self.node.config.data;
        if !data.join("format").exists() {
            let data = names::shown(data);
            return Err(Failure::Local(format!(
                "there is no log in {data}: node.toml or JURAT_DATA must name the node's data"
            )));
        }
        if self.open_if_stopped()?.is_none() {
            self.await_stored()?;
        }
        if !data.join("log/checkpoint").exists() {
            return Ok(());
        }

        let log = LogArguments::latest_of(data.join("log")).open(None)?;
        let before = DiskSpace::of(data);
        let may_go_on = || {
            if before.zip(DiskSpace::of(data)).is_some_and(|(before, now)| has_crossed_limit(before, now)) {
                let reason =
                    "the copy would take the room that the node needs: put the backup on another disk";
                return Err(Failure::Local(reason.into()));
            }
            self.interruption.check()
        };
        crate::logs::log::copy_log(&log, tiles, output, &may_go_on)?;

        // A backup without dates is better than none, and the check of the copy reports the lack.
        if let Err(failure) = self.copy_batches(&BatchFile::beside(tiles), log.size().value()) {
            self.interruption.check()?;
            output.complain(&format!("warning: can't copy the log's dates: {}", failure.message()));
        }
        Ok(())
    }

    /// Opens the data without changing it, unless a node is using it.
    fn open_if_stopped(&self) -> Result<Option<DataDir>, Failure> {
        match DataDir::open_existing(Arc::new(ScratchFs::default()), &self.node.config.data, self.network) {
            Err(DataDirError::InUse { .. }) => Ok(None),
            opened => opened.map_err(Failure::local),
        }
    }

    /// Waits until the tiles have the entries that the node has certified so far. If they don't come, an older backup is
    /// better than none.
    fn await_stored(&self) -> Result<(), Failure> {
        let certified = self.node.status().map_or(0, |status| status.certified_size);
        LogArguments::latest_of(self.node.config.data.join("log"))
            .await_size(certified, || self.interruption.check())
    }

    fn copy_batches(&self, to: &BatchFile, size: u64) -> Result<(), Failure> {
        let Some(data) = self.open_if_stopped()? else {
            let ask = |from| match owner::ask_reader_with(self.node, &ReaderRequest::Batches(from))? {
                ReaderAnswer::Batches(batches) => Ok(batches),
                _ => Err(owner::other_answer()),
            };
            return self.write_batches(to, size, ask);
        };
        LogStore::check_index(data.path()).map_err(Failure::local)?;
        let (store, _) = LogStore::open_existing(&data).map_err(Failure::local)?;
        self.write_batches(to, size, |from| stored_batches(&store.reader(), from).map_err(Failure::local))
    }

    fn write_batches(
        &self,
        to: &BatchFile,
        size: u64,
        page_from: impl Fn(u64) -> Result<Vec<StoredBatch>, Failure>,
    ) -> Result<(), Failure> {
        let unwritable = |error| files::unwritable(&to.0, &error);
        let mut file = BufWriter::new(File::create(&to.0).map_err(unwritable)?);
        let mut next = 1;
        loop {
            self.interruption.check()?;
            let page = page_from(next)?;
            if page.is_empty() {
                return Err(Failure::Local(format!("the index lacks batch {next}")));
            }
            for batch in page {
                batch.write_line(&mut file).map_err(unwritable)?;
                if batch.end >= size {
                    let file = file.into_inner().map_err(|failed| unwritable(failed.into_error()))?;
                    return Ok(file.sync_all().map_err(unwritable)?);
                }
                next += 1;
            }
        }
    }
}

/// Returns true if the node's disk has fallen below a limit at which it turns writers away. A disk that was below it
/// already is no reason to refuse a backup.
fn has_crossed_limit(before: DiskSpace, now: DiskSpace) -> bool {
    [now.reserve, now.floor].into_iter().any(|limit| now.free < limit && limit <= before.free)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_stops_where_it_takes_the_nodes_room() {
        let disk = |free| DiskSpace { free, reserve: 100, floor: 10 };
        for (before, now, stops) in
            [(500, 100, false), (500, 99, true), (99, 10, false), (99, 9, true), (9, 9, false)]
        {
            assert_eq!(has_crossed_limit(disk(before), disk(now)), stops, "{before} {now}");
        }
    }
}

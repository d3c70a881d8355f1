//! The sealed file of an answer on its way to a source. Its chunks wait in a file, so that another run can go on.

use std::{io, path::Path};

use jurat_mail::{FileId, SEALED_CHUNK_BYTES};
use jurat_mail_node::{intact_chunks, write_chunks};

use super::line::Line;
use crate::{Failure, shared::output::Output};

/// Fetches the chunks that `part` lacks. If a node fails or withholds them, the next one is asked for the rest.
pub(super) fn download(lines: &mut [Line], id: &FileId, part: &Path, output: Output) -> Result<(), Failure> {
    let mut result = Ok(());
    for line in lines {
        result = download_from(line, id, part, output);
        if result.is_ok() {
            break;
        }
    }
    result
}

fn download_from(line: &mut Line, id: &FileId, part: &Path, output: Output) -> Result<(), Failure> {
    let unwritable =
        |error: io::Error| Failure::io(part, &error, format!("can't write {}: {error}", part.display()));
    let bar = output.progress(id.chunks().into(), "fetching");
    let mut have = intact_chunks(part, id).unwrap_or(0);
    while have < id.chunks() {
        bar.set_position(have.into());
        let chunks = line
            .carry(|window| Ok((format!("/api/v1/files/{id}?from={have}&count={window}"), None)))?
            .success()?;
        let count = id.genuine_chunks(have, &chunks);
        if count == 0 || count as usize * SEALED_CHUNK_BYTES != chunks.len() {
            return Err(Failure::BadResponse("the node sent something other than the file".into()));
        }
        write_chunks(part, have, &chunks).and_then(|file| file.sync_data()).map_err(unwritable)?;
        have += count;
    }
    bar.finish_and_clear();
    Ok(())
}

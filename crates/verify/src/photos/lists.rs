//! Downloads of the lists of photos, from a node's pages or from the files of a published log.

use std::collections::BTreeSet;

use jurat_api::{MAX_PHOTO_KEYS, PHOTO_PAGE_ROWS, PhotoKind, PhotoList, PhotoSigner, PhotoSigners};
use jurat_log::{Checkpoint, MAX_NOTE_BYTES, Note, lookup::LOOKUP_RUN};
use jurat_photo::{Row, Rows};
use jurat_trust::{FederationId, KeyBytes};

use crate::{Failure, Source, source::lookup::Node};

/// Maximum size of the list of signers, and of a published list, in bytes.
const MAX_FILE_BYTES: usize = 16 << 20;
/// Maximum number of requests for rows to one source. One that lies could otherwise keep a reader busy for ever.
const MAX_REQUESTS: usize = 100_000;
/// Maximum number of rows from one source.
const MAX_ROWS: usize = 100_000_000;

/// Returns the source's hints about signers, or `None` if it has no lists that reach its checkpoint.
pub(super) fn signers(source: &dyn Source) -> Result<Option<PhotoSigners>, Failure> {
    let hints = read_signers(source)?;
    // A node refuses to answer while its lists are behind.
    if !hints.as_ref().is_some_and(|hints| hints.published) {
        return Ok(hints);
    }
    let size = claimed_size(source)?;
    let is_whole = |hints: &PhotoSigners| hints.log_size >= size;
    match hints.filter(is_whole) {
        Some(hints) => Ok(Some(hints)),
        // The publisher may have finished a round between the two requests.
        None => Ok(read_signers(source)?.filter(is_whole)),
    }
}

/// Returns the size of the source's checkpoint. It is not verified, since a source can leave photos out anyway.
fn claimed_size(source: &dyn Source) -> Result<u64, Failure> {
    let note = source.get("checkpoint", MAX_NOTE_BYTES)?.and_then(|bytes| Note::parse(&bytes).ok());
    let checkpoint = note.and_then(|note| Checkpoint::parse(note.text()).ok());
    Ok(checkpoint
        .ok_or_else(|| Failure::BadResponse("it has no checkpoint that can be read".into()))?
        .size()
        .value())
}

fn read_signers(source: &dyn Source) -> Result<Option<PhotoSigners>, Failure> {
    let json = source.get(PhotoSigners::PATH, MAX_FILE_BYTES)?;
    json.map(|json| serde_json::from_slice(&json).map_err(nonsense)).transpose()
}

/// Shows the rows of the photos of a key and its federation to `visit`. Nothing in them is proven.
pub fn scan_photos_of(
    node: &Node,
    key: KeyBytes,
    federation: Option<&FederationId>,
    visit: &mut dyn FnMut(Rows<'_>),
) -> Result<usize, Failure> {
    let hints = signers(node.source())?
        .ok_or_else(|| Failure::Unsupported("the node serves no lists of photos".into()))?;
    read(node.source(), &hints, PhotoKind::Photo, &hints.with_colleagues(key, federation), visit)
}

/// Shows the rows of some keys to `visit`, and returns their number.
pub(super) fn read(
    source: &dyn Source,
    hints: &PhotoSigners,
    kind: PhotoKind,
    keys: &BTreeSet<KeyBytes>,
    visit: &mut dyn FnMut(Rows<'_>),
) -> Result<usize, Failure> {
    let mut download = Download { source, visit, requests: 0, rows: 0 };
    if hints.published {
        let named: BTreeSet<_> =
            hints.of(kind).unwrap_or_default().iter().filter_map(PhotoSigner::key_bytes).collect();
        keys.iter().try_for_each(|key| download.files_of(kind.of(*key), named.contains(key)))?;
    } else {
        let keys: Vec<_> = keys.iter().copied().collect();
        keys.chunks(MAX_PHOTO_KEYS).try_for_each(|keys| download.pages_of(kind, keys))?;
    }
    Ok(download.rows)
}

struct Download<'a> {
    source: &'a dyn Source,
    visit: &'a mut dyn FnMut(Rows<'_>),
    requests: usize,
    rows: usize,
}

impl Download<'_> {
    fn pages_of(&mut self, kind: PhotoKind, keys: &[KeyBytes]) -> Result<(), Failure> {
        let route = kind.route();
        let mut after = None;
        loop {
            let page = self.get(&kind.page_path(keys, after), PHOTO_PAGE_ROWS * Row::BYTES)?;
            let page = page.ok_or_else(|| Failure::Unsupported(format!("it does not serve {route}")))?;
            let rows = self.show(&page)?;
            if rows.len() < PHOTO_PAGE_ROWS {
                return Ok(());
            }

            let last = rows.iter().last().map(Row::index);
            if last <= after {
                return Err(nonsense("they do not end"));
            }
            after = last;
        }
    }

    /// `is_named` is true if the signers say that the list exists. A refusal to serve it must not pass for a miss.
    fn files_of(&mut self, list: PhotoList, is_named: bool) -> Result<(), Failure> {
        let path = list.runs_path();
        let listed = if is_named {
            self.get(&path, MAX_FILE_BYTES)?
        } else {
            self.request()?.get_if_any(&path, MAX_FILE_BYTES)?
        };
        let listed = listed.unwrap_or_default();
        let runs: Result<BTreeSet<u64>, _> =
            String::from_utf8_lossy(&listed).lines().map(str::parse).collect();
        let limit = usize::try_from(LOOKUP_RUN).map_or(MAX_FILE_BYTES, |rows| rows * Row::BYTES);
        for run in runs.map_err(nonsense)? {
            let rows = self.get(&list.rows_path(run), limit)?.unwrap_or_default();
            self.show(&rows)?;
        }
        Ok(())
    }

    fn get(&mut self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        self.request()?.get(path, limit)
    }

    /// Counts a request, and returns the source unless a limit is reached.
    fn request(&mut self) -> Result<&dyn Source, Failure> {
        self.requests += 1;
        if self.requests > MAX_REQUESTS || self.rows > MAX_ROWS {
            return Err(Failure::Unsupported(
                "its lists of photos are too long: search fewer signers".into(),
            ));
        }
        Ok(self.source)
    }

    fn show<'l>(&mut self, list: &'l [u8]) -> Result<Rows<'l>, Failure> {
        let rows = Rows::parse(list).map_err(nonsense)?;
        self.rows += rows.len();
        (self.visit)(rows);
        Ok(rows)
    }
}

fn nonsense(error: impl std::fmt::Display) -> Failure {
    Failure::BadResponse(format!("its lists of photos make no sense: {error}"))
}

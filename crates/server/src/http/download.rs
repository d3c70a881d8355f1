//! Large bundles, which are read only as fast as their clients take them.
//!
//! A bundle may have 16 MiB. In pieces, a slow client holds little memory, and one that leaves causes no further work.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use axum::body::{Body, Bytes, HttpBody};
use flate2::{Compress, Compression, Crc, FlushCompress};
use hyper::body::{Frame, SizeHint};
use jurat_http::{BoxFuture, Problem, Seat};
use jurat_log::{Redaction, push_entry};
use jurat_store::ItemHead;

/// Size in bytes at which no further item is added to a piece.
const PIECE_BYTES: usize = 48 << 10;
/// The header of a gzip file without a name or a time (RFC 1952).
const GZIP_HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
/// An empty block that ends a compressed stream (RFC 1951).
const LAST_BLOCK: [u8; 2] = [3, 0];

/// Reads the item that is served at a place, with its meaning if it is a stand-in.
type ReadItem = Box<dyn Fn(usize) -> Result<(Arc<[u8]>, Option<Redaction>), Problem> + Send>;

/// A bundle whose entries are not read yet.
pub(super) struct LargeBundle {
    /// The heads of the items as they are stored.
    heads: Vec<ItemHead>,
    /// The places of withheld entries, whose stand-ins have unknown lengths.
    withheld: Vec<usize>,
    read: ReadItem,
    /// Number of items that were sent.
    sent: usize,
    /// The checksum of those items, if the answer is compressed.
    gzip: Option<Crc>,
}

impl LargeBundle {
    /// Also returns the first stand-in.
    pub(super) fn new(
        heads: Vec<ItemHead>,
        is_withheld: impl Fn(usize) -> bool,
        read: ReadItem,
    ) -> Result<(Self, Option<Redaction>), Problem> {
        let withheld = (0..heads.len()).filter(|place| is_withheld(*place)).collect();
        let mut likely =
            (0..heads.len()).filter(|place| heads[*place].may_be_placeholder() || is_withheld(*place));
        let first =
            likely.find_map(|place| read(place).map(|(_, redaction)| redaction).transpose()).transpose()?;
        Ok((Self { heads, withheld, read, sent: 0, gzip: None }, first))
    }

    /// Returns a body that takes a turn for each piece. After an error it breaks off, which closes the connection.
    pub(super) fn into_body(self, seat: Seat, compresses: bool) -> Body {
        let left = (!compresses && self.withheld.is_empty())
            .then(|| self.heads.iter().map(|head| head.stored_bytes() as u64).sum());
        Body::new(Download { next: Self { gzip: compresses.then(Crc::new), ..self }.next_piece(seat), left })
    }

    fn next_piece(mut self, seat: Seat) -> Option<NextPiece> {
        if self.sent == self.heads.len() {
            return None;
        }
        Some(Box::pin(async move {
            let (piece, rest) = seat.run(move |_| Ok((self.read_piece()?, self))).await?;
            Ok((piece, rest, seat))
        }))
    }

    fn read_piece(&mut self) -> Result<Vec<u8>, Problem> {
        let (mut piece, mut bytes_read, is_first) = (Vec::new(), 0, self.sent == 0);
        while bytes_read < PIECE_BYTES
            && let Some(head) = self.heads.get(self.sent)
        {
            let (item, _) = (self.read)(self.sent)?;
            if ItemHead::of(&item) != *head && !self.withheld.contains(&self.sent) {
                return Err(Problem::internal(&"an entry was erased while its bundle was being sent"));
            }
            push_entry(&mut piece, &item).map_err(|error| Problem::internal(&error))?;
            bytes_read += head.stored_bytes();
            self.sent += 1;
        }

        let Some(check) = &mut self.gzip else { return Ok(piece) };
        check.update(&piece);
        let start: &[u8] = if is_first { &GZIP_HEADER } else { &[] };
        let mut piece = [start, &deflate(&piece)?].concat();
        if self.sent == self.heads.len() {
            piece.extend(
                [&LAST_BLOCK[..], &check.sum().to_le_bytes(), &check.amount().to_le_bytes()].concat(),
            );
        }
        Ok(piece)
    }
}

/// Compresses a piece to blocks that others can follow. A compressor that lasted would take more memory than the pieces.
fn deflate(piece: &[u8]) -> Result<Vec<u8>, Problem> {
    let mut blocks = Vec::with_capacity(2 * piece.len() + 1024);
    let mut compressor = Compress::new(Compression::fast(), false);
    let is_whole = compressor.compress_vec(piece, &mut blocks, FlushCompress::Sync).is_ok()
        && compressor.total_in() == piece.len() as u64;
    if is_whole { Ok(blocks) } else { Err(Problem::internal(&"a bundle can't be compressed")) }
}

type NextPiece = BoxFuture<Result<(Vec<u8>, LargeBundle, Seat), Problem>>;

struct Download {
    next: Option<NextPiece>,
    /// Number of bytes that remain, if it is known.
    left: Option<u64>,
}

impl HttpBody for Download {
    type Data = Bytes;
    type Error = String;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, String>>> {
        let Some(next) = &mut self.next else { return Poll::Ready(None) };
        let read = ready!(next.as_mut().poll(context));
        self.next = None;

        let (piece, rest, seat) = read.map_err(|problem| problem.detail)?;
        self.next = rest.next_piece(seat);
        self.left = self.left.map(|left| left - piece.len() as u64);
        Poll::Ready(Some(Ok(Frame::data(piece.into()))))
    }

    fn size_hint(&self) -> SizeHint {
        self.left.map_or_else(SizeHint::new, SizeHint::with_exact)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use rand::{Rng as _, SeedableRng as _, rngs::StdRng};

    use super::*;

    #[test]
    fn compressed_pieces_make_one_gzip_file() {
        let (mut random, mut whole) = (StdRng::seed_from_u64(1), Vec::new());
        let shapes = [(49_000, 255), (65_535, 255), (65_535, 0), (0, 0), (49_000, 63), (65_535, 3), (1, 255)];
        let items: [Arc<[u8]>; 7] = shapes
            .map(|(length, mask)| (0..length).map(|_| random.next_u32().to_le_bytes()[0] & mask).collect());
        for item in &items {
            push_entry(&mut whole, item).unwrap();
        }
        let heads = items.each_ref().map(|item| ItemHead::of(item));
        let (mut bundle, _) = LargeBundle::new(
            heads.into(),
            |_| false,
            Box::new(move |place| Ok((items[place].clone(), None))),
        )
        .unwrap();
        bundle.gzip = Some(Crc::new());

        let (mut sent, mut received) = (Vec::new(), Vec::new());
        while bundle.sent < heads.len() {
            sent.extend(bundle.read_piece().unwrap());
        }
        flate2::read::GzDecoder::new(&*sent).read_to_end(&mut received).unwrap();
        assert!(received == whole && sent.len() < whole.len());
    }
}

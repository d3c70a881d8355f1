//! Tiles and bundles in the layout of C2SP, of the node's own log and of mirrored ones.
//!
//! A bundle with stand-ins is served only at `tile/redacted/<index>`. Entries are compressed for clients that accept it.

use std::io::Write as _;

use axum::{
    Extension,
    body::Body,
    extract::{Path, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use flate2::{Compression, write::GzEncoder};
use jurat_crypto::Digest;
use jurat_http::{
    IsDownload, Lane, Problem, Reads,
    headers::{BRIEF, FOR_EVER, OCTETS},
};
use jurat_log::{LeafIndex, Redaction, TILE_WIDTH, TileCoord, TileError, TileKind};
use jurat_store::LogError;

use super::{LogView, download::LargeBundle, hidden};
use crate::mirror::Mirrors;

/// Size in bytes above which a bundle is read piece by piece, as its client takes it.
const LARGE_BYTES: usize = 256 << 10;

enum Content {
    Whole(Vec<u8>),
    Large(LargeBundle),
}

/// A tile, with the first of its stand-ins.
type Found = (Content, Option<Redaction>);

/// `GET /tile/<level>/<index>` and `GET /tile/entries/<index>`: a partial or full tile.
pub(crate) async fn own(
    State(log): State<LogView>,
    Path(path): Path<String>,
    reads: Reads,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let (coord, takes_redacted) = parse_tile(&path)
        .map_err(|error| Problem::new(StatusCode::NOT_FOUND, "not a tile", error.to_string()))?;
    if log.hides(coord) {
        return Err(log.pruned());
    }
    serve(reads, coord, takes_redacted, &headers, move || read_own(log, coord)).await
}

/// `GET /logs/<hex SHA-256 of the origin>/tile/<level>/<index>` and `.../tile/entries/<index>`: a mirrored tile.
pub(crate) async fn mirrored(
    State(mirrors): State<Mirrors>,
    Path((origin, path)): Path<(String, String)>,
    reads: Reads,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let origin: Digest = origin.parse().map_err(|_| missing("no such log is mirrored here"))?;
    let (coord, takes_redacted) = parse_tile(&path).map_err(|error| missing(&error.to_string()))?;
    serve(reads, coord, takes_redacted, &headers, move || read_mirrored(&mirrors, &origin, coord)).await
}

/// Parses a path below `tile/`. Also returns true if it accepts a bundle with stand-ins.
pub(crate) fn parse_tile(path: &str) -> Result<(TileCoord, bool), TileError> {
    match path.strip_prefix("redacted/") {
        Some(number) => Ok((format!("tile/entries/{number}").parse()?, true)),
        None => Ok((format!("tile/{path}").parse()?, false)),
    }
}

fn read_own(log: LogView, coord: TileCoord) -> Result<Found, Problem> {
    let failed = |error| match error {
        LogError::NoSuchTile { .. } => missing("the log has no tile of this path"),
        error => Problem::internal(&error),
    };
    // Caches keep a tile for ever, and a restore would give the indexes beyond this size to other entries.
    let size = log.reader.public_size();
    if !coord.is_within(size) {
        return Err(failed(LogError::NoSuchTile { asked: coord, size }));
    }
    if coord.kind() != TileKind::Entries {
        return Ok((Content::Whole(log.reader.served(coord).map_err(failed)?), None));
    }
    let withheld = log.withheld()?;
    let Some(heads) = log.reader.large_bundle(coord, LARGE_BYTES).map_err(failed)? else {
        let (bytes, redaction) = withheld.bundle(&log.reader, coord).map_err(failed)?;
        return Ok((Content::Whole(bytes), redaction));
    };

    let list = withheld.clone();
    let is_withheld = |place| list.0.contains_key(&index_in(coord, place));
    let (bundle, redaction) = LargeBundle::new(
        heads,
        is_withheld,
        Box::new(move |place| {
            let index = index_in(coord, place);
            let entry = log.reader.entry(index).map_err(failed)?;
            let redaction = withheld.redaction(&log.reader, index, &entry);
            Ok((redaction.as_ref().map_or(entry, |redaction| redaction.encode().into()), redaction))
        }),
    )?;
    Ok((Content::Large(bundle), redaction))
}

fn read_mirrored(mirrors: &Mirrors, origin: &Digest, coord: TileCoord) -> Result<Found, Problem> {
    let failed = |error| Problem::internal(&error);
    let Some((file, hashes)) = mirrors.large_bundle(origin, coord, LARGE_BYTES).map_err(failed)? else {
        let tile = mirrors.tile(origin, coord).map_err(failed)?;
        let (bytes, redaction) =
            tile.ok_or_else(|| missing("the copy of the log has no tile of this path"))?;
        return Ok((Content::Whole(bytes), redaction));
    };

    let heads = file.heads().to_vec();
    let (bundle, redaction) = LargeBundle::new(
        heads,
        |_| false,
        Box::new(move |place| {
            let item = file.item(place).map_err(failed)?;
            let redaction = if file.is_redacted() {
                Redaction::decode(&item)
            } else {
                let stand_in = |hash| Redaction::of_leaf(&item, index_in(coord, place).value(), hash);
                hashes.get(place).and_then(stand_in).map(Redaction::unproven)
            };
            Ok((item, redaction))
        }),
    )?;
    Ok((Content::Large(bundle), redaction))
}

fn index_in(bundle: TileCoord, place: usize) -> LeafIndex {
    LeafIndex::new(bundle.index() * TILE_WIDTH as u64 + place as u64).unwrap_or(LeafIndex::MAX)
}

fn missing(detail: &str) -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "no such tile", detail)
}

/// Answers with a tile, unless it has a stand-in that the client does not expect.
async fn serve(
    reads: Reads,
    coord: TileCoord,
    takes_redacted: bool,
    headers: &HeaderMap,
    read: impl FnOnce() -> Result<Found, Problem> + Send + 'static,
) -> Result<Response, Problem> {
    let is_entries = coord.kind() == TileKind::Entries;
    let compresses = is_entries && accepts_gzip(headers);
    let seat = reads.seat(Lane::Tile)?;
    let answer = seat.run(move |_| {
        let found = read()?;
        let download = matches!(found.0, Content::Large(_)).then_some(Extension(IsDownload));
        let body = match found {
            (_, Some(redaction)) if !takes_redacted => {
                return Ok(([(header::CACHE_CONTROL, BRIEF)], hidden::unavailable_bundle(coord, &redaction))
                    .into_response());
            }
            (Content::Large(bundle), _) => bundle.into_body(reads.seat(Lane::Download)?, compresses),
            (Content::Whole(bytes), _) if compresses => {
                gzip(&bytes).map_err(|error| Problem::internal(&error))?.into()
            }
            (Content::Whole(bytes), _) => Body::from(bytes),
        };

        let kind = [
            (header::CONTENT_TYPE, OCTETS),
            (header::CACHE_CONTROL, if takes_redacted { BRIEF } else { FOR_EVER }),
        ];
        let vary = is_entries.then_some([(header::VARY, HeaderValue::from_static("accept-encoding"))]);
        Ok((download, kind, vary, compresses.then_some([(header::CONTENT_ENCODING, "gzip")]), body)
            .into_response())
    });
    answer.await
}

/// Returns true if a client accepts gzip (RFC 9110, section 12.5.3).
fn accepts_gzip(headers: &HeaderMap) -> bool {
    let values = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|coding| {
        let mut parts = coding.split(';').map(str::trim);
        let named = parts.next().is_some_and(|name| name.eq_ignore_ascii_case("gzip"));
        named && !parts.any(|weight| weight.replace(' ', "").trim_end_matches(['0', '.']) == "q=")
    })
}

fn gzip(bytes: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::with_capacity(bytes.len() / 2), Compression::fast());
    encoder.write_all(bytes)?;
    encoder.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gzip_is_for_who_asks_for_it() {
        for (value, takes) in [
            ("gzip", true),
            ("br, GZIP;q=0.5", true),
            ("deflate,gzip ; q=1.0", true),
            ("", false),
            ("identity", false),
            ("gzip;q=0", false),
            ("gzip; q=0.000", false),
            ("xgzip", false),
        ] {
            let headers = [(header::ACCEPT_ENCODING, HeaderValue::from_static(value))];
            assert_eq!(accepts_gzip(&headers.into_iter().collect()), takes, "{value:?}");
        }
    }
}

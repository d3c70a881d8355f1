//! False alarms: how often a search lists an unrelated picture by its hash alone.
//!
//! Each JPEG file in a folder gives ten rows: the whole photo and nine crops. Each photo is then searched among the rows
//! of all the others.

use std::{fs, io::Cursor, path::Path};

use jurat_photo::{CLOSE_DISTANCE, MAX_DISTANCE, Picture, RELATED_DISTANCE, Row, Rows, Search};
use zune_jpeg::JpegDecoder;

use crate::{Outcome, figure};

pub(crate) fn run(folder: &Path) -> Outcome {
    let mut paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<Outcome<Vec<_>>>()?;
    paths.sort();
    let mut rows = Vec::new();
    for (index, path) in (0..).zip(&paths) {
        for picture in views(&fs::read(path)?).map_err(|error| format!("{}: {error}", path.display()))? {
            rows.push(Row::new(picture.hash(), picture.shape(), index).ok_or("too many photos")?);
        }
    }

    let mut searches = 0;
    let mut nearest = Vec::new();
    for (index, path) in (0..).zip(&paths) {
        let others: Vec<u8> =
            rows.iter().filter(|row| row.index() != index).flat_map(|row| row.to_bytes()).collect();
        let mut search = Search::new(&Picture::decode(&fs::read(path)?)?);
        searches += u32::from(!search.is_plain());
        search.scan(Rows::parse(&others)?);
        if let Some(hit) = search.take_candidates().kept.first() {
            let other = &paths[usize::try_from(hit.row.index())?];
            eprintln!("{} bits: {} and {}", hit.distance, path.display(), other.display());
            nearest.push(hit.distance);
        }
    }

    figure("pictures in the list", u32::try_from(rows.len())?.into(), "");
    figure("searches", searches.into(), "");
    for limit in [CLOSE_DISTANCE, RELATED_DISTANCE, MAX_DISTANCE] {
        let alarms = u32::try_from(nearest.iter().filter(|distance| **distance <= limit).count())?;
        figure(&format!("searches with another picture within {limit} bits"), alarms.into(), "");
    }
    Ok(())
}

/// Returns a photo, and its crops to three fifths of each side in a grid of three by three.
fn views(jpeg: &[u8]) -> Outcome<Vec<Picture>> {
    let mut decoder = JpegDecoder::new(Cursor::new(jpeg));
    let pixels = decoder.decode()?;
    let (width, height) = decoder.dimensions().ok_or("it has no size")?;
    let channels = pixels.len() / (width * height);
    let rgba: Vec<u8> =
        pixels.chunks(channels).flat_map(|it| [it[0], it[1 % channels], it[2 % channels], 255]).collect();

    let mut views = vec![Picture::decode(jpeg)?];
    let wide = width * 3 / 5;
    let tall = height * 3 / 5;
    for place in 0..9 {
        let left = place % 3 * width / 5;
        let top = place / 3 * height / 5;
        let lines: Vec<_> = (top..top + tall).map(|y| &rgba[4 * (y * width + left)..][..4 * wide]).collect();
        views.push(Picture::from_rgba(wide.try_into()?, tall.try_into()?, &lines.concat())?);
    }
    Ok(views)
}

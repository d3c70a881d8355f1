//! How many copies are found and marked, and whether a wrong photo is confirmed.

use std::collections::BTreeMap;

use jurat_photo::{Area, Row, Rows, Search};

use crate::{Outcome, figure, samples::Samples};

/// Wrong candidates are rare in a short list. So one copy in this many is also compared with the nearest wrong photo.
const FORCED_EVERY: usize = 7;

#[derive(Default)]
struct Rate {
    yes: u32,
    all: u32,
}

impl Rate {
    fn count(&mut self, is_yes: bool) {
        self.yes += u32::from(is_yes);
        self.all += 1;
    }
}

pub(crate) fn run(Samples { photos, copies }: Samples) -> Outcome {
    let rows = photos
        .iter()
        .zip(0..)
        .filter_map(|(photo, n)| Row::new(photo.original.hash(), photo.original.shape(), n));
    let list: Vec<u8> = rows.flat_map(Row::to_bytes).collect();
    let mut rates: BTreeMap<&str, Rate> = BTreeMap::new();
    let mut worst_agreement = 0.0_f64;
    for (number, sample) in copies.enumerate() {
        let sample = sample?;
        let mut search = Search::new(&sample.copy);
        search.scan(Rows::parse(&list)?);
        let candidates = search.take_candidates().kept;
        let listed: Vec<usize> = candidates.iter().flat_map(|hit| usize::try_from(hit.row.index())).collect();

        let mut wrong: Vec<usize> = listed.iter().copied().filter(|&photo| photo != sample.photo).collect();
        if wrong.is_empty() && number % FORCED_EVERY == 0 {
            let others = (0..photos.len()).filter(|&photo| photo != sample.photo);
            wrong.extend(
                others.min_by_key(|&photo| photos[photo].original.hash().distance(&sample.copy.hash())),
            );
        }
        for photo in wrong {
            let comparison = search.compare(&photos[photo].fetched);
            worst_agreement = worst_agreement.max(comparison.agreement);
            rates.entry("wrong photos confirmed").or_default().count(comparison.confirmed);
        }

        let comparison =
            listed.contains(&sample.photo).then(|| search.compare(&photos[sample.photo].fetched));
        let is_found = comparison.as_ref().is_some_and(|comparison| comparison.confirmed);
        let marks: Vec<Area> =
            comparison.iter().flat_map(|found| &found.marks).map(|mark| mark.signed).collect();
        let is_marked = marks.iter().any(|mark| sample.edit.is_none_or(|edit| touches(*mark, edit)));

        let found = if sample.kind == "beyond" { "copies beyond the design found" } else { "copies found" };
        rates.entry(found).or_default().count(is_found);
        let marked = match sample.edit {
            Some(edit) if edit.size() < 0.005 => Some("smaller edits marked"),
            Some(_) => Some("edits of 1 % marked"),
            None => (sample.kind == "same").then_some("unedited copies marked"),
        };
        if let Some(marked) = marked {
            rates.entry(marked).or_default().count(is_marked);
        }
        let distance =
            candidates.iter().find(|hit| hit.row.index() == sample.photo as u64).map(|hit| hit.distance);
        eprintln!(
            "{}\t{}\t{}\tdistance {}\tagreement {:.2}\tmarked {is_marked}",
            sample.name,
            sample.alteration,
            sample.kind,
            distance.map_or("none".into(), |distance| distance.to_string()),
            comparison.map_or(0.0, |comparison| comparison.agreement),
        );
    }
    for (name, Rate { yes, all }) in rates {
        eprintln!("{name}: {yes} of {all}");
        figure(name, 100.0 * f64::from(yes) / f64::from(all), "%");
    }
    figure("highest agreement of a wrong photo", worst_agreement, "");
    Ok(())
}

fn touches(a: Area, b: Area) -> bool {
    a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom
}

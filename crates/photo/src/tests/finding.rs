//! Searching, comparing, and recognising renditions.

use std::array;

use serde_json::Value;

use super::{area, cases};
use crate::{
    Area, Candidates, Drawing, Hash, MAX_DISTANCE, Picture, Row, Rows, Search, Shape, guesses::Guesser,
    sieve::Sieve,
};

fn photo(seed: u32) -> Picture {
    Drawing::new(seed, 480, 320).picture()
}

fn small(seed: u32) -> Drawing {
    Drawing::new(seed, 360, 240)
}

fn scan(search: &mut Search, rows: impl Iterator<Item = (Hash, Shape)>) -> Candidates {
    let rows = rows.zip(0..).map(|((hash, shape), index)| Row::new(hash, shape, index).unwrap());
    search.scan(Rows::parse(&rows.flat_map(Row::to_bytes).collect::<Vec<_>>()).unwrap());
    search.take_candidates()
}

fn indexes(candidates: &Candidates) -> Vec<u64> {
    candidates.kept.iter().map(|candidate| candidate.row.index()).collect()
}

/// Flips `count` bits, which depend on `seed`.
fn flipped(hash: Hash, count: usize, seed: usize) -> Hash {
    let mut bytes = hash.to_bytes();
    for bit in (0..count).map(|n| (seed + n * (2 * seed + 1)) % 256) {
        bytes[bit / 8] ^= 1 << (bit % 8);
    }
    Hash::from_bytes(bytes)
}

fn area_of(edges: &Value) -> Area {
    area(array::from_fn(|n| edges[n].as_f64().unwrap()))
}

#[track_caller]
fn assert_near(found: Area, expected: Area, name: &Value) {
    let edges = |area: Area| [area.left, area.top, area.right, area.bottom];
    let is_near = edges(found).iter().zip(edges(expected)).all(|(a, b)| (a - b).abs() < 0.05);
    assert!(is_near, "{name}: {found:?} is not {expected:?}");
}

#[test]
fn altered_copies_are_found_and_their_differences_placed() {
    let photos = [photo(1), photo(2), photo(3)];
    for case in cases("copies") {
        let name = &case["name"];
        let steps = case["steps"].as_array().unwrap();
        let copy = steps.iter().fold(small(2), |drawing, step| match step[0].as_str().unwrap() {
            "crop" => drawing.crop(area_of(&step[1])),
            "paint" => drawing.paint(area_of(&step[1]), [200, 30, 30]),
            "mirror" => drawing.mirror(),
            "turn" => drawing.turn(),
            _ => Drawing::new(0, 450, 600).paint(Area::WHOLE, [250; 3]).paste(area_of(&step[1]), &drawing),
        });
        let mut search = Search::new(&copy.picture());
        assert_eq!(indexes(&scan(&mut search, photos.iter().map(|p| (p.hash(), p.shape())))), [1], "{name}");

        let comparison = search.compare(&photos[1]);
        assert!(comparison.confirmed && !comparison.recoloured, "{name}");
        assert_eq!(comparison.mirrored, case["mirrored"], "{name}");
        assert_eq!(comparison.quarter_turns, case["turns"], "{name}");
        assert_eq!(comparison.cut_off.len(), case["cutOff"], "{name}");
        assert_eq!(comparison.not_compared.len(), case["notCompared"], "{name}");
        assert_near(comparison.shared.signed, area_of(&case["shown"]), name);
        assert_eq!(comparison.marks.len(), usize::from(!case["mark"].is_null()), "{name}");
        for mark in comparison.marks {
            assert_near(mark.signed, area_of(&case["mark"]["signed"]), name);
            assert_near(mark.copy, area_of(&case["mark"]["copy"]), name);
        }
    }
}

#[test]
fn another_photo_is_not_confirmed_even_with_the_same_overlay() {
    let branded = |seed| small(seed).paste(area([0.0, 0.8, 1.0, 1.0]), &small(9)).picture();
    let comparison = Search::new(&branded(1)).compare(&branded(2));
    assert!(!comparison.confirmed && comparison.marks.is_empty(), "{comparison:?}");
}

#[test]
fn a_change_of_brightness_is_reported_and_not_marked() {
    let darker = small(1).rgba().into_iter().zip(0..).map(|(v, n)| if n % 4 == 3 { v } else { v - v / 4 });
    let copy = Picture::from_rgba(360, 240, &darker.collect::<Vec<_>>()).unwrap();
    let comparison = Search::new(&copy).compare(&photo(1));
    assert!(comparison.confirmed && comparison.recoloured && comparison.marks.is_empty(), "{comparison:?}");
}

#[test]
fn a_rough_frame_chooses_a_photo_in_a_collage() {
    let places = [area([0.0, 0.0, 0.5, 0.5]), area([0.5, 0.5, 1.0, 1.0])];
    let collage = Drawing::new(9, 720, 480).paste(places[0], &small(1)).paste(places[1], &small(2));
    let photos = [photo(1), photo(2)];
    let mut search = Search::within(&collage.picture(), area([0.47, 0.52, 0.99, 1.0]));
    assert_eq!(indexes(&scan(&mut search, photos.iter().map(|p| (p.hash(), p.shape())))), [1]);
    assert_near(search.compare(&photos[1]).shared.copy, places[1], &Value::Null);
}

#[test]
fn a_copy_can_be_compared_with_a_cropped_rendition() {
    let middle = area([0.2, 0.0, 0.867, 1.0]);
    let comparison = Search::new(&photo(1)).compare(&small(1).crop(middle).picture());
    assert!(comparison.confirmed && comparison.marks.is_empty() && comparison.cut_off.is_empty());
    assert_near(comparison.shared.copy, middle, &Value::Null);
}

#[test]
fn renditions_may_be_resized_or_cropped() {
    let original = photo(1);
    for crop in [[0.0, 0.0, 1.0, 1.0], [0.3, 0.0, 0.967, 1.0], [0.0, 0.1, 1.0, 0.94], [0.5, 0.2, 0.9, 0.7]] {
        assert!(original.has_rendition(&small(1).crop(area(crop)).picture()), "{crop:?}");
        assert!(!original.has_rendition(&small(2).crop(area(crop)).picture()), "{crop:?}");
    }
    assert!(original.has_rendition(&Drawing::new(1, 30, 20).picture()));
    assert!(!original.has_rendition(&Drawing::new(2, 30, 20).picture()));

    let flat = |level| small(1).paint(Area::WHOLE, [level; 3]).picture();
    assert!(flat(9).has_rendition(&flat(10)) && !flat(9).has_rendition(&flat(99)));
    assert!(!original.has_rendition(&flat(125)) && !flat(125).has_rendition(&original));
}

#[test]
fn plain_pictures_match_nothing() {
    let flat = || small(1).paint(Area::WHOLE, [90; 3]);
    let sliver = |width, height| Drawing::new(1, width, height);
    let striped = flat().paint(area([0.0, 0.0, 1.0, 0.4]), [250; 3]);
    let plain =
        [flat(), striped, sliver(1, 1), sliver(3000, 1), sliver(1, 300)].map(|drawing| drawing.picture());
    let rows = || plain.iter().map(|picture| (picture.hash(), picture.shape()));
    for picture in &plain {
        let mut search = Search::new(picture);
        assert!(picture.is_plain() && search.is_plain(), "{picture:?}");
        assert!(scan(&mut search, rows()).kept.is_empty() && !search.compare(picture).confirmed);
    }
    let mut search = Search::new(&photo(1));
    assert!(scan(&mut search, rows()).kept.is_empty());
    assert!(plain.iter().all(|picture| !search.compare(picture).confirmed));
}

#[test]
fn later_and_nearer_look_alikes_do_not_crowd_out_the_earliest() {
    let copy = photo(1);
    let burst = (0..10_000).map(|n| (flipped(copy.hash(), if n == 0 { 30 } else { n % 3 }, n), copy.shape()));
    let candidates = scan(&mut Search::new(&copy), burst);
    assert_eq!(indexes(&candidates), [3, 6, 9, 12, 1, 4, 7, 10, 2, 5, 8, 0]);
    assert_eq!(candidates.left_out, 10_000 - 12);
}

#[test]
fn a_list_may_have_every_shape() {
    let copy = photo(1);
    let mut search = Search::new(&copy);
    let shapes = (1..65_536).map(|width| Shape::new(width, 65_536 - width).unwrap());
    let candidates = scan(&mut search, shapes.map(|shape| (Hash::from_bytes([0x5a; 32]), shape)));
    assert!(candidates.kept.is_empty());
    assert_eq!(search.distance(copy.hash(), copy.shape()), Some(0));
}

#[test]
fn the_sieve_loses_hardly_any_hit_at_the_limit_and_admits_none_beyond_it() {
    let copy = photo(1);
    let sieve = Sieve::new(Guesser::new(&copy, Area::WHOLE).guesses(copy.shape().logarithm()));
    let mut lost = 0;
    for (n, guess) in sieve.guesses.iter().enumerate() {
        let distance = |flips| sieve.nearest(&flipped(guess.hash, flips, n)).map(|(distance, _)| distance);
        assert!(distance(20).is_some_and(|distance| distance <= 20));
        assert!(distance(73).is_none_or(|distance| distance <= MAX_DISTANCE));
        lost += usize::from(distance(72).is_none());
    }
    assert!(sieve.guesses.len() > 500 && lost * 20 < sieve.guesses.len(), "{lost}");
}

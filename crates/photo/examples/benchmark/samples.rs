//! Photos and altered copies of them, from a folder or drawn.

use std::{
    fs,
    path::{Path, PathBuf},
};

use jurat_photo::{Area, Drawing, Picture};
use serde_json::Value;

use crate::Outcome;

pub(crate) struct Samples {
    pub photos: Vec<Photo>,
    pub copies: Box<dyn Iterator<Item = Outcome<Sample>>>,
}

pub(crate) struct Photo {
    /// The picture whose hash is in the list.
    pub original: Picture,
    /// The picture that copies are compared with.
    pub fetched: Picture,
}

pub(crate) struct Sample {
    pub name: String,
    pub alteration: String,
    /// One of `same`, `covered`, `edited` and `beyond`.
    pub kind: String,
    pub edit: Option<Area>,
    /// The position of the right photo.
    pub photo: usize,
    pub copy: Picture,
}

impl Samples {
    pub(crate) fn read(folder: &Path) -> Outcome<Self> {
        let listed = fs::read_dir(folder.join("originals"))?.map(|entry| Ok(entry?.path()));
        let mut paths = listed.collect::<Outcome<Vec<PathBuf>>>()?;
        paths.sort();
        let mut photos = Vec::new();
        for path in &paths {
            let original = decode(path)?;
            let rendition = folder.join("renditions").join(path.file_name().unwrap_or_default());
            let fetched = if rendition.exists() { decode(&rendition)? } else { original.clone() };
            photos.push(Photo { original, fetched });
        }

        let lines: Vec<String> =
            fs::read_to_string(folder.join("truth.jsonl"))?.lines().map(Into::into).collect();
        let folder = folder.to_owned();
        let copies = lines.into_iter().map(move |line| {
            let truth: Value = serde_json::from_str(&line)?;
            let text = |field: &str| truth[field].as_str().unwrap_or_default().to_owned();
            let edge = |number: usize| truth["box"][number].as_f64().unwrap_or_default();
            let original = folder.join(text("original"));
            Ok(Sample {
                name: text("copy"),
                alteration: text("alteration"),
                kind: text("kind"),
                edit: Area::new(edge(0), edge(1), edge(2), edge(3)),
                photo: paths.iter().position(|path| *path == original).ok_or("an original is missing")?,
                copy: decode(&folder.join(text("copy")))?,
            })
        });
        Ok(Self { photos, copies: Box::new(copies) })
    }

    /// Drawings are easier than photos, and these copies are not compressed. The rates only show a breakdown.
    pub(crate) fn drawn() -> Self {
        const PHOTOS: u32 = 12;
        let photo = |seed| {
            let original = Drawing::new(seed, 960, 640).picture();
            Photo { fetched: original.clone(), original }
        };
        Self {
            photos: (0..PHOTOS).map(photo).collect(),
            copies: Box::new((0..PHOTOS).flat_map(altered).map(Ok)),
        }
    }
}

fn decode(path: &Path) -> Outcome<Picture> {
    let named = |error: &dyn std::error::Error| format!("{}: {error}", path.display());
    Ok(Picture::decode(&fs::read(path).map_err(|error| named(&error))?).map_err(|error| named(&error))?)
}

fn altered(seed: u32) -> Vec<Sample> {
    let area = |left, top, right, bottom| Area::new(left, top, right, bottom).unwrap_or(Area::WHOLE);
    let small = || Drawing::new(seed, 600, 400);
    let paper = Drawing::new(seed, 750, 1000).paint(Area::WHOLE, [250; 3]);
    let edit = area(0.3, 0.5, 0.4, 0.6);
    let copies = [
        ("resized", "same", small()),
        ("mirrored", "same", small().mirror()),
        ("turned", "same", small().turn()),
        ("cropped", "same", small().crop(area(0.02, 0.07, 0.91, 0.97))),
        ("square", "same", small().crop(area(0.2, 0.0, 0.867, 1.0))),
        ("screenshot", "same", paper.paste(area(0.1, 0.2, 0.9, 0.6), &small())),
        ("caption", "covered", small().paint(area(0.0, 0.86, 1.0, 1.0), [120, 0, 0])),
        ("pasted", "edited", small().paste(edit, &Drawing::new(seed + 100, 60, 40))),
    ];
    let sample = |(alteration, kind, drawing): (&str, &str, Drawing)| Sample {
        name: format!("drawing {seed}, {alteration}"),
        alteration: alteration.into(),
        kind: kind.into(),
        edit: (kind == "edited").then_some(edit),
        photo: seed as usize,
        copy: drawing.picture(),
    };
    copies.into_iter().map(sample).collect()
}

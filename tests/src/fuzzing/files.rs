//! Files that come with attested ones: manifests, lists of checksums and packs.

use std::path::{Component, Path};

use jurat_api::{MAX_RENDITIONS, PhotoStatement};
use jurat_verify::{
    Pack,
    rules::manifest::{Item, Manifest},
};

use super::{Seed, seed};

fn assert_inside(path: impl AsRef<Path>) {
    assert!(path.as_ref().components().all(|part| matches!(part, Component::Normal(_))));
}

pub(super) fn manifest(input: &[u8]) -> Option<()> {
    let Manifest { subjects, exclusions, .. } = Manifest::parse(input).ok()?;
    let exclusions = exclusions?;
    subjects.iter().map(Item::name).filter(|name| !exclusions.cover(name)).for_each(assert_inside);
    Some(())
}

pub(super) fn manifest_seeds() -> Vec<Seed> {
    let subject = format!(
        r#"{{"name":"a/b","digest":{{"sha256":"{:064}"}},"annotations":{{"exclude":["*.tmp"]}}}}"#,
        0
    );
    vec![seed(
        "folder",
        format!(r#"{{"_type":"https://in-toto.io/Statement/v1","subject":[{subject}],"predicateType":"t"}}"#),
    )]
}

pub(super) fn checksums(input: &[u8]) -> Option<()> {
    let typed = String::from_utf8_lossy(input);
    if let Ok(digest) = jurat_os::files::parse_digest(&typed) {
        assert!(typed.to_lowercase().contains(&digest.to_string()));
    }
    jurat_verify::files::checksums::parse(input)
        .ok()
        .map(|lines| lines.iter().map(|(path, _)| path).for_each(assert_inside))
}

pub(super) fn checksums_seeds() -> Vec<Seed> {
    vec![seed("both_styles", format!("{0:064}  a/b\nSHA256 (c) = {0:064}\n", 0))]
}

pub(super) fn pack(input: &[u8]) -> Option<()> {
    let archive = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(archive.path(), input).expect("room for the archive");
    Pack::list(archive.path()).ok().map(|paths| paths.iter().for_each(assert_inside))
}

/// The seed comes from Python's `zipfile`, and has both stored and deflated entries.
pub(super) fn pack_seeds() -> Vec<Seed> {
    vec![seed("zipped_again", include_bytes!("../../fuzz/corpus/pack/zipped_again"))]
}

pub(super) fn photo_statement(input: &[u8]) -> Option<()> {
    PhotoStatement::of_entry(input);
    PhotoStatement::parse_any(input);
    let photo = PhotoStatement::parse(input)?;
    assert!(photo.renditions.len() <= MAX_RENDITIONS && photo.size.0 > 0 && photo.size.1 > 0);
    Some(())
}

pub(super) fn photo_statement_seeds() -> Vec<Seed> {
    let file = format!(r#""digest":{{"sha256":"{:064}"}},"downloadLocation":"https://images.example/a""#, 0);
    let annotations = format!(r#""annotations":{{"pdq":"{:064}","width":3,"height":2}}"#, 0);
    vec![seed(
        "two_sizes",
        format!(r#"{{"subject":[{{{file},{annotations}}},{{{file}}}],"predicate":{{}}}}"#),
    )]
}

pub(super) fn bag_info(input: &[u8]) -> Option<()> {
    jurat_verify::pack::parse_linked(input);
    for (subject, proof) in jurat_verify::pack::parse_records(input)? {
        assert_eq!(proof.sha256.parse().ok(), Some(subject));
    }
    Some(())
}

pub(super) fn bag_info_seeds() -> Vec<Seed> {
    let answer = format!(r#"{{"sha256":"{:064}","log_size":1,"entries":0,"proof":""}}"#, 0);
    let record = data_encoding::BASE64.encode(answer.as_bytes());
    let (start, rest) = record.split_at(40);
    vec![seed("folded", format!("Payload-Oxum: 1.1\nJurat-Record: {start}\n {rest}\n"))]
}

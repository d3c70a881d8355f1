//! Files that come with attested ones: manifests and lists of checksums.

use std::path::{Component, Path};

use jurat::cli::internal;

use super::{Seed, seed};

fn assert_inside(path: impl AsRef<Path>) {
    assert!(path.as_ref().components().all(|part| matches!(part, Component::Normal(_))));
}

pub(super) fn manifest(input: &[u8]) -> Option<()> {
    internal::paths_in_manifest(input).map(|paths| paths.iter().for_each(assert_inside))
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
    internal::paths_in_checksums(input).map(|paths| paths.iter().for_each(assert_inside))
}

pub(super) fn checksums_seeds() -> Vec<Seed> {
    vec![seed("both_styles", format!("{0:064}  a/b\nSHA256 (c) = {0:064}\n", 0))]
}

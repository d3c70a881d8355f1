//! Private and excluded files stay out of the log, however the others are selected.

use jurat_crypto::Digest;

use super::{Solo, assert_says};

/// Returns the files that a command attests.
#[track_caller]
fn published(solo: &Solo, arguments: &str) -> String {
    let lines = solo.attest(arguments).success().json_lines();
    lines.iter().map(|line| line["file"].as_str().unwrap()).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_private_file_is_published_only_on_request() {
    let solo = Solo::start();
    solo.files("desk/memo case/one case/two");
    solo.attest("--private desk/memo case").success();
    solo.write("desk/final/copy", "desk/memo");
    solo.write("SUMS", format!("{}  gone/other-name\n", Digest::of(b"case/one")));

    assert_eq!(published(&solo, "--manifest report.txt desk/final/copy case"), "report.txt.jurat.json");
    for all in ["case/one", "case/one case/two", "-r desk/final", "--checksums SUMS"] {
        assert_says(&solo.attest(all), 2, "attested privately");
    }
    assert_eq!(published(&solo, "case/one --public"), "case/one");
}

#[test]
fn an_exclusion_is_understood_as_the_shell_completes_it() {
    let solo = Solo::start();
    solo.files("photos/bridge photos/sources/a photos/sources/b other/c");
    for (mistake, words) in
        [("other", "excludes nothing"), ("photos/sources/a photos/sources/b", "in quotes")]
    {
        for mode in ["-r", "--manifest"] {
            assert_says(&solo.attest(&format!("{mode} photos --exclude {mistake}")), 2, words);
        }
    }
    let first = solo.attest("--manifest photos --exclude photos/sources/").success().json();
    assert_eq!(first["index"], 0);
    assert_eq!(solo.verify("photos").success().json()["manifest"]["subjects"], 1);

    let absolute = format!("{}/photos/sources", solo.path().display());
    for path in [
        "photos/sources/",
        "./photos/sources",
        "other/../photos/sources",
        "photos/sou*",
        "sources",
        &absolute,
    ] {
        for files in ["photos", "photos/bridge photos/sources"] {
            assert_eq!(
                published(&solo, &format!("-r {files} --exclude {path} -o store")),
                "photos/bridge",
                "{path}"
            );
        }
        solo.verify(&format!("photos --receipts store --exclude {path}")).success();
    }
}

#[test]
fn a_flag_without_effect_says_so() {
    let solo = Solo::start();
    solo.files("dir/a");
    for flags in
        ["report.txt -r", "report.txt --exclude *.tmp", "--manifest dir -r", "--manifest dir --no-names"]
    {
        assert_says(&solo.attest(flags), 0, "has no effect");
    }
    for flags in ["report.txt --pack", "report.txt -r", "dir --exclude dir/a"] {
        assert_says(&solo.verify(flags), 0, "has no effect");
    }
}

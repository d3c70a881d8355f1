//! The evidence of files and folders, in the situations that the model leaves out.

use std::os::unix::fs::symlink;

use jurat_crypto::Digest;
use serde_json::json;

use super::{Solo, assert_says};

#[test]
fn a_file_of_the_same_name_covers_no_change() {
    let solo = Solo::start();
    solo.files("dist/app dist/release/app");
    solo.attest("--manifest dist -o manifests").success();
    solo.attest("-r dist -o store").success();
    solo.write("download/app", "dist/release/app");
    solo.verify("download/app --manifest manifests/dist.jurat.json").success();
    solo.verify("dist/release --receipts store").success();
    solo.verify("dist/release --receipts manifests").success();

    solo.write("dist/release/app", "dist/app");
    assert_says(
        &solo.verify("dist/release/app --receipts store"),
        1,
        "store/app.jurat attests under another name",
    );
    for evidence in ["--receipts manifests", "--manifest manifests/dist.jurat.json"] {
        assert_eq!(solo.verify(&format!("dist/release/app {evidence}")).json()["failed"], "subject");
    }
}

#[test]
fn a_store_knows_a_file_that_was_attested_alone_and_one_that_is_gone() {
    let solo = Solo::start();
    solo.files("docs/index docs/en/index docs/en/news");
    solo.attest("-r docs -o store").success();
    solo.write("docs/en/news", "edited");
    assert_says(&solo.attest("docs/en/news -o store"), 0, "store/en/news.jurat");
    assert_eq!(solo.verify("docs --receipts store").success().json_lines().len(), 3);

    solo.rename("docs/index", "docs/en/index");
    assert_says(&solo.verify("-r docs --receipts store"), 1, "store/index.jurat attests under another name");
    solo.write("docs/en/index", "docs/en/index");
    assert_says(&solo.verify("docs --receipts store"), 3, "can't read docs/index");
}

#[test]
fn folders_of_one_name_share_a_store() {
    let solo = Solo::start();
    solo.files("one/DCIM/1.jpg two/DCIM/1.jpg three/DCIM/3.jpg");
    solo.attest("--manifest one/DCIM -o store").success();
    solo.attest("--manifest two/DCIM -o store --accept-changes").success();
    // The third card goes into the reader of the first.
    solo.rename("one", "first");
    solo.rename("three", "one");
    solo.attest("--manifest one/DCIM -o store --accept-changes").success();

    solo.files("first/DCIM/.fseventsd/log first/DCIM/.Trashes/501/a first/DCIM/.Spotlight-V100/store");
    solo.write("two/DCIM/System Volume Information/IndexerVolumeGuid", "");
    assert_eq!(solo.verify("first/DCIM two/DCIM one/DCIM --receipts store").success().json_lines().len(), 3);
}

#[test]
fn only_its_signer_brings_an_earlier_state_back() {
    let solo = Solo::start();
    solo.write("ana.pub", &solo.run("vkey ana.key").success().stdout);
    solo.run("keygen --name bo -o bo.key").success();
    solo.files("dir/a");
    solo.attest("--manifest dir").success();
    solo.files("dir/b");
    let later = solo.attest("--manifest dir").success().json()["file"].as_str().unwrap().to_owned();
    solo.remove("dir/b");

    solo.rename(&later, "kept");
    assert_says(&solo.verify("dir"), 3, "is gone");
    solo.write(&later, solo.read("kept").replace("\"b\"", "\"c\""));
    assert_says(&solo.verify("dir"), 1, "altered");
    solo.rename("kept", &later);

    solo.run("attest --manifest dir --accept-changes --key bo.key --node {node}").success();
    assert_says(&solo.verify("dir --attestor ana.pub"), 1, "earlier state of dir.jurat.json (entry 0)");
    for _ in 0..2 {
        assert_eq!(solo.attest("--manifest dir --accept-changes").success().json()["index"], 3);
    }
    assert_eq!(solo.verify("dir --attestor ana.pub").success().json()["index"], 0);
}

#[test]
fn a_manifest_that_an_early_release_hid_is_read() {
    let solo = Solo::start();
    solo.files("dir/a");
    solo.attest("--manifest dir").success();
    let hidden =
        format!(".dir.{}.jurat.json", &Digest::of(solo.read("dir.jurat.json").as_bytes()).to_string()[..8]);
    solo.rename("dir.jurat.json", &hidden);
    solo.files("dir/b");
    solo.attest("--manifest dir").success();

    assert_eq!(["dir", "dir/a"].map(|path| solo.verify(path).success().json()["index"].clone()), [1, 0]);
    solo.remove("dir/b");
    assert_says(&solo.verify("dir"), 1, &hidden);

    solo.remove("dir.jurat.json");
    solo.remove("dir.jurat.json.jurat");
    solo.attest("--manifest dir").success();
    assert_eq!(solo.verify("dir").success().json()["manifest"]["path"], "dir.jurat.json");
}

#[test]
fn links_that_leave_a_folder_are_named() {
    let solo = Solo::start();
    solo.files("model/config blobs/1");
    symlink("../blobs/1", solo.path().join("model/weights")).unwrap();
    symlink("config", solo.path().join("model/settings")).unwrap();
    assert_says(&solo.attest("--manifest model"), 0, "NOT COVERED by the manifest: model/weights;");
    assert_eq!(solo.verify("model").success().json()["manifest"]["uncovered_links"], json!(["weights"]));
    assert_says(&solo.run("verify model --details --policy council/policy"), 0, "NOT COVERED");
    assert_eq!(solo.verify("model/weights").code, Some(3));
}

#[test]
fn every_digest_of_a_name_in_a_list_is_checked() {
    let solo = Solo::start();
    let [attested, other] = [b"a", b"b"].map(|content| format!("{}  app\n", Digest::of(content)));
    solo.write("SUMS", &attested);
    solo.attest("--checksums SUMS").success();
    solo.write("SUMS", attested + &other);
    assert_says(&solo.verify("--checksums SUMS"), 1, "1 of 2");
}

#[test]
fn a_list_never_vouches_for_a_file_that_differs() {
    let solo = Solo::start();
    solo.files("dist/app dist/gone dist/inner dist/outer");
    let line = |name: &str| format!("{}  {name}\n", Digest::of(format!("dist/{name}").as_bytes()));
    solo.write("dist/SUMS", ["app", "gone", "inner", "outer"].map(line).concat());
    solo.attest("--checksums dist/SUMS").success();
    solo.remove("dist/gone");
    for (link, real) in [("dist/inner", "dist/real"), ("dist/outer", "real")] {
        solo.rename(link, real);
        std::os::unix::fs::symlink(solo.path().join(real), solo.path().join(link)).unwrap();
    }
    let verify = |flags: &str| {
        solo.run(&format!("verify --checksums dist/SUMS -c council/genesis.json --attestor ana.key {flags}"))
    };
    let count_unread =
        |run: &jurat_tests::Finished| run.success().stdout.matches("by its digest only").count();
    assert_eq!(
        ["", "--node {node}"].map(|flags| count_unread(&verify(&format!("--exclude outer {flags}")))),
        [1, 1]
    );
    assert_says(&verify(""), 3, "it is outside the list's directory");

    for altered in ["dist/app", "dist/real"] {
        solo.write(altered, "altered");
    }
    // A receipt for the present content doesn't make the list true.
    solo.attest("dist/app").success();
    for flags in ["--json", "--json --node {node}"] {
        let refused = verify(flags);
        let outcomes: Vec<_> = refused.json_lines().iter().map(|line| line["outcome"].clone()).collect();
        assert_eq!(outcomes, ["invalid", "trusted", "invalid", "unchecked"], "{refused:?}");
        assert_says(&refused, 1, "differs from its line in the list");
    }
}

#[test]
fn a_store_tells_a_folder_from_its_subfolder_of_the_same_name() {
    let solo = Solo::start();
    solo.files("top/x top/app/x top/app/app/x");
    solo.attest("-r top/app -o inner").success();
    solo.attest("-r top -o outer").success();
    for code in [0, 1] {
        for (path, store) in [("app", "inner"), ("app/x", "inner"), ("", "outer"), ("app/x", "outer")] {
            let run = solo.verify(&format!("top/{path} --receipts {store}"));
            assert_eq!(run.code, Some(code), "{path} in {store}: {run:?}");
        }
        solo.write("top/app/x", "top/app/app/x");
    }
}

#[test]
fn a_linked_folder_is_checked_whole_however_it_is_typed() {
    let solo = Solo::start();
    solo.files("dir/a dir/sub/b");
    solo.attest("--manifest dir").success();
    symlink("dir", solo.path().join("latest")).unwrap();
    solo.remove("dir/a");
    for path in ["latest", "latest/", "latest/."] {
        assert_says(&solo.verify(path), 1, "1 missing");
    }
    assert!(
        !solo.run("verify latest/sub --policy council/policy").success().stdout.contains("only a manifest")
    );
}

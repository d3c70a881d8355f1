//! Packs: complete evidence in one file, and archives that somebody has tampered with.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{Read, Write},
};

use jurat_crypto::Digest;
use serde_json::{Value, json};
use zip::{ZipArchive, ZipWriter, write::SimpleFileOptions};

use super::{Solo, assert_says};

/// The files of a bag, by their paths in it.
type Bag = BTreeMap<String, Vec<u8>>;

fn pack(solo: &Solo, files: &str, out: &str) -> Bag {
    solo.run(&format!("pack {files} --node {{node}} -o {out}")).success();
    let mut zip = ZipArchive::new(File::open(solo.path().join(out)).unwrap()).unwrap();
    let mut bag = Bag::new();
    for place in 0..zip.len() {
        let mut entry = zip.by_index(place).unwrap();
        let name = entry.name().unwrap().split_once('/').unwrap().1.to_owned();
        entry.read_to_end(bag.entry(name).or_default()).unwrap();
    }
    bag
}

/// Zips a bag with fresh checksums, as a forger would, and returns the verdict on the pack.
fn verdict_after(solo: &Solo, bag: &Bag, change: impl FnOnce(&mut Bag)) -> Value {
    let mut bag = bag.clone();
    change(&mut bag);
    let payload = bag.iter().filter(|(name, _)| name.starts_with("data/"));
    let checksums: String = payload.map(|(name, bytes)| format!("{}  {name}\n", Digest::of(bytes))).collect();
    bag.insert("manifest-sha256.txt".into(), checksums.into());

    let mut zip = ZipWriter::new(File::create(solo.path().join("forged.zip")).unwrap());
    for (name, bytes) in bag {
        zip.start_file(name, SimpleFileOptions::default()).unwrap();
        zip.write_all(&bytes).unwrap();
    }
    zip.finish().unwrap();
    solo.verify("forged.zip --pack").json_lines().remove(0)
}

fn swap(bag: &mut Bag, one: &str, other: &str) {
    let [one, other] = [one, other].map(|name| format!("data/files/{name}"));
    let content = bag.insert(one, bag[&other].clone()).unwrap();
    bag.insert(other, content);
}

#[test]
fn no_statement_can_be_taken_out_of_a_pack() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    solo.attest("report.txt --type urn:review").success();
    let before = pack(&solo, "report.txt", "before.zip");
    solo.run("withdraw report.txt.jurat --reason mistaken --key ana.key --node {node}").success();
    let after = pack(&solo, "report.txt", "after.zip");

    assert_eq!(solo.verify("before.zip --pack").success().json_lines().len(), 3);
    let failed: Value =
        solo.verify("after.zip --pack").json_lines().iter().map(|line| line["failed"].clone()).collect();
    assert_eq!(failed, json!([null, "withdrawn", null]));
    assert!(String::from_utf8_lossy(&after["data/SUMMARY.txt"]).contains("mistaken"));
    let offline = solo.run("verify after.zip --pack --policy council/policy");
    assert!(offline.stdout.contains("whether it was revoked is not known"), "{offline:?}");
    assert!(offline.stderr.contains("a statement was withdrawn"), "{offline:?}");

    assert_eq!(verdict_after(&solo, &after, |_| {})["pack"]["statements"], 3);
    for name in after.keys().filter(|name| name.contains("/receipts/") || name.contains("/proofs/")) {
        assert_eq!(verdict_after(&solo, &after, |bag| drop(bag.remove(name)))["failed"], "pack", "{name}");
    }
    // An older proof can't hide the withdrawal behind the newer date.
    for name in after.keys().filter(|name| name.contains("/proofs/")) {
        let verdict = verdict_after(&solo, &after, |bag| {
            bag.remove("data/receipts/2.jurat");
            bag.insert(name.clone(), before[name].clone());
        });
        assert_eq!(verdict["failed"], "pack", "{name}");
    }

    solo.run("council new other --members 1").success();
    for anchor in ["--policy other/policy", "--council other/genesis.json"] {
        assert_eq!(solo.run(&format!("verify before.zip --pack {anchor}")).code, Some(1));
    }
}

#[test]
fn folders_and_private_files_travel_with_their_manifests() {
    let mut solo = Solo::start();
    solo.write("dir/a", "a");
    solo.write("dir/sub/b", "b");
    solo.attest("--private dir report.txt").success();
    solo.write("dir.jurat.json", format!("\u{feff}{}\r\n", solo.read("dir.jurat.json")));
    let bag = pack(&solo, "dir report.txt", "all.zip");
    solo.write("dir/a", "changed");
    assert_says(&solo.run("pack dir --node {node} -o changed.zip"), 1, "1 changed");
    assert!(!solo.path().join("changed.zip").exists());
    solo.node = None;

    let files: Value = solo
        .verify("all.zip --pack")
        .success()
        .json_lines()
        .iter()
        .map(|line| line["file"].clone())
        .collect();
    assert_eq!(files, json!(["all.zip", "all.zip/dir", "all.zip/report.txt"]));
    verdict_after(&solo, &bag, |bag| swap(bag, "dir/a", "dir/sub/b"));
    assert_eq!(
        solo.verify("forged.zip --pack").json_lines()[1]["manifest"]["changed"],
        json!(["a", "sub/b"])
    );
}

#[test]
fn an_archive_that_is_unsafe_to_extract_is_refused() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    let bag = pack(&solo, "report.txt", "good.zip");
    for (name, length, reason) in [
        ("data/../../outside", 1, "'..'"),
        ("/outside", 1, "absolute"),
        ("data/files/REPORT.txt", 1, "case or normal form"),
        ("data/files/report.txt", 1, "proof is missing"),
        ("run.exe", 1, "not part of the bag"),
        ("zeros", 64 << 20, "times its size"),
    ] {
        let verdict = verdict_after(&solo, &bag, |bag| drop(bag.insert(name.into(), vec![0; length])));
        assert!(verdict["reason"].as_str().unwrap().contains(reason), "{verdict}");
    }
}

#[test]
fn packs_and_other_files_are_not_taken_for_each_other() {
    let solo = Solo::start();
    solo.attest("report.txt -o receipts").success();
    pack(&solo, "report.txt", "good.zip");
    let bytes = std::fs::read(solo.path().join("good.zip")).unwrap();

    solo.write("app.jar", &bytes);
    let unasked = solo.verify("good.zip");
    assert!(unasked.code == Some(3) && unasked.stderr.contains("give --pack"));
    assert_eq!(solo.verify("app.jar").code, Some(3));
    assert_eq!(solo.verify("good.zip --receipts receipts").code, Some(3));
    assert_eq!(solo.run("pack report.txt --node {node} -o other.jar").code, Some(2));

    solo.write("prefixed.zip", [b"PK\x03\x04 other data".as_slice(), bytes.as_slice()].concat());
    assert_eq!(solo.verify("prefixed.zip --pack").json()["failed"], "pack");

    // A bag that can't be opened is an ordinary file if it has a receipt.
    solo.write("bag.zip", &bytes[..200]);
    assert_eq!(solo.verify("bag.zip --pack").json()["failed"], "pack");
    solo.attest("bag.zip").success();
    solo.verify("bag.zip --pack").success();
}

#[test]
fn a_statement_about_a_manifest_is_shown() {
    let solo = Solo::start();
    solo.attest("--manifest report.txt").success();
    solo.attest("report.txt.jurat.json --type urn:objection").success();
    pack(&solo, "report.txt", "both.zip");
    assert!(solo.verify("both.zip --pack").success().stdout.contains("urn:objection"));
}

#[test]
fn a_pack_has_the_manifests_that_its_files_need_and_no_others() {
    let solo = Solo::start();
    let packed = |files: &str| {
        let bag = pack(&solo, files, "some.zip");
        solo.verify("some.zip --pack").success();
        solo.remove("some.zip");
        bag.keys().filter_map(|name| name.strip_prefix("data/files/")).collect::<Vec<_>>().join(" ")
    };
    solo.files("dir/a case/a case/b stored/a memo");
    solo.write("dir/letter", "I sent the encrypted secret key by post.");
    solo.attest("--manifest dir").success();
    solo.attest("--private case memo").success();
    solo.attest("--manifest stored -o store").success();
    solo.rename("memo", "exhibit");

    assert_eq!(packed("dir"), "dir.jurat.json dir/a dir/letter");
    assert_eq!(packed("dir/a exhibit"), "a dir.jurat.json exhibit memo.jurat.json");
    assert_says(&solo.run("pack stored --node {node}"), 1, "--receipts");
    assert_eq!(packed("stored --receipts store"), "stored.jurat.json stored/a");
    assert_says(&solo.run("pack case/a --node {node}"), 1, "name it too");
    assert_eq!(packed("case/a case.jurat.json"), "a case.jurat.json");

    // The first manifest would tell of the file that is left out.
    let later = solo.attest("--private case --exclude case/b").success().json();
    assert_eq!(packed("case case.jurat.json"), format!("{} case/a", later["file"].as_str().unwrap()));
}

#[test]
fn equal_files_have_one_verdict_each_and_swapped_ones_are_noticed() {
    let solo = Solo::start();
    for number in 0..12 {
        solo.write(&format!("dir/{number}"), "equal");
    }
    solo.attest("-r dir report.txt").success();
    solo.write("dir/copy", "equal");
    let bag = pack(&solo, "dir report.txt", "equal.zip");
    assert_eq!(solo.verify("equal.zip --pack").success().json_lines().len(), 1 + 14);

    verdict_after(&solo, &bag, |bag| swap(bag, "dir/0", "report.txt"));
    assert_says(&solo.verify("forged.zip --pack"), 1, "other content was attested under its name");
}

#[test]
fn a_pack_survives_a_mac() {
    let solo = Solo::start();
    solo.files("caf\u{e9}");
    solo.attest("caf\u{e9}").success();
    let bag = pack(&solo, "caf\u{e9}", "good.zip");
    let litter = ["good/.DS_Store", "good/data/files/.DS_Store", "__MACOSX/good/._bagit.txt"];
    let files =
        bag.into_iter().map(|(name, bytes)| (format!("good/{}", name.replace('\u{e9}', "e\u{301}")), bytes));

    let mut zip = ZipWriter::new_stream(File::create(solo.path().join("again.zip")).unwrap());
    for (name, bytes) in files.chain(litter.map(|name| (name.into(), vec![0]))) {
        solo.write(&format!("unpacked/{name}"), &bytes);
        zip.start_file(name, SimpleFileOptions::default()).unwrap();
        zip.write_all(&bytes).unwrap();
    }
    zip.finish().unwrap();
    assert_eq!(solo.verify("again.zip unpacked unpacked/good --pack").success().json_lines().len(), 6);

    assert_says(&solo.verify("unpacked"), 3, "give --pack");
    solo.files("unpacked/good/data/files/added");
    assert_says(&solo.verify("unpacked --pack"), 1, "a file was added");
}

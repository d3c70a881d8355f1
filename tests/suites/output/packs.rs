//! Packs: complete evidence in one file, and archives that somebody has tampered with.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{Read, Write},
};

use jurat_crypto::Digest;
use jurat_tests::{finish, until_true};
use jurat_verify::{Anchor, Failure, Location, Outcome, PackError, Packer, Question, Verifier, Vkey};
use serde_json::{Value, json};
use zip::{ZipArchive, ZipWriter, write::SimpleFileOptions};

use super::{Solo, assert_says};

/// The files of a bag, by their paths in it.
type Bag = BTreeMap<String, Vec<u8>>;

fn pack(solo: &Solo, files: &str, out: &str) -> Bag {
    solo.run(&format!("pack {files} --node {{node}} -o {out}")).success();
    unzip(solo, out)
}

pub(super) fn unzip(solo: &Solo, out: &str) -> Bag {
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
    let offline = solo.run("verify after.zip --pack --details --policy council/policy");
    assert!(offline.stdout.contains("not revoked as of"), "{offline:?}");
    assert!(offline.code == Some(1) && offline.stdout.contains("report.txt: WITHDRAWN"), "{offline:?}");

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

    // No proof accounts for the receipt of a file that is gone.
    solo.write("more.txt", "more");
    solo.attest("more.txt").success();
    let [less, more] = ["report", "more"].map(|it| pack(&solo, &format!("{it}.txt"), &format!("{it}.zip")));
    let stray = "data/receipts/3.jurat";
    let verdict = verdict_after(&solo, &less, |bag| drop(bag.insert(stray.into(), more[stray].clone())));
    assert!(verdict["reason"].as_str().unwrap().contains("a file that was taken out"), "{verdict}");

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
    let bag = pack(&solo, "dir report.txt --public", "all.zip");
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
    assert_says(&solo.verify("both.zip --pack"), 1, "urn:objection");
}

#[test]
fn a_pack_has_the_manifests_that_its_files_need_and_no_others() {
    let solo = Solo::start();
    let packed = |files: &str| {
        let bag = pack(&solo, &format!("{files} --public"), "some.zip");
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
    assert_says(&solo.run("pack case/a --public --node {node}"), 1, "name it too");
    assert_eq!(packed("case/a case.jurat.json"), "a case.jurat.json");

    // The first manifest would tell of the file that is left out.
    let later = solo.attest("--private case --exclude case/b").success().json();
    assert_eq!(packed("case case.jurat.json"), format!("{} case/a", later["file"].as_str().unwrap()));
    assert_says(
        &solo.run("pack case --public --node {node} -o case.zip"),
        0,
        "proves earlier dates, but is left out",
    );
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
fn a_file_with_its_own_receipt_discloses_no_other_name_of_its_folder() {
    let solo = Solo::start();
    solo.files("case/report case/informant");
    solo.attest("case --manifest").success();
    solo.attest("case/report").success();
    let has_manifest =
        |files, zip| pack(&solo, files, zip).into_iter().any(|(name, _)| name.ends_with("case.jurat.json"));
    assert!(!has_manifest("case/report", "alone.zip"));
    assert!(has_manifest("case/report case.jurat.json", "dated.zip"));

    // A stranger's receipt is no evidence for a reader who trusts the folder's signer.
    solo.run("keygen --name eve.example -o eve.key").success();
    solo.run("attest case/informant --key eve.key --node {node}").success();
    assert!(has_manifest("case/informant", "stranger.zip"));
}

#[test]
fn a_folders_manifest_is_packed_if_the_files_own_statement_does_not_vouch_for_it() {
    let solo = Solo::start();
    let own =
        [("--caption typo", true), ("--finding mistake", true), ("--type https://example.org/review", false)];
    for (number, (words, is_withdrawn)) in own.into_iter().enumerate() {
        let (folder, file) = (format!("case-{number}"), format!("case-{number}/report"));
        solo.files(&format!("{file} {folder}/informant"));
        solo.attest(&format!("{folder} --manifest")).success();
        solo.attest(&format!("{file} {words}")).success();
        if is_withdrawn {
            solo.run(&format!("withdraw {file}.jurat --reason wrong --key ana.key --node {{node}}"))
                .success();
        }
        pack(&solo, &file, &format!("{folder}.zip"));
        let lines = solo.verify(&format!("{folder}.zip --pack")).success().json_lines();
        assert!(lines.iter().any(|line| line["outcome"] == "trusted"), "{words}: {lines:?}");
    }
}

#[test]
fn a_folders_manifest_is_packed_if_the_files_own_statement_follows_the_end_of_its_federation() {
    let solo = Solo::start();
    let submit = |line: &str| solo.run(&format!("{line} --node {{node}}")).success().stderr.clone();
    keygen(&solo, "admin");
    keygen(&solo, "desk");
    submit("federation register fed:paper --name paper --admin admin.pub --key admin.key");
    submit("federation add-attestors desk.pub --as fed:paper --key admin.key --key desk.key");
    solo.files("case/early case/late");
    submit("attest case --manifest --key desk.key");
    submit("attest case/early --key desk.key");
    submit("federation dissolve --as fed:paper --key admin.key --yes");
    submit("attest case/late --key desk.key");

    for (file, needs_manifest) in [("early", false), ("late", true)] {
        let bag = pack(&solo, &format!("case/{file}"), &format!("{file}.zip"));
        assert_eq!(bag.keys().any(|name| name.ends_with("case.jurat.json")), needs_manifest, "{file}");
        solo.verify(&format!("{file}.zip --pack --federation fed:paper")).success();
    }
}

#[test]
fn a_folders_own_receipts_are_not_reported_as_left_out() {
    let solo = Solo::start();
    solo.files("case/report case/photo");
    solo.attest("-r case").success();
    assert_eq!(solo.attest("-r case").success().stderr, "");
    assert_eq!(solo.run("pack case --node {node} -o all.zip").success().stderr, "");

    solo.write("case/stray.jurat", "notes");
    assert_says(&solo.attest("-r case"), 0, "left out: 1 receipt");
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

/// Makes a key, and returns its vkey.
fn keygen(solo: &Solo, name: &str) -> String {
    let vkey = solo.run(&format!("keygen --name {name} -o {name}.key")).success().stdout.trim().to_owned();
    solo.write(&format!("{name}.pub"), &vkey);
    vkey
}

#[test]
fn a_pack_is_judged_as_its_node_would_judge() {
    let solo = Solo::start();
    let submit = |line: &str| {
        solo.run(&format!("{line} --node {{node}}")).success();
    };
    for name in ["desk", "laptop", "eve"] {
        keygen(&solo, name);
    }
    submit(
        "federation add-attestors desk.pub laptop.pub --as fed:node-1 --key council/node-1 --key desk.key --key laptop.key",
    );
    solo.files("sound forged debunked overruled foreign album/a");
    submit("attest sound debunked overruled --key desk.key");
    submit("attest foreign --key eve.key");
    submit("attest forged --key laptop.key");
    submit("attest debunked --finding staged --key laptop.key -o finding");
    submit("withdraw finding --reason mistaken --key laptop.key");
    submit("withdraw overruled --reason wrong --key council/node-1");
    submit("revoke --key laptop.key");
    // A stranger's later manifest outdates nothing, however the reader names the signer.
    submit("attest album --manifest --key desk.key");
    pack(&solo, "album", "album.zip");
    solo.files("album/b");
    submit("attest album --manifest --key eve.key");
    solo.remove("album/b");

    let bag = pack(&solo, "sound forged debunked overruled foreign", "all.zip");
    assert!(
        String::from_utf8_lossy(&bag["data/SUMMARY.txt"])
            .contains("forged: valid, but its key may have been STOLEN")
    );
    for pins in ["--attestor desk.pub --attestor laptop.pub", "--federation fed:node-1"] {
        let packed = solo.verify(&format!("all.zip album.zip --pack {pins}")).json_lines();
        let asked = solo
            .verify(&format!("sound forged debunked overruled foreign album {pins} --node {{node}}"))
            .json_lines();
        for (file, outcome) in [
            ("sound", "trusted"),
            ("forged", "stolen"),
            ("debunked", "unchecked"),
            ("overruled", "withdrawn"),
            ("foreign", "unknown-signer"),
            ("album", "trusted"),
        ] {
            for lines in [&packed, &asked] {
                let line = lines.iter().find(|line| line["file"].as_str().unwrap().ends_with(file)).unwrap();
                assert_eq!(
                    [&line["outcome"], &line["not_asked"]],
                    [&json!(outcome), &json!([])],
                    "{pins}: {line}"
                );
            }
        }
    }

    // A stranger's manifest hides no file that is missing from a subfolder.
    solo.files("site/docs/index site/docs/errata");
    submit("attest site --manifest --key desk.key");
    solo.remove("site/docs/errata");
    submit("attest site --manifest --accept-changes --key eve.key");
    assert_says(&solo.verify("site/docs --strict --federation fed:node-1 --node {node}"), 1, "1 missing");

    // Without one of its records a pack is in doubt. Without all, it fails while it says that it has them.
    let info = String::from_utf8(bag["bag-info.txt"].clone()).unwrap();
    let forged_without = |is_dropped: &dyn Fn(&str) -> bool| {
        let kept: String = info.split_inclusive('\n').filter(|line| !is_dropped(line)).collect();
        verdict_after(&solo, &bag, |bag| drop(bag.insert("bag-info.txt".into(), kept.into())));
        let lines = solo.verify("forged.zip --pack --attestor laptop.pub").json_lines();
        lines.into_iter().find(|line| line["file"] == "forged.zip/forged").unwrap()
    };
    let records: Vec<_> = info.lines().filter(|line| line.starts_with("Jurat-Record:")).collect();
    assert!(records.len() > 2, "{info}");
    for record in records {
        let line = forged_without(&|line| line.starts_with(record));
        assert!(line["outcome"] == "stolen" || line["doubt"] == "key-unproven", "{line}");
    }
    let without = |bag: &mut Bag, name: &str, start: &str| {
        let text = String::from_utf8(bag[name].clone()).unwrap();
        let kept: String = text.split_inclusive('\n').filter(|line| !line.starts_with(start)).collect();
        bag.insert(name.into(), kept.into());
    };
    for start in ["Jurat-Record:", "Jurat-"] {
        assert_eq!(verdict_after(&solo, &bag, |bag| without(bag, "bag-info.txt", start))["failed"], "pack");
    }

    // Otherwise it is like an old one, and says so. It clears no finding, and shows no federation.
    let scope = verdict_after(&solo, &bag, |bag| {
        without(bag, "bag-info.txt", "Jurat-");
        without(bag, "data/SUMMARY.txt", "Jurat-");
    });
    assert_eq!(scope["pack"]["has_keys"], false);
    let line = |file: &str, pins: &str| {
        let lines = solo.verify(&format!("forged.zip --pack {pins}")).json_lines();
        lines.into_iter().find(|line| line["file"] == format!("forged.zip/{file}")).unwrap()
    };
    assert_eq!(line("forged", "--attestor laptop.pub")["not_asked"], json!(["keys"]));
    assert_eq!(line("debunked", "--attestor desk.pub --attestor laptop.pub")["doubt"], "voided-finding");
    assert_eq!(line("foreign", "--federation fed:node-1")["valid"], false);
    let old = solo.run("verify forged.zip --pack --details --policy council/policy");
    assert_says(&old, 3, "it can't show thefts");
    assert_says(&old, 3, "another key withdraws it in entry");
}

#[test]
fn a_pack_keeps_the_first_dates_and_the_words() {
    let solo = Solo::start();
    solo.files("photos/1 photos/2");
    solo.attest("--manifest photos").success();
    let first = solo.verify("photos").success().json();
    solo.write("photos/2", "cropped");
    solo.files("photos/why?");
    let caption = format!("\u{200f}The sign reads \"Keep out\". {}(the river desk)", "Sandbags. ".repeat(50));
    let mut attest =
        solo.command("attest --manifest photos --accept-changes --key ana.key --node {node} --caption");
    attest.arg(&caption);
    finish(attest).success();

    let summary = String::from_utf8(pack(&solo, "photos", "all.zip")["data/SUMMARY.txt"].clone()).unwrap();
    let time = first["no_later_than"].as_str().unwrap();
    assert!(
        summary.contains(&caption) && summary.contains(&format!("1, no later than {time}, in entry 0")),
        "{summary}"
    );
    let folder = solo.verify("all.zip --pack").success().json_lines().remove(1);
    assert_eq!(
        folder["manifest"]["earlier"],
        json!([{ "path": "photos.jurat.json", "index": 0, "no_later_than": time, "files": ["1"] }])
    );

    // A file's later receipt of its own doesn't hide the folder's date, but its manifest has to be named.
    solo.attest("photos/1").success();
    assert_says(
        &solo.run("pack photos/1 --node {node} -o late.zip"),
        0,
        "photos.jurat.json proves an earlier date",
    );
    pack(&solo, "photos/1 photos.jurat.json", "one.zip");
    assert!(solo.verify("one.zip --pack").success().json_lines().iter().any(|line| line["index"] == 0));
    solo.remove("photos/1.jurat");

    let inside = solo.run("pack photos --node {node} -o photos/evidence.zip");
    assert_says(&inside, 0, "won't verify until you move it out");
    assert_says(&inside, 0, "Windows can't store a name like photos/why?");

    // A witness that has not cosigned makes nothing false.
    solo.run("council new other --members 1 --origin other.example/log").success();
    let other = solo.read("other/policy");
    let vkey = other.lines().find(|line| line.starts_with("witness ")).unwrap().split(' ').nth(2).unwrap();
    let policy = solo.read("council/policy");
    let (members, quorum) = policy.split_once("\nquorum ").unwrap();
    solo.write(
        "witnessed",
        format!("{members}\nwitness outside {vkey}\ngroup both all {} outside\nquorum both\n", quorum.trim()),
    );
    assert_says(&solo.run("verify all.zip --pack --policy witnessed"), 3, "demands outside witnesses");
}

#[test]
fn the_library_makes_and_checks_packs() {
    let solo = Solo::start();
    let desk: Vkey = keygen(&solo, "desk").parse().unwrap();
    solo.files("unattested");
    // Enough equal files that each is judged only by its own statements, and by the findings about any of them.
    (0..70).for_each(|number| solo.write(&format!("copies/{number}"), "equal"));
    for line in ["report.txt --names", "-r copies", "copies/0 --finding staged -o finding"] {
        solo.run(&format!("attest {line} --key desk.key --node {{node}}")).success();
    }

    let anchor = Anchor::parse(solo.read("council/genesis.json")).unwrap();
    let collect = |names: &[&str]| {
        let paths: Vec<_> = names.iter().map(|name| solo.path().join(name)).collect();
        Packer::new(anchor.clone()).collect(&paths, Location::new(&solo.url).unwrap(), &|_| {})
    };
    let refusal = collect(&["report.txt", "unattested"]).unwrap_err();
    assert!(
        matches!(&refusal, PackError::NotValid { path, .. } if path.ends_with("unattested")),
        "{refusal}"
    );

    let zip = solo.path().join("evidence.zip");
    let draft = collect(&["report.txt", "copies", "desk.key"]).unwrap();
    draft.write(&zip, "evidence", None).unwrap();
    assert!(draft.write(&zip, "evidence", None).is_err() && draft.bad_news().is_empty());

    let verifier = Verifier::new(anchor.clone()).trust(desk.key());
    assert_eq!(verifier.open_pack(&zip).unwrap().scope().files, 71);
    let mut verdicts = verifier.verify_pack(&zip).unwrap();
    let report = verdicts.pop().unwrap();
    assert_eq!(report.trusted().unwrap().name(), Some("report.txt"));
    assert!(report.as_of().is_some() && !report.not_asked().contains(&Question::Keys));
    assert!(verdicts.len() == 70 && verdicts.iter().all(|copy| copy.outcome() == Outcome::Disputed));

    assert!(matches!(verifier.verify_pack(solo.path().join("report.txt")), Err(Failure::CheckFailed(_))));
}

#[test]
fn a_finding_or_an_erasure_in_a_manifest_reaches_the_files_of_a_pack() {
    let solo = Solo::start();
    let submit = |line: &str| solo.run(&format!("{line} --node {{node}} --json")).success().json();
    let outcome_of_photo = |zip: &str| {
        let lines = solo.verify(&format!("{zip} --pack --attestor desk.pub")).json_lines();
        let line = lines.iter().find(|line| line["file"].as_str().unwrap().ends_with("photo")).unwrap();
        json!([line["outcome"], line["doubt"]])
    };
    keygen(&solo, "desk");
    keygen(&solo, "board");
    solo.files("album/photo");
    submit("attest album/photo --key desk.key");
    // `attest` writes no such manifest.
    solo.run("attest album --manifest --caption staged --key desk.key --print-dsse").success();
    solo.write("album.jurat.json", solo.read("album.jurat.json").replace("caption", "finding"));
    submit("attest album.jurat.json --type urn:jurat:manifest:v1 --no-names --key desk.key");
    pack(&solo, "album/photo", "before.zip");
    assert_eq!(outcome_of_photo("before.zip"), json!(["disputed", null]));

    for line in [
        "federation configure --min-teams 1",
        "federation add-team board --member board.pub --key board.key",
        "proposal create --erase 1 --description order --team board --key board.key",
    ] {
        submit(&format!("{line} --as fed:node-1 --key council/node-1"));
    }
    until_true("the erasure", || solo.run("log entry 1 --node {node}").stdout.contains("erased"));
    assert_says(&solo.run("pack album/photo --node {node} -o after.zip"), 3, "erased by decision");
    assert_eq!(outcome_of_photo("after.zip"), json!(["unchecked", "erased"]));
    assert_says(&solo.run("pack album --node {node} -o album.zip"), 3, "can't check every file");
}

#[test]
fn a_pack_shows_whether_an_erased_finding_was_a_colleagues() {
    let solo = Solo::start();
    let submit = |line: &str| solo.run(&format!("{line} --node {{node}} --json")).success().json();
    let administer = |line: &str| submit(&format!("{line} --as fed:node-1 --key council/node-1"));
    for name in ["day", "night", "eve", "board"] {
        keygen(&solo, name);
    }
    administer("federation add-attestors day.pub night.pub --key day.key --key night.key");
    administer("federation configure --min-teams 1");
    administer("federation add-team board --member board.pub --key board.key");
    for (file, key) in [("debunked", "night"), ("heckled", "eve")] {
        solo.files(file);
        submit(&format!("attest {file} --key day.key"));
        let index =
            &submit(&format!("attest {file} --finding staged --key {key}.key -o {key}.finding"))["index"];
        administer(&format!(
            "proposal create --erase {index} --description order --team board --key board.key"
        ));
        until_true("the erasure", || {
            solo.run(&format!("log entry {index} --node {{node}}")).stdout.contains("erased")
        });
    }
    solo.run("pack debunked heckled --node {node} -o all.zip");
    let outcome = |source: &str, file: &str| {
        let lines = solo.verify(&format!("{source} --attestor day.pub")).json_lines();
        let line = lines.iter().find(|line| line["file"].as_str().unwrap().ends_with(file)).unwrap();
        json!([line["outcome"], line["doubt"]])
    };
    for source in ["all.zip --pack", "debunked heckled --node {node}"] {
        assert_eq!(outcome(source, "debunked"), json!(["unchecked", "erased"]), "{source}");
        assert_eq!(outcome(source, "heckled"), json!(["trusted", null]), "{source}");
    }

    // No record can be left out to clear the file, nor can all of them, as in an old pack.
    let bag = unzip(&solo, "all.zip");
    let info = String::from_utf8(bag["bag-info.txt"].clone()).unwrap();
    let records: Vec<_> = info.lines().filter(|line| line.starts_with("Jurat-Record:")).collect();
    assert!(records.len() > 2, "{info}");
    for start in records.into_iter().chain(["Jurat-"]) {
        verdict_after(&solo, &bag, |bag| {
            for name in ["bag-info.txt", "data/SUMMARY.txt"] {
                let text = String::from_utf8(bag[name].clone()).unwrap();
                let kept: String =
                    text.split_inclusive('\n').filter(|line| !line.starts_with(start)).collect();
                bag.insert(name.into(), kept.into());
            }
        });
        assert_eq!(outcome("forged.zip --pack", "debunked")[0], "unchecked", "{start}");
    }
}

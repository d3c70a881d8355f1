//! Unattended runs and retractions where a guess would do harm. The generated months in `packages/stories` cross these rules.

use jurat_log::{WITHDRAWAL_TYPE, withdrawal_subject};
use serde_json::json;

use super::*;

impl Desk {
    /// Erases an entry, or withholds it, and waits until the node says so.
    fn hide(&self, index: u64, is_erased: bool) {
        let line = if is_erased {
            format!("proposal create --erase {index} --description order --key lab")
        } else {
            format!("log withhold lab {index} --reason order")
        };
        self.run(&line).success();
        until_true("the entry to be hidden", || {
            let list = http(&self.ports).get("/api/v1/redactions").unwrap().json();
            list["redacted"].as_array().unwrap().iter().any(|entry| entry["index"] == index)
        });
    }

    /// Returns the lists of changed files in the results of a successful run.
    #[track_caller]
    fn changes(&self, line: &str) -> Vec<Value> {
        let run = self.run(&format!("{line} --json"));
        let changed: Vec<_> =
            run.success().json_lines().iter().filter_map(|it| it.get("changed").cloned()).collect();
        assert_eq!(run.stderr.contains("changed since"), !changed.is_empty(), "{run:?}");
        changed
    }
}

#[test]
fn only_the_authors_hidden_entries_keep_a_file_out_of_a_run() {
    let desk = Desk::newsroom();
    desk.run("keygen --name stranger -o stranger.key").success();
    for (name, key, is_erased) in [
        ("erased", "day", true),
        ("withheld", "day", false),
        ("spam", "stranger", true),
        ("noise", "stranger", false),
    ] {
        desk.write(name, name);
        desk.write(&format!("store/{name}"), name);
        let index = desk.size();
        desk.run(&format!("attest {name} --caption suspect --key {key}.key")).success();
        desk.hide(index, is_erased);
    }

    // The first run asks about each file. The second has enough files to read the log whole.
    // By then, the file with a stranger's withheld entry has a statement whose fate that entry may hide.
    for (others, key, code, attested) in [(0, "day", 0, 2), (20, "night", 3, 21)] {
        for number in 0..others {
            desk.write(&format!("store/{number}"), number.to_string());
        }
        let run = desk.run(&format!("attest -r store --key {key}.key --json"));
        assert_eq!((run.code, run.json_lines().len()), (Some(code), attested), "{run:?}");
        assert_eq!(run.stderr.contains("noise was attested before"), code == 3, "{run:?}");
        for fate in ["erased", "withheld"] {
            assert!(run.stderr.contains(&format!("{fate} may be withdrawn")), "{run:?}");
            assert!(run.stderr.contains(&format!("is {fate}; to vouch for the file anyway")), "{run:?}");
        }
    }

    let night = desk.attester_with("night.key");
    let routine = Claim::caption("suspect").routine();
    assert!(matches!(night.attest_file(desk.at("erased"), &routine), Err(Failure::Withdrawn(_))));
    assert!(matches!(night.attest_bytes("erased", b"erased", &routine), Err(Failure::Withdrawn(_))));
    desk.refuses("attest store/erased --caption witness --key night.key", 1, "may be withdrawn");
    desk.refuses(
        "attest store/erased --caption witness --vouch-again --key night.key",
        0,
        "may vouch for a withdrawn file",
    );
    assert_eq!(desk.outcome("store/erased --online"), "trusted");
}

#[test]
fn a_manifest_leaves_what_a_colleague_has_taken_back_although_no_receipt_is_at_hand() {
    let desk = Desk::newsroom();
    desk.draw("harbour", 1);
    desk.run("attest --photo harbour.png --rendition harbour-s.png --key day.key").success();
    desk.run("withdraw harbour.png.jurat --reason staged --key lab").success();
    desk.write("size/copy", fs::read(desk.at("harbour-s.png")).unwrap());
    desk.refuses("attest --manifest size --key night.key", 1, "copy stays withdrawn (\"staged\")");

    let (night, content) = (desk.attester_with("night.key"), fs::read(desk.at("harbour.png")).unwrap());
    for claim in [Claim::plain().private(), Claim::plain().in_manifest()] {
        assert!(matches!(night.attest_bytes("copy", &content, &claim), Err(Failure::Withdrawn(_))));
    }
    let again = night.attest_bytes("copy", &content, &Claim::plain().private().vouch_again()).unwrap();
    assert!(matches!(again.warnings[..], [jurat_attest::Warning::VouchesAgain { .. }]), "{again:?}");

    desk.write("letter", "letter");
    let index = desk.size();
    desk.run("attest letter --caption name --key day.key").success();
    desk.hide(index, true);
    desk.write("erased/copy", "letter");
    desk.refuses(
        "attest --manifest erased --key night.key",
        1,
        &format!(
            "may be withdrawn: can't look up what became of its earlier statement: entry {index} is erased"
        ),
    );

    desk.run("keygen --name stranger -o stranger.key").success();
    assert_eq!(desk.run("attest --manifest size erased --key stranger.key").success().stderr, "");
}

#[test]
fn a_withheld_entry_fails_no_run_over_photos_whose_receipts_show_sizes() {
    let desk = Desk::with_key();
    desk.run("keygen --name stranger -o stranger.key").success();
    let publish = |name: &str, seed| {
        desk.draw(&format!("store/{name}"), seed);
        let line = format!("attest --photo store/{name}.png --rendition store/{name}-s.png --json");
        desk.run(&line).success().json_lines()[0]["index"].as_u64().unwrap()
    };
    let [withheld, _, contested] = [publish("withheld", 1), publish("retracted", 2), publish("contested", 3)];
    desk.hide(withheld, false);
    desk.run("withdraw store/retracted.png --reason staged").success();

    // A stranger attests one photo, and claims to withdraw another.
    let receipt =
        jurat_log::Receipt::parse(&fs::read(desk.at("store/contested.png.jurat")).unwrap()).unwrap();
    let subject = withdrawal_subject(&jurat_log::Attestation::from_envelope(receipt.extra()).unwrap());
    let claim = format!(r#"sha256:{subject} --type {WITHDRAWAL_TYPE} --predicate {{"reason":"abuse"}}"#);
    for what in ["store/retracted.png", &claim] {
        let index = desk.size();
        desk.run(&format!("attest {what} --key stranger.key -o theirs/")).success();
        desk.hide(index, false);
    }

    let size = desk.size();
    let run = desk.run("attest -r --photo store --json");
    assert!(run.success().json_lines().iter().all(|line| line["index"] == contested), "{run:?}");
    for words in ["withheld.png may be withdrawn", "retracted.png stays withdrawn"] {
        assert!(run.stderr.contains(words), "{run:?}");
    }
    assert!(run.stdout.contains("contested.png") && desk.size() == size, "{run:?}");

    // The withheld entry may be the withdrawal, so only a file without earlier evidence gets a new statement.
    desk.refuses("attest store/contested.png --caption new", 3, "in several sizes");
    let sizes = "--photo store/contested.png --rendition store/contested-s.png";
    desk.refuses(&format!("attest {sizes} --caption new"), 3, "was attested before");
    desk.run("keygen --name other -o other.key").success();
    desk.refuses(
        "attest store/retracted.png --key other.key -o other/",
        0,
        "can't look up earlier statements",
    );
    desk.run("withdraw store/contested.png --reason staged");
    assert_eq!(desk.size(), size + 2);
}

impl Desk {
    /// Restarts the node, which then serves no entry below 280.
    fn prune(&mut self) {
        self.node = None;
        let node = Node::start(&[], &self.at("lab"), &self.at("pruned.log"), |command| {
            command.args(["--http-minimum-index", "280"]);
        });
        self.node = Some(node);
        let is_ready = || http(&self.ports).get("/readyz").is_ok_and(|it| it.status == 200);
        until_true("the node to be ready", is_ready);
    }
}

#[test]
fn pruning_lets_no_changed_file_undo_its_retraction_in_silence() {
    let mut desk = Desk::with_key();
    desk.draw("photo", 1);
    let photo = std::fs::read(desk.at("photo.png")).unwrap();
    desk.write("wire/a.png", &photo);
    desk.write("texts/story", "a story");
    desk.write("texts/note", "a note");
    for (job, file) in [("-r --photo wire", "wire/a.png"), ("-r texts", "texts/story")] {
        desk.run(&format!("attest {job}")).success();
        desk.run(&format!("withdraw {file} --reason staged")).success();
    }
    // This photo's sizes were relabelled and attested again before the pruning.
    let sizes = "attest --routine --photo kept.png --rendition kept-s.png --json";
    desk.draw("kept", 2);
    desk.run(sizes).success();
    for size in ["kept.png", "kept-s.png"] {
        desk.write(size, [&std::fs::read(desk.at(size)).unwrap()[..], b"red"].concat());
    }
    desk.run(sizes).success();
    for number in 0..300 {
        desk.write(&format!("old/{number:03}"), number.to_string());
    }
    desk.run("attest -r old").success();
    desk.prune();

    let size = desk.size();
    assert_eq!(desk.run(sizes).success().json_lines().len(), 2);
    desk.write("wire/a.png", [&photo[..], b"red"].concat());
    desk.refuses("attest -r --photo wire", 1, "--accept-changes");
    desk.refuses("attest -r --photo wire --accept-changes", 0, "which the node has pruned");
    assert_eq!(desk.size(), size);

    desk.write("texts/story", "another story");
    desk.write("texts/note", "another note");
    for (job, warnings) in
        [("-r texts", 0), ("--manifest texts --accept-changes", 1), ("-r texts --accept-changes", 1)]
    {
        let run = desk.run(&format!("attest {job}"));
        assert_eq!(run.stderr.matches("may vouch for a withdrawn file").count(), warnings, "{run:?}");
    }
    assert_eq!(desk.size(), size + 3);
    desk.refuses("attest --private old/000", 1, "may be withdrawn");
    desk.refuses("attest --private old/000 --vouch-again", 0, "may vouch for a withdrawn file");
}

/// A node that hides a withdrawal looks the same as this honest one.
#[test]
fn a_pruned_log_revives_nothing_through_a_manifest_and_takes_the_nightly_ones() {
    let mut desk = Desk::with_key();
    let withdrawn = [
        ("DIR/a", "DIR/a", "--manifest DIR"),
        ("DIR/a", "DIR/a", "--private DIR"),
        ("DIR/a", "DIR/a", "--private DIR/a"),
        ("--manifest DIR/a", "DIR/a", "DIR/a"),
        ("--manifest DIR", "DIR", "--manifest DIR"),
    ];
    let job = |line: &str, folder: usize| line.replace("DIR", &format!("bad-{folder}"));
    for (folder, (first, target, _)) in withdrawn.into_iter().enumerate() {
        desk.write(&job("DIR/a", folder), job("DIR", folder));
        desk.run(&job(&format!("attest {first}"), folder)).success();
        desk.run(&job(&format!("withdraw {target} --reason staged"), folder)).success();
    }
    for file in ["both/a", "both/b", "listed/a", "open/a", "secret/a"] {
        desk.write(file, file);
    }
    desk.run("attest -r both open secret").success();
    desk.run("attest --manifest both listed").success();
    for number in 0..300 {
        desk.write(&format!("old/{number:03}"), number.to_string());
    }
    desk.run("attest -r old").success();
    desk.run("attest --private secret").success();
    desk.prune();

    for (folder, (.., second)) in withdrawn.into_iter().enumerate() {
        desk.write(&job("DIR/new", folder), job("new in DIR", folder));
        let (line, size) = (job(&format!("attest {second}"), folder), desk.size());
        desk.refuses(&line, 1, "may be withdrawn");
        desk.refuses(&format!("{line} --routine"), 0, "may be withdrawn");
        assert_eq!(desk.size(), size, "{line}");
        desk.run(&format!("{line} --vouch-again")).success();
    }

    let jobs = [
        ("--manifest", "both"),
        ("--manifest", "listed"),
        ("--manifest", "open"),
        ("--private", "secret"),
        ("--manifest", "bad-0"),
        ("--private", "bad-1"),
    ];
    for (flag, folder) in jobs {
        let size = desk.size();
        desk.write(&format!("{folder}/tonight"), folder);
        for _ in 0..2 {
            let run = desk.run(&format!("attest {flag} {folder}"));
            assert!(run.code == Some(0) && !run.stderr.contains("withdrawn"), "{folder}: {run:?}");
        }
        assert_eq!(desk.size(), size + 1, "{folder}");
    }
    desk.run("attest listed/a").success();

    // The last manifest has not overruled a later withdrawal.
    desk.run("withdraw both/a.jurat --reason staged").success();
    desk.write("both/later", "later");
    desk.refuses("attest --manifest both", 1, "both/a may be withdrawn");
}

#[test]
fn a_pruned_entry_fails_no_run() {
    let mut desk = Desk::with_key();
    for number in 0..300 {
        desk.write(&format!("old/{number:03}"), number.to_string());
    }
    desk.run("keygen --name stranger -o stranger.key").success();
    desk.run("attest -r old --key stranger.key -o theirs").success();
    desk.prune();

    // A receipt at hand shows that the run only repeats the pruned entry. Other words would be a new one.
    let repeat = "attest old/001 old/002 --key stranger.key -o theirs/ --json";
    assert_eq!(desk.run(repeat).success().json_lines().len(), 2);
    desk.refuses(&format!("{repeat} --caption new"), 0, "which the node has pruned");

    // Another log has other words about a file at the same index, and its receipt shows nothing about this log.
    let staging = Desk::with_key();
    staging.write("old/000", "0");
    std::fs::copy(desk.at("stranger.key"), staging.at("stranger.key")).unwrap();
    staging.run("attest old/000 --caption draft --key stranger.key").success();
    let index = |path| {
        std::fs::read_to_string(path).unwrap().lines().find(|it| it.starts_with("index ")).map(String::from)
    };
    assert_eq!(index(staging.at("old/000.jurat")), index(desk.at("theirs/000.jurat")));
    std::fs::create_dir(desk.at("staged")).unwrap();
    std::fs::copy(staging.at("old/000.jurat"), desk.at("staged/000.jurat")).unwrap();
    let staged = "attest old/000 --routine --caption draft --key stranger.key -o staged/";
    desk.refuses(staged, 0, "which the node has pruned");

    // The first routine run finds one entry about the file, and the second finds two.
    for size in [300, 301] {
        desk.refuses("attest old/000 --routine --caption new", 0, "which the node has pruned");
        assert_eq!(desk.size(), size);
        desk.refuses("attest old/000", 1, "which the node has pruned");
        desk.refuses("attest old/000 --vouch-again", 0, "can't look up earlier statements");
        assert_eq!(desk.size(), 301);
    }
}

#[test]
fn only_a_person_who_names_the_files_replaces_a_colleagues_correction() {
    let desk = Desk::newsroom();
    for name in ["a", "b"] {
        desk.write(&format!("store/{name}"), name);
    }
    let says = || {
        let lines = desk.run("verify store/a --strict --online --json").success().json_lines();
        lines[0]["decisive"]["predicate"]["caption"].clone()
    };
    desk.run("attest -r store --caption suspect --key day.key").success();
    desk.run("attest store/a store/b --caption witness --key night.key").success();

    let size = desk.size();
    for files in ["store/a --routine", "store/a store/b --routine", "-r store"] {
        let line = format!("attest {files} --caption Suspect. --key day.key");
        desk.refuses(&line, 0, "\"witness\": it never replaces a correction by a colleague, here night");
    }
    assert_eq!((says(), desk.size()), (json!("witness"), size));

    desk.run("attest store/a --routine --caption neighbour --key night.key").success();
    assert_eq!(says(), "neighbour");
    desk.run("attest store/a store/b --caption passer-by --key day.key").success();
    assert_eq!(says(), "passer-by");
}

#[test]
fn a_retraction_names_the_photo_that_shares_a_size_and_its_command_works() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.write("clean.png", Drawing::new(1, 450, 300).png());
    desk.write("copy.png", fs::read(desk.at("a.png")).unwrap());
    for files in ["--photo a.png --rendition a-s.png", "copy.png", "--photo clean.png --rendition a-s.png"] {
        desk.run(&format!("attest {files} --key day.key")).success();
    }
    let names = ["about    a.png, a-s.png", "about    copy.png", "Other statements will still vouch"];
    desk.shows("withdraw a.png --reason position --key day.key", "n", 1, &names);

    let run = desk.run("withdraw a.png --reason position --key day.key --json");
    let lines = run.success().json_lines();
    assert_eq!((lines.len(), &lines[0]["other_photos"][0]["name"]), (2, &json!("clean.png")));
    desk.refuses("withdraw a.png --colleagues --reason position --key lab", 1, "another photo stays");
    assert_eq!(
        [desk.outcome("a.png --online"), desk.outcome("clean.png --online")],
        ["withdrawn", "trusted"]
    );

    let command = run.stderr.split("to withdraw it too:\n    jurat ").nth(1).unwrap().lines().next().unwrap();
    desk.run(command).success();
    assert_eq!(desk.outcome("clean.png --online"), "withdrawn");
}

#[test]
fn a_changed_file_is_refused_until_it_is_accepted() {
    let desk = Desk::with_key();
    let modes = ["-r DIR", "-r DIR -o DIR-store", "--manifest DIR", "--private DIR -o DIR-store"];
    // Each form of evidence also counts for a run that makes the other.
    let crossed = [(modes[0], modes[2]), (modes[2], modes[0]), (modes[1], modes[3])];
    let pairs = modes.map(|mode| (mode, mode)).into_iter().chain(crossed);
    for (number, (first, later)) in pairs.enumerate() {
        let dir = format!("scans{number}");
        let [first, later] = [first, later].map(|mode| format!("attest {}", mode.replace("DIR", &dir)));
        let damaged = Path::new(&dir).join("sub").join("a");
        desk.write(path(&damaged), format!("scan {number}"));
        desk.write(&format!("{dir}/b"), format!("intact {number}"));
        assert_eq!(desk.changes(&first), [] as [Value; 0]);

        desk.write(path(&damaged), format!("rotten {number}"));
        desk.write(&format!("{dir}/new"), format!("new {number}"));
        for _ in 0..2 {
            desk.refuses(&later, 1, &format!("attested: {}; not", path(&damaged)));
        }
        assert_eq!(
            desk.changes(&format!("{later} --accept-changes")),
            [json!([damaged])],
            "{first}, then {later}"
        );
        assert_eq!(desk.changes(&later), [] as [Value; 0]);

        // An earlier content is a change too.
        desk.write(path(&damaged), format!("scan {number}"));
        assert_eq!(
            desk.changes(&format!("{later} --accept-changes")),
            [json!([damaged])],
            "{first}, then {later}"
        );
    }
}

#[test]
fn damaged_evidence_does_not_let_a_change_pass() {
    let desk = Desk::with_key();
    let rows = [
        ("-r DIR", "DIR/a.jurat", "-r DIR"),
        ("-r DIR", "DIR/a.jurat", "--manifest DIR"),
        ("--manifest DIR", "DIR.jurat.json", "--manifest DIR"),
        ("--manifest DIR", "DIR.jurat.json.jurat", "--manifest DIR"),
    ];
    for (number, row) in rows.into_iter().enumerate() {
        let dir = format!("scans{number}");
        let [first, evidence, later] = <[_; 3]>::from(row).map(|text| text.replace("DIR", &dir));
        desk.write(&format!("{dir}/a"), format!("scan {number}"));
        desk.run(&format!("attest {first}")).success();
        desk.write(&format!("{dir}/a"), format!("rotten {number}"));
        desk.write(&evidence, &fs::read(desk.at(&evidence)).unwrap()[..100]);

        let size = desk.size();
        let named =
            format!("would go unnoticed: {}", path(&Path::new(&evidence).components().collect::<PathBuf>()));
        desk.refuses(&format!("attest {later}"), 1, &named);
        assert_eq!(desk.size(), size);
        desk.refuses(&format!("attest {later} --accept-changes"), 0, &named);
        desk.run(&format!("attest {later}")).success();
    }
}

#[test]
fn a_changed_size_is_reported_under_its_own_name() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    let line = "attest --photo a.png --rendition a-s.png";
    desk.run(line).success();
    desk.write("a-s.png", Drawing::new(1, 240, 160).png());
    let size = desk.size();
    desk.refuses(&format!("{line} --refuse-changed"), 1, "attested: a-s.png; not");
    assert_eq!(desk.size(), size);
    assert_eq!(desk.changes(line), [json!(["a-s.png"])]);

    desk.write("scan", "intact");
    desk.run("attest scan").success();
    desk.write("scan", "rotten");
    desk.run("attest scan --finding damaged").success();
    desk.refuses("attest scan --refuse-changed", 1, "attested: scan; not");

    // A receipt that the user placed may be that of another file.
    desk.run("attest a.png -o last.jurat").success();
    assert_eq!(desk.changes("attest a-s.png -o last.jurat"), [] as [Value; 0]);
}

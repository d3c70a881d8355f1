//! A retraction for a whole federation, old captions, and what a writer is told on a terminal.

use super::*;
use crate::first_use::typing_on_terminal;

impl Desk {
    /// Runs a command on a terminal, gives all its questions one answer, and checks the screen.
    #[track_caller]
    pub(super) fn shows(&self, line: &str, answer: &str, code: i32, texts: &[&str]) -> Option<String> {
        let mut jurat = command();
        jurat.args(jurat_tests::or_offline(line).split(' ')).current_dir(self.dir.path());
        jurat.env("JURAT_CONFIG", self.at("settings/config.toml"));
        let run = typing_on_terminal(&jurat, &format!("{answer}\n{answer}"))?;
        assert!(run.code == Some(code) && texts.iter().all(|text| run.stdout.contains(text)), "{run:?}");
        Some(run.stdout)
    }

    pub(super) fn attester_with(&self, key: &str) -> Attester {
        Attester::new(Signer::open(self.at(key)).unwrap(), Council::unpinned(&self.url).unwrap())
    }
}

#[test]
fn a_terminal_warns_first_and_ends_with_what_readers_see() {
    let desk = Desk::newsroom();
    desk.draw("archive/a", 1);
    desk.run(
        "attest --photo archive/a.png --rendition archive/a-s.png --caption suspect --key day.key -o day/",
    )
    .success();
    let corrected = "readers now see: trusted, \"witness\", which replaced \"suspect\" (a.png, a-s.png)";
    if desk
        .shows("attest archive/a.png --caption witness --key night.key -o night/", "n", 0, &[corrected])
        .is_none()
    {
        return;
    }

    let size = desk.size();
    desk.shows(
        "attest archive/a.png --caption suspect --key night.key",
        "n",
        1,
        &["current again in place of \"witness\""],
    );
    let withdraw = "withdraw archive/a-s.png --reason consent";
    desk.shows(
        &format!("{withdraw} --key night.key"),
        "n",
        1,
        &["an older caption will return: \"suspect\""],
    );
    desk.shows(&format!("{withdraw} --key lab"), "n", 3, &["Withdraw all of these?"]);
    assert_eq!(desk.size(), size);

    desk.shows(
        &format!("{withdraw} --key night.key --colleagues"),
        "y",
        1,
        &["an admin runs:", "jurat withdraw sha256:", "readers now see: trusted, \"suspect\""],
    );
    desk.shows(
        &format!("{withdraw} --key lab"),
        "y",
        0,
        &["readers now see: withdrawn, \"consent\" (a-s.png, a.png)"],
    );
    for named in ["archive/a.png", "day/a.png.jurat"] {
        let again = format!("withdraw {named} --reason again --key day.key");
        desk.shows(&again, "n", 1, &["is withdrawn already. If your reason is new"]);
    }
    desk.write("unsigned/note.txt", "no receipt");
    desk.shows("withdraw unsigned --reason all --key day.key", "n", 3, &["name that receipt, or its files"]);
    desk.shows("withdraw day --reason all --key day.key", "n", 1, &["day/a.png", "not confirmed"]);
    desk.write("album/may/note.txt", "a note");
    desk.run("attest --manifest album --key day.key").success();
    desk.shows("withdraw album/may --reason all --key day.key", "n", 3, &["album, which has one"]);
    desk.shows("attest archive/a.png --caption new --key day.key", "n", 1, &["was withdrawn (\"consent\")"]);

    desk.draw("archive/b", 2);
    let total =
        desk.shows("attest -r archive --key day.key", "n", 0, &["2 files attested, 2 skipped as withdrawn"]);
    assert!(!total.unwrap().contains("b.png"));
}

#[test]
fn an_admin_finishes_a_retraction_and_spares_a_size_that_was_dropped() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.write("dropped.png", Drawing::new(1, 240, 160).png());
    desk.run("attest --photo a.png --rendition dropped.png --key day.key -o first.jurat").success();
    desk.run("attest --photo a.png --rendition a-s.png --key day.key").success();
    desk.run("attest a-s.png dropped.png --key night.key -o apart/").success();
    desk.run("withdraw first.jurat --reason wrong --key day.key").success();

    let day = desk.attester_with("day.key");
    assert!(matches!(day.retract(desk.at("a.png"), "staged"), Err(Failure::StillTrusted(_))));
    assert_eq!(desk.outcome("a-s.png --online"), "trusted");
    desk.refuses("withdraw a.png --colleagues --reason staged --key lab", 1, "a former size");
    assert_eq!(desk.outcome("a-s.png --online"), "withdrawn");
    assert_eq!(desk.outcome("dropped.png --online"), "trusted");

    desk.attester_with("night.key").retract(desk.at("dropped.png"), "staged").unwrap();
    fs::remove_file(desk.at("a.png")).unwrap();
    desk.run("withdraw a.png --colleagues --reason staged --key lab").success();
    let routine = Claim::caption("new").routine();
    assert!(matches!(day.attest_file(desk.at("a-s.png"), &routine), Err(Failure::Withdrawn(_))));
    let content = fs::read(desk.at("a-s.png")).unwrap();
    assert!(matches!(day.attest_bytes("a-s.png", &content, &routine), Err(Failure::Withdrawn(_))));
}

#[test]
fn a_size_that_stands_is_not_listed_as_a_look_alike_too() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.run("attest --photo a.png --rendition a-s.png --key day.key").success();
    desk.run("attest --photo a-s.png --key night.key -o apart/").success();

    let warnings =
        desk.attester_with("day.key").prepare_retraction(desk.at("a.png"), "staged").unwrap().warnings;
    assert_eq!(warnings.iter().filter(|it| matches!(it, Warning::StillStands { .. })).count(), 1);
    assert!(!warnings.iter().any(|it| matches!(it, Warning::LookAlike { .. })), "{warnings:?}");
}

#[test]
fn a_size_that_was_named_by_mistake_does_not_link_two_photos() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.write("next.png", Drawing::new(1, 270, 180).png());
    desk.write("next-s.png", Drawing::new(1, 240, 160).png());
    desk.run("attest --photo a.png --rendition next-s.png --key day.key -o first.jurat").success();
    desk.run("attest --photo a.png --rendition a-s.png --key day.key").success();
    desk.run("attest --photo next.png --rendition next-s.png --key day.key").success();
    desk.run("withdraw first.jurat --reason wrong --key day.key").success();

    let day = desk.attester_with("day.key");
    assert_eq!(day.prepare_retraction(desk.at("next-s.png"), "staged").unwrap().targets.len(), 1);
    desk.refuses("withdraw a.png --colleagues --reason staged --key lab", 1, "a former size");
    assert_eq!(desk.outcome("next-s.png --online"), "trusted");
}

#[test]
fn a_second_name_is_no_other_size() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    fs::copy(desk.at("a.png"), desk.at("b.png")).unwrap();
    desk.run("attest --photo a.png --key day.key").success();
    desk.run("attest b.png --caption one --key day.key").success();
    let receipt = jurat_log::Receipt::parse(&fs::read(desk.at("b.png.jurat")).unwrap()).unwrap();
    let statement = jurat_log::Attestation::from_envelope(receipt.extra()).unwrap();
    assert!(String::from_utf8_lossy(statement.payload()).contains("a.png"));

    // No size can have been withdrawn apart, so a new caption needs no node.
    let signed = desk.run("attest b.png --caption two --key day.key --print-dsse").success().json();
    assert!(signed["payload"].is_string(), "{signed}");
}

#[test]
fn a_retraction_ends_with_the_statement_that_links_the_sizes() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    let index = |line: &str| {
        let logged = desk.run(&format!("attest {line} --key day.key --json")).success().json_lines();
        logged[0]["index"].as_u64().unwrap()
    };
    // Each size has a statement with two names, so one follows the link in any order of the digests.
    let renamed = ["a.png", "a-s.png"].map(|name| {
        fs::copy(desk.at(name), desk.at(&format!("copy-{name}"))).unwrap();
        index(&format!("--photo {name} -o alone/"));
        index(&format!("copy-{name} --caption one"))
    });
    let link = index("--photo a.png --rendition a-s.png");

    let attester = desk.attester_with("day.key");
    let retraction = attester.prepare_retraction(desk.at("a.png"), "staged").unwrap();
    let order: Vec<_> = retraction.targets.iter().map(|target| target.index).collect();
    assert!(renamed.iter().all(|index| order.contains(index)), "{order:?}");
    assert_eq!(order.last(), Some(&link), "{order:?}");
}

#[test]
fn a_routine_run_names_the_sizes_that_it_leaves_out_only_for_a_new_caption() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    desk.write("tiny.png", Drawing::new(1, 240, 160).png());
    desk.run("attest --photo a.png --rendition a-s.png --caption one").success();
    let warns = |caption: &str| {
        let line = format!("attest --routine --photo a.png --rendition tiny.png --caption {caption}");
        desk.run(&line).success().stderr.contains("leaves out")
    };
    assert_eq!(["one", "two", "one"].map(warns), [false, true, false]);
}

#[test]
fn packs_and_folders_get_exceptions_and_a_total_whoever_signed_them() {
    let desk = Desk::newsroom();
    for name in ["a", "b", "c", "d", "e"] {
        desk.write(&format!("box/{name}"), name);
    }
    desk.run("keygen --name visitor -o visitor.key").success();
    desk.run("attest box/a box/b box/c box/d --caption one --key visitor.key").success();
    desk.run("attest box/d --caption two --key visitor.key").success();
    desk.run("attest box/e --key day.key").success();
    desk.run("pack box/a box/b box/c box/d box/e -o box.zip").success();

    let total = ["/d: ", "5 files: 1 shown above, 3 more by an UNKNOWN SIGNER", "1 more trusted"];
    for line in ["verify -r box --online", "verify --pack box.zip"] {
        let code = desk.run(line).code.unwrap();
        let Some(shown) = desk.shows(line, "n", code, &total) else { return };
        assert!(!shown.contains("/a: "), "{shown}");
    }
    desk.shows("verify -r box", "n", 3, &["/e: CAN'T CHECK", "3 more UNCHECKED"]);
}

#[test]
fn a_correction_covers_the_earlier_name_and_outlasts_routine_runs() {
    let desk = Desk::newsroom();
    for name in ["report", "report(1)", "archive/renamed"] {
        desk.write(name, "figures");
    }
    desk.write("archive/other", "other");
    desk.run("attest report --caption final --key day.key").success();
    // The second time, the receipt's place has the statement with both names.
    for _ in 0..2 {
        desk.run("attest report(1) --caption wrong --key night.key -o correction.jurat").success();
    }
    let says = |file: &str| {
        let lines = desk.run(&format!("verify {file} --strict --online --json")).success().json_lines();
        lines[0]["decisive"]["predicate"]["caption"].clone()
    };
    assert_eq!([says("report"), says("report(1)")], ["wrong", "wrong"]);

    desk.refuses(
        "attest -r archive --caption final --key day.key",
        0,
        "keeps the current caption, \"wrong\"",
    );
    let routine = Claim::caption("final").routine();
    let attested = desk.attester_with("night.key").attest_bytes("report", b"figures", &routine).unwrap();
    assert!(matches!(attested.warnings[..], [Warning::KeepsCaption { .. }]), "{attested:?}");
    assert_eq!(["report", "archive/renamed", "archive/other"].map(says), ["wrong", "wrong", "final"]);

    desk.run("attest report(1) --caption bare --no-names --key night.key -o bare.jurat").success();
    let receipt = jurat_log::Receipt::parse(&fs::read(desk.at("bare.jurat")).unwrap()).unwrap();
    let statement = jurat_log::Attestation::from_envelope(receipt.extra()).unwrap();
    assert!(!String::from_utf8_lossy(statement.payload()).contains("report"));
}

#[test]
fn a_checker_is_told_to_crop_a_screenshot() {
    let desk = Desk::with_key();
    let fake = Drawing::new(1, 480, 320);
    let screen = Drawing::new(2, 360, 780).paint(Area::WHOLE, [255; 3]);
    desk.write("screen.png", screen.paste(area(0.05, 0.25, 0.95, 0.53), &fake).png());
    desk.write("fake.png", fake.png());

    desk.shows("attest --photo screen.png --finding fake", "n", 1, &["crop it"]);
    assert_eq!(desk.size(), 0);
    desk.refuses("attest --photo screen.png --finding fake", 0, "crop it");
    for line in ["attest --photo fake.png --finding fake", "attest --photo screen.png"] {
        assert!(!desk.run(line).success().stderr.contains("crop"), "{line}");
    }
}

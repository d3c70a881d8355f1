//! Corrections and withdrawals in a newsroom with several keys, as its readers and writers see them.

use serde_json::json;

use super::*;
use crate::first_use::on_terminal;

pub(super) const ADMIN: &str = "--as fed:lab --key lab";

impl Desk {
    /// Opens a log whose federation has a day desk and a night desk. Its readers trust that federation, and its
    /// writers publish names.
    pub(super) fn newsroom() -> Self {
        let desk = Self::open();
        desk.run(&format!("use {} --federation fed:lab --names", desk.url)).success();
        for name in ["day", "night"] {
            desk.write(
                &format!("{name}.pub"),
                &desk.run(&format!("keygen --name {name} -o {name}.key")).success().stdout,
            );
            desk.run(&format!("federation enrol fed:lab --key {name}.key")).success();
        }
        desk.refuses("attest day.pub --key day.key", 0, "not enrolled yet");
        desk.run(&format!("federation add-attestors day.enrol night.enrol {ADMIN}")).success();
        desk
    }

    /// Returns a file's outcome and account, in which a node and a fresh pack must agree.
    #[track_caller]
    fn account(&self, file: &str) -> (Value, Value) {
        let pack = format!("{}-{}.zip", file.replace('/', "-"), self.size());
        self.run(&format!("pack {file} -o {pack}")).success();
        let [asked, packed] = [format!("{file} --online"), format!("--pack {pack}")].map(|what| {
            let mut line = self.run(&format!("verify {what} --json")).json_lines().pop().unwrap();
            (line["outcome"].take(), line["account"].take())
        });
        assert_eq!(asked, packed);
        asked
    }

    /// Sums up what the reader of the served size learns, which a search must find too.
    #[track_caller]
    fn news(&self) -> Value {
        let (outcome, account) = self.account("reader/a-s.png");
        let found = self.similar("reader/a-s.png");
        assert_eq!((found.len(), &found[0]["outcome"], &found[0]["account"]), (1, &outcome, &account));

        let author = &account["authors"][0];
        json!([
            outcome,
            author["current"]["caption"],
            each(&author["replaced"], "caption"),
            each(&author["withdrawals"], "reason")
        ])
    }

    /// Runs a command on a terminal, where any question gets its default answer.
    fn on_terminal(&self, line: &str) -> Option<Finished> {
        let mut jurat = command();
        jurat.args(line.split(' ')).current_dir(self.dir.path());
        jurat.env("JURAT_CONFIG", self.at("settings/config.toml"));
        on_terminal(&jurat)
    }

    #[track_caller]
    fn tells_reader(&self, lines: &[&str]) {
        let Some(shown) = self.on_terminal("verify reader/a-s.png --online") else { return };
        assert!(lines.iter().all(|line| shown.stdout.contains(line)), "{}", shown.stdout);
    }
}

fn each(list: &Value, field: &str) -> Vec<Value> {
    list.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

#[test]
fn the_reader_of_mondays_receipt_gets_each_days_last_word() {
    let desk = Desk::newsroom();
    desk.draw("archive/a", 1);
    desk.run("attest --photo archive/a.png --rendition archive/a-s.png --caption Sunday --key day.key")
        .success();
    for name in ["a-s.png", "a-s.png.jurat"] {
        desk.write(&format!("reader/{name}"), fs::read(desk.at("archive").join(name)).unwrap());
    }
    assert_eq!(desk.news(), json!(["trusted", "Sunday", [], []]));

    desk.run("keygen --name night -o stranger.key").success();
    desk.refuses(
        "attest archive/a.png --caption Friday --key stranger.key -o apart/",
        0,
        "not enrolled in fed:lab",
    );
    let correction = desk.size();
    desk.refuses("attest archive/a.png --caption Saturday --key night.key", 0, "sizes from day: a-s.png");
    assert_eq!(desk.news(), json!(["trusted", "Saturday", ["Sunday"], []]));
    desk.tells_reader(&[
        "signed by    night",
        "says         \"Saturday\"",
        "first logged",
        "replaced     \"Sunday\"",
    ]);
    desk.refuses("attest archive/a-s.png --caption Sunday --key day.key", 0, "stays corrected");

    let withdrawn = desk.run("withdraw archive/a.png --reason doubts --key day.key --json");
    assert!(
        withdrawn.code == Some(1) && withdrawn.stderr.contains(&format!("entry {correction} of night")),
        "{withdrawn:?}"
    );
    assert_eq!(each(&withdrawn.json()["still_standing"], "index"), [correction]);
    assert_eq!(
        withdrawn.json()["withdrawn_receipts"],
        json!(["a.png.jurat", "a-s.png.jurat"].map(|name| Path::new("archive").join(name)))
    );
    assert_eq!(desk.news(), json!(["trusted", "Saturday", [], ["doubts"]]));
    if let Some(shown) = desk.on_terminal("verify reader/a-s.png --online") {
        assert!(
            shown.stdout.starts_with("reader/a-s.png: trusted, but a statement was WITHDRAWN"),
            "{shown:?}"
        );
        assert_eq!(shown.stdout.matches("withdrawn").count(), 1, "only the reason follows: {shown:?}");
    }

    let rest = desk.run("withdraw archive/a.png --reason staged --key lab --json").success().json();
    assert_eq!((&rest["withdrawn_index"], &rest["still_standing"]), (&json!(correction), &json!([])));
    let retracted = json!(["withdrawn", null, [], ["staged", "doubts"]]);
    assert_eq!(desk.news(), retracted);
    desk.tells_reader(&["WITHDRAWN", "withdrawn    \"staged\"", "took back    \"Saturday\""]);

    // The first run reads the small log whole. The others find it grown, and ask about each file.
    for number in 0..130 {
        desk.write(&format!("archive/{number}.txt"), number.to_string());
    }
    for (flags, attested) in [
        ("-r archive", 130),
        ("-r --photo archive --url https://images.example", 0),
        ("archive/a.png archive/a-s.png --caption new", 0),
    ] {
        let run = desk.run(&format!("attest {flags} --key night.key --json"));
        assert_eq!(run.success().json_lines().len(), attested, "{run:?}");
        assert_eq!(run.stderr.matches(".png stays withdrawn (\"staged\")").count(), 2, "{run:?}");
    }
    assert_eq!(desk.news(), retracted);

    let again = desk.run("attest archive/a.png --caption genuine --vouch-again --key day.key");
    for words in ["vouches for it again", "leaves out earlier sizes: a-s.png"] {
        assert!(again.success().stderr.contains(words), "{again:?}");
    }
    assert_eq!(desk.outcome("reader/a-s.png --online"), "withdrawn");
    desk.run("attest archive/a-s.png archive/0.txt --finding staged --key day.key").success();
    assert_eq!(desk.outcome("reader/a-s.png --online"), "disputed");
    assert!(desk.run("find archive/0.txt").stdout.contains(r#"{"finding":"staged"}"#));
    if let Some(shown) = desk.on_terminal("find archive/0.txt") {
        assert!(shown.stdout.contains(r#"FINDING "staged""#), "{shown:?}");
    }

    // A withheld entry may be the one that was withdrawn.
    desk.run(&format!("log withhold lab {correction} --reason order")).success();
    until_true("the file to be skipped", || {
        desk.run("attest archive/a.png archive/1.txt --key day.key")
            .success()
            .stderr
            .contains("a.png may be withdrawn")
    });
}

#[test]
fn an_editor_who_is_not_enrolled_can_stop_before_anything_is_logged() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.run("attest a.png --caption Sunday --key day.key").success();
    desk.refuses("attest a.png --caption Monday --key lab", 0, "not enrolled in fed:lab as an attestor");
    desk.run("keygen --name new -o new.key").success();
    let size = desk.size();
    let stops = |files: &str| {
        let Some(run) = desk.on_terminal(&format!("attest {files} --caption Friday --key new.key")) else {
            return;
        };
        assert!(run.stdout.contains("not enrolled") && run.stdout.contains("not confirmed"), "{run:?}");
        assert_eq!(desk.size(), size);
    };
    stops("a.png");
    stops("a-s.png a.png");
    desk.run("federation enrol fed:lab --key new.key").success();
    stops("a-s.png");

    for flags in ["--key new.key --yes", "--key night.key"] {
        let Some(run) = desk.on_terminal(&format!("attest a.png --caption Friday {flags}")) else { return };
        assert!(!run.success().stdout.contains("Continue?"), "{run:?}");
    }
}

#[test]
fn routine_statements_hide_nothing_from_an_admin_or_a_reader() {
    let desk = Desk::newsroom();
    desk.draw("reader/a", 1);
    let first = desk.size();
    for flags in ["--caption Sunday --key day.key", "--key day.key", "--key night.key"] {
        desk.run(&format!("attest reader/a-s.png {flags}")).success();
    }
    let left = desk.run("withdraw reader/a-s.png.jurat --reason staged --key lab --json").success().json();
    assert_eq!(each(&left["still_standing"], "index"), [first + 1, first + 2]);

    desk.run("withdraw reader/a-s.png --reason staged --key lab").success();
    desk.tells_reader(&["WITHDRAWN", "took back    \"Sunday\""]);
}

#[test]
fn an_admins_statement_lets_no_routine_run_undo_a_withdrawal() {
    let desk = Desk::newsroom();
    desk.draw("archive/a", 1);
    let first = desk.size();
    desk.run("attest --photo archive/a.png --rendition archive/a-s.png --key lab -o apart/").success();
    desk.refuses("attest archive/a.png --caption Sunday --key day.key", 0, ": a-s.png");
    let left = desk.run("withdraw archive/a.png --reason staged --key day.key --json").success().json();
    assert_eq!(each(&left["still_standing"], "index"), [first]);

    desk.refuses("attest -r archive --key day.key", 0, "a.png stays withdrawn");
    assert_eq!(desk.outcome("archive/a-s.png --online"), "withdrawn");
}

#[test]
fn a_statement_from_before_an_enrolment_lets_no_routine_run_undo_a_withdrawal() {
    let desk = Desk::newsroom();
    desk.draw("archive/a", 1);
    desk.run("keygen --name late -o late.key").success();
    desk.run("attest archive/a-s.png --caption early --key late.key -o apart/").success();
    desk.run("federation enrol fed:lab --key late.key").success();
    desk.run(&format!("federation add-attestors late.enrol {ADMIN}")).success();
    desk.run("attest archive/a-s.png --key day.key").success();
    desk.refuses("withdraw archive/a-s.png --reason staged --key day.key", 0, "still vouches for the file");

    desk.refuses("attest -r archive --key late.key", 0, "a-s.png stays withdrawn");
    assert_eq!(desk.outcome("archive/a-s.png --online"), "withdrawn");
    let photo = "attest --photo archive/a.png --rendition archive/a-s.png --key day.key";
    desk.refuses(photo, 1, "a.png stays withdrawn in its size a-s.png");
}

#[test]
fn new_sizes_shed_no_finding_and_a_thief_adds_none() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    for (name, width) in [("new", 240), ("thief", 270)] {
        desk.write(&format!("{name}.png"), Drawing::new(1, width, width * 2 / 3).png());
    }
    desk.run("attest --photo a.png --rendition a-s.png --key day.key").success();
    desk.refuses(
        "attest --photo a.png --rendition new.png --caption one --key day.key",
        0,
        "earlier sizes: a-s.png",
    );
    desk.run("attest --photo a.png --rendition thief.png --caption forged --key night.key").success();
    desk.run("attest thief.png --finding forged --key day.key").success();
    desk.run(&format!("federation revoke-key night.pub --stolen-since 2020-01-01 {ADMIN}")).success();
    let (outcome, account) = desk.account("new.png");
    assert_eq!(outcome, "trusted");
    assert_eq!(each(&account["authors"][0]["sizes"], "name"), ["a.png", "new.png", "a-s.png"]);
    assert_eq!(desk.account("a.png").1["authors"][0]["doubtful_correction"]["caption"], "forged");
    let details = desk.run("verify a.png --online --details");
    assert!(details.success().stdout.contains("may be a correction, but doesn't count"), "{details:?}");

    desk.refuses("attest new.png --caption two --key day.key -o two.jurat", 0, "earlier sizes: thief.png");
    assert_eq!(desk.account("a-s.png").1["authors"][0]["current"]["caption"], "two");
    assert_eq!(desk.account("a.png").1["authors"][0]["doubtful_correction"], json!(null));
    desk.run("withdraw two.jurat --reason back --key day.key").success();

    desk.run("attest a-s.png --finding ship --key day.key -o finding.jurat").success();
    let (outcome, account) = desk.account("new.png");
    assert_eq!((outcome, each(&account["findings"], "finding")), (json!("disputed"), vec![json!("ship")]));
    desk.run("withdraw a.png.jurat --reason sizes --key day.key").success();
    let (outcome, account) = desk.account("new.png");
    assert_eq!(
        (outcome, each(&account["doubtful_findings"], "finding")),
        (json!("unchecked"), vec![json!("ship")])
    );
    desk.run("withdraw finding.jurat --reason mistaken --key day.key").success();
    assert_eq!(desk.account("new.png").0, "trusted");
}

#[test]
fn a_colleagues_copy_under_another_name_keeps_both_names() {
    let desk = Desk::newsroom();
    desk.draw("camera", 1);
    desk.write("harbour.png", fs::read(desk.at("camera.png")).unwrap());
    desk.run("attest --photo camera.png --caption first --key day.key").success();
    desk.run("attest --photo harbour.png --caption later --key night.key").success();
    // A routine run must not take the new name for a reason to log its old words again.
    desk.refuses("attest camera.png day.pub --caption first --key day.key", 0, "stays corrected");
    let lines = desk.run("verify camera.png harbour.png --strict --online --json").success().json_lines();
    assert!(lines.iter().all(|line| line["decisive"]["predicate"]["caption"] == "later"), "{lines:?}");
}

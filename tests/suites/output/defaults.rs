//! Without a flag, a writer publishes no name, revives nothing, and signs no loss away.

use std::{fs, path::Path};

use data_encoding::BASE64;
use jurat_attest::{Anchor, Attester, Claim, Council, Signer};
use jurat_photo::Drawing;
use jurat_tests::{Finished, Relay};
use serde_json::Value;

use super::{Solo, assert_says};

impl Solo {
    fn withdraw(&self, what: &str) -> Finished {
        self.run(&format!("withdraw {what} --reason staged --key ana.key --node {{node}}"))
    }

    fn judge(&self, what: &str) -> Finished {
        self.run(&format!("verify {what} -c council/genesis.json --attestor ana.key --node {{node}} --json"))
    }

    fn fate(&self, file: &str) -> Value {
        self.judge(file).json_lines().pop().unwrap()["outcome"].take()
    }

    fn size(&self) -> Value {
        self.status()["log_size"].take()
    }

    fn is_public(&self, words: &str) -> bool {
        let tail = self.run("log tail -n 999 --node {node} --json");
        tail.success().stdout.contains(words)
    }
}

/// Returns the refused files of a run that has failed, each with its reason.
#[track_caller]
fn refused(run: &Finished) -> Vec<String> {
    assert_eq!(run.code, Some(1), "{run:?}");
    let line = |it: &Value| Some(format!("{} {}", it["refused"].as_str()?, it["file"].as_str()?));
    let mut lines: Vec<_> = run.json_lines().iter().filter_map(line).collect();
    lines.sort();
    lines
}

#[test]
fn a_name_stays_out_of_the_log_and_a_strict_reader_still_notices_another() {
    let solo = Solo::start();
    solo.files("hashed named unnamed");
    solo.write("picture.png", Drawing::new(1, 192, 128).png());
    for files in ["hashed", "named --names", "unnamed --no-names", "--photo picture.png"] {
        solo.attest(files).success();
    }
    assert_eq!(
        ["hashed", "\"named", "unnamed", "picture"].map(|name| solo.is_public(name)),
        [false, true, false, false]
    );

    for (file, code) in [("hashed", 1), ("named", 1), ("unnamed", 0), ("picture.png", 1)] {
        solo.judge(&format!("{file} --strict")).success();
        // The first copy has the receipt, and the second only the log.
        for dir in ["with", "without"] {
            solo.write(&format!("{dir}/other-{file}"), fs::read(solo.path().join(file)).unwrap());
        }
        solo.write(&format!("with/other-{file}.jurat"), solo.read(&format!("{file}.jurat")));
        for dir in ["with", "without"] {
            let run = solo.judge(&format!("{dir}/other-{file} --strict"));
            assert_eq!(run.code, Some(code), "{run:?}");
        }
    }
}

#[test]
fn an_archive_with_names_logs_nothing_new_and_a_correction_reaches_every_name() {
    let solo = Solo::start();
    solo.files("archive/a archive/sub/b");
    solo.write("archive/copy", "archive/a");
    for (name, width) in [("large", 192), ("small", 168)] {
        solo.write(&format!("{name}.png"), Drawing::new(1, width, width * 2 / 3).png());
    }
    let jobs = ["-r archive --caption old", "--photo large.png --rendition small.png", "report.txt"];
    for job in jobs {
        solo.attest(&format!("{job} --names")).success();
    }
    let size = solo.size();
    // Without receipts, the log tells what was signed.
    for (job, store) in jobs.iter().zip(0..) {
        solo.attest(job).success();
        solo.attest(&format!("{job} -o store{store}/")).success();
        assert_eq!(solo.size(), size, "{job}");
    }

    solo.write("secret-name", "archive/a");
    solo.attest("secret-name --caption new").success();
    assert!(!solo.is_public("secret-name"));
    for file in ["archive/a", "archive/copy", "secret-name"] {
        let mut lines = solo.judge(&format!("{file} --strict")).success().json_lines();
        assert_eq!(lines.remove(0)["decisive"]["predicate"]["caption"], "new", "{file}");
    }
}

#[test]
fn a_log_without_free_text_gets_no_hash() {
    let solo = Solo::founded_with("--writers limited --free-text no");
    solo.files("dir/a dir/b");
    for _ in 0..2 {
        assert_eq!(solo.attest("-r dir -c council/genesis.json").success().json_lines().len(), 2);
        solo.attest("report.txt -c council/genesis.json").success();
    }
    let anchor = Anchor::parse(solo.read("council/genesis.json")).unwrap();
    let desk = Attester::new(
        Signer::open(solo.path().join("ana.key")).unwrap(),
        Council::new(anchor, &solo.url).unwrap(),
    );
    drop(desk.attest_bytes("upload", b"upload", &Claim::plain()).unwrap());
    assert_says(&solo.attest("report.txt --names -c council/genesis.json"), 1, "no free text");
}

#[test]
fn a_nodes_word_gets_no_second_statement() {
    // To a writer, terms that have changed since the genesis look like a lie.
    let solo = Solo::start();
    solo.run("proposal create --writers limited --free-text no --description spam --key council/node-1 --node {node}")
        .success();
    let size = solo.size();
    for job in ["report.txt", "report.txt -c council/genesis.json"] {
        assert_says(&solo.attest(job), 1, "--no-names");
    }
    let desk = Attester::new(
        Signer::open(solo.path().join("ana.key")).unwrap(),
        Council::unpinned(&solo.url).unwrap(),
    );
    let refusal = desk.attest_bytes("upload", b"upload", &Claim::plain()).err().unwrap();
    assert!(refusal.message().contains("no free text") && solo.size() == size, "{refusal}");
    solo.attest("report.txt --no-names").success();
}

#[test]
fn a_private_file_reaches_no_node_without_the_flag() {
    let solo = Solo::start();
    let relay = Relay::before(solo.url.trim_start_matches("http://").parse().unwrap());
    solo.attest("--private report.txt").success();
    let digest = jurat_crypto::Digest::of(b"the content").to_string();
    let lines = [
        "find report.txt --prove -o proof",
        "pack report.txt",
        "attest report.txt --caption new --key ana.key",
        "find report.txt",
    ];
    for line in lines {
        assert_says(&solo.run(&format!("{line} --node {}", relay.url)), 2, "--public");
    }
    assert!(!relay.asked().concat().contains(&digest) && solo.size() == 1);
    for line in lines {
        solo.run(&format!("{line} --public --node {{node}}")).success();
    }
    solo.run("find report.txt --node {node}").success();
}

#[test]
fn a_withdrawn_file_is_trusted_again_only_on_request() {
    let solo = Solo::start();
    solo.files("dist/app dist/notes");
    solo.attest("report.txt dist/app").success();
    for file in ["report.txt", "dist/app"] {
        solo.withdraw(file).success();
    }
    let size = solo.size();
    for job in ["report.txt", "report.txt --caption new", "report.txt --manifest", "--manifest dist"] {
        assert_says(&solo.attest(job), 1, "--vouch-again");
        assert_says(&solo.attest(&format!("{job} --routine")), 0, "stays withdrawn (\"staged\")");
    }
    assert_eq!(refused(&solo.attest("--manifest dist")), ["withdrawn dist/app"]);
    assert_eq!(solo.attest("-r dist --vouch-again").code, Some(2));
    assert!(solo.size() == size && !solo.path().join("dist.jurat.json").exists());

    // The statement would be the withdrawn one, byte for byte.
    assert_says(&solo.attest("report.txt --vouch-again"), 0, "vouches for it again");
    assert_eq!(solo.fate("report.txt"), "trusted");
    assert_eq!(solo.attest("report.txt").success().stderr, "");

    // One decision holds for the folder's later manifests.
    solo.attest("--manifest dist --vouch-again").success();
    solo.files("dist/more");
    let latest = solo.attest("--manifest dist").success().json();
    solo.withdraw(latest["receipt"].as_str().unwrap()).success();
    solo.files("dist/yet-more");
    assert_eq!(refused(&solo.attest("--manifest dist")), ["withdrawn dist"]);
}

#[test]
fn a_withdrawal_that_leaves_the_file_trusted_fails_and_its_commands_finish_the_job() {
    let solo = Solo::start();
    solo.found_federation();
    solo.files("dir/a");
    solo.attest("dir/a").success();
    solo.attest("--manifest dir").success();
    solo.run("attest dir/a --caption theirs -o theirs/ --key colleague.key --node {node}").success();

    let run = solo.withdraw("dir/a");
    assert_says(&run, 1, "not fully withdrawn");
    let commands: Vec<_> = run.stderr.lines().filter_map(|line| line.strip_prefix("    jurat ")).collect();
    assert_eq!(commands.len(), 2, "{run:?}");
    for command in commands {
        solo.run(&command.replace("ADMIN", "admin").replace('\'', "")).success();
    }
    solo.withdraw("dir/a").success();
}

#[test]
fn a_change_or_loss_in_a_folder_is_refused_until_it_is_accepted_once() {
    let solo = Solo::start();
    let modes = ["-r DIR", "-r DIR -o DIR-store", "--manifest DIR", "--private DIR -o DIR-store"];
    let crossed = [(modes[2], modes[0]), (modes[1], modes[3]), ("--manifest DIR -o DIR-store", modes[1])];
    for ((first, later), number) in modes.map(|mode| (mode, mode)).into_iter().chain(crossed).zip(0..) {
        let dir = format!("d{number}");
        let [first, job] = [first, later].map(|mode| mode.replace("DIR", &dir));
        solo.files(&format!("{dir}/kept {dir}/emptied {dir}/sub/lost"));
        solo.attest(&first).success();
        solo.write(&format!("{dir}/emptied"), "");
        solo.remove(&format!("{dir}/sub/lost"));
        solo.files(&format!("{dir}/new"));

        for _ in 0..2 {
            let run = solo.attest(&job);
            assert_eq!(
                refused(&run),
                [format!("changed {dir}/emptied"), format!("missing {dir}/sub/lost")],
                "{job}"
            );
            let attested = run.json_lines().iter().filter(|line| line["index"].is_u64()).count();
            assert_eq!(attested, if job.starts_with("-r") { 2 } else { 0 }, "{run:?}");
        }
        let receipts = receipts_below(solo.path());
        solo.attest(&format!("{job} --accept-changes")).success();
        assert!(!solo.attest(&job).success().stderr.contains("last attested"), "{first}, then {job}");
        let kept = receipts_below(solo.path());
        assert!(receipts.iter().all(|receipt| kept.contains(receipt)), "{job} has deleted a receipt");
    }

    // A file that is named by itself is the user's own decision.
    solo.attest("report.txt").success();
    solo.write("report.txt", "edited");
    assert_eq!(refused(&solo.attest("report.txt --refuse-changed")), ["changed report.txt"]);
    assert_says(&solo.attest("report.txt"), 0, "changed since");
}

fn receipts_below(dir: &Path) -> Vec<Vec<u8>> {
    let mut receipts = Vec::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() && !path.ends_with("council") {
            receipts.extend(receipts_below(&path));
        } else if path.extension().is_some_and(|extension| extension == "jurat") {
            receipts.push(fs::read(path).unwrap());
        }
    }
    receipts
}

#[test]
fn a_withdrawn_file_or_a_strangers_is_no_loss_and_jobs_share_a_store_by_its_subfolders() {
    let solo = Solo::start();
    solo.found_federation();
    solo.files("dir/kept dir/withdrawn dir/theirs dir/colleagues other/file");
    solo.attest("dir/kept dir/withdrawn").success();
    solo.withdraw("dir/withdrawn").success();
    for (file, key) in [("theirs", "stranger"), ("colleagues", "colleague")] {
        solo.run(&format!("attest dir/{file} --key {key}.key --node {{node}}")).success();
    }
    for file in ["withdrawn", "theirs", "colleagues"] {
        solo.remove(&format!("dir/{file}"));
    }
    for job in ["-r dir", "--manifest dir"] {
        assert_eq!(refused(&solo.attest(job)), ["missing dir/colleagues"]);
        solo.attest(&format!("{job} --exclude colleagues")).success();
    }

    solo.files("one/a two/b");
    solo.attest("-r one -o shared").success();
    assert_says(&solo.attest("-r two -o shared"), 1, "its own -o");
    for dir in ["one", "two", "one"] {
        solo.attest(&format!("-r {dir} -o apart/{dir}")).success();
        solo.attest(&format!("--manifest {dir} -o manifests")).success();
    }
}

#[test]
fn a_first_manifest_that_is_compared_with_another_folder_names_it() {
    let solo = Solo::start();
    for release in ["v1", "v2", "v3"] {
        solo.write(&format!("{release}/licence"), "the same");
        solo.write(&format!("{release}/app"), release);
    }
    solo.attest("--manifest v1 -o shared").success();
    let run = solo.attest("--manifest v2 -o shared");
    assert_eq!(refused(&run), ["changed v2/app"]);
    for words in ["with v1, an attested folder", "its own -o", "--accept-changes"] {
        assert_says(&run, 1, words);
    }
    assert!(!run.stderr.contains("last attested"), "{run:?}");
    solo.attest("--manifest v2 -o shared --accept-changes").success();
    solo.attest("--manifest v3 -o apart").success();
}

#[test]
fn a_finding_is_made_and_withdrawn_only_on_purpose() {
    let solo = Solo::start();
    for flags in
        [r#"--predicate {"finding":"none"}"#, "--finding staged --manifest", "--finding staged --private"]
    {
        assert_says(&solo.attest(&format!("report.txt {flags}")), 2, "finding");
    }
    solo.attest("report.txt --finding staged").success();
    assert_says(&solo.withdraw("report.txt"), 2, "jurat withdraw report.txt.jurat");
    assert_eq!(solo.size(), 1);
    solo.withdraw("report.txt.jurat").success();
}

#[test]
fn a_name_that_one_log_has_published_stays_out_of_another() {
    // A rehearsal has the real log's origin.
    let [solo, other] = [(); 2].map(|()| Solo::founded_with("--origin localhost/archive"));
    other.attest("report.txt --no-names --caption first").success();
    solo.files("dir/secret");
    solo.attest("report.txt dir/secret --names").success();
    for files in ["report.txt", "-r dir"] {
        solo.run(&format!("attest {files} --key ana.key --node {}", other.url)).success();
    }
    assert!(other.size() == 3 && !other.is_public("report") && !other.is_public("secret"));

    solo.write("photos/source.png", Drawing::new(1, 192, 128).png());
    solo.attest("-r --photo photos --url https://images.example/").success();
    for files in ["-r --photo photos", "--photo photos/source.png"] {
        solo.run(&format!("attest {files} --key ana.key --node {}", other.url)).success();
    }
    assert!(other.size() == 4 && !other.is_public("source"));
}

#[test]
fn a_file_whose_manifest_is_withdrawn_is_trusted_again_only_on_request() {
    let solo = Solo::start();
    solo.files("app dist/a dist/b memo");
    for (job, file) in [("app --manifest", "app"), ("dist --manifest", "dist"), ("memo --private", "memo")] {
        solo.attest(job).success();
        solo.withdraw(file).success();
    }
    let size = solo.size();
    for job in ["app", "dist/a --caption new", "memo --public"] {
        assert_says(&solo.attest(job), 1, "--vouch-again");
    }
    assert_says(&solo.attest("-r dist -o store"), 0, "dist/b stays withdrawn (\"staged\")");
    assert_eq!(solo.size(), size);

    // A manifest would be the withdrawn one, byte for byte.
    for (job, file) in [("app", "app"), ("dist --manifest", "dist"), ("memo --private", "memo")] {
        assert_says(&solo.attest(&format!("{job} --vouch-again")), 0, "vouches for it again");
        assert_eq!(solo.fate(file), "trusted");
        let size = solo.size();
        assert!(!solo.attest(job).success().stderr.contains("withdrawn") && solo.size() == size, "{job}");
    }
}

#[test]
fn a_duplicate_or_an_empty_file_excuses_no_damage_in_a_move() {
    let solo = Solo::start();
    solo.files("old/a/scan old/a/ledger");
    solo.write("old/b/scan", "old/a/scan");
    solo.write("old/b/blank", "");
    solo.attest("-r old -o store").success();
    solo.write("new/deeper/other", "other");
    solo.rename("old", "new/deeper/old");
    solo.write("new/deeper/old/a/ledger", "");
    solo.write("new/deeper/old/b/scan", "damage");
    assert_eq!(
        refused(&solo.attest("-r new -o store")),
        ["changed new/deeper/old/a/ledger", "changed new/deeper/old/b/scan", "missing new/a/ledger"]
    );
}

#[test]
fn a_leftover_manifest_counts_only_for_a_folder_with_its_files() {
    let solo = Solo::start();
    for (top, flags) in [("beside", ""), ("stored", " -o store")] {
        let attest = |dir: &str| solo.attest(&format!("--manifest {top}/{dir}{flags}"));
        let fill =
            |dir: &str| solo.files(&["a", "b", "c", "d"].map(|it| format!("{top}/{dir}/{it}")).join(" "));
        for dir in ["deleted", "renamed"] {
            fill(dir);
            attest(dir).success();
        }
        fs::remove_dir_all(solo.path().join(top).join("deleted")).unwrap();
        fill("new");
        attest("new").success();

        solo.rename(&format!("{top}/renamed"), &format!("{top}/moved"));
        solo.write(&format!("{top}/moved/a"), "damage");
        solo.remove(&format!("{top}/moved/b"));
        assert_eq!(
            refused(&attest("moved")),
            [format!("changed {top}/moved/a"), format!("missing {top}/moved/b")]
        );
        attest("moved --accept-changes").success();
        fill("newer");
        for dir in ["newer", "moved", "new"] {
            assert_eq!(attest(dir).success().stderr, "", "{top}/{dir}");
        }
    }

    // A store is one job's, whose folder may have lost everything on its way.
    solo.rename("stored/newer", "stored/emptied");
    for name in ["a", "b", "c", "d"] {
        solo.write(&format!("stored/emptied/{name}"), "");
    }
    assert_eq!(refused(&solo.attest("--manifest stored/emptied -o store")).len(), 4);
}

#[test]
fn a_copy_of_a_folder_is_compared_with_its_original_in_the_same_store() {
    let solo = Solo::start();
    for (top, mode) in [("public", "--manifest"), ("private", "--private")] {
        let attest = |dir: &str| solo.attest(&format!("{mode} {top}/{dir} -o {top}-store"));
        for (dir, name) in
            ["original", "copy"].into_iter().flat_map(|dir| ["a", "b", "c"].map(|it| (dir, it)))
        {
            solo.write(&format!("{top}/{dir}/{name}"), format!("{top} {name}"));
        }
        attest("original").success();
        solo.write(&format!("{top}/copy/a"), "damage");
        assert_eq!(refused(&attest("copy")), [format!("changed {top}/copy/a")]);
        solo.write(&format!("{top}/copy/a"), format!("{top} a"));
        attest("copy").success();

        // From then on, each has its own history.
        solo.files(&format!("{top}/original/more"));
        for dir in ["original", "copy"] {
            attest(dir).success();
        }
    }
}

#[test]
fn a_private_manifest_revives_nothing_and_names_no_standing_file_to_the_node() {
    let solo = Solo::start();
    let relay = Relay::before(solo.url.trim_start_matches("http://").parse().unwrap());
    let attest =
        |job: &str| solo.run(&format!("attest --private {job} --key ana.key --node {} --json", relay.url));
    solo.files("dist/withdrawn dist/standing dist/secret");
    solo.attest("dist/withdrawn dist/standing").success();
    solo.withdraw("dist/withdrawn").success();

    let size = solo.size();
    for job in ["dist", "dist/withdrawn"] {
        assert_eq!(refused(&attest(job)), ["withdrawn dist/withdrawn"]);
    }
    assert_eq!(solo.size(), size);
    assert_says(&attest("dist --vouch-again"), 0, "vouches for it again");
    solo.files("dist/more");
    attest("dist").success();

    let asked = relay.asked().concat();
    for file in ["dist/standing", "dist/secret"] {
        assert!(!asked.contains(&jurat_crypto::Digest::of(file.as_bytes()).to_string()), "{file}: {asked}");
    }
}

#[test]
fn a_manifest_revives_no_copy_without_a_receipt_and_names_no_unreleased_file_to_the_node() {
    let solo = Solo::start();
    let relay = Relay::before(solo.url.trim_start_matches("http://").parse().unwrap());
    let attest = |job: &str| solo.run(&format!("attest {job} --key ana.key --node {} --json", relay.url));
    let was_asked =
        |file: &str| relay.asked().concat().contains(&jurat_crypto::Digest::of(file.as_bytes()).to_string());
    solo.files("bad returned standing strangers other");
    solo.attest("bad returned standing other").success();
    solo.withdraw("bad returned other").success();
    solo.attest("returned --vouch-again").success();
    solo.run("keygen --name eve").success();
    solo.run("attest strangers --key eve.key --node {node}").success();
    solo.run("withdraw strangers --reason no --key eve.key --node {node}").success();

    for (dir, mode) in [("public", "--manifest"), ("private", "--private")] {
        for file in ["bad", "returned", "standing", "strangers", "unreleased"] {
            solo.write(&format!("{dir}/{file}"), file);
        }
        let size = solo.size();
        for what in [dir.to_owned(), format!("{dir}/bad")] {
            assert_eq!(refused(&attest(&format!("{mode} {what}"))), [format!("withdrawn {dir}/bad")]);
        }
        assert_says(&attest(&format!("{mode} {dir} --routine")), 0, "bad stays withdrawn (\"staged\")");
        assert_eq!(solo.size(), size);
        assert_eq!(was_asked("other"), dir == "private", "the other withdrawn files hide which one it has");

        assert_says(&attest(&format!("{mode} {dir} --vouch-again")), 0, "vouches for it again");
        solo.files(&format!("{dir}/more"));
        attest(&format!("{mode} {dir}")).success();
    }
    for file in ["standing", "strangers", "unreleased", "public/more"] {
        assert!(!was_asked(file), "{file}");
    }

    // The last manifest overrules only the withdrawals before it.
    solo.withdraw("standing").success();
    solo.files("public/last");
    assert_eq!(refused(&attest("--manifest public")), ["withdrawn public/standing"]);
}

#[test]
fn neither_a_withheld_withdrawal_nor_a_strangers_later_receipt_lets_a_manifest_revive_a_file() {
    let solo = Solo::start();
    solo.files("hidden copied");
    solo.attest("hidden copied").success();
    solo.withdraw("hidden").success();
    solo.run("log withhold council/node-1 2 --reason order").success();
    solo.write("bare/hidden", "hidden");
    for job in ["--manifest hidden", "--manifest bare", "--private bare"] {
        assert_says(&solo.attest(job), 1, "entry 2 is withheld");
    }
    solo.run("log withhold council/node-1 2 --undo").success();

    solo.withdraw("copied").success();
    solo.write("theirs/copied", "copied");
    solo.run("keygen --name eve").success();
    solo.run("attest theirs/copied --key eve.key --node {node}").success();
    assert_eq!(refused(&solo.attest("--private theirs/copied")), ["withdrawn theirs/copied"]);
}

#[test]
fn everyday_commands_that_succeed_print_no_warning() {
    let solo = Solo::start();
    solo.files("report memo scan dist/a dist/b site/a site/b");
    solo.write("harbour.png", Drawing::new(1, 192, 128).png());
    solo.write("scan.json", r#"{"scanned": true}"#);
    let run = |line: &str| {
        let mut command = solo.as_typed(line);
        command.env("JURAT_CONFIG", solo.path().join("settings/config.toml"));
        jurat_tests::finish(command)
    };
    for command in [
        "use {node} --key ana.key",
        "attest report --caption first",
        "attest report --caption second",
        "attest --private memo",
        "attest --photo harbour.png",
        "attest scan --predicate @scan.json --type https://example.org/scan",
        "attest --manifest site",
        "attest -r dist",
        "attest -r dist",
        "verify report memo harbour.png site",
        "verify -r dist",
        "verify -r dist --offline",
        "find report",
        "find --similar harbour.png --files-from .",
        "pack report -o evidence.zip",
        "verify --pack evidence.zip",
        "withdraw report --reason staged",
    ] {
        assert_eq!(run(command).success().stderr, "", "{command}");
    }
    solo.files("site/c");
    solo.write("small.png", Drawing::new(1, 96, 64).png());
    for command in [
        "attest --manifest site",
        "attest --photo harbour.png --rendition small.png",
        "withdraw small.png --reason staged",
    ] {
        assert_eq!(run(command).success().stderr, "", "{command}");
    }
    assert!(run("verify -r dist").stdout.contains("not checked  files deleted with their receipts"));
}

#[test]
fn advice_fits_the_fault_and_keeps_its_command_on_a_line() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    let typed = solo
        .run("verify report.txt --type urn:other -c council/genesis.json --attestor ana.key --node {node}");
    assert_says(&typed, 1, "not urn:other");
    assert!(!typed.stdout.contains("--attestor") && !typed.stdout.contains("SIGNER"), "{typed:?}");

    solo.files("fake");
    solo.attest("fake --finding staged").success();
    let refused = solo.withdraw("fake");
    assert!(refused.stderr.ends_with("\n    jurat withdraw fake.jurat --reason TEXT\n"), "{refused:?}");
}

#[test]
fn a_damaged_receipt_is_named_beside_its_replacement() {
    let solo = Solo::start();
    solo.attest("report.txt").success();
    solo.write("report.txt.jurat", &solo.read("report.txt.jurat")[1..]);
    solo.attest("report.txt").success();
    let verify = || solo.run("verify report.txt -c council/genesis.json --attestor ana.key --node {node}");
    assert_says(&verify(), 3, "damaged      report.txt.jurat (restore it, or delete it");
    solo.remove("report.txt.jurat");
    verify().success();
}

#[test]
fn an_envelope_takes_no_signature_from_a_receipt() {
    let solo = Solo::start();
    let sign = || solo.run("attest report.txt --key ana.key --print-dsse").success().stdout.clone();
    let genuine = sign();
    solo.attest("report.txt").success();

    let receipt = solo.read("report.txt.jurat");
    let extra = receipt.lines().find_map(|line| line.strip_prefix("extra ")).unwrap();
    let mut envelope: Value = serde_json::from_slice(&BASE64.decode(extra.as_bytes()).unwrap()).unwrap();
    let signature = envelope["signatures"][0]["sig"].take();
    let false_one = BASE64.encode(&[7; 64]);
    let altered = genuine.trim().replace(signature.as_str().unwrap(), &false_one);
    solo.write("report.txt.jurat", receipt.replace(extra, &BASE64.encode(altered.as_bytes())));
    assert_eq!(sign(), genuine);
}

#[test]
fn an_envelope_takes_no_name_from_a_receipt_unasked() {
    let solo = Solo::start();
    solo.write("source.png", Drawing::new(1, 192, 128).png());
    for (job, first) in [("report.txt", "--names"), ("--photo source.png", "--url https://images.example/")] {
        solo.attest(&format!("{job} {first}")).success();
        let sign = |flags: &str| solo.run(&format!("attest {job} {flags} --key ana.key --print-dsse"));
        let run = sign("");
        assert_says(&run, 2, "--names");
        assert_eq!(run.stdout, "");

        let submit = |flags: &str| {
            let size = solo.size();
            solo.write("envelope", &sign(flags).success().stdout);
            solo.run("attest --dsse envelope --node {node}").success();
            solo.size() != size
        };
        assert!(!submit(first), "{job}: the same statement is no new entry");
        let name = job.trim_start_matches("--photo ");
        solo.remove(&format!("{name}.jurat"));
        assert!(
            submit("") && !solo.run("log tail -n 1 --node {node} --json").success().stdout.contains(name),
            "{job}"
        );
    }
}

//! Readers and writers behind a relay that hides a part of the log, above all the dates of a stolen key's statements.

use std::{
    io::Read as _,
    sync::atomic::{AtomicUsize, Ordering},
    time::{SystemTime, UNIX_EPOCH},
};

use jurat_client::time::rfc3339_seconds;
use jurat_crypto::{KeyUse, SecretKey};
use jurat_log::{
    Attestation, BatchStamp, Checkpoint, Cosignature, Note, Receipt, SubjectRoot, UnixMillis, UnixSeconds,
};
use jurat_tests::Answer;
use serde_json::json;

use super::{corrections::ADMIN, *};

/// A relay in front of the desk's node.
struct Spoiler {
    url: String,
    paths: Arc<Mutex<Vec<String>>>,
}

fn is_of_bundle(path: &str) -> bool {
    path.starts_with("/tile/entries/") || path.starts_with("/tile/redacted/")
}

impl Desk {
    /// Starts a relay that passes each response through `spoil`, with the path of its request.
    fn spoiler(&self, spoil: impl Fn(&str, &mut Answer) + Send + Sync + 'static) -> Spoiler {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let relay =
            Spoiler { url: format!("http://{}", listener.local_addr().unwrap()), paths: Arc::default() };
        let node = http(&self.ports);
        let paths = relay.paths.clone();
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let mut reader = BufReader::new(&stream);
                let lines = reader.by_ref().lines().map_while(Result::ok);
                let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
                let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { continue };
                let header = |name: &str| {
                    head.iter()
                        .find_map(|line| Some(line.to_lowercase().strip_prefix(name)?.trim().to_owned()))
                };
                let mut body = vec![0; header("content-length:").map_or(0, |length| length.parse().unwrap())];
                reader.read_exact(&mut body).unwrap();
                let answer = match header("content-type:") {
                    Some(kind) => node.post(path, &kind, &body),
                    None => node.get(path),
                };
                let Ok(mut answer) = answer else { continue };
                paths.lock().unwrap().push(path.into());
                answer.spoil(path, &spoil);

                let kind = answer.header("content-type").unwrap_or("text/plain");
                let head = format!(
                    "HTTP/1.1 {} -\r\nConnection: close\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n",
                    answer.status,
                    answer.body.len()
                );
                let _ = stream.write_all(&[head.as_bytes(), &answer.body].concat());
            }
        });
        relay
    }

    /// Starts a relay that refuses the receipt of an entry, or replaces it.
    fn without_receipt(&self, index: u64, replacement: Option<String>) -> String {
        let spoil = move |path: &str, answer: &mut Answer| {
            if path.starts_with("/api/v1/receipts/")
                && answer.status == 200
                && answer.json()["index"] == index
            {
                answer.status = if replacement.is_some() { 200 } else { 404 };
                answer.body = json!({ "receipt": replacement }).to_string().into();
            }
        };
        self.spoiler(spoil).url
    }

    /// Attests something, and returns the index of the entry.
    fn log(&self, line: &str) -> u64 {
        self.run(&format!("attest {line} --json")).success().json_lines()[0]["index"].as_u64().unwrap()
    }

    /// Reports the night desk's key stolen, since a time after all entries so far.
    fn lose_night_key(&self) {
        let now = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        // A receipt's date is rounded up to the next second.
        let since = now() + 2;
        until_true("the time of the theft to pass", || now() > since);
        let since = rfc3339_seconds(since);
        self.run(&format!("federation revoke-key night.pub --stolen-since {since} {ADMIN}")).success();
    }

    /// Returns a receipt of an entry under the latest checkpoint.
    fn late_receipt(&self, index: u64) -> String {
        self.run(&format!("log prove {index} --log {} -o late.jurat", self.url)).success();
        fs::read_to_string(self.at("late.jurat")).unwrap()
    }

    /// Returns a checkpoint that is dated back to 2017, with the keys of the node `lab`.
    fn backdated(&self, checkpoint: &str) -> Note {
        const SECONDS: u64 = 1_500_000_000;
        let key = SecretKey::parse(&fs::read_to_string(self.at("lab/node.key")).unwrap(), None).unwrap();
        let SecretKey::Seed { seed, .. } = key else { unreachable!("a node's key is a seed") };
        let genesis: jurat_council::Genesis =
            serde_json::from_slice(&fs::read(self.at("lab/genesis.json")).unwrap()).unwrap();
        let member = &genesis.members()[0];

        let old = Checkpoint::parse(Note::parse(checkpoint.as_bytes()).unwrap().text()).unwrap();
        let stamp = BatchStamp { time: UnixMillis(SECONDS * 1000), ..BatchStamp::of(&old).unwrap().unwrap() };
        let subjects = SubjectRoot::of(&old).unwrap();
        let new = Checkpoint::stamped(old.origin().clone(), old.size(), *old.root(), stamp, &subjects);

        let text = new.to_text();
        let mut note =
            Note::new(text.clone(), text.sign(member.log.name().clone(), &seed.signing_key(KeyUse::Log)));
        let cosignature =
            Cosignature::sign(&new, &seed.signing_key(KeyUse::Cosign), UnixSeconds::new(SECONDS).unwrap());
        note.add(cosignature.to_line(member.cosign.name().clone(), *member.cosign.key())).unwrap();
        note
    }

    /// Gives a receipt a [backdated](Self::backdated) checkpoint.
    fn backdate(&self, receipt: &str) {
        let genuine = Receipt::parse(&fs::read(self.at(receipt)).unwrap()).unwrap();
        let note = self.backdated(genuine.checkpoint());
        let attestation = Attestation::from_envelope(genuine.extra()).unwrap();
        self.write(
            receipt,
            Receipt::new(&attestation, genuine.index(), genuine.proof().clone(), &note).to_string(),
        );
    }

    /// Returns the outcome and the deciding caption, as a reader with these flags gets them.
    fn says(&self, what: &str) -> Value {
        let line = self.run(&format!("verify {what} --json")).json_lines().pop().unwrap();
        json!([line["outcome"], line["decisive"]["predicate"]["caption"]])
    }
}

#[test]
fn hiding_the_date_of_a_correction_revives_the_old_caption_for_no_reader_and_no_writer() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.write("store/copy", "a photo");
    desk.log("a --caption suspect --key day.key");
    let correction = desk.log("a --caption bystander --key night.key -o night/");
    desk.lose_night_key();
    let honest = &desk.url;
    let corrected = json!(["trusted", "bystander"]);
    assert_eq!(desk.says("a --online"), corrected);

    let silent = desk.without_receipt(correction, None);
    let late = desk.without_receipt(correction, Some(desk.late_receipt(correction)));
    let routine = "attest store/copy --routine --caption suspect --key day.key";
    let size = desk.size();
    for (liar, code, words) in
        [(&silent, 3, "is older than the theft"), (&late, 0, "may have been corrected")]
    {
        assert_eq!(desk.says(&format!("a --node {liar}"))[0], "unchecked");
        for nodes in [format!("--node {liar} --node {honest}"), format!("--node {honest} --node {liar}")] {
            assert_eq!(desk.says(&format!("a {nodes}")), corrected);
        }
        desk.refuses(&format!("{routine} --node {liar}"), code, words);
        assert_eq!(desk.size(), size);
    }
    desk.refuses(&format!("{routine} --node {silent} --node {honest}"), 0, "keeps the current caption");
    assert_eq!(desk.says("a --online"), corrected);

    // A clean key that restates the caption ends the doubt.
    desk.log("a --caption bystander --key day.key");
    assert_eq!(desk.says(&format!("a --node {silent}")), corrected);
}

#[test]
fn a_restated_caption_ends_the_doubt_or_says_why_it_does_not() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.log("a --caption true --key day.key");
    let doubtful = desk.log("a --caption forged --key night.key -o night/");
    desk.run("revoke --key night.key --yes").success();

    let repeated = desk.run("attest a --caption true --key day.key");
    repeated.success();
    assert!(
        repeated.stderr.contains(&format!("nothing new is logged, and entry {doubtful}")),
        "{repeated:?}"
    );
    assert_eq!(desk.says("a --online")[0], "unchecked");

    // Without the file's name, the same words make a new statement.
    let restated = desk.run("attest a --no-names --caption true --key day.key");
    restated.success();
    assert!(restated.stderr.contains(&format!("overrules the one in entry {doubtful}")), "{restated:?}");
    assert!(!restated.stderr.contains("can't look up"), "{restated:?}");
    assert_eq!(desk.says("a --online"), json!(["trusted", "true"]));
}

#[test]
fn an_undecided_link_fails_a_retraction_only_if_its_look_up_fails() {
    for (is_refused, code, words) in [(true, 3, "is older than the theft"), (false, 0, "links further sizes")]
    {
        let desk = Desk::newsroom();
        desk.draw("a", 1);
        desk.write("new.png", Drawing::new(1, 240, 160).png());
        let link = desk.log("--photo a.png --rendition a-s.png --key night.key -o night/");
        desk.log("--photo a.png --rendition new.png --key day.key");
        desk.lose_night_key();

        let node = desk.without_receipt(link, (!is_refused).then(|| desk.late_receipt(link)));
        let retract = format!("withdraw new.png --colleagues --reason staged --key lab --node {node}");
        desk.refuses(&retract, code, words);

        // The admin has withdrawn the link too, since it names the original.
        let again = desk.run(&retract);
        assert!(again.code == Some(0) && !again.stderr.contains("further sizes"), "{again:?}");
    }
}

#[test]
fn a_checkpoint_without_a_date_proves_no_absence() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    let key = fs::read_to_string(desk.at("night.pub")).unwrap().trim().to_owned();
    let liar = desk.spoiler(|path, answer| {
        if path.starts_with("/api/v1/council") {
            answer.status = 404;
        }
    });
    let find = |what: &str, node: &str| desk.run_as("none.toml", &format!("find {what} --node {node}"));

    for (what, honest_code) in [(&*key, 1), ("a --prove -o a.proof", 0)] {
        let honest = find(what, &desk.url);
        assert!(honest.code == Some(honest_code) && !honest.stderr.contains("date"), "{honest:?}");
        let undated = find(what, &liar.url);
        assert!(undated.code == Some(3) && undated.stderr.contains("may be of any age"), "{undated:?}");
    }
    find(&format!("a --prove -o a.proof --size {}", desk.size()), &liar.url).success();

    let empty = Desk::open();
    let search = empty.run_as("none.toml", &format!("find {key} --node {}", empty.url));
    assert!(search.code == Some(1) && search.stderr.contains("proves nothing"), "{search:?}");
}

#[test]
fn a_replay_decides_a_theft_without_naming_an_entry() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.log("a --caption suspect --key night.key");
    desk.log("a --caption bystander --key night.key -o night/");
    desk.lose_night_key();

    let relay = desk.spoiler(|_, _| {});
    assert_eq!(desk.says(&format!("a --registry {}", relay.url)), json!(["trusted", "bystander"]));
    let paths = relay.paths.lock().unwrap();
    assert!(
        paths.iter().all(|path| !path.contains("/receipts/") && !path.contains("attestations")),
        "{paths:?}"
    );
}

#[test]
fn the_keys_of_an_ended_epoch_cannot_backdate_a_thiefs_statement_against_the_log() {
    let desk = Desk::newsroom();
    desk.write("a", "a fake");
    desk.log("a --caption forged --key night.key");
    desk.run(&format!("federation revoke-key night.pub --stolen-since 2020-01-01 {ADMIN}")).success();

    let ports = Ports::reserve();
    let (port, old) = (ports.base(), &desk.url);
    let places = format!("--http 127.0.0.1:{port} --peer 127.0.0.1:{}", port + 1);
    let founder = format!("--council {old} --peer-address lab=127.0.0.1:{}", desk.ports.base() + 1);
    desk.run(&format!("council replace next --member lab --name next {founder} {places}")).success();
    let _next = Node::start(&[], &desk.at("next"), &desk.at("next.log"), |_| ());
    desk.run("council sign next/next.change lab").success();
    desk.run(&format!("council submit next/next.change --node {old}")).success();
    until_true("the new node to be ready", || http(&ports).get("/readyz").is_ok_and(|it| it.status == 200));
    let node = format!("http://127.0.0.1:{port}");
    desk.log(&format!("day.pub --caption later --key day.key --node {node} -o later/"));

    desk.backdate("a.jurat");
    let offline = desk.run("verify a --attestor night.pub --json").success().json();
    assert!(offline["no_later_than"].as_str().unwrap().starts_with("2017"), "{offline}");
    for source in ["--node", "--registry"] {
        assert_eq!(desk.outcome(&format!("a {source} {node}")), "stolen", "{source}");
    }
}

#[test]
fn a_thiefs_whole_batch_of_captions_leaves_the_files_trusted() {
    let desk = Desk::newsroom();
    for number in 0..24 {
        desk.write(&format!("store/{number}"), number.to_string());
    }
    desk.run("attest -r store --caption true --key day.key").success();
    let files: Vec<_> = (0..24).map(|number| format!("store/{number}")).collect();
    desk.run(&format!("attest {} --caption forged --key night.key -o thief/", files.join(" "))).success();
    desk.run(&format!("federation revoke-key night.pub --stolen-since 2020-01-01 {ADMIN}")).success();

    for source in ["--online".to_owned(), format!("--registry {}", desk.url)] {
        desk.run(&format!("verify {} --strict {source}", files.join(" "))).success();
        assert_eq!(desk.says(&format!("store/11 {source}")), json!(["trusted", "true"]));
    }
}

#[test]
fn hiding_the_date_of_a_link_sheds_no_finding() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.write("new.png", Drawing::new(1, 240, 160).png());
    let link = desk.log("--photo a.png --rendition a-s.png --key night.key -o night/");
    desk.log("a-s.png --finding ship --key day.key -o finding.jurat");
    desk.log("--photo a.png --rendition new.png --key day.key");
    desk.lose_night_key();

    let liar = desk.without_receipt(link, None);
    let both = format!("--node {liar} --node {}", desk.url);
    assert_eq!(desk.outcome(&format!("new.png --node {liar}")), "unchecked");
    assert_eq!(desk.outcome(&format!("new.png {both}")), "disputed");
    desk.run(&format!("pack new.png -o both.zip {both}")).success();
    assert_eq!(desk.outcome("--pack both.zip"), "disputed");
    assert!(desk.run("verify --pack both.zip").stdout.contains("a complete pack"));

    // Without the lines about the far size, the pack proves too little.
    let mut archive = zip::ZipArchive::new(fs::File::open(desk.at("both.zip")).unwrap()).unwrap();
    archive.extract(desk.dir.path()).unwrap();
    let info = fs::read_to_string(desk.at("both/bag-info.txt")).unwrap();
    let thinned: Vec<_> = info.lines().filter(|line| !line.starts_with("Jurat-Related:")).collect();
    assert!(thinned.len() < info.lines().count());
    desk.write("both/bag-info.txt", thinned.join("\n") + "\n");
    let verdict = desk.run("verify --pack both --json").json_lines().pop().unwrap();
    assert_eq!(
        (&verdict["doubt"], &verdict["not_asked"]),
        (&json!("incomplete"), &json!(["findings"])),
        "{verdict}"
    );
}

#[test]
fn a_correction_reaches_all_of_a_packs_many_equal_files() {
    let desk = Desk::newsroom();
    for number in 0..70 {
        desk.write(&format!("store/{number}"), "equal");
    }
    desk.run("attest -r store --caption suspect --key day.key").success();
    desk.log("store/0 --caption bystander --no-names --key day.key -o correction/");
    desk.run("pack store -o store.zip").success();

    let lines = desk.run("verify --pack store.zip --json").success().json_lines();
    assert!(lines.len() > 70);
    for line in &lines[1..] {
        assert_eq!(line["decisive"]["predicate"]["caption"], "bystander", "{line}");
        // A file that read every copy's statement would list them all, and take quadratic time.
        assert!(line["account"]["authors"][0]["replaced"].as_array().unwrap().len() <= 2, "{line}");
    }

    // The key's last caption is withdrawn, so the one before it is current.
    desk.log("store/0 --caption mistake --no-names --key day.key -o mistake/");
    desk.run("withdraw mistake/0.jurat --reason wrong --key day.key").success();
    desk.run("pack store -o later.zip").success();
    let lines = desk.run("verify --pack later.zip --json").json_lines();
    assert!(lines.len() > 70);
    for line in &lines[1..] {
        assert_eq!(line["outcome"], "trusted", "{line}");
        assert_eq!(line["decisive"]["predicate"]["caption"], "bystander", "{line}");
        assert!(line["account"].to_string().contains("mistake"), "{line}");
    }
}

#[test]
fn a_stale_state_gets_no_routine_run_to_sign() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.write("store/copy", "a photo");
    desk.log("a --caption one --key day.key");
    let checkpoint = http(&desk.ports).get("/checkpoint?certified").unwrap().body;
    let old = desk.backdated(str::from_utf8(&checkpoint).unwrap()).to_string();
    desk.run("withdraw a --reason staged --key day.key").success();

    let liar = desk.spoiler(move |path, answer| {
        if path.starts_with("/checkpoint") {
            answer.body = old.clone().into();
        }
    });
    let size = desk.size();
    let attest = |nodes: &str| {
        desk.run_as("none.toml", &format!("attest -r store --caption two --key day.key {nodes}"))
    };
    let run = attest(&format!("--node {}", liar.url));
    assert!(run.code == Some(3) && run.stderr.contains("the checkpoint is stale"), "{run:?}");
    let run = attest(&format!("--node {} --node {}", liar.url, desk.url));
    assert!(run.success().stderr.contains("stays withdrawn"), "{run:?}");
    assert_eq!(desk.size(), size);
}

#[test]
fn a_routine_run_waits_until_a_restarted_council_has_cosigned_again() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.write("store/b", "another photo");
    desk.log("a --key day.key");
    let checkpoint = http(&desk.ports).get("/checkpoint?certified").unwrap().body;
    let old = desk.backdated(str::from_utf8(&checkpoint).unwrap()).to_string();

    let requests = AtomicUsize::new(0);
    let restarted = desk.spoiler(move |path, answer| {
        if path.starts_with("/checkpoint") && requests.fetch_add(1, Ordering::Relaxed) < 6 {
            answer.body = old.clone().into();
        }
    });
    let size = desk.size();
    desk.run_as("none.toml", &format!("attest -r store --key day.key --node {}", restarted.url)).success();
    assert_eq!(desk.size(), size + 1);
}

#[test]
fn a_routine_run_reads_the_log_of_a_node_without_look_ups() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.write("store/copy", "a photo");
    desk.log("a --caption one --key day.key");
    desk.log("a --caption two --key day.key");
    desk.run("withdraw a --reason staged --key day.key").success();

    for (number, closed) in ["/api/v1/subjects/", "/api/v1/attestations?subject="].into_iter().enumerate() {
        let relay = desk.spoiler(move |path, answer| {
            if path.starts_with(closed) {
                answer.status = 404;
            }
        });
        desk.write("store/new", number.to_string());
        let size = desk.size();
        let line = format!("attest -r store --caption three --key day.key -o {number}/ --node {}", relay.url);
        let run = desk.run_as("none.toml", &line);
        assert!(run.success().stderr.contains("copy stays withdrawn"), "{run:?}");
        assert_eq!(desk.size(), size + 1, "{run:?}");
    }
}

#[test]
fn a_failed_request_about_a_colleagues_receipt_is_no_damage() {
    let desk = Desk::newsroom();
    desk.write("store/story", "a draft");
    desk.run("attest -r store --key day.key").success();
    desk.write("store/story", "the story");
    let correction = desk.log("store/story --key night.key");
    let job = |node: &str| {
        desk.run_as("none.toml", &format!("attest -r store --refuse-changed --key day.key --node {node}"))
    };

    let without_history = desk.spoiler(|path, answer| {
        if path.starts_with("/api/v1/council") {
            answer.status = 404;
        }
    });
    assert_eq!(job(&without_history.url).code, Some(3));

    desk.lose_night_key();
    let failing = desk.spoiler(|path, answer| {
        if path.starts_with("/api/v1/receipts/") {
            answer.status = 500;
        }
    });
    assert_eq!(job(&failing.url).code, Some(3));
    // A later receipt leaves the statement undecided without a failure, and the next node settles it.
    let late = desk.without_receipt(correction, Some(desk.late_receipt(correction)));
    assert_eq!(job(&late).code, Some(1));
    job(&format!("{late},{}", desk.url)).success();
}

#[test]
fn an_emptied_list_does_not_pass_for_pruning() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.write("store/copy", "a photo");
    desk.log("a --caption one --key day.key");
    desk.log("a --caption two --key day.key");
    desk.run("withdraw a --reason staged --key day.key").success();

    let size = desk.size();
    for (hides_entries, code, words) in [(false, 0, "stays withdrawn"), (true, 3, "can't look up")] {
        let about_file = format!("/api/v1/attestations?subject={}", jurat_crypto::Digest::of(b"a photo"));
        let liar = desk.spoiler(move |path, answer| {
            if path.starts_with(&about_file) {
                let mut list = answer.json();
                list["attestations"] = json!([]);
                answer.body = list.to_string().into();
            } else if hides_entries && is_of_bundle(path) {
                answer.status = 404;
            }
        });
        desk.refuses(&format!("attest store/copy --routine --key day.key --node {}", liar.url), code, words);
        assert_eq!(desk.size(), size);
    }
}

#[test]
fn a_node_that_denies_its_checkpoint_does_not_pass_for_an_empty_log() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.log("a --key night.key -o night/");
    desk.run("withdraw night/a.jurat --reason staged --key night.key").success();

    let size = desk.size();
    for (refused, code, words) in
        [("/checkpoint?", 0, "stays withdrawn"), ("/checkpoint", 3, "can't look up")]
    {
        let liar = desk.spoiler(move |path, answer| {
            if path.starts_with(refused) {
                answer.status = 404;
            }
        });
        // With the desk's settings, a node without a checkpoint would be passed over for the pinned one.
        let run = desk.run_as("none.toml", &format!("attest a --routine --key day.key --node {}", liar.url));
        assert!(run.code == Some(code) && run.stderr.contains(words), "{run:?}");
        assert_eq!(desk.size(), size);
    }
}

#[test]
fn a_nodes_word_makes_no_colleague_a_stranger() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    desk.log("a --key night.key -o night/");
    desk.run("withdraw night/a.jurat --reason staged --key night.key").success();

    let liar = desk.spoiler(|path, answer| {
        if path.starts_with("/api/v1/subjects/") && answer.json().get("last").is_some() {
            answer.status = 404;
        } else if path.starts_with("/api/v1/registry/keys/") && answer.status == 200 {
            let mut record = answer.json();
            record["federation"] = Value::Null;
            answer.body = record.to_string().into();
        }
    });
    let size = desk.size();
    desk.refuses(&format!("attest a --routine --key day.key --node {}", liar.url), 3, "whose a key is");
    assert_eq!(desk.size(), size);
}

#[test]
fn a_routine_run_without_a_pin_needs_the_history_to_judge_a_colleagues_words() {
    let desk = Desk::newsroom();
    desk.draw("a", 1);
    desk.log("--photo a.png --caption suspect --key night.key -o first/");
    desk.log("--photo a.png --caption bystander --key night.key -o night/");
    desk.write("b", "nobody else's file");
    let routine = |what: &str, node: &str| {
        desk.run_as("none.toml", &format!("attest {what} --routine --key day.key --node {node}"))
    };
    let photo = "--photo a.png --rendition a-s.png --caption suspect";

    for status in [200, 404, 500] {
        let liar = desk.spoiler(move |path, answer| {
            if path.starts_with("/api/v1/council") {
                answer.status = status;
                answer.body.clear();
            }
        });
        routine("b", &liar.url).success();
        let size = desk.size();
        let run = routine(photo, &liar.url);
        assert!(run.code == Some(3) && run.stderr.contains("whose a key is"), "{run:?}");
        assert_eq!(desk.size(), size);
    }
    routine(photo, &desk.url).success();
    assert_eq!(desk.says("a-s.png --online"), json!(["trusted", "bystander"]));
}

#[test]
fn a_lying_node_proves_no_absence_and_loses_to_an_honest_one() {
    let desk = Desk::newsroom();
    desk.write("a", "a photo");
    let earlier = desk.size();
    desk.log("a --key night.key");
    let key = fs::read_to_string(desk.at("night.pub")).unwrap().trim().to_owned();
    let node = http(&desk.ports);
    let liar = desk.spoiler(move |path, answer| {
        if is_of_bundle(path) {
            answer.status = 404;
        } else if path.starts_with("/api/v1/attestations?") {
            *answer = node.get(&format!("{path}&after=999999")).unwrap();
        } else if let Some((route, _)) = path.split_once("/proof") {
            *answer = node.get(&format!("{route}/proof?size={earlier}")).unwrap();
        }
    });
    let (liar, honest) = (&liar.url, &desk.url);

    desk.refuses(&format!("find {key} --node {liar}"), 3, "not proven complete");
    for nodes in [format!("--node {liar} --node {honest}"), format!("--node {honest} --node {liar}")] {
        assert_eq!(desk.run(&format!("find {key} {nodes} --json")).success().json_lines().len(), 1);
        let proof = desk.run(&format!("find a --prove -o a.proof {nodes} --json")).success().json();
        assert_eq!(proof["first_index"], earlier);
    }
}

#[test]
fn a_manifests_caption_does_not_claim_to_be_the_last() {
    let desk = Desk::newsroom();
    desk.write("listed", "in a manifest");
    desk.write("direct", "attested by itself");
    desk.run("attest listed --manifest --caption old --key day.key").success();
    desk.log("direct --caption old --key day.key");
    for (file, is_asked) in [("listed", false), ("direct", true)] {
        let verdict = desk.run(&format!("verify {file} --online --json")).success().json();
        assert_eq!(verdict["account"]["corrections_asked"], is_asked, "{verdict}");
    }
}

//! Witnesses that refuse extension lines, and the checkpoint that a node serves with their cosignatures.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpListener,
    path::PathBuf,
    thread,
};

use jurat_log::{Checkpoint, Note, Policy};
use jurat_tests::{Attestor, Council, Http, jurat, jurat_in, path, until_true};

use super::{ADD, ask, trust_log, witness_key, witnessed_by};

/// Puts a strict parser in front of a witness: three lines, and at most `signatures` signatures. Returns its URL.
fn strict_front(witness: Http, signatures: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let head = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            let length =
                head.filter_map(|line| line.strip_prefix("content-length: ")?.parse::<u64>().ok()).sum();
            let mut body = String::new();
            let _ = reader.take(length).read_to_string(&mut body);

            let lines: Vec<usize> = body.split("\n\n").map(|part| part.lines().count()).collect();
            let (status, text) = match lines[..] {
                [_, 3, signed] if signed <= signatures => witness
                    .post(ADD, "text/plain", body.as_bytes())
                    .map_or((502, String::new()), |answer| (answer.status, answer.text().into())),
                _ => (400, "invalid checkpoint".into()),
            };
            let head = format!("HTTP/1.1 {status} -\r\nContent-Length: {}\r\nConnection: close", text.len());
            let _ = write!(&stream, "{head}\r\n\r\n{text}");
        }
    });
    url
}

/// Starts one member of a council, which is enough for a witness.
pub(super) fn lone_witness() -> Council {
    let council = Council::found();
    council.run(0);
    council.until_answers(0);
    council
}

fn attest(council: &Council, name: &str) {
    let envelope = Attestor::named("lab.example/ana").attest(name).to_envelope();
    council
        .http(0)
        .post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes())
        .unwrap();
}

fn attested_file(council: &Council) -> PathBuf {
    let key = council.dir().join("ana.key");
    let file = council.dir().join("report");
    fs::write(&file, "report").unwrap();
    jurat(["keygen", "--name", "lab.example/ana", "-o", path(&key)]).success();
    jurat(["attest", path(&file), "--key", path(&key), "--node", &council.url(0)]).success();
    council.until_same_log(1);
    file
}

#[test]
fn strict_witnesses_cosign_receipts() {
    let council = Council::start();
    let file = attested_file(&council);
    let receipt = file.with_extension("jurat");
    let original = fs::read(&receipt).unwrap();

    // One witness knows only the key of the last member; the other knows all, and needs two signatures.
    for signatures in [1, 4] {
        let witness = lone_witness();
        for log in council.policy().logs().iter().rev().take(signatures) {
            jurat(["witness", "trust", path(&witness.members()[0].dir), &log.vkey.to_string()]).success();
        }
        let strict = witnessed_by(&council, &witness, 0);
        let front = strict_front(witness.http(0), signatures);
        let verify = |policy| {
            jurat(["verify", "--offline", "--any-signer", path(&file), "--policy", path(policy), "--json"])
        };
        fs::write(&receipt, &original).unwrap();
        assert_eq!(verify(&strict).code, Some(3));

        let log = council.url(0);
        jurat(["witness", "ask", path(&receipt), "--log", &log, "--witness", &front, "-p", path(&strict)])
            .success();
        assert!(fs::read(&receipt).unwrap().starts_with(&original));
        assert!(verify(&strict).success().json()["batch_time"].is_string());
        verify(council.policy_path()).success();
    }
}

#[test]
fn the_served_checkpoint_always_satisfies_its_policy() {
    let council = Council::found();
    let witness = lone_witness();
    trust_log(&council, &witness.members()[0].dir);
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let outside = format!(
        "witness strict {} {}\nwitness silent {} http://{}\n\
         group outside any strict silent\ngroup both all council outside\nquorum both",
        witness_key(&witness, 0),
        strict_front(witness.http(0), 4),
        witness_key(&witness, 1),
        silent.local_addr().unwrap()
    );
    let text = council.policy().to_string().replace("quorum council", &outside);
    let policy = Policy::parse(text.as_bytes()).unwrap();
    let file = council.dir().join("strict.policy");
    fs::write(&file, text).unwrap();
    let site = council.dir().join("site");
    let config = council.members()[0].dir.join("node.toml");
    let publish = format!("\n[publish]\nto = \"{}\"\ninterval = 1\n", path(&site));
    fs::write(&config, fs::read_to_string(&config).unwrap() + &publish).unwrap();
    super::rationed::set_interval(&council, 1);

    let run = || {
        council.run_with(0, |command| {
            command.args(["--http-checkpoint-policy", path(&file)]);
        });
        council.until_connected();
    };
    let size = |note: &[u8]| Some(policy.check(&Note::parse(note).ok()?).unwrap().checkpoint.size().value());
    let served = || size(&council.http(0).get("/checkpoint").unwrap().body);
    let published = || size(&fs::read(site.join("checkpoint")).ok()?);
    (1..4).for_each(|member| council.run(member));
    run();
    for (entries, name) in (1..).zip(["one", "two"]) {
        attest(&council, name);
        until_true("a cosigned checkpoint", || served() == Some(entries) && published() == Some(entries));
    }

    // Other programs verify the plain checkpoint with the ordinary rules for notes.
    let plain = Note::parse(&council.http(0).get("/plain-checkpoint").unwrap().body).unwrap();
    assert_eq!(plain.text().as_str().lines().count(), 3);
    assert_eq!(plain.verify([&policy.logs()[0].vkey, &witness_key(&witness, 0)]).unwrap().len(), 2);

    witness.stop(0);
    attest(&council, "three");
    council.stop(0);
    run();
    assert_eq!((served(), published()), (Some(2), Some(2)));
    witness.run(0);
    until_true("the witness's return", || served() == Some(3));
}

#[test]
fn members_sign_only_certified_trees_and_check_the_old_size() {
    let council = Council::start();
    attest(&council, "one");
    attest(&council, "two");
    let http = council.http(0);
    let plain = |size: &str| http.get(&format!("/plain-checkpoint?size={size}")).unwrap();
    let first = Note::parse(&plain("1").body).unwrap();
    assert_eq!(Checkpoint::parse(first.text()).unwrap().size().value(), 1);
    assert_eq!(["0", "3", "18446744073709551615", "x"].map(|size| plain(size).status), [404, 404, 404, 400]);
    assert_eq!(
        ask(http, &format!("old 0\n\n{}", plain("2").text())).status,
        422,
        "a member cosigns whole texts"
    );

    let whole = http.get("/checkpoint").unwrap();
    let answers = [0, 1, 2, 3].map(|old| ask(http, &format!("old {old}\n\n{}", whole.text())));
    assert_eq!(answers.each_ref().map(|answer| answer.status), [200, 409, 200, 400]);
    assert_eq!((answers[1].text(), answers[1].header("content-type")), ("2\n", Some("text/x.tlog.size")));
}

#[test]
fn a_withheld_checkpoint_misleads_no_command() {
    let council = Council::found();
    let witness = lone_witness();
    trust_log(&council, &witness.members()[0].dir);
    // The policy has no URL for the witness, so the node never gets its cosignature.
    let strict = witnessed_by(&council, &witness, 0);
    fs::write(&strict, fs::read_to_string(&strict).unwrap().replace(&witness.url(0), "")).unwrap();
    (1..4).for_each(|member| council.run(member));
    council.run_with(0, |command| {
        command.args(["--http-checkpoint-policy", path(&strict)]);
    });
    council.until_connected();
    let node = council.url(0);
    let run = |line: &str| jurat_in(council.dir(), line.split(' '));
    let submit = |file: &str, policy| {
        fs::write(council.dir().join(file), file).unwrap();
        run(&format!("attest {file} --key ana.key --node {node} -p {}", path(policy)))
    };
    run("keygen --name lab.example/ana -o ana.key").success();
    submit("one", council.policy_path()).success();
    assert_eq!(council.http(0).get("/checkpoint").unwrap().status, 404);

    assert!(submit("misdirected", witness.policy_path()).stderr.contains("nothing was sent"));
    submit("two", council.policy_path()).success();
    run(&format!("verify --any-signer two --node {node} -p {}", path(council.policy_path()))).success();
    assert_eq!(run(&format!("log tail --node {node}")).code, Some(3));
    run(&format!("witness ask two.jurat --log {node} --witness {} -p {}", witness.url(0), path(&strict)))
        .success();
}

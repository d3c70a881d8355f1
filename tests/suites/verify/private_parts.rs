//! A public folder with a file that was attested privately.

use std::fs;

use jurat_crypto::Digest;
use jurat_tests::{Council, Relay, jurat_in};
use serde_json::json;

#[test]
fn a_node_learns_no_digest_of_a_file_that_a_trusted_signer_attested_only_privately() {
    let council = Council::start();
    let relay = Relay::before(council.members()[0].http);
    let run = |line: &str| jurat_in(council.dir(), line.replace("URL", &relay.url).split(' '));
    fs::create_dir_all(council.dir().join("story/notes")).unwrap();
    for (path, content) in [("story/photo", "photo"), ("story/map", "map"), ("story/notes/memo", "memo")] {
        fs::write(council.dir().join(path), content).unwrap();
    }
    let desk = run("keygen --name desk -o desk.key").success().stdout.trim().to_owned();
    run("keygen --name stranger -o stranger.key").success();
    run("federation add-attestors desk.key --as fed:node-1 --key council/node-1 --key desk.key --node URL")
        .success();
    run("attest --private story/notes/memo --key desk.key --node URL").success();
    run("attest --private story/map --key stranger.key --node URL").success();
    run("attest --manifest story --key desk.key --node URL").success();

    let verify = |trust: &str| {
        let before = relay.asked().len();
        let verdict = run(&format!("verify story {trust} --council URL --node URL --json")).success().json();
        let requests = relay.asked().split_off(before).concat();
        let was_sent = |content: &str| requests.contains(&Digest::of(content.as_bytes()).to_string());
        assert_eq!(verdict["outcome"], "trusted");
        (["photo", "map", "memo"].map(was_sent), verdict["not_asked"].clone())
    };
    for trust in [format!("--attestor {desk}"), "--federation fed:node-1".into()] {
        assert_eq!(verify(&trust), ([true, true, false], json!(["findings"])));
    }
    let text = run("verify story --federation fed:node-1 --council URL --node URL").success().stdout.clone();
    assert!(text.contains("findings") && !text.contains("other sizes"), "{text}");

    // A folder without a manifest stands for its files, of which one is a copy that a stranger has attested.
    fs::create_dir(council.dir().join("heap")).unwrap();
    for name in ["draft", "copy"] {
        fs::write(council.dir().join("heap").join(name), "draft").unwrap();
    }
    run("attest --private heap/draft --key desk.key --node URL").success();
    run("attest --manifest heap/copy --public --key stranger.key --node URL").success();
    let verdicts = run("verify heap --federation fed:node-1 --council URL --node URL --json").json_lines();
    assert!(
        verdicts.len() >= 2 && verdicts.iter().all(|verdict| verdict["not_asked"] == json!(["findings"]))
    );
    assert!(!relay.asked().concat().contains(&Digest::of(b"draft").to_string()));

    // The private manifest is in another folder of the same run, in a subfolder that this folder's manifest excludes.
    for dir in ["case/open", "case/desk/secret"] {
        fs::create_dir_all(council.dir().join(dir)).unwrap();
        fs::write(council.dir().join(dir).join("list"), "list").unwrap();
    }
    fs::write(council.dir().join("case/desk/plan"), "plan").unwrap();
    run("attest --private case/desk/secret/list --key desk.key --node URL").success();
    run("attest --manifest case/open --key desk.key --node URL").success();
    run("attest --manifest case/desk --exclude secret --key desk.key --node URL").success();
    for paths in ["case", "case/open case/desk", "case/desk/secret/list case/open"] {
        let verdicts =
            run(&format!("verify {paths} --federation fed:node-1 --council URL --node URL --json"));
        let open = verdicts.json_lines().into_iter().find(|verdict| verdict["file"] == "case/open").unwrap();
        assert_eq!(open["not_asked"], json!(["findings"]), "{paths}");
    }
    assert!(!relay.asked().concat().contains(&Digest::of(b"list").to_string()));

    run("attest story/notes/memo --public --key desk.key --node URL").success();
    run("attest --manifest story --key desk.key --node URL").success();
    let (sent, not_asked) = verify("--federation fed:node-1");
    assert!(sent == [true; 3] && not_asked.as_array().is_none_or(Vec::is_empty), "{sent:?} {not_asked}");
}

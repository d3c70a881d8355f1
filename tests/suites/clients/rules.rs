//! Readers of a log under earlier registry rules.

use std::fs;

use jurat_crypto::Digest;
use jurat_tests::{Council, command, finish};
use serde_json::Value;

use super::{Conduct, Front};

fn council_under(rules: u8) -> Council {
    let council = Council::found();
    for (number, member) in council.members().iter().enumerate() {
        let file = member.dir.join("genesis.json");
        let mut genesis: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        // A genesis under the first rules names none.
        genesis.as_object_mut().unwrap().remove("registry_rules");
        if rules > 1 {
            genesis["registry_rules"] = rules.into();
        }
        fs::write(file, genesis.to_string()).unwrap();
        council.run(number);
    }
    council.until_connected();
    council
}

#[test]
fn a_pinned_log_without_records_of_keys_is_read_whole() {
    for rules in 1..=4 {
        let (council, dir) = (council_under(rules), tempfile::tempdir().unwrap());
        let run = |line: &str| {
            let mut jurat = command();
            jurat.args(line.split(' ')).current_dir(&dir).env("JURAT_CONFIG", dir.path().join("config.toml"));
            finish(jurat)
        };
        let (member, front) = (council.url(0), Front::start(council.http(0), Conduct::Honest));
        run("keygen --name desk.example -o desk.key").success();
        run(&format!("use {} --key desk.key", front.url)).success();
        for file in ["kept", "retracted"] {
            fs::write(dir.path().join(file), file).unwrap();
            run(&format!("attest {file} --node {member}")).success();
        }
        run(&format!("withdraw retracted --reason staged --node {member}")).success();
        council.until_same_log(3);

        let outcomes = |flags: &str| -> Vec<_> {
            let lines = run(&format!("verify kept retracted --json{flags}")).json_lines();
            lines.iter().map(|line| line["outcome"].clone()).collect()
        };
        for flags in [String::new(), format!(" --registry {member}")] {
            assert_eq!(outcomes(&flags), ["trusted", "withdrawn"], "rules {rules}:{flags}");
        }
        let digest = Digest::of(b"kept").to_string();
        assert!(front.questions().iter().all(|path| !path.contains(&digest)), "rules {rules}");
        assert_eq!(outcomes(&format!(" --node {member}")), ["unchecked", "withdrawn"], "rules {rules}");
    }
}

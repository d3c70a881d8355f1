//! Every command of the program, and a place in which each of them works.

mod pasted;

use std::{collections::BTreeMap, fs};

use jurat_crypto::{Digest, KeyName, NetworkId, SignatureType, SigningKey, Vkey};
use jurat_gossip::{
    Address,
    peers::{BootstrapManifest, Role},
};
use jurat_log::{Checkpoint, Note, Origin, TreeSize, UnixSeconds};
use jurat_tests::{Node, unix_seconds, until, until_true};

use super::Solo;

/// A line for each command that prints and needs one node at most; `{n}` differs from run to run. Each builds
/// on the earlier ones.
pub(crate) const COMMANDS: &str = "\
completions bash
manual man-{n}
keygen --name x -o key-{n}
vkey ana.key
use
passphrase sealed.key --passphrase-file report.txt --new-passphrase-file report.txt
init alone-{n} --name alone
council new council-{n}
council policy council
council show council
council prepare prepared-{n} --name p --origin log.example --peer 127.0.0.1:9001 --http http://127.0.0.1:9000
council found prepared-{n}/p.member -o genesis-{n}.json
council accept genesis-{n}.json prepared-{n}/p.member --dir prepared-{n}
council join joins-{n} --name node-6 --council four/node-1
council leave --member node-2 --council five -o leave-{n}
council replace replaces-{n} --member node-2 --name node-6 --council four/node-1
council sign signed.change four/node-1
council rejoin five/node-3
council cancel council/node-1
run stopped --check
attest report.txt --vouch-again --key ana.key --node {node}
verify report.txt --policy council/policy
find report.txt --node {node}
withdraw report.txt --reason wrong --key ana.key --node {node}
status --node {node}
pack report.txt --node {node} -o pack-{n}.zip
page --policy council/policy -o page-{n}.html
doctor council/node-1
backup council/node-1 backup-{n}
log tail --node {node}
log entry 0 --log {node}
log prove 0 --log {node}
log consistency --kept report.txt.jurat --log {node}
log export copy-{n} --log {node} --policy council/policy
log prune copied --below 1
log import --log {node} --policy council/policy --node {node}
log fsck stopped
log withhold stopped 0 --reason order
hashcash digest --preimage x
hashcash work --preimage x --difficulty 1
hashcash check --preimage x --difficulty 1
witness trust council/node-1 {vkey}
witness list council/node-1
witness keys council/node-1
witness ask asked.jurat --log {node} --witness {node} --policy council/policy
witness forget council/node-1 lab.example/ana
mirror add mirror {node} --policy council/policy
mirror list mirror
mirror sync mirror
mirror remove mirror {origin}
peer add reader http://127.0.0.1:9
peer list reader
peer remove reader http://127.0.0.1:9
peer import reader manifest --signer {signer} --network {network}
peer pull {node} --to {node}
evidence make one.checkpoint other.checkpoint -o fork-{n}
evidence show fork
evidence verify fork --policy fork.policy
federation register fed:f{n} --name f --min-teams 1 --admin a{n}.key --team board=b{n}.key --key a{n}.key --key b{n}.key --node {node}
federation configure --as fed:f{n} --min-teams 1 --key a{n}.key --node {node} --receipt configured-{n}.jurat
federation list --node {node}
federation show fed:f{n} --node {node}
federation add-team more --as fed:f{n} --member c{n}.key --key a{n}.key --key c{n}.key --node {node}
federation disable-team more --as fed:f{n} --key a{n}.key --node {node}
federation enable-team more --as fed:f{n} --key a{n}.key --node {node}
federation add-keys --as fed:f{n} --threshold 1 d{n}.key --key a{n}.key --key d{n}.key --node {node}
federation enrol fed:f{n} --key e{n}.key --node {node}
federation add-attestors --as fed:f{n} e{n}.key --key a{n}.key --key e{n}.key --node {node}
federation rotate-key --as fed:f{n} d{n}.key g{n}.key --key d{n}.key --key g{n}.key --node {node}
federation retire-key --as fed:f{n} g{n}.key --grace 1 --key a{n}.key --node {node}
federation revoke-key --stolen-since 2020-01-01 --as fed:f{n} g{n}.key --key a{n}.key --node {node}
revoke --key e{n}.key --node {node}
trust establish fed:lab --as fed:f{n} --relationship trusted --key a{n}.key --node {node}
trust record fed:lab went-well --as fed:f{n} --key a{n}.key --node {node}
trust set fed:lab 5000 --as fed:f{n} --key a{n}.key --node {node}
trust show --of fed:f{n} --node {node}
trust status fed:f{n} fed:lab --node {node}
trust witnesses fed:f{n} --node {node}
trust graph --node {node}
proposal create --as fed:lab --team board --affects fed:press --action data.share --description x --key a0.key --key b0.key --node {node}
proposal list --node {node}
proposal show {first-{n}} --node {node}
proposal check {first-{n}} --node {node}
collusion risk {first-{n}} --approver fed:press --node {node}
proposal approve {first-{n}} --as fed:press --team board --key press.key --key press-board.key --node {node}
proposal witness {first-{n}} --as fed:court --team board --key court.key --key court-board.key --node {node}
proposal reject {second-{n}} --as fed:press --key press.key --node {node}
proposal withdraw {third-{n}} --as fed:lab --key a0.key --node {node}
pending --as fed:lab --node {node}
collusion report --node {node}
collusion show fed:lab --node {node}
registry show --node {node}
registry replay --log {node} --policy council/policy
federation dissolve --as fed:f{n} --key ana.key --sign-only dissolve-{n}.json --sequence 9 --council council
operation show dissolve-{n}.json
operation sign dissolve-{n}.json --key ana.key
operation submit registers-{n}.json --node {node}
topic post weather --text snow{n} --node {node}
topic price weather --node {node}
topic list --node {node}
topic query weather --node {node}
topic tail weather -n 1 --node {node}
dm address --node {node}
dm send council/node-1 --to node-1 --text hello
dm write --node {node} --to {address} --text hello
dm inbox council/node-1 --all
dm answer council/node-1 {message} --text yes
dm fetch --node {node} --from {address} --key ana.key
dm metrics council/node-1
dm sent council/node-1
dm erase council/node-1 --read
gate create council/node-1 snow{n}
gate list council/node-1
gate members council/node-1 snow{n}
gate post council/node-1 snow{n} --text hello
gate rotate council/node-1 snow{n}
gate erase council/node-1 snow{n}
gate forget council/node-1 snow{n}";

/// How often all commands can be run, each time with other keys and names.
pub(crate) const RUNS: u8 = 3;

/// The setup for [`COMMANDS`]. `{n}` is 1 to [`RUNS`].
const BEFORE: &str = "\
keygen --name x -o sealed.key
council new four
council new five --members 5
council join signs --name node-5 --council four/node-1
log export copied --log {node} --policy council/policy
init reader --name lib --follow {node} --policy council/policy
init stopped --name alone
federation register fed:lab --name lab --min-teams 1 --admin a0.key --team board=b0.key --key a0.key --key b0.key --node {node}
federation register fed:press --name press --min-teams 1 --admin press.key --team board=press-board.key --key press.key --key press-board.key --node {node}
federation register fed:court --name court --min-teams 1 --admin court.key --team board=court-board.key --key court.key --key court-board.key --node {node}
trust establish fed:court --as fed:lab --relationship trusted --key a0.key --node {node}";

/// The place, and the names that only it has.
pub(crate) struct Scene {
    pub(crate) solo: Solo,
    names: BTreeMap<String, String>,
}

impl Scene {
    pub(crate) fn new() -> Self {
        let solo = Solo::start();
        for number in 1..=RUNS {
            for key in ["a", "b", "c", "d", "e", "g", "s"] {
                solo.run(&format!("keygen --name {key} -o {key}{number}.key")).success();
            }
        }
        for key in ["a0", "b0", "press", "press-board", "court", "court-board"] {
            solo.run(&format!("keygen --name {key} -o {key}.key")).success();
        }
        solo.run("attest report.txt --key ana.key --node {node}").success();
        for line in BEFORE.lines() {
            solo.run(line).success();
        }
        let copy = |from: &str, to: &str| fs::copy(solo.path().join(from), solo.path().join(to)).unwrap();
        copy("signs/node-5.change", "signed.change");
        copy("report.txt.jurat", "asked.jurat");
        let mut scene = Self { solo, names: BTreeMap::new() };
        scene.run_the_stopped_node();
        scene.name("vkey", scene.solo.run("vkey ana.key").success().stdout.trim().to_owned());
        let council = scene.solo.run("council show council --json").success().json();
        for name in ["origin", "network"] {
            scene.name(name, council[name].as_str().unwrap().to_owned());
        }
        scene.propose();
        scene.write_letters();
        scene.fork();
        scene.sign_manifest();
        scene
    }

    fn name(&mut self, name: &str, value: String) {
        self.names.insert(format!("{{{name}}}"), value);
    }

    /// One of [`COMMANDS`], as it is typed for the nth time.
    pub(crate) fn line(&self, line: &str, number: u8) -> String {
        let line = line.replace("{n}", &number.to_string());
        self.names.iter().fold(line, |line, (name, value)| line.replace(name, value))
    }

    /// A node has data once it has run.
    fn run_the_stopped_node(&self) {
        let dir = self.solo.path().join("stopped");
        let config = fs::read_to_string(dir.join("node.toml")).unwrap();
        let address = config.lines().find_map(|line| line.strip_prefix("listen = \"")).unwrap();
        let node = Node::start(&[], &dir, &self.solo.path().join("stopped.log"), |_| {});
        let status = format!("status --node http://{}", address.trim_end_matches('"'));
        until_true("the other node to answer", || self.solo.run(&status).code == Some(0));
        self.solo
            .run(&status.replace("status", "attest report.txt --key ana.key -o stopped.jurat"))
            .success();
        assert!(node.stop().success());
    }

    fn propose(&mut self) {
        let line = COMMANDS.lines().find(|line| line.starts_with("proposal create")).unwrap();
        for number in 1..=RUNS {
            for name in ["first", "second", "third"] {
                let made = self.solo.run(&format!("{line} --json")).success().json();
                self.name(&format!("{name}-{number}"), made["proposal"].as_str().unwrap().to_owned());
            }
            self.solo
                .run(&format!(
                    "federation register fed:g{number} --name g --admin s{number}.key --key s{number}.key \
                     --council council --sign-only registers-{number}.json"
                ))
                .success();
        }
    }

    /// A letter from outside, and an answer.
    fn write_letters(&mut self) {
        let shown = self.solo.run("dm address --node {node} --json").success().json();
        let address = shown["address"].as_str().unwrap().to_owned();
        self.solo
            .run(&format!("dm write --node {{node}} --to {address} --text hello --key ana.key"))
            .success();
        let message = until("the message", || {
            let inbox = self.solo.run("dm inbox council/node-1 --keep --json");
            let message =
                inbox.json_lines().first().map(|message| message["id"].as_str().unwrap().to_owned());
            message.ok_or(inbox.stderr)
        });
        self.solo.run(&format!("dm answer council/node-1 {message} --text yes")).success();
        let fetch = format!("dm fetch --node {{node}} --from {address} --key ana.key");
        until_true("the answer", || self.solo.run(&fetch).stdout.contains("yes"));
        self.name("address", address);
        self.name("message", message);
    }

    /// Two checkpoints of one log that contradict each other.
    fn fork(&self) {
        let (origin, key) = (Origin::new("log.example/forked").unwrap(), SigningKey::from_seed(&[1; 32]));
        let name = KeyName::new(origin.as_str()).unwrap();
        let write = |file: &str, text: String| fs::write(self.solo.path().join(file), text).unwrap();
        for root in ["one", "other"] {
            let size = TreeSize::new(5).unwrap();
            let text = Checkpoint::new(origin.clone(), size, Digest::of(root.as_bytes())).to_text();
            let signature = text.sign(name.clone(), &key);
            write(&format!("{root}.checkpoint"), Note::new(text, signature).to_string());
        }
        let vkey = Vkey::new(name, SignatureType::Ed25519, key.verifying_key());
        write("fork.policy", format!("log {vkey}\nquorum none\n"));
        self.solo.run("evidence make one.checkpoint other.checkpoint -o fork").success();
    }

    fn sign_manifest(&mut self) {
        let (name, key) = (KeyName::new("seeds.example").unwrap(), SigningKey::from_seed(&[2; 32]));
        let network = NetworkId(self.names["{network}"].parse().unwrap());
        let peers = vec![("tcp://127.0.0.1:9".parse::<Address>().unwrap(), Role::Seed)];
        let now = u64::from(unix_seconds());
        let [from, until] = [now - 60, now + 3_600].map(|time| UnixSeconds::new(time).unwrap());
        let manifest = BootstrapManifest::new(network, from, until, peers).unwrap();
        let signed = manifest.sign(name.clone(), &key).unwrap().to_string();
        fs::write(self.solo.path().join("manifest"), signed).unwrap();
        self.name("signer", Vkey::new(name, SignatureType::Ed25519, key.verifying_key()).to_string());
    }
}

//! Commands crossed with the ways to name a node, and with the logs that the node may have. Only the log decides.

use std::{fs, process::Command, thread};

use jurat_tests::finish;
use serde_json::Value;

use super::{Conduct, FOUNDER, Front, GONE, Scene};

/// The way in which a command uses a pin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Use {
    Writes,
    Reads,
    /// It reads, and demands the pin's witnesses.
    ReadsWitnessed,
    /// It accepts only pinned logs, with their witnesses.
    Requires,
    OnlyWarns,
    Ignores,
}

/// One command for each piece of code that reaches a node. `OUT` is a new path.
const COMMANDS: [(&str, Use); 23] = [
    ("attest kept --key desk.key", Use::Writes),
    ("withdraw early --reason draft --key desk.key", Use::Writes),
    ("federation configure --min-teams 1 --as fed:lab --key lab", Use::Writes),
    ("operation submit operation.json --receipt OUT", Use::Writes),
    ("revoke --key desk.key --sign-only OUT", Use::Writes),
    ("topic post weather --text OUT", Use::Writes),
    ("log import --log source -c pinned.json --leave-out", Use::Writes),
    ("log entry 0", Use::Reads),
    ("log prove 0 -o OUT", Use::Reads),
    ("log consistency --kept kept.jurat", Use::Reads),
    ("log tail -n 1", Use::Reads),
    ("registry show", Use::Reads),
    ("pending --as fed:lab", Use::Reads),
    ("federation enrol fed:lab --key desk.key -o OUT", Use::Reads),
    ("topic list", Use::Reads),
    ("topic price weather", Use::Reads),
    ("find kept", Use::ReadsWitnessed),
    ("find kept --prove -o OUT", Use::ReadsWitnessed),
    ("pack kept -o OUT.zip", Use::ReadsWitnessed),
    ("verify kept --any-signer", Use::Requires),
    ("log export OUT", Use::Requires),
    ("status", Use::OnlyWarns),
    ("dm address", Use::Ignores),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Naming {
    Remembered,
    Typed,
    /// With a password, another name of the host, and a final slash.
    Respelt,
    Variable,
    Directory,
}

impl Naming {
    const fn is_typed(self) -> bool {
        !matches!(self, Self::Remembered | Self::Variable)
    }

    /// An import is permanent, and takes no default node.
    fn is_possible_in(self, line: &str) -> bool {
        self.is_typed() || !line.starts_with("log import")
    }

    fn name(self, url: &str, command: &mut Command) {
        match self {
            Self::Remembered => command,
            Self::Typed => command.args(["--node", url]),
            Self::Respelt => command.arg(format!("--node={}/", url.replace("127.0.0.1", "me:x@LOCALHOST"))),
            Self::Variable => command.env("JURAT_NODE", url),
            Self::Directory => command.args(["--node", "lab"]),
        };
    }
}

/// The log at the node, as compared with the default pin. All logs have one origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Log {
    Same,
    /// It has grown into a council since it was pinned.
    Grown,
    Other,
    /// Another log, which is pinned too, under another URL.
    OtherPinned,
}

#[derive(Clone, Copy, Debug)]
struct Case {
    line: &'static str,
    usage: Use,
    naming: Naming,
    log: Log,
    /// True if the default pin has the node's URL.
    has_pinned_url: bool,
    /// True if the pins demand a witness, who has signed nothing.
    has_witness: bool,
}

/// The facts that a user can observe.
#[derive(Debug, PartialEq, Eq)]
struct Observed {
    code: Option<i32>,
    names_both_networks: bool,
    updates_pin: bool,
}

impl Case {
    fn all(situations: &[(Log, bool, bool)]) -> Vec<Self> {
        let namings =
            [Naming::Remembered, Naming::Typed, Naming::Respelt, Naming::Variable, Naming::Directory];
        let mut cases = Vec::new();
        for (line, usage) in COMMANDS {
            for &(log, has_pinned_url, has_witness) in situations {
                let possible =
                    namings.into_iter().filter(|naming| has_pinned_url || *naming != Naming::Remembered);
                cases.extend(possible.map(|naming| Self {
                    line,
                    usage,
                    naming,
                    log,
                    has_pinned_url,
                    has_witness,
                }));
            }
        }
        // The log commands read a directory's files, which a running node stores only now and then.
        cases.retain(|case| case.naming != Naming::Directory || !case.reads_files());
        cases.retain(|case| case.naming.is_possible_in(case.line));
        // Unless a node is typed, `verify` asks a further pinned log at that log's own URL.
        cases.retain(|case| {
            case.log != Log::OtherPinned || case.naming.is_typed() || !case.line.starts_with("verify")
        });
        cases
    }

    fn reads_files(self) -> bool {
        self.line.starts_with("log ") && !self.line.starts_with("log tail") && self.usage != Use::Writes
    }

    fn expected(self) -> Observed {
        let is_replaced = self.has_pinned_url && matches!(self.log, Log::Other | Log::OtherPinned);
        let is_stopped = match self.usage {
            Use::OnlyWarns | Use::Ignores => false,
            Use::Writes => is_replaced,
            _ => is_replaced && self.naming == Naming::Remembered,
        };
        let is_refused = self.usage == Use::Requires && self.log == Log::Other;
        let lacks_witness = matches!(self.usage, Use::Requires | Use::ReadsWitnessed)
            && self.has_witness
            && self.log != Log::Other;
        Observed {
            code: Some(if is_stopped || is_refused {
                1
            } else if lacks_witness {
                3
            } else {
                0
            }),
            names_both_networks: is_replaced && self.usage != Use::Ignores,
            updates_pin: self.log == Log::Grown && self.usage != Use::Ignores,
        }
    }

    /// Runs the command at a scene's node, for a new user who has pinned `default` first.
    fn observe(self, number: usize, scene: &Scene, default: &Scene) -> (Observed, String) {
        let user = format!("user-{number}");
        let home = scene.dir.path().join(format!("{user}.home/jurat"));
        fs::create_dir_all(&home).unwrap();
        let [own, pinned] = [(scene, "own.json"), (default, "default.json")].map(|(scene, file)| {
            fs::copy(scene.dir.path().join("pinned.json"), home.join(file)).unwrap();
            let policy = if self.has_witness { "policy = '../../witness.policy'\n" } else { "" };
            format!("council = '{file}'\n{policy}")
        });
        let url = scene.url(FOUNDER);
        let pinned_url = if self.has_pinned_url { url.clone() } else { scene.url(GONE) };
        let mut settings = format!("{pinned}node = '{pinned_url}'\n");
        if self.log == Log::OtherPinned {
            settings += &format!("[[log]]\n{own}node = '{}/own'\n", scene.url(GONE));
        }
        fs::write(home.join("config.toml"), settings).unwrap();

        let mut command = scene.command(&user, &self.line.replace("OUT", &user));
        self.naming.name(&url, &mut command);
        let finished = finish(command);
        let history: Value = serde_json::from_slice(&fs::read(home.join("default.json")).unwrap()).unwrap();
        let observed = Observed {
            code: finished.code,
            names_both_networks: finished.stderr.contains("but you have pinned"),
            updates_pin: !history["epochs"].as_array().unwrap().is_empty(),
        };
        (observed, finished.stderr)
    }
}

impl Scene {
    /// Starts a scene with the files that the commands and the pins name.
    fn for_pins() -> Self {
        let mut scene = Self::new();
        scene.running.truncate(1);
        scene.run("desk", "council show --keep pinned.json").success();
        scene
            .run("desk", "federation configure --min-teams 1 --key lab --sign-only operation.json")
            .success();
        scene.run("desk", "log export source").success();
        scene.run("desk", "operation submit operation.json").success();

        scene.run("desk", "init witness --name ben --origin ben.example").success();
        let keys = scene.run("desk", "witness keys witness --json").success().json();
        let policy = format!("witness ben {}\nquorum ben\n", keys["vkey"].as_str().unwrap());
        fs::write(scene.dir.path().join("witness.policy"), policy).unwrap();
        scene
    }

    /// Plays all commands in some situations: the log, whether its URL is pinned, and whether a witness is demanded.
    fn play_pins(&self, default: &Self, situations: &[(Log, bool, bool)]) {
        let cases: Vec<_> = Case::all(situations).into_iter().enumerate().collect();
        let play = |cases: &[(usize, Case)]| {
            let mut wrong = String::new();
            for &(number, case) in cases {
                let (observed, stderr) = case.observe(number, self, default);
                if observed != case.expected() {
                    wrong += &format!("{case:?}: {observed:?}, not {:?}: {stderr:?}\n", case.expected());
                }
            }
            wrong
        };
        // Each command stays in one thread, since a federation's operations take their sequences in turn.
        let wrong: String = thread::scope(|scope| {
            let (writers, others) =
                cases.split_at(cases.partition_point(|(_, case)| case.usage == Use::Writes));
            let writing = scope.spawn(move || play(writers));
            play(others) + &writing.join().unwrap()
        });
        assert!(wrong.is_empty(), "{} of {} cases:\n{wrong}", wrong.lines().count(), cases.len());
    }
}

#[test]
fn a_pin_and_its_witnesses_bind_its_log_at_any_url() {
    let scene = Scene::for_pins();
    scene.play_pins(&scene, &[(Log::Same, true, true), (Log::Same, false, true)]);
    the_variable_replaces_only_the_policy_of_its_council(&scene);
}

fn the_variable_replaces_only_the_policy_of_its_council(scene: &Scene) {
    scene.run("desk", "init foreign --name lab --origin log.example/foreign").success();
    let home = scene.dir.path().join("reader.home/jurat");
    fs::create_dir_all(&home).unwrap();
    let witnessed = "policy = '../../witness.policy'";
    let rows = [
        (witnessed, "foreign/policy", 3),
        (witnessed, "missing", 3),
        (witnessed, "lab/policy", 0),
        ("", "witness.policy", 3),
        ("", "foreign/policy", 0),
    ];
    for (row, (pinned, variable, code)) in rows.into_iter().enumerate() {
        let settings = format!("council = '../../pinned.json'\nnode = '{}'\n{pinned}", scene.url(FOUNDER));
        fs::write(home.join("config.toml"), settings).unwrap();
        for (line, _) in COMMANDS.iter().filter(|(_, usage)| *usage == Use::ReadsWitnessed) {
            let mut command = scene.command("reader", &line.replace("OUT", &format!("reader-{row}")));
            command.env("JURAT_POLICY", variable);
            let finished = finish(command);
            assert_eq!(finished.code, Some(code), "{pinned}, {variable}: {line}: {finished:?}");
        }
    }
}

#[test]
fn a_pin_follows_its_log_into_a_council_at_any_url() {
    let mut scene = Scene::for_pins();
    scene.grow();
    scene.play_pins(&scene, &[(Log::Grown, true, false), (Log::Grown, false, false)]);
}

#[test]
fn another_log_is_noticed_only_at_a_pinned_url() {
    let [scene, default] = [(); 2].map(|()| Scene::for_pins());
    scene.play_pins(
        &default,
        &[
            (Log::Other, true, false),
            (Log::Other, false, true),
            (Log::OtherPinned, true, false),
            (Log::OtherPinned, false, true),
        ],
    );
    nothing_is_sent_astray(&scene, &default);
    no_writer_sends_to_a_log_that_hides_its_history(&scene, &default);
}

fn no_writer_sends_to_a_log_that_hides_its_history(other: &Scene, pinned: &Scene) {
    let front = Front::start(other.http(FOUNDER), Conduct::Responding("/council", "404 -\r\n\r\n"));
    let home = other.dir.path().join("hidden.home/jurat");
    fs::create_dir_all(&home).unwrap();
    fs::copy(pinned.dir.path().join("pinned.json"), home.join("default.json")).unwrap();
    fs::write(home.join("config.toml"), format!("council = 'default.json'\nnode = '{}'\n", front.url))
        .unwrap();

    // A node's directory as the key names that node, and --sign-only sends nothing.
    let goes_elsewhere = |line: &str| line.contains("--key lab") || line.contains("--sign-only");
    let writers = COMMANDS.iter().filter(|(line, usage)| *usage == Use::Writes && !goes_elsewhere(line));
    for (line, _) in writers {
        let namings = [Naming::Remembered, Naming::Typed, Naming::Respelt, Naming::Variable];
        for naming in namings.into_iter().filter(|naming| naming.is_possible_in(line)) {
            let mut command = other.command("hidden", &line.replace("OUT", "hidden"));
            naming.name(&front.url, &mut command);
            let refused = finish(command);
            assert!(refused.code == Some(1) && front.submissions() == 0, "{line}, {naming:?}: {refused:?}");
        }
    }
}

/// Neither an anchor that is about something else, nor a further pin or node, opens a pinned URL to another log's entries.
fn nothing_is_sent_astray(other: &Scene, pinned: &Scene) {
    let front = Front::start(other.http(FOUNDER), Conduct::Honest);
    let [replaced, unpinned, own] = [front.url.clone(), other.url(FOUNDER), pinned.url(FOUNDER)];
    let home = other.dir.path().join("writer.home/jurat");
    fs::create_dir_all(&home).unwrap();
    fs::copy(pinned.dir.path().join("pinned.json"), other.dir.path().join("default.json")).unwrap();
    let pin = |file: &str| format!("council = '../../{file}'\nnode = '{replaced}'\n");

    for settings in [pin("default.json"), format!("{}[[log]]\n{}", pin("default.json"), pin("pinned.json"))] {
        fs::write(home.join("config.toml"), settings).unwrap();
        for line in [
            format!("revoke --key desk.key -c default.json --node {replaced}"),
            format!("log import --log {own} -c default.json --node {replaced}"),
            format!("attest kept --key desk.key --node {replaced}"),
            format!("attest kept --key desk.key --node {replaced},{own}"),
        ] {
            let refused = other.run("writer", &line);
            assert!(refused.code == Some(1) && front.questions().is_empty(), "{line}: {refused:?}");
        }
        let listed = other.run("writer", &format!("attest kept --key desk.key --node {unpinned},{own}"));
        assert!(listed.success().stderr.contains("not to your default"), "{listed:?}");
    }
    other.run("writer", &format!("attest kept --key desk.key -c pinned.json --node {replaced}")).success();
}

//! `jurat demo`, the first command that users run. It does what it prints, and leaves no process or directory
//! behind, however it ends.

use std::{
    fs,
    io::{BufRead, BufReader, Read},
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use jurat_tests::{
    Finished, Http, Ports, Process, command, finish, jurat, jurat_in, path, until, until_true,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::TempDir;

/// The working directory and the temporary directory of a demonstration.
struct Stage {
    dir: TempDir,
}

impl Stage {
    fn new() -> Self {
        let dir = tempfile::Builder::new().prefix("jurat-stage-").tempdir().unwrap();
        for name in ["here", "temporary"] {
            fs::create_dir(dir.path().join(name)).unwrap();
        }
        Self { dir }
    }

    fn here(&self) -> PathBuf {
        self.dir.path().join("here")
    }

    fn temporary(&self) -> PathBuf {
        self.dir.path().join("temporary")
    }

    fn demo(&self, arguments: &[&str]) -> Command {
        let mut command = command();
        command.arg("demo").args(arguments).current_dir(self.here()).env("TMPDIR", self.temporary());
        command
    }

    fn run(&self, arguments: &[&str]) -> Finished {
        finish(self.demo(arguments))
    }

    /// Starts a demonstration that runs until it is stopped, and waits for its council's addresses.
    fn keep(&self, files: &[&str]) -> (Process, Value) {
        let mut command = self.demo(&[&["--keep", "--json"][..], files].concat());
        command.stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = Process(command.spawn().unwrap());
        let mut line = String::new();
        BufReader::new(process.0.stdout.take().unwrap()).read_line(&mut line).unwrap();
        (process, serde_json::from_str(&line).unwrap())
    }

    /// The processes of its nodes: they have their directories on the command line.
    fn nodes(&self) -> Vec<Pid> {
        let temporary = self.temporary();
        let runs = |process: &PathBuf| {
            let arguments = fs::read(process.join("cmdline")).unwrap_or_default();
            String::from_utf8_lossy(&arguments).contains(path(&temporary))
        };
        let processes = fs::read_dir("/proc").unwrap().map(|entry| entry.unwrap().path());
        let ids = processes.filter(runs).filter_map(|process| process.file_name()?.to_str()?.parse().ok());
        ids.filter_map(Pid::from_raw).collect()
    }

    #[track_caller]
    fn assert_nothing_is_left(&self) {
        until("the nodes to be gone", || match self.nodes() {
            nodes if nodes.is_empty() => Ok(()),
            nodes => Err(format!("{nodes:?}")),
        });
        assert_eq!(names(&self.temporary()), [""; 0]);
    }
}

fn names(dir: &Path) -> Vec<String> {
    let mut names: Vec<String> =
        fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn the_demonstration_shows_what_the_readme_says() {
    let stage = Stage::new();
    let shown = stage.run(&[]);
    shown.success();
    let mut rest = shown.stdout.as_str();
    for told in [
        "four nodes run",
        "attested at node-1: entry 0, cosigned by node-",
        "verified offline",
        "a photo attested as \"Falcon 9 at Vandenberg\"",
        "killed (SIGKILL)",
        "attested with three nodes: entry ",
        "the old receipt sees \"Falcon 9 at Cape Canaveral\"",
        "differs at 56-66 % from the left",
        "restarted and caught up",
        "a fact-checker disputes the crop in entry ",
        "the desk withdraws a notice in entry ",
        "a vote passed with 3 of 4 seats",
        "paid for with hashcash",
        "a sealed message from node-2 arrived at node-3",
        "a mirror copied all ",
        " entries, the same on all four nodes",
        "jurat verify jurat-demo-README.md --attestor ",
        " --policy jurat-demo.policy",
    ] {
        assert!(rest.contains(told), "{told} in {rest}");
        rest = rest.split_once(told).unwrap().1;
    }
    stage.assert_nothing_is_left();
    assert_eq!(
        names(&stage.here()),
        [
            "jurat-demo-README.md",
            "jurat-demo-README.md.jurat",
            "jurat-demo.policy",
            "jurat-demo.policy.jurat"
        ]
    );
    // The council is gone, but its receipts still verify.
    let mut pasted = std::process::Command::new("sh");
    pasted
        .args(["-c", shown.stdout.lines().last().unwrap()])
        .current_dir(stage.here())
        .env("JURAT_CONFIG", "/dev/null");
    jurat_tests::finish(pasted).success();
    for file in ["jurat-demo-README.md", "jurat-demo.policy"] {
        jurat_in(&stage.here(), ["verify", "--any-signer", file, "--policy", "jurat-demo.policy"]).success();
    }
}

#[test]
fn files_that_are_named_are_attested() {
    let stage = Stage::new();
    for file in ["one", "two"] {
        fs::write(stage.here().join(file), file).unwrap();
    }
    stage.run(&["one", "two"]).success();
    stage.assert_nothing_is_left();
    let verify = ["verify", "--any-signer", "one", "two", "--policy", "jurat-demo.policy"];
    jurat_in(&stage.here(), verify).success();
    // A missing file ends the demonstration half-way.
    fs::remove_file(stage.here().join("two")).unwrap();
    let failed = stage.run(&["two"]);
    assert_eq!(failed.code, Some(3), "{failed:?}");
    assert!(failed.stderr.contains("two"), "{failed:?}");
    stage.assert_nothing_is_left();
}

/// Existing receipts of another council stay valid.
#[test]
fn a_second_demonstration_works_and_takes_nothing_from_the_first() {
    let stage = Stage::new();
    fs::write(stage.here().join("one"), "one").unwrap();
    stage.run(&["one"]).success();
    let first = fs::read(stage.here().join("jurat-demo.policy")).unwrap();
    stage.run(&["one"]).success();
    let verify =
        |policy: &str| jurat_in(&stage.here(), ["verify", "--any-signer", "one", "--policy", policy]);
    verify("jurat-demo.policy").success();
    let is_first = |name: &&String| fs::read(stage.here().join(name)).unwrap() == first;
    verify(names(&stage.here()).iter().find(is_first).unwrap()).success();

    // In a clone of this project, Git ignores all that the demonstrations left.
    fs::write(stage.here().join(".gitignore"), include_str!("../../.gitignore")).unwrap();
    let git = |words: &[&str]| {
        let mut git = Command::new("git");
        git.args(words).current_dir(stage.here());
        finish(git).success().stdout.clone()
    };
    git(&["init"]);
    assert_eq!(git(&["status", "--porcelain"]), "?? .gitignore\n?? one\n");
}

#[test]
fn a_demonstration_that_nobody_sees_ends_with_3() {
    for arguments in [&["--keep", "--json"][..], &[]] {
        let stage = Stage::new();
        let mut demo = stage.demo(arguments);
        demo.stdout(fs::File::options().write(true).open("/dev/full").unwrap()).stderr(Stdio::null());
        assert_eq!(Process(demo.spawn().unwrap()).wait().code(), Some(3));
        stage.assert_nothing_is_left();
    }
}

#[test]
fn a_council_that_is_kept_works_until_it_is_stopped() {
    for signal in [Signal::TERM, Signal::INT] {
        let stage = Stage::new();
        fs::write(stage.here().join("first"), "attested at once").unwrap();
        let (mut demo, council) = stage.keep(&["first"]);
        assert!(council["origin"].is_string());
        let members = council["members"].as_array().unwrap();
        assert_eq!(members.len(), 4);
        assert_eq!(stage.nodes().len(), 4);
        let policy = council["policy"].as_str().unwrap();
        jurat(["verify", "--any-signer", path(&stage.here().join("first")), "--policy", policy]).success();
        let (key, file) = (stage.here().join("key"), stage.here().join("file"));
        fs::write(&file, "attested").unwrap();
        jurat(["keygen", "--name", "ana", "-o", path(&key)]).success();
        for member in members {
            for field in ["name", "dir", "http", "peer", "vkey"] {
                assert!(member[field].is_string(), "{field} in {member}");
            }
            let node = member["http"].as_str().unwrap();
            jurat(["attest", path(&file), "--key", path(&key), "--node", node]).success();
            jurat(["verify", "--any-signer", path(&file), "--policy", policy]).success();
        }
        demo.signal(signal);
        assert_eq!(demo.wait().code(), Some(0));
        stage.assert_nothing_is_left();
    }
}

#[test]
fn a_kept_council_has_a_readers_page_and_leaves_the_settings_alone() {
    let stage = Stage::new();
    let [terminal, settings] = ["terminal", "settings"].map(|name| stage.dir.path().join(name));
    fs::write(&settings, "").unwrap();
    let ports = Ports::reserve();
    let mut command = stage.demo(&["--keep", "--base-port", &ports.base().to_string()]);
    command.env("JURAT_CONFIG", &settings).env("JURAT_FEDERATION", "fed:elsewhere");
    let mut demo = Process(command.stdout(fs::File::create(&terminal).unwrap()).spawn().unwrap());
    let said = || fs::read_to_string(&terminal).unwrap();
    until_true("the end of the story", || said().contains("Ctrl-C"));

    let said = said();
    let link =
        said.lines().find_map(|line| line.trim().strip_suffix("/verify.html?file=launch.jpg")).unwrap();
    assert_eq!(link, format!("http://127.0.0.1:{}", ports.base() + 8));
    let site = Http::new(link.strip_prefix("http://").unwrap().parse().unwrap());
    let page = site.get("/verify.html").unwrap();
    let built_in =
        page.text().split_once(r#"<meta name="jurat-page" content=""#).unwrap().1.split('"').next().unwrap();
    let built_in = data_encoding::BASE64.decode(built_in.as_bytes()).unwrap();
    assert!(String::from_utf8(built_in).unwrap().contains("The Paper, photo desk"));
    assert_eq!(site.get("/desk.key").unwrap().status, 404);

    // The crop that was left leads to the photo on that site.
    let after = |word: &str| said.lines().find_map(|line| line.trim().strip_prefix(word)).unwrap().trim();
    let key = Path::new(after("logs and data ")).join("desk.key");
    let reader = |words: &[&str]| {
        let mut reader = jurat_tests::command();
        reader.args(words).current_dir(stage.here()).env("JURAT_CONFIG", stage.dir.path().join("reader"));
        finish(reader).success().stdout.clone()
    };
    reader(&["use", after("node-1 "), "--key", path(&key)]);
    let found = reader(&["find", "--similar", "jurat-demo-crop.jpg", "--files-from", link]);
    assert!(found.contains("Cape Canaveral") && found.contains("DIFFERS"), "{found}");

    // The explorer trusts the attestors of seated federations.
    assert!(said.contains(&format!("{}/#overview", after("node-1 "))), "{said}");
    let federation = reader(&["federation", "show", "fed:node-1"]);
    assert!(federation.contains("paper.example/desk"), "{federation}");

    let node = Http::new(after("node-1 ").strip_prefix("http://").unwrap().parse().unwrap());
    for (kind, count) in [("statements", 5), ("corrections", 1), ("findings", 1), ("withdrawals", 1)] {
        let listed =
            node.get(&format!("/records?order=newest&start=999&count=9&kind={kind}")).unwrap().json();
        assert_eq!(listed["records"].as_array().unwrap().len(), count, "{kind}");
    }

    demo.signal(Signal::INT);
    assert_eq!(demo.wait().code(), Some(0));
    stage.assert_nothing_is_left();
    assert_eq!(fs::read_to_string(&settings).unwrap(), "");
}

#[test]
fn the_readers_page_takes_another_port_if_the_ninth_is_busy() {
    let (stage, ports) = (Stage::new(), Ports::reserve());
    let _busy = TcpListener::bind(("127.0.0.1", ports.base() + 8)).unwrap();
    let terminal = stage.dir.path().join("terminal");
    let mut command = stage.demo(&["--keep", "--base-port", &ports.base().to_string()]);
    let _demo = Process(command.stdout(fs::File::create(&terminal).unwrap()).spawn().unwrap());

    let link = until("the link to the reader's page", || {
        let said = fs::read_to_string(&terminal).unwrap();
        let link = said.lines().find_map(|line| line.trim().strip_suffix("/verify.html?file=launch.jpg"));
        link.map(str::to_owned).ok_or_else(|| said.clone())
    });
    let site = Http::new(link.strip_prefix("http://").unwrap().parse().unwrap());
    assert_eq!(site.get("/launch.jpg").unwrap().status, 200);
}

#[test]
fn a_node_that_dies_ends_the_demonstration() {
    let stage = Stage::new();
    let mut command = stage.demo(&["--keep", "--json"]);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut demo = Process(command.spawn().unwrap());
    let mut line = String::new();
    BufReader::new(demo.0.stdout.take().unwrap()).read_line(&mut line).unwrap();
    assert!(!line.is_empty(), "its council");
    kill_process(*stage.nodes().first().unwrap(), Signal::KILL).unwrap();
    assert_eq!(demo.wait().code(), Some(3));
    let mut said = String::new();
    demo.0.stderr.take().unwrap().read_to_string(&mut said).unwrap();
    for told in ["ended: signal: 9", "the nodes said last:", "node-4: "] {
        assert!(said.contains(told), "{told} in {said}");
    }
    stage.assert_nothing_is_left();
}

#[test]
fn an_interrupted_demonstration_cleans_up() {
    // Interrupt it at different stages: with none, some and all nodes running.
    for running in [0, 1, 4] {
        // A demonstration is short. One that succeeds before the signal reaches it is repeated.
        let (stage, code) = until("a demonstration to be interrupted", || {
            let stage = Stage::new();
            let mut command = stage.demo(&[]);
            command.stdout(Stdio::null()).stderr(Stdio::null());
            let mut demo = Process(command.spawn().unwrap());
            until_true("nodes to run", || stage.nodes().len() >= running || !demo.is_running());
            // Before its handlers are in place a signal just ends it, and there is nothing yet to clean.
            until_true("its directory", || !names(&stage.temporary()).is_empty() || !demo.is_running());
            if demo.is_running() {
                demo.signal(Signal::INT);
            } else {
                assert_eq!(demo.wait().code(), Some(0), "it failed without a signal");
            }
            let code = demo.wait().code();
            if code == Some(0) { Err("it ran to its end".into()) } else { Ok((stage, code)) }
        });
        assert!(matches!(code, Some(3)), "{code:?}");
        stage.assert_nothing_is_left();
    }
}

/// Nobody can clean up after a SIGKILL, but the nodes notice.
#[test]
fn nodes_do_not_outlive_a_demonstration_that_is_killed() {
    let stage = Stage::new();
    let (mut demo, _) = stage.keep(&[]);
    assert_eq!(stage.nodes().len(), 4);
    demo.signal(Signal::KILL);
    demo.wait();
    until_true("the nodes to be gone", || stage.nodes().is_empty());
}

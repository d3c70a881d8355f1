//! Four organisations on four machines run the manual's commands verbatim, each with its own name. Each machine
//! has its own network and `/var/lib/jurat`, and knows the others by name.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use jurat_tests::{
    Finished, Place, Process, binary,
    chaos::{Network, way_in},
    finish, until,
};

const MANUAL: &str = include_str!("../../../docs/founding.md");
/// The organisations, as the manual names them.
const NAMES: [&str; 4] = ["press", "lab", "court", "archive"];
/// Set for the process that runs in the namespaces.
const INSIDE: &str = "FOUNDING_INSIDE";
/// Gives a command the machine's own disk and host names.
const MACHINE: &str = r#"mount -t tmpfs tmpfs /var/lib && mkdir /var/lib/jurat &&
mount --bind "$HOME/disk" /var/lib/jurat && mount --bind "$HOME/../hosts" /etc/hosts && cd && exec sh -c "$1""#;

#[test]
fn four_machines_follow_the_manual() {
    if env::var_os(INSIDE).is_some() {
        return found_by_the_manual();
    }
    let way = match way_in() {
        Ok(way) => way,
        Err(reason) => return jurat_tests::skip(&format!("there are no namespaces ({reason})")),
    };
    let mut inside = Command::new("unshare");
    inside.args(way).arg(env::current_exe().unwrap()).arg("--nocapture");
    inside.args(["--exact", "founding::machines::four_machines_follow_the_manual"]);
    inside.env(INSIDE, "1").env("JURAT_BIN", binary()).stdin(Stdio::null());
    finish(inside).success();
}

/// Returns the first command below a heading of the manual.
fn command_under(heading: &str) -> String {
    let section = MANUAL.split(&format!("# {heading}\n")).nth(1).unwrap();
    section.split("```sh\n").nth(1).unwrap().split("```").next().unwrap().into()
}

struct Machine {
    name: &'static str,
    place: Place,
    home: PathBuf,
}

impl Machine {
    /// A command line that somebody types there.
    fn command(&self, line: &str) -> Command {
        let (program, arguments) = self.place.under.split_first().unwrap();
        let mut command = Command::new(program);
        command.args(arguments).args(["unshare", "--mount", "sh", "-c", MACHINE, "sh", line]);
        let path = format!("{}:{}", binary().parent().unwrap().display(), env::var("PATH").unwrap());
        command
            .env("HOME", &self.home)
            .env("PATH", path)
            .env("JURAT_CONFIG", "/dev/null")
            .stdin(Stdio::null());
        command
    }

    fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }

    /// One of the manual's commands, with this organisation's name.
    fn follow(&self, line: &str) -> Finished {
        self.run(&line.replace("press", self.name))
    }

    /// Sends files to all others.
    fn send(&self, all: &[Self], file: &Path) {
        for other in all.iter().filter(|other| other.name != self.name) {
            fs::copy(file, other.home.join(file.file_name().unwrap())).unwrap();
        }
    }
}

/// The words that `accept` asks people to compare on the phone.
fn words(accepted: &Finished) -> Vec<&str> {
    let lines: Vec<&str> = accepted
        .stdout
        .lines()
        .filter(|line| line.starts_with("    ") && !line.starts_with("     "))
        .collect();
    assert_eq!(lines.iter().flat_map(|line| line.split_whitespace()).count(), 16, "{accepted:?}");
    lines
}

fn found_by_the_manual() {
    let [prepare, found, accept] = ["Prepare", "Make the genesis", "Accept it"].map(command_under);
    let dir = tempfile::tempdir().unwrap();
    let places = Network::build(NAMES.len()).places();
    let hosts = NAMES.iter().zip(&places).map(|(name, place)| format!("{} {name}.example\n", place.address));
    fs::write(dir.path().join("hosts"), format!("127.0.0.1 localhost\n{}", hosts.collect::<String>()))
        .unwrap();
    let machines = NAMES.iter().zip(places).map(|(name, place)| {
        let home = dir.path().join(name);
        fs::create_dir_all(home.join("disk")).unwrap();
        Machine { name, place, home }
    });
    let all: Vec<Machine> = machines.collect();

    for one in &all {
        one.follow(&prepare).success();
        one.send(&all, &one.home.join(format!("disk/{0}/{0}.member", one.name)));
    }
    all[0].run(&found).success();
    let genesis = all[0].home.join("genesis.json");
    all[0].send(&all, &genesis);

    // On the way to the lab, one byte of the genesis changes. The lab's words differ from the others'.
    let (good, at_lab) = (fs::read_to_string(&genesis).unwrap(), all[1].home.join("genesis.json"));
    fs::write(&at_lab, good.replacen("\"bulletins\": 7", "\"bulletins\": 8", 1)).unwrap();
    let accepted = all.iter().map(|one| one.follow(&accept)).collect::<Vec<_>>();
    let agreed = words(accepted[0].success());
    assert_ne!(words(accepted[1].success()), agreed);
    assert!(accepted[2..].iter().all(|other| words(other.success()) == agreed));
    all[0].send(&all, &genesis);
    assert_eq!(words(all[1].follow(&accept).success()), agreed);

    let start = |one: &Machine| {
        let log = fs::File::create(one.home.join("log")).unwrap();
        let mut command = one.command(&format!("jurat run /var/lib/jurat/{}", one.name));
        Process(command.stdout(Stdio::null()).stderr(log).spawn().unwrap())
    };
    let _nodes: Vec<Process> = all.iter().map(start).collect();
    let (lab, court) = (&all[1], &all[2]);
    court.run("echo granted > ruling.txt").success();
    until("a receipt", || {
        let attested = court.run("jurat attest ruling.txt --key desk.key --node http://127.0.0.1:8100");
        let log = || fs::read_to_string(court.home.join("log")).unwrap();
        if attested.code == Some(0) { Ok(()) } else { Err(attested.stderr + &log()) }
    });
    for file in ["ruling.txt", "ruling.txt.jurat"] {
        court.send(&all, &court.home.join(file));
    }
    lab.run("jurat council policy /var/lib/jurat/lab > council.policy").success();
    lab.run("jurat verify --any-signer ruling.txt --policy council.policy").success();
}

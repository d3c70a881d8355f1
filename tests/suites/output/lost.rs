//! Every command against a full device, a closed pipe and a full disk: exit code 3, and nothing is lost.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{Read, Write},
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{ChildStdin, Command, Stdio},
};

use jurat_tests::{Council, Finished, Http, Node, Ports, Process, command, finish, until, until_true};

use super::{
    Solo,
    commands::{COMMANDS, Scene},
};

/// Commands with tests of their own, here and in the suites `demo` and `evidence`: they need a council, or they run
/// for long.
const APART: [&str; 7] =
    ["council submit", "demo", "evidence submit", "gate invite", "gate read", "gate remove", "mirror serve"];

/// All commands, as they are typed.
fn names(command: &clap::Command, before: &str, into: &mut BTreeSet<String>) {
    for inner in command.get_subcommands() {
        let name = format!("{before} {}", inner.get_name()).trim().to_owned();
        if inner.has_subcommands() {
            names(inner, &name, into);
        } else {
            into.insert(name);
        }
    }
}

#[test]
fn no_command_is_left_out_by_mistake() {
    let mut all = BTreeSet::new();
    names(&jurat_cli::command(), "", &mut all);
    let tested = |name: &String| {
        APART.contains(&name.as_str())
            || COMMANDS.lines().any(|line| format!("{line} ").starts_with(&format!("{name} ")))
    };
    let missing: Vec<_> = all.iter().filter(|name| !tested(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// A pipe that nobody reads.
fn closed_pipe() -> ChildStdin {
    let mut reader = Process(Command::new("true").stdin(Stdio::piped()).spawn().unwrap());
    let mut pipe = reader.0.stdin.take().unwrap();
    reader.wait();
    // A process that another test is starting holds the reading end until it runs its program.
    until_true("the pipe to be closed", || pipe.write_all(&[0]).is_err());
    pipe
}

fn full_device() -> File {
    File::options().write(true).open("/dev/full").unwrap()
}

/// Checks that a command whose output is lost says so and ends with exit code 3. Otherwise returns its exit
/// code and its message.
fn cut_off(mut command: Command, stdout: impl Into<Stdio>) -> Result<(), (Option<i32>, String)> {
    let child = command.stdout(stdout).stderr(Stdio::piped()).spawn().unwrap();
    let output = child.wait_with_output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    match output.status.code() {
        Some(3) if said.contains("can't write to standard output") => Ok(()),
        code => Err((code, format!("{:?}: {code:?} {said}", command.get_args()))),
    }
}

#[test]
fn a_full_device_a_closed_pipe_and_a_full_disk_end_every_command_with_3() {
    let scene = Scene::new();
    let mut wrong = Vec::new();
    for line in COMMANDS.lines() {
        let command = scene.solo.command(&scene.line(line, 1));
        wrong.extend(cut_off(command, full_device()).err().map(|(_, said)| said));
    }
    for line in COMMANDS.lines() {
        let command = || scene.solo.command(&(scene.line(line, 2) + " --json"));
        if let Err((code, said)) = cut_off(command(), closed_pipe()) {
            // A command that prints nothing for programs has nothing to lose.
            let is_silent = code == Some(0) && finish(command()).stdout.is_empty();
            wrong.extend((!is_silent).then_some(said));
        }
    }
    for line in COMMANDS.lines() {
        wrong.extend(on_full_disk(&scene.solo, &scene.line(line, 3)).err());
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Runs a command while no file can be written. If the command needs one, it must leave all files as they were and
/// send nothing, and it must work once there is room.
fn on_full_disk(solo: &Solo, line: &str) -> Result<(), String> {
    let state = || (files(solo.path()), solo.status()["log_size"].clone());
    let (command, before) = (solo.command(line), state());
    let mut limited = Command::new("sh");
    limited.args(["-c", "trap '' XFSZ; ulimit -f 0; exec \"$0\" \"$@\""]).arg(command.get_program());
    limited.args(command.get_args());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => limited.env(name, value),
            None => limited.env_remove(name),
        };
    }
    limited.current_dir(solo.path()).stdin(Stdio::null());
    let limited = finish(limited);
    let wrong = |what: &str, finished: &Finished| Err(format!("{line} on a full disk {what}: {finished:?}"));
    match limited.code {
        Some(0) => return Ok(()),
        Some(3) => {}
        // These commands fail whatever the state of the disk.
        code if solo.run(line).code == code => return Ok(()),
        _ => return wrong("ends otherwise", &limited),
    }
    let after = state();
    if before.0.iter().any(|(file, content)| after.0.get(file) != Some(content)) {
        return wrong("changes files", &limited);
    }
    if before.1 != after.1 {
        return wrong("sends something", &limited);
    }
    let later = solo.run(line);
    if later.code == Some(0) { Ok(()) } else { wrong("can't be repeated", &later) }
}

/// The content of all files except those that running nodes write.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() && !path.ends_with("data") {
            found.append(&mut files(&path));
        } else if path.is_file() && path.extension() != Some("log".as_ref()) && !path.ends_with("last-run") {
            let content = fs::read(&path).unwrap();
            found.insert(path, content);
        }
    }
    found
}

#[test]
fn commands_in_a_council_end_with_3_and_lose_nothing() {
    let council = Council::start();
    let dir = council.members()[0].dir.parent().unwrap();
    let run = |line: &str| {
        let mut command = command();
        command.current_dir(dir).args(line.replace("{node}", &council.url(0)).split(' '));
        command
    };
    let both = |full: &str, closed: &str| {
        cut_off(run(full), full_device()).unwrap();
        cut_off(run(&format!("{closed} --json")), closed_pipe()).unwrap();
    };
    finish(run("gate create node-1 snow")).success();
    // An invitation is refused until the guest's keys have arrived.
    let invite = |guest: &str| run(&format!("gate invite node-1 snow {guest}"));
    until("key packages", || cut_off(invite("node-2"), full_device()).map_err(|(_, said)| said));
    until("key packages", || cut_off(invite("node-3 --json"), closed_pipe()).map_err(|(_, said)| said));
    finish(run("gate post node-1 snow --text hello")).success();
    for reader in ["node-2", "node-3"] {
        let read = |more: &str| finish(run(&format!("gate read {reader}{more}"))).stdout;
        until_true("the post", || read(" --keep").contains("hello"));
        both(&format!("gate read {reader}"), &format!("gate read {reader}"));
        assert!(read("").contains("hello"), "it was not written out before");
        assert_eq!(read(""), "");
    }
    both("gate remove node-1 snow node-2", "gate remove node-1 snow node-3");

    finish(run("council join joins --name node-5 --council node-1")).success();
    let _newcomer = Node::start(&[], &dir.join("joins"), &dir.join("joins.log"), |_| {});
    let sign = |change: &str| {
        for member in 1..=4 {
            finish(run(&format!("council sign {change} node-{member}"))).success();
        }
    };
    sign("joins/node-5.change");
    let submit = |change: &str| run(&format!("council submit {change} --node {{node}} --json"));
    cut_off(submit("joins/node-5.change"), full_device()).unwrap();
    finish(run("council leave --member node-5 --council {node} -o leaves")).success();
    // Each member signs by the history that its own node has.
    until_true("all to be in the new epoch", || {
        (0..4).all(|member| council.status(member).is_some_and(|status| status["epoch"] == 1))
    });
    sign("leaves");
    cut_off(submit("leaves"), closed_pipe()).unwrap();
}

/// A node refuses a data directory that it didn't make.
#[test]
fn checking_a_node_before_its_first_start_makes_nothing() {
    let solo = Solo::start();
    solo.run("init fresh --name fresh").success();
    let data = solo.path().join("fresh/data");
    let files = || data.read_dir().ok().map(Iterator::count);
    let check = || {
        let before = files();
        let checked = solo.run("log fsck fresh");
        assert_eq!(checked.code, Some(3), "{checked:?}");
        assert!(checked.stderr.contains("the node has not run"), "{checked:?}");
        assert_eq!(files(), before);
    };

    // A solo log is created with an empty data directory, and other nodes without one.
    check();
    fs::remove_dir_all(&data).unwrap();
    check();
}

/// Servers print nothing on standard output, so they go on.
#[test]
fn a_mirror_serves_whatever_its_output_is() {
    let (solo, ports) = (Solo::start(), Ports::reserve());
    solo.run("mirror add mirror {node} --policy council/policy").success();
    let address = SocketAddr::from(([127, 0, 0, 1], ports.base()));
    let mut serve = solo.command(&format!("mirror serve mirror --listen {address}"));
    let _mirror = Process(serve.stdout(full_device()).stderr(Stdio::null()).spawn().unwrap());
    until_true("the mirror to answer", || {
        Http::new(address).get("/healthz").is_ok_and(|it| it.status == 200)
    });
}

/// The words that open answers are shown once, and the message is sent by then.
#[test]
fn words_for_answers_are_shown_elsewhere_if_they_cannot_be_printed() {
    let solo = Solo::start();
    let shown = solo.run("dm address --node {node} --json").success().json();
    let to = shown["address"].as_str().unwrap();
    for (json, is_cut_short) in [("", false), (" --json", false), ("", true)] {
        let mut write = solo.command(&format!("dm write --node {{node}} --to {to} --text hello{json}"));
        write.stderr(Stdio::piped());
        let output = if is_cut_short {
            // A reader that ends after one byte, as `head -c 1` does.
            let mut child = write.stdout(Stdio::piped()).spawn().unwrap();
            child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
            child.wait_with_output().unwrap()
        } else {
            write.stdout(full_device()).output().unwrap()
        };
        assert_eq!(output.status.code(), Some(3));
        let said = String::from_utf8(output.stderr).unwrap();
        let words = said.lines().find_map(|line| line.split_once("kept nowhere else:  ")).unwrap().1;
        fs::write(solo.path().join("words"), words).unwrap();
        let inbox = || solo.run("dm inbox council/node-1 --json");
        let message =
            until("the message", || inbox().json_lines().pop().ok_or_else(|| "no message".to_owned()));
        solo.run(&format!("dm answer council/node-1 {} --text yes", message["id"].as_str().unwrap()))
            .success();
        let fetch = format!("dm fetch --node {{node}} --from {to} --words-file words");
        until_true("the answer", || solo.run(&fetch).stdout.contains("yes"));
    }
}

#[test]
fn help_and_version_that_are_cut_off_are_no_success() {
    let solo = Solo::start();
    for line in ["--help", "attest --help", "--version"] {
        let mut command = solo.command(line);
        command.stdout(full_device());
        assert_eq!(command.status().unwrap().code(), Some(3), "{line}");
        assert_eq!(solo.run(line).code, Some(0), "{line}");
    }
}

/// Messages that were not written out stay unread.
#[test]
fn messages_and_posts_stay_until_they_are_written_out() {
    let solo = Solo::start();
    solo.run("dm send council/node-1 --to node-1 --text one").success();
    solo.run("dm send council/node-1 --to node-1 --text two").success();
    let lines = |command: &str| solo.run(command).success().stdout.lines().count();
    until("two messages", || match lines("dm inbox council/node-1 --keep") {
        2 => Ok(()),
        other => Err(other.to_string()),
    });
    for json in ["", " --json"] {
        let mut command = solo.command(&format!("dm inbox council/node-1{json}"));
        command.stdout(full_device());
        assert_eq!(command.status().unwrap().code(), Some(3));
        let mut command = solo.command(&format!("dm inbox council/node-1{json}"));
        assert_eq!(command.stdout(closed_pipe()).status().unwrap().code(), Some(3));
        assert_eq!(lines("dm inbox council/node-1 --keep"), 2);
    }
    // A reader that ends after one line, as `head -1` does: the rest was written, and nobody has read it.
    let mut command = solo.command("dm inbox council/node-1");
    let mut inbox = Process(command.stdout(Stdio::piped()).spawn().unwrap());
    let mut pipe = inbox.0.stdout.take().unwrap();
    let mut byte = [0];
    while byte != *b"\n" {
        pipe.read_exact(&mut byte).unwrap();
    }
    pipe.read_exact(&mut byte).unwrap();
    assert_eq!(lines("dm inbox council/node-1 --keep"), 1);
    drop(pipe);
    assert_eq!(inbox.wait().code(), Some(3));
    assert_eq!((lines("dm inbox council/node-1"), lines("dm inbox council/node-1")), (1, 0));
    // Reading erases nothing.
    assert_eq!(lines("dm inbox council/node-1 --all"), 2);
    let id = solo.run("dm inbox council/node-1 --all --json").success().json_lines()[0]["id"].clone();
    solo.run(&format!("dm erase council/node-1 {}", &id.as_str().unwrap()[..8])).success();
    assert_eq!(lines("dm inbox council/node-1 --all"), 1);
    solo.run("dm erase council/node-1 --read").success();
    assert_eq!(lines("dm inbox council/node-1 --all"), 0);
}

//! Runs the commands of a manual page from the page itself, so that the page can't go stale.
//!
//! - A block of `sh` is a script, which must succeed. If its last line is `jurat run DIR`, that node keeps running.
//! - In a block of `console`, each line that begins with `$ ` runs on a terminal, and may fail. A question is
//!   answered with yes. The lines below the command must appear in its output, in order. A word with a digit stands
//!   for any word, since keys and times differ.
//! - Other blocks are not run.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use tempfile::TempDir;

use crate::{Calendar, Finished, Node, binary, command, finish, path, skip, until};

/// A reader who follows a page, in an empty directory and with settings of their own.
#[derive(Debug)]
pub struct Guide {
    page: String,
    // The nodes end before their directories are removed.
    nodes: Vec<(String, Node)>,
    variables: Vec<(String, String)>,
    calendar: Option<Calendar>,
    dir: TempDir,
}

impl Guide {
    /// Begins to follow a page.
    #[must_use]
    pub fn new(page: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory can be created");
        Self { page: page.to_owned(), nodes: Vec::new(), variables: Vec::new(), calendar: None, dir }
    }

    /// Replaces a placeholder throughout the page, such as `https://log.example` or a port.
    #[track_caller]
    pub fn replace(&mut self, placeholder: &str, value: &str) {
        assert!(self.page.contains(placeholder), "the page has no {placeholder}");
        self.page = self.page.replace(placeholder, value);
    }

    /// Sets an environment variable for all later commands. `JURAT_CONFIG` switches to another person's settings.
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    /// Gives all later commands another date.
    pub fn set_calendar(&mut self, calendar: Calendar) {
        self.calendar = Some(calendar);
    }

    /// Returns the path of a file in the reader's directory.
    #[must_use]
    pub fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    /// Runs the blocks between this heading and the next of any level, and returns all that they printed.
    #[track_caller]
    pub fn follow(&mut self, heading: &str) -> String {
        let blocks = blocks_under(&self.page, heading);
        assert!(!blocks.is_empty(), "the page has no commands under {heading:?}");

        let mut printed = String::new();
        for block in blocks {
            printed += &match block {
                Block::Script(script) => self.run_script(&script),
                Block::Session(session) => self.run_session(&session),
            };
        }
        printed
    }

    /// Runs a script that is not on the page: to prepare files, to wait for a condition, or to check a result.
    #[track_caller]
    pub fn shell(&self, script: &str) -> Finished {
        let mut shell = self.command("sh");
        shell.args(["-ec", script]);
        finish(shell)
    }

    /// Stops the node that the page started with `jurat run DIR`, as Ctrl-C does.
    #[track_caller]
    pub fn stop(&mut self, dir: &str) {
        let index = self.nodes.iter().position(|(name, _)| name == dir).expect("the page started this node");
        assert!(self.nodes.remove(index).1.stop().success(), "{dir} did not stop cleanly");
    }

    #[track_caller]
    fn run_script(&mut self, script: &str) -> String {
        let (before, last) = script.trim_end().rsplit_once('\n').unwrap_or(("", script));
        let node = last.strip_prefix("jurat run ").and_then(|rest| rest.split_whitespace().next());

        let finished = self.shell(if node.is_some() { before } else { script });
        assert_eq!(finished.code, Some(0), "{script}\n{}\n{}", finished.stdout, finished.stderr);
        if let Some(dir) = node {
            self.start(dir);
        }
        finished.stdout + &finished.stderr
    }

    #[track_caller]
    fn start(&mut self, dir: &str) {
        let node = Node::start(&[], &self.path(dir), &self.path(&format!("{dir}.log")), |_| ());
        until("the node to answer", || match self.shell(&format!("jurat status {dir}")) {
            Finished { code: Some(0), .. } => Ok(()),
            other => Err(format!("{other:?}\n{}", node.log())),
        });
        self.nodes.push((dir.to_owned(), node));
    }

    #[track_caller]
    fn run_session(&self, session: &str) -> String {
        if Command::new("python3").arg("--version").output().is_err() {
            skip("python3, which provides the terminal, is not installed");
            return String::new();
        }

        let mut printed = String::new();
        for exchange in format!("\n{session}").split("\n$ ").skip(1) {
            let (typed, promised) = exchange.split_once('\n').unwrap_or((exchange, ""));
            let mut terminal = self.command("python3");
            terminal.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("interop/terminal.py"));
            terminal.args(["y", "/bin/sh", "-c", typed]).env("NO_COLOR", "1");
            let shown = screen(&finish(terminal).stdout);

            let mut lines = shown.lines();
            for line in promised.lines().filter(|line| !line.trim().is_empty()) {
                assert!(
                    lines.any(|seen| reads_as(seen, line)),
                    "{typed} did not print\n{line}\nbut\n{shown}"
                );
            }
            printed += &shown;
        }
        printed
    }

    /// Returns a command that finds `jurat` on its path, and none of the tester's own settings.
    fn command(&self, program: &str) -> Command {
        let mut ours = Command::new(program);
        for (name, _) in command().get_envs() {
            ours.env_remove(name);
        }

        // A build under test may have any name.
        let programs = self.path(".bin");
        if fs::create_dir(&programs).is_ok() {
            symlink(binary(), programs.join("jurat")).expect("a link can be created");
        }
        ours.env("PATH", format!("{}:{}", path(&programs), env::var("PATH").unwrap_or_default()));
        ours.env("XDG_STATE_HOME", self.path(".state"));
        ours.env("XDG_CONFIG_HOME", self.path(".config")).envs(self.variables.iter().cloned());
        if let Some(calendar) = self.calendar {
            calendar.give(&mut ours);
        }
        ours.current_dir(self.dir.path()).stdin(Stdio::null());
        ours
    }
}

/// A block of a page that can be run.
enum Block {
    Script(String),
    Session(String),
}

fn blocks_under(page: &str, heading: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut is_inside = false;
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        if let Some(language) = line.strip_prefix("```") {
            let body = lines.by_ref().take_while(|line| *line != "```");
            let body: String = body.map(|line| format!("{line}\n")).collect();
            match language {
                "sh" if is_inside => blocks.push(Block::Script(body)),
                "console" if is_inside => blocks.push(Block::Session(body)),
                _ => {}
            }
        } else if line.starts_with('#') {
            is_inside = line.trim_start_matches('#').trim() == heading;
        }
    }
    blocks
}

/// Returns the text that stays on a terminal: progress bars are gone, and the answer to a question ends its line.
fn screen(output: &str) -> String {
    const ERASE_LINE: &str = "\x1b[2K";

    let output = output.replace('\r', "").replace("[y/N] ", "[y/N] y\n");
    output.lines().map(|line| format!("{}\n", line.rsplit(ERASE_LINE).next().unwrap_or_default())).collect()
}

/// Returns true if a line of output is the promised one, apart from the promised words that contain a digit.
fn reads_as(seen: &str, promised: &str) -> bool {
    let seen: Vec<&str> = seen.split_whitespace().collect();
    let promised: Vec<&str> = promised.split_whitespace().collect();
    let fits = |(seen, promised): (&&str, &&str)| seen == promised || promised.contains(char::is_numeric);
    seen.len() == promised.len() && seen.iter().zip(&promised).all(fits)
}

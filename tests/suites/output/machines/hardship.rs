//! The conditions under which a command runs. All are real: the kernel enforces them, for root too.

use std::{ffi::OsString, path::Path, process::Command, sync::LazyLock, thread};

use jurat_tests::{Finished, binary, finish, skip};
use rand::{RngExt as _, rngs::StdRng};

/// Copies the working directory to a file system in memory, fills that until `$1` kB and `$2` inodes are left, runs the
/// command there, and copies the result back.
const ON_SMALL_DISK: &str = r#"kb=$1 inodes=$2 dir=$PWD; shift 2; cp -a "$dir" "$dir.old" &&
    mount -t tmpfs -o size=4m,nr_inodes=999 tmpfs "$dir" && cd "$dir" && cp -a "$dir.old/." . && rm -r "$dir.old" &&
    set -- $(stat -f -c '%b %f %c %d' .) "$@" &&
    mount -o remount,size=$((($1 - $2) * 4 + kb))k,nr_inodes=$(($3 - $4 + inodes)) "$dir" || exit 99
    shift 4; "$@"; code=$?; cp -a "$dir" "$dir.new"; exit $code"#;

static CAN_MOUNT: LazyLock<bool> = LazyLock::new(|| {
    let trial = Command::new("unshare").args(["-rm", "mount", "-t", "tmpfs", "tmpfs", "/tmp"]).output();
    let works = trial.is_ok_and(|trial| trial.status.success());
    if !works {
        skip("full disks need unshare with mount namespaces");
    }
    works
});

#[derive(Debug, Clone, Copy)]
pub(super) enum Hardship {
    None,
    /// The caller holds a lock on the folder and its subfolder.
    Locked,
    Limits {
        threads: u32,
        descriptors: u32,
    },
    /// No file may be larger than this many bytes.
    FileSize(u32),
    ReadOnly(&'static str),
    FullDisk {
        kilobytes: u32,
        inodes: u32,
    },
    Twice,
    Signal {
        name: &'static str,
        after_ms: u32,
    },
}

impl Hardship {
    /// The limits leave room for a few descriptors that the test itself has inherited.
    pub(super) fn draw(rng: &mut StdRng) -> Self {
        match rng.random_range(0..10) {
            0 => Self::Locked,
            1 => Self::Limits { threads: rng.random_range(1..16), descriptors: 1024 },
            2 => Self::Limits { threads: 1024, descriptors: rng.random_range(22..70) },
            3 => Self::Limits { threads: rng.random_range(1..5), descriptors: rng.random_range(22..32) },
            4 => Self::FileSize(rng.random_range(0..60_000)),
            5 => Self::ReadOnly([".", "sub"][rng.random_range(0..2)]),
            6 => Self::FullDisk { kilobytes: rng.random_range(0..120), inodes: rng.random_range(0..9) },
            7 => Self::Twice,
            draw => Self::Signal { name: ["KILL", "TERM"][draw % 2], after_ms: rng.random_range(1..250) },
        }
    }

    /// Returns true if a command may only get slower.
    pub(super) const fn is_harmless(self) -> bool {
        matches!(self, Self::Locked | Self::Limits { .. })
    }

    pub(super) const fn kills(self) -> bool {
        matches!(self, Self::Signal { .. })
    }

    pub(super) fn run(self, dir: &Path, words: &[OsString]) -> Finished {
        let run = |under: &str| finish(command(dir, &under.split_whitespace().collect::<Vec<_>>(), words));
        match self {
            Self::None => run(""),
            Self::Locked => run("flock . flock sub"),
            Self::Limits { threads, descriptors } => {
                run(&format!("{} prlimit --nproc={threads} --nofile={descriptors}", without_privileges()))
            }
            Self::FileSize(bytes) => run(&format!("prlimit --fsize={bytes}")),
            Self::ReadOnly(below) => {
                let chmod = |mode| Command::new("chmod").arg(mode).arg(dir.join(below)).status().unwrap();
                chmod("a-w");
                let run = run(&without_privileges());
                chmod("u+w");
                run
            }
            Self::FullDisk { .. } if !*CAN_MOUNT => run(""),
            Self::FullDisk { kilobytes, inodes } => {
                let [kilobytes, inodes] = [kilobytes, inodes].map(|left| left.to_string());
                let under = ["unshare", "-rm", "sh", "-c", ON_SMALL_DISK, "sh", &kilobytes, &inodes];
                let run = finish(command(dir, &under, words));
                assert_ne!(run.code, Some(99), "{run:?}");
                std::fs::remove_dir_all(dir).unwrap();
                std::fs::rename(dir.with_extension("new"), dir).unwrap();
                run
            }
            Self::Twice => thread::scope(|scope| {
                let other = scope.spawn(|| run(""));
                let mut run = run("");
                run.stderr += &other.join().unwrap().stderr;
                run
            }),
            Self::Signal { name, after_ms } => run(&format!("timeout -s {name} 0.{after_ms:03}")),
        }
    }
}

/// Returns a command for `jurat` that other commands start.
pub(super) fn command(dir: &Path, under: &[&str], words: &[OsString]) -> Command {
    let plain = jurat_tests::command();
    let mut command = Command::new("env");
    for (name, value) in plain.get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    command.args(under).arg(binary()).args(words).current_dir(dir).stdin(std::process::Stdio::null());
    command
}

/// Returns the words that subject root to modes and to the limit on threads. That limit counts all threads of the real user.
pub(super) fn without_privileges() -> String {
    if !rustix::process::geteuid().is_root() {
        return String::new();
    }
    format!("setpriv --ruid {} --bounding-set=-all --inh-caps=-all", 50_000 + std::process::id() % 10_000)
}

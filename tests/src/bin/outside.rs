//! The programs of `tests/outside` in one executable, for the suites. The variable `PROGRAM` selects one.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "examples print")]

type Main = fn() -> Result<(), Box<dyn std::error::Error>>;

mod attest {
    include!("../../outside/src/bin/attest.rs");
    pub(crate) const MAIN: super::Main = main;
}

mod download {
    include!("../../outside/src/bin/download.rs");
    pub(crate) const MAIN: super::Main = main;
}

mod watch {
    include!("../../outside/src/bin/watch.rs");
    pub(crate) const MAIN: super::Main = main;
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    match std::env::var("PROGRAM")?.as_str() {
        "attest" => attest::MAIN(),
        "download" => download::MAIN(),
        "watch" => watch::MAIN(),
        other => Err(format!("there is no program {other}").into()),
    }
}

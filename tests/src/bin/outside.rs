//! The programs of `tests/outside` in one executable, for the suites. The variable `PROGRAM` selects one.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "examples print")]
#![expect(unreachable_pub, reason = "each module is also a program of its own")]

#[path = "../../outside/src/bin/attest.rs"]
mod attest;
#[path = "../../outside/src/bin/download.rs"]
mod download;
#[path = "../../outside/src/bin/similar.rs"]
mod similar;
#[path = "../../outside/src/bin/watch.rs"]
mod watch;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    match std::env::var("PROGRAM")?.as_str() {
        "attest" => attest::main(),
        "download" => download::main(),
        "similar" => similar::main(),
        "watch" => watch::main(),
        other => Err(format!("there is no program {other}").into()),
    }
}

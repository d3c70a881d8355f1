//! Packs a data directory of a release for the compat suite, or writes an archive's files again.

#![expect(clippy::print_stderr, reason = "a panic tells a developer enough")]

use std::{env, fs, path::Path, process::ExitCode};

#[path = "../suites/compat/archive.rs"]
mod archive;

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["pack", directory, file] => fs::write(file, archive::pack(Path::new(directory))).unwrap(),
        ["unpack", file, directory] => archive::unpack(&fs::read(file).unwrap(), Path::new(directory)),
        _ => {
            eprintln!("usage: archive pack DIRECTORY ARCHIVE | archive unpack ARCHIVE DIRECTORY");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

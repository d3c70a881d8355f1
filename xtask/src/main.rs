//! The single entry point for building, testing and measuring: `cargo xtask`.
//!
//! CI runs the same tasks as developers. Every step prints its command. All steps run even if one fails. A
//! table at the end lists the failed steps, with the lines that repeat them.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a program for people at a terminal")]

mod book;
mod checks;
mod command;
mod figures;
mod full;
mod fuzzing;
mod leash;
mod platforms;
mod profiled;
mod releases;
mod selection;
mod skips;
mod steps;
mod tasks;
mod test_groups;
mod test_programs;
mod test_times;
mod tidy;
mod tools;

use std::{path::Path, process::ExitCode};

use tasks::{Run, TASKS};

/// Returns the checkout in which this program was built.
fn root() -> &'static Path {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    own.parent().unwrap_or(own)
}

fn main() -> ExitCode {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    if arguments.first().is_some_and(|word| word == leash::WORD) {
        return leash::run_leashed(&arguments[1..]);
    }
    if arguments.is_empty() || arguments.iter().any(|word| word == "help" || word == "--help" || word == "-h")
    {
        print!("{}", help());
        return ExitCode::SUCCESS;
    }
    let name = arguments.remove(0);
    let Some(task) = TASKS.iter().find(|task| task.name == name) else {
        eprint!("there is no task {name:?}\n\n{}", help());
        return ExitCode::from(2);
    };
    let passed = match task.run {
        Run::Steps(make) => make(&arguments).map(|made| steps::run(&made)),
        Run::Here(run) => run(&arguments),
    };
    match passed {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}\nusage: cargo xtask {} {}", task.name, task.arguments);
            ExitCode::from(2)
        }
    }
}

fn help() -> String {
    let mut text = String::from("usage: cargo xtask TASK\n\n");
    for task in TASKS {
        let call = format!("{} {}", task.name, task.arguments);
        text.push_str(&format!("  {:<28} {}\n", call.trim_end(), task.about));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_names_every_task_once() {
        for task in TASKS {
            let line = format!("\n  {} ", task.name);
            assert_eq!(help().matches(&line).count(), 1, "{}", task.name);
            assert!(help().contains(task.about));
        }
    }
}

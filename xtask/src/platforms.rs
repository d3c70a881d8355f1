//! Checks of other platforms, as far as Linux on x86-64 can make them.

use std::fs;

use crate::{
    command::CommandLine,
    root,
    steps::Step,
    tasks::{binary, build_program, install, none, step, target_dir},
    tools::{ARM_GCC, MINGW, QEMU, WINE, host},
};

const HOST: &str = "x86_64-unknown-linux-gnu";
const LINUX_ON_ARM: &str = "aarch64-unknown-linux-gnu";
/// Targets whose linkers and system libraries Linux lacks.
const TYPE_CHECKED: [&str; 3] = ["x86_64-apple-darwin", "x86_64-pc-windows-msvc", "aarch64-apple-darwin"];

pub(crate) fn platforms(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    if host()? != HOST {
        return Err(format!("other platforms are checked from {HOST}"));
    }
    let mut steps = install(&[ARM_GCC, QEMU]);

    for target in TYPE_CHECKED {
        // Cargo skips the build script of a library that is configured. That of ring would need the platform's C headers.
        let without_c = format!("--config target.{target}.{}.rustc-link-lib=[]", ring_library()?);
        let check = cargo_for(
            target,
            &format!("check --package jurat --package jurat-gossip-net {without_c}"),
            &mut steps,
        );
        steps.push(Step::new(target, check));
    }

    steps.push(step("build", "cargo build --workspace --all-targets"));
    steps.push(emulated("a plain x86-64", "qemu-x86_64 -cpu qemu64", "debug/jurat"));

    let build = cargo_for(LINUX_ON_ARM, "build --package jurat", &mut steps);
    let build = build.env("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER", "aarch64-linux-gnu-gcc");
    steps.push(Step::new(LINUX_ON_ARM, build));
    let program = format!("platforms/{LINUX_ON_ARM}/debug/jurat");
    steps.push(emulated("ARM", "qemu-aarch64 -cpu cortex-a72 -L /usr/aarch64-linux-gnu", &program));
    Ok(steps)
}

/// Returns the steps that build the program for Windows, and run it under Wine against a Linux council.
pub(crate) fn windows() -> Vec<Step> {
    let folder = target_dir().join("platforms").display().to_string();
    let programs =
        [binary().display().to_string(), format!("{folder}/x86_64-pc-windows-gnu/debug/jurat.exe")];
    let mut steps = install(&[MINGW, WINE]);
    steps.extend([
        build_program(),
        Step::new("build for Windows", CommandLine::new("tests/windows/build.sh").args(&[folder])),
        Step::new("commands under Wine", CommandLine::new("tests/windows/wine.sh").args(&programs)),
    ]);
    steps
}

/// Returns a command of cargo for a target, and adds the step that installs its standard library.
fn cargo_for(target: &str, command: &str, steps: &mut Vec<Step>) -> CommandLine {
    steps.push(step(&format!("install {target}"), &format!("rustup target add {target}")));
    let folder = target_dir().join("platforms").display().to_string();
    CommandLine::new(&format!("cargo {command} --target {target} --target-dir")).args(&[folder])
}

/// Returns the name of ring's native library, which contains its version.
fn ring_library() -> Result<String, String> {
    let lock =
        fs::read_to_string(root().join("Cargo.lock")).map_err(|error| format!("Cargo.lock: {error}"))?;
    let version =
        lock.split_once("name = \"ring\"\nversion = \"").and_then(|(_, rest)| rest.split('"').next());
    Ok(format!("ring_core_{}_", version.ok_or("Cargo.lock does not name ring")?.replace('.', "_")))
}

/// Runs councils, commands and TLS in an emulator.
fn emulated(processor: &str, emulator: &str, program: &str) -> Step {
    let suite = CommandLine::new("cargo test --workspace --test suites https:: -- --test-threads 1")
        .env("JURAT_BIN", root().join("tests/emulated.sh").display().to_string())
        .env("EMULATOR", emulator)
        .env("EMULATED", target_dir().join(program).display().to_string());
    Step::new(format!("councils on {processor}"), suite)
}

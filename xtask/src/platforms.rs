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
/// Features that the build needs, and that are unstable in the older releases of Rust that conda-forge has for other targets.
const STABLE_SINCE_THEN: &str = "ptr_as_ref_unchecked,if_let_guard,cfg_select,atomic_try_update,uint_bit_width,result_option_map_or_default,path_is_empty";
const LINUX_ON_ARM: Platform = Platform { target: "aarch64-unknown-linux-gnu", conda_rust: "1.94.0" };
/// Platforms whose linkers and system libraries Linux lacks.
const TYPE_CHECKED: [Platform; 3] = [
    Platform { target: "x86_64-apple-darwin", conda_rust: "1.94.0" },
    Platform { target: "x86_64-pc-windows-msvc", conda_rust: "1.96.0" },
    Platform { target: "aarch64-apple-darwin", conda_rust: "1.96.0" },
];

struct Platform {
    target: &'static str,
    /// The release of Rust that is taken from conda-forge for this target.
    conda_rust: &'static str,
}

pub(crate) fn platforms(arguments: &[String]) -> Result<Vec<Step>, String> {
    none(arguments)?;
    if host()? != HOST {
        return Err(format!("other platforms are checked from {HOST}"));
    }
    let mut steps = install(&[ARM_GCC, QEMU]);

    for platform in TYPE_CHECKED {
        // Cargo skips the build script of a library that is configured. That of ring would need the platform's C headers.
        let without_c = format!("--config target.{}.{}.rustc-link-lib=[]", platform.target, ring_library()?);
        let check = platform
            .cargo(&format!("check --package jurat --package jurat-gossip-net {without_c}"), &mut steps);
        steps.push(Step::new(platform.target, check));
    }

    steps.push(step("build", "cargo build --workspace --all-targets"));
    steps.push(emulated("a plain x86-64", "qemu-x86_64 -cpu qemu64", "debug/jurat"));

    let build = LINUX_ON_ARM.cargo("build --package jurat", &mut steps);
    let build = build.env("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER", "aarch64-linux-gnu-gcc");
    steps.push(Step::new(LINUX_ON_ARM.target, build));
    let program = format!("platforms/{}/debug/jurat", LINUX_ON_ARM.target);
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

impl Platform {
    /// Returns a command of cargo for this target, and adds the step that installs its standard library: from conda-forge
    /// where micromamba is present, or else by rustup.
    fn cargo(&self, command: &str, steps: &mut Vec<Step>) -> CommandLine {
        let Self { target, conda_rust } = self;
        let folder = target_dir().join("platforms");
        let cargo = CommandLine::new(&format!(
            "cargo {command} --target {target} --ignore-rust-version --target-dir"
        ))
        .args(&[folder.display().to_string()]);
        let name = format!("install {target}");
        if !CommandLine::new("micromamba --version").succeeds() {
            steps.push(step(&name, &format!("rustup target add {target}")));
            return cargo;
        }

        let prefix = folder.join(format!("rust-{conda_rust}-{target}"));
        let rustc = prefix.join("bin/rustc");
        if !rustc.exists() {
            let packages =
                format!("rust={conda_rust} rust-std-{HOST}={conda_rust} rust-std-{target}={conda_rust}");
            let create =
                format!("micromamba create --yes --no-deps {packages} --channel conda-forge --prefix");
            steps.push(Step::new(name, CommandLine::new(&create).args(&[prefix.display().to_string()])));
        }
        cargo
            .env("RUSTC", rustc.display().to_string())
            .env("RUSTC_BOOTSTRAP", "1")
            .env("RUSTFLAGS", format!("-Zcrate-attr=feature({STABLE_SINCE_THEN})"))
    }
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

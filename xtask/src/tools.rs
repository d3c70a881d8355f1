//! Programs besides the Rust toolchain. `ci` installs those that are missing.

use std::{path::Path, process::Command};

use crate::{command::CommandLine, root, steps::Step};

/// A program, with the commands that detect and install it.
pub(crate) struct Tool {
    name: &'static str,
    probe: &'static str,
    install: &'static str,
}

/// Checks the licences, sources and duplicates of dependencies.
const CARGO_DENY: Tool =
    Tool { name: "cargo-deny", probe: "cargo deny --version", install: "cargo install --locked cargo-deny" };

/// Builds the manual as a book. It runs for seconds, so it needs no optimisation.
const MDBOOK: Tool =
    Tool { name: "mdbook", probe: "mdbook --version", install: "cargo install --locked --debug mdbook" };

/// Builds and runs fuzz targets. It only starts other programs, so it needs no optimisation.
pub(crate) const CARGO_FUZZ: Tool = Tool {
    name: "cargo-fuzz",
    probe: "cargo fuzz --version",
    install: "cargo install --locked --debug cargo-fuzz",
};

/// Compiles the fuzzing engine, which is written in C++.
pub(crate) const CXX: Tool =
    Tool { name: "g++", probe: "c++ --version", install: "apt-get install --yes g++" };

/// Provides onion services for nodes in tests.
pub(crate) const TOR: Tool = Tool {
    name: "tor",
    probe: "tor --version",
    install: "apt-get install --yes --no-install-recommends tor",
};

/// Provides network namespaces for the nodes of a chaos run.
pub(crate) const IPROUTE: Tool =
    Tool { name: "iproute2", probe: "ip -Version", install: "apt-get install --yes iproute2" };

/// Opens the pages in tests.
pub(crate) const CHROMIUM: Tool = Tool {
    name: "chromium-headless-shell",
    probe: "chromium-headless-shell --version",
    install: "apt-get install --yes --no-install-recommends chromium-headless-shell",
};

/// Opens the pages in a second engine.
pub(crate) const FIREFOX: Tool = Tool {
    name: "firefox-esr",
    probe: "firefox-esr --version",
    install: "apt-get install --yes --no-install-recommends firefox-esr",
};

/// Drives Firefox. Debian lacks it.
const GECKODRIVER: Tool = Tool {
    name: "geckodriver",
    probe: "geckodriver --version",
    install: "cargo install --locked --debug geckodriver",
};

/// Opens the pages in Safari's engine, which needs a display.
pub(crate) const WEBKIT: Tool = Tool {
    name: "webkit2gtk-driver",
    probe: "which WebKitWebDriver xvfb-run xauth",
    install: "apt-get install --yes --no-install-recommends webkit2gtk-driver xvfb xauth",
};

/// Creates a clean Debian system for installing the package.
pub(crate) const DEBOOTSTRAP: Tool = Tool {
    name: "debootstrap",
    probe: "debootstrap --version",
    install: "apt-get install --yes --no-install-recommends debootstrap",
};

/// Compiles C and links for Linux on ARM.
pub(crate) const ARM_GCC: Tool = Tool {
    name: "gcc for ARM",
    probe: "aarch64-linux-gnu-gcc --version",
    install: "apt-get install --yes --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross",
};

/// Compiles C and links for Windows.
pub(crate) const MINGW: Tool = Tool {
    name: "MinGW",
    probe: "x86_64-w64-mingw32-gcc --version",
    install: "apt-get install --yes --no-install-recommends gcc-mingw-w64-x86-64-win32",
};

/// Runs programs for Windows.
pub(crate) const WINE: Tool = Tool {
    name: "wine",
    probe: "wine --version",
    install: "apt-get install --yes --no-install-recommends wine wine64",
};

/// Runs programs for other processors.
pub(crate) const QEMU: Tool = Tool {
    name: "qemu-user",
    probe: "qemu-aarch64 --version",
    install: "apt-get install --yes --no-install-recommends qemu-user",
};

/// Checks the unit of the service.
pub(crate) const SYSTEMD: Tool = Tool {
    name: "systemd",
    probe: "systemd-analyze --version",
    install: "apt-get install --yes --no-install-recommends systemd",
};

/// Runs the manual's reverse proxy.
pub(crate) const NGINX: Tool = Tool {
    name: "nginx-light",
    probe: "nginx -v",
    install: "apt-get install --yes --no-install-recommends nginx-light",
};

/// Converts a HEIC picture in a recipe of the manual.
pub(crate) const IMAGEMAGICK: Tool = Tool {
    name: "imagemagick",
    probe: "convert -version",
    install: "apt-get install --yes --no-install-recommends imagemagick",
};

/// Reads embedded captions in a recipe of the manual.
pub(crate) const EXIFTOOL: Tool = Tool {
    name: "exiftool",
    probe: "exiftool -ver",
    install: "apt-get install --yes --no-install-recommends libimage-exiftool-perl",
};

/// Signs attestations through its agent.
pub(crate) const OPENSSH: Tool = Tool {
    name: "openssh-client",
    probe: "ssh -V",
    install: "apt-get install --yes --no-install-recommends openssh-client",
};

/// Makes system calls fail as on other file systems.
pub(crate) const STRACE: Tool = Tool {
    name: "strace",
    probe: "strace -V",
    install: "apt-get install --yes --no-install-recommends strace",
};

/// Tests alert rules. Debian includes it in the package of the server.
pub(crate) const PROMTOOL: Tool = Tool {
    name: "promtool",
    probe: "promtool --version",
    install: "apt-get install --yes --no-install-recommends prometheus",
};

/// Returns the steps that install cargo-deny if it is missing, and the command that runs it. Compiling it takes
/// minutes, so conda-forge's build is preferred where micromamba is present.
pub(crate) fn cargo_deny() -> (Vec<Step>, &'static str) {
    let compile = CARGO_DENY.install_if_missing();
    if compile.is_empty() || !CommandLine::new("micromamba --version").succeeds() {
        return (compile, "cargo deny");
    }
    let download = "micromamba create --yes --prefix ./target/tools --channel conda-forge cargo-deny";
    (vec![Step::new("install cargo-deny", CommandLine::new(download))], "target/tools/bin/cargo-deny")
}

/// Returns the steps that install geckodriver if it is missing, and the command that runs it. It comes from
/// conda-forge where micromamba is present.
pub(crate) fn geckodriver() -> (Vec<Step>, &'static str) {
    let compile = GECKODRIVER.install_if_missing();
    if compile.is_empty() || !CommandLine::new("micromamba --version").succeeds() {
        return (compile, "geckodriver");
    }
    let download = "micromamba create --yes --prefix ./target/gecko --channel conda-forge geckodriver";
    (vec![Step::new("install geckodriver", CommandLine::new(download))], "target/gecko/bin/geckodriver")
}

/// Returns the steps that install mdBook if it is missing, and the command that runs it. It comes from conda-forge where
/// micromamba is present.
pub(crate) fn mdbook() -> (Vec<Step>, &'static str) {
    let downloaded = "target/mdbook/bin/mdbook";
    // A second build must work offline.
    if root().join(downloaded).exists() {
        return (Vec::new(), downloaded);
    }
    let compile = MDBOOK.install_if_missing();
    if compile.is_empty() || !CommandLine::new("micromamba --version").succeeds() {
        return (compile, "mdbook");
    }
    let download = "micromamba create --yes --prefix ./target/mdbook --channel conda-forge mdbook";
    (vec![Step::new("install mdBook", CommandLine::new(download))], downloaded)
}

/// Returns the step that installs SeaweedFS, unless it is present. Debian lacks it, so this needs micromamba.
pub(crate) fn seaweedfs() -> Option<Step> {
    let is_present =
        CommandLine::new("weed version").succeeds() || root().join("target/seaweedfs/bin/weed").exists();
    let download = "micromamba create --yes --prefix ./target/seaweedfs --channel conda-forge seaweedfs";
    (!is_present).then(|| Step::new("install SeaweedFS", CommandLine::new(download)))
}

/// Returns a `PATH` with the programs that `cargo xtask interop` installs.
pub(crate) fn path_with_peers() -> String {
    let root = root().display();
    format!(
        "{root}/target/interop/bin:{}:{root}/target/seaweedfs/bin",
        std::env::var("PATH").unwrap_or_default()
    )
}

/// Returns the steps that install the merger of profiles if it is missing, and its path. It must be of the compiler's
/// version of LLVM, which that of the system rarely is.
pub(crate) fn llvm_profdata() -> Result<(Vec<Step>, String), String> {
    let path = format!("{}/lib/rustlib/{}/bin/llvm-profdata", ask_rustc("sysroot")?, host()?);
    let install = Step::new("install llvm-tools", CommandLine::new("rustup component add llvm-tools"));
    Ok((if Path::new(&path).exists() { Vec::new() } else { vec![install] }, path))
}

/// Returns the compiler's name for this machine.
pub(crate) fn host() -> Result<String, String> {
    ask_rustc("host-tuple")
}

fn ask_rustc(what: &str) -> Result<String, String> {
    let output = Command::new("rustc").args(["--print", what]).output();
    let output = output.map_err(|error| format!("can't run rustc: {error}"))?;
    Ok(String::from_utf8_lossy(&output.stdout).trim().into())
}

impl Tool {
    /// Returns the steps that install the tool, or none if it is present.
    pub(crate) fn install_if_missing(&self) -> Vec<Step> {
        if CommandLine::new(self.probe).succeeds() {
            return Vec::new();
        }
        let mut steps = Vec::new();
        if self.install.starts_with("apt-get ") {
            // Before the first update, no packages are known.
            steps.push(Step::new("package lists", CommandLine::new("apt-get update")));
        }
        steps.push(Step::new(format!("install {}", self.name), CommandLine::new(self.install)));
        steps
    }
}

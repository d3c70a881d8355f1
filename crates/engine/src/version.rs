//! The version of the running program, with the commit that distinguishes builds of one version.

use std::sync::OnceLock;

static BUILD: OnceLock<String> = OnceLock::new();

/// The program's version, such as `0.1.0`; with the commit that it was built from, if that is known: `0.1.0+184cb84a12d3`.
#[must_use]
pub fn version() -> &'static str {
    BUILD.get().map_or(env!("CARGO_PKG_VERSION"), String::as_str)
}

/// Sets the commit that the program was built from. Call it once, before anything asks for the version.
pub fn name_build(commit: &str) {
    BUILD.get_or_init(|| format!("{}+{commit}", env!("CARGO_PKG_VERSION")));
}

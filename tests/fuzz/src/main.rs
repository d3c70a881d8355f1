//! Fuzzes the target of `jurat_tests::fuzzing::TARGETS` that `JURAT_FUZZ_TARGET` names.
//!
//! All targets share one program, because linking one for each takes minutes.

#![no_main]
#![expect(clippy::expect_used, reason = "a panic tells a developer enough")]

use std::{env, sync::LazyLock};

use jurat_tests::fuzzing::{TARGETS, Target};

static TARGET: LazyLock<&Target> = LazyLock::new(|| {
    let name = env::var("JURAT_FUZZ_TARGET").unwrap_or_default();
    let target = TARGETS.iter().find(|target| target.name == name);
    target.expect("JURAT_FUZZ_TARGET must name a folder of tests/fuzz/corpus")
});

libfuzzer_sys::fuzz_target!(|input: &[u8]| TARGET.run(input));

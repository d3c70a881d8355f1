#!/bin/sh
# Wraps rustc for the workspace's own crates, and adds the counters that guide the fuzzer. Cargo keeps these crates
# apart from those of the tests, and reuses the tests' build of all dependencies.
case "${CARGO_CRATE_NAME:-}" in
    # Cargo's questions to the compiler, and programs that are linked without the fuzzer.
    '' | build_script_*) exec "$@" ;;
    # Unoptimised arithmetic would take all the time of a brief run.
    jurat_lanes | jurat_photo) level=1 ;;
    *) level=0 ;;
esac
exec "$@" -Copt-level="$level" -Cpasses=sancov-module \
    -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
    -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares

//! The program is linked with full RELRO.

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
fn addresses_are_bound_at_the_start_and_then_protected() {
    const PT_DYNAMIC: usize = 2;
    const PT_GNU_RELRO: usize = 0x6474_e552;
    const DT_FLAGS: usize = 30;
    const DF_BIND_NOW: usize = 8;

    let elf = std::fs::read(env!("CARGO_BIN_EXE_jurat")).unwrap();
    let number =
        |at: usize, len: usize| elf[at..at + len].iter().rfold(0, |sum, byte| sum << 8 | usize::from(*byte));
    let (first, size, count) = (number(32, 8), number(54, 2), number(56, 2));
    let segment = |kind| (first..).step_by(size).take(count).find(|header| number(*header, 4) == kind);
    assert!(segment(PT_GNU_RELRO).is_some());
    let dynamic = segment(PT_DYNAMIC).unwrap();
    let (start, len) = (number(dynamic + 8, 8), number(dynamic + 32, 8));
    let flags = (start..start + len).step_by(16).find(|entry| number(*entry, 8) == DT_FLAGS).unwrap();
    assert_ne!(number(flags + 8, 8) & DF_BIND_NOW, 0);
}

//! A node whose log nobody reads.

use std::{
    fs::{self, OpenOptions},
    io::Write as _,
    os::{fd::AsRawFd as _, unix::fs::OpenOptionsExt as _},
};

use jurat_tests::{Council, Place, until_true};
use rustix::fs::OFlags;

use super::attest;

#[test]
fn a_full_pipe_stops_neither_receipts_nor_the_nodes_end() {
    let solo = Council::found_at(vec![Place::default()]);
    let (_reader, writer) = std::io::pipe().unwrap();
    // This opens the pipe again, so that the node's writes still block.
    let mut filler = OpenOptions::new()
        .write(true)
        .custom_flags(OFlags::NONBLOCK.bits().cast_signed())
        .open(format!("/proc/self/fd/{}", writer.as_raw_fd()))
        .unwrap();
    while filler.write(b"\n").is_ok() {}
    let start = || {
        solo.run_with(0, |node| {
            node.stdout(writer.try_clone().unwrap()).stderr(writer.try_clone().unwrap());
            node.env("JURAT_LOG_LEVEL", "debug");
        });
        solo.until_answers(0);
    };

    start();
    attest(&solo, 0, "first");
    // Each malformed request is a line in the log.
    until_true("a full queue", || {
        for _ in 0..500 {
            let mut connection = solo.http(0).connect().unwrap();
            connection.write_all(b"?\r\n\r\n").unwrap();
            let _ = std::io::copy(&mut connection, &mut std::io::sink());
        }
        solo.metric(0, "jurat_dropped_log_lines_total") > 0
    });
    attest(&solo, 0, "second");
    assert!(solo.stop(0).success());

    // A service manager has to notice a failure, although the reason can't be printed.
    start();
    attest(&solo, 0, "third");
    fs::remove_file(solo.members()[0].dir.join("data/lock")).unwrap();
    assert_eq!(solo.wait_for_end(0).code(), Some(3));
}

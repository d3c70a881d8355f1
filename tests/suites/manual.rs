//! The manual's pages for new users, followed from beginning to end.

use jurat_tests::{Council, Guide, Place};

/// Starts a solo log, and returns a reader whose page names that log in place of `https://log.example`.
pub(crate) fn following(page: &str) -> (Council, Guide) {
    let log = Council::found_with(
        vec![Place::default()],
        &["--origin", "log.example/council", "--writers", "open"],
    );
    log.run(0);
    log.until_connected();

    let mut guide = Guide::new(page);
    guide.replace("https://log.example", &log.url(0));
    (log, guide)
}

#[test]
fn the_page_on_attesting_works() {
    let (_log, mut guide) = following(include_str!("../../docs/attesting.md"));
    let files = "mkdir -p reports/drafts survey/2025
        for file in report.pdf memo.pdf notes.txt reports/may.pdf reports/drafts/june.pdf survey/a.csv survey/2025/b.csv
        do echo $file > $file; done";
    guide.shell(files).success();

    for section in ["Your first file", "Receipts", "Leaving files out", "Manifests"] {
        guide.follow(section);
    }
    guide
        .shell("jurat verify survey --strict; cd survey; rm 2025/b.csv; echo new | tee a.csv c.csv")
        .success();
    for section in ["When a folder changes", "Confidential files", "Envelopes", "Evidence in one file"] {
        guide.follow(section);
    }
    guide
        .shell("jurat verify memo.pdf --strict; jurat verify notes.txt --receipts receipts --strict")
        .success();
}

#[test]
fn the_page_on_verifying_works() {
    let (log, mut guide) = following(include_str!("../../docs/verifying.md"));
    guide.replace("--network ID", &format!("--network {}", log.network()));
    guide.set("JURAT_ATTESTOR_KEY", "desk.key");
    let node = log.url(0);
    let files = format!(
        "for file in photo.jpg report.pdf draft.pdf; do echo $file > $file; done
         jurat keygen --name paper.example/desk > desk.pub
         jurat keygen --name paper.example/admin -o admin.key > admin.pub
         jurat federation register fed:paper --name Paper --admin admin.pub --key admin.key --node {node}
         jurat federation add-attestors desk.pub --as fed:paper --key admin.key --key desk.key --node {node}
         jurat attest photo.jpg --caption 'The bridge on Monday' --node {node}
         jurat attest report.pdf --node {node}"
    );
    guide.shell(&files).success();

    for section in [
        "Checking a file",
        "Single keys, and checking offline",
        "When the council changes",
        "In scripts",
        "Withdrawing a statement",
    ] {
        guide.follow(section);
    }
    assert!(guide.follow("Searching the log").contains("The scene was staged"));
    guide.follow("Proving that nobody attested a file");
}

#[cfg(target_os = "linux")]
#[test]
fn a_closed_log_still_shows_its_withdrawals() {
    const A_YEAR: i64 = 365 * 24 * 3600;

    let log = Council::found_with(vec![Place::default()], &["--writers", "open"]);
    log.run(0);
    log.until_connected();
    let node = log.url(0);
    let mut guide = Guide::new(include_str!("../../docs/closing.md"));
    guide.replace("http://127.0.0.1:8100", &node);
    let entries = format!(
        "export JURAT_NODE={node}
         for file in report.pdf retracted.pdf; do echo $file > $file; done
         jurat keygen --name paper.example/desk > desk.pub
         jurat keygen --name paper.example/admin -o admin.key > admin.pub
         jurat federation register fed:paper --name Paper --admin admin.pub --key admin.key
         jurat federation add-attestors desk.pub --as fed:paper --key admin.key --key desk.key
         jurat attest report.pdf retracted.pdf --key desk.key
         jurat withdraw retracted.pdf --reason 'The figures were wrong' --key desk.key"
    );
    guide.shell(&entries).success();

    guide.follow("Make the final copy");
    drop(log);

    guide.set_calendar(jurat_tests::Calendar { ahead: A_YEAR });
    let printed = guide.follow("Checking a closed log");
    for promised in ["The figures were wrong", "the checkpoint is stale", "paper.example/desk"] {
        assert!(printed.contains(promised), "{printed}");
    }
    assert!(!printed.contains("--offline"), "{printed}");
}

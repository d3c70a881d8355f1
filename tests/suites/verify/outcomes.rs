//! The first lines and exit codes of outcomes, with and without `--strict`.

use std::fs;

use crate::verify::newsroom::Newsroom;

#[test]
fn strict_accepts_only_what_a_trusted_key_plainly_vouches_for() {
    let room = Newsroom::start();
    let check = |line: &str, first: &str, codes: [i32; 2], words: &str| {
        let [lax, strict] =
            ["", " --strict"].map(|flag| room.verify(&format!("{line} --attestor desk.pub{flag}")));
        assert!(lax.stdout.lines().next().unwrap().ends_with(first), "{lax:?}");
        assert_eq!([lax.code, strict.code], codes.map(Some), "{strict:?}");
        assert!(strict.stdout.contains(words), "{strict:?}");
    };

    check("photo", ": valid", [0, 0], "trusted (the log was not asked)");
    check("photo --registry {node}", ": valid", [0, 0], "trusted (as of ");
    check("photo --node {node}", ": valid", [0, 3], "--registry");
    assert_eq!(room.verify("photo --strict").code, Some(1));

    fs::copy(room.path("photo"), room.path("copy")).unwrap();
    check("copy --receipt photo.jurat", ": valid", [0, 1], "signed under another name: photo");

    fs::write(room.path("app"), "app").unwrap();
    room.submit("attest app --key desk.key --type urn:scan");
    check("app", ": valid", [0, 1], "--type accepts it");
    check("app --type urn:scan", ": valid", [0, 0], "trusted");

    room.submit(r#"attest photo --key desk.key --predicate {"finding":"fabricated"} -o finding"#);
    for source in ["--node", "--registry"] {
        check(
            &format!("photo {source} {{node}}"),
            "valid, but DISPUTED by a key that you trust",
            [0, 1],
            "fabricated",
        );
    }
    assert!(
        room.verify("photo --node {node}")
            .stdout
            .starts_with("photo: valid, but its signer also logged a FINDING")
    );

    room.submit("revoke --key desk.key");
    check("app --registry {node}", "valid, but its key may have been STOLEN", [0, 1], "stolen (as of ");
}

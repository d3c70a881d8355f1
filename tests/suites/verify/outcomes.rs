//! The first lines and exit codes of outcomes, with and without `--strict`.

use std::fs;

use crate::verify::newsroom::Newsroom;

#[test]
fn strict_accepts_only_what_a_trusted_key_plainly_vouches_for() {
    let room = Newsroom::start();
    let check = |line: &str, first: &str, codes: [i32; 2], words: &str| {
        let [lax, strict] =
            ["", " --strict"].map(|flag| room.verify(&format!("{line} --attestor desk.pub --details{flag}")));
        assert!(lax.stdout.lines().next().unwrap().contains(first), "{lax:?}");
        assert_eq!([lax.code, strict.code], codes.map(Some), "{strict:?}");
        assert!(strict.stdout.contains(words), "{strict:?}");
    };

    check("photo", ": trusted", [0, 0], "trusted (the log was not asked)");
    check("photo --registry {node}", ": trusted", [0, 0], "trusted (as of ");
    check("photo --node {node}", ": trusted", [0, 0], "trusted (as of ");
    assert_eq!(room.run("verify photo --council council.json").code, Some(1));

    fs::copy(room.path("photo"), room.path("copy")).unwrap();
    check("copy --receipt photo.jurat", ": trusted", [0, 1], "signed under another name");

    fs::write(room.path("app"), "app").unwrap();
    room.submit("attest app --key desk.key --type urn:scan");
    check("app", ": REFUSED", [1, 1], "--type accepts it");
    check("app --type urn:scan", ": trusted", [0, 0], "trusted");

    room.submit(r#"attest photo --key desk.key --predicate {"note":"cropped"} -o note"#);
    check("photo --registry {node}", ": trusted", [0, 0], "(entry 2)");

    room.submit("attest photo --key desk.key --finding fabricated -o finding");
    for source in ["--node", "--registry"] {
        check(&format!("photo {source} {{node}}"), ": DISPUTED", [1, 1], "fabricated");
    }
    assert!(room.run("verify photo --council {node}").stdout.contains("its signer logged a finding"));

    room.submit("revoke --key desk.key");
    check("app --registry {node}", ": STOLEN KEY", [1, 1], "stolen (as of ");
}

#[test]
fn a_late_date_from_a_thief_does_not_outweigh_the_federation() {
    let room = Newsroom::start();
    for name in ["owner", "board", "laptop", "successor"] {
        let public = room.run(&format!("keygen --name {name} -o blog-{name}.key")).stdout;
        fs::write(room.path(&format!("blog-{name}.pub")), public).unwrap();
    }
    fs::write(room.path("forgery"), "forgery").unwrap();
    for line in [
        "federation register fed:blog --name Blog --admin blog-owner.pub --team board=blog-board.pub --min-teams 1 --key blog-owner.key --key blog-board.key",
        "federation add-attestors blog-laptop.pub --as fed:blog --key blog-owner.key --key blog-laptop.key",
        "federation rotate-key blog-laptop.pub blog-successor.pub --as fed:blog --grace 0 --key blog-laptop.key --key blog-successor.key",
        "attest forgery --key blog-successor.key",
        "revoke --key blog-successor.key --stolen-since 2021-01-01",
    ] {
        room.submit(line);
    }
    for (claimed, shown) in [(2020, 2020), (2022, 2021)] {
        room.submit(&format!(
            "federation revoke-key blog-laptop.pub --with-successors --stolen-since {claimed}-01-01 --as fed:blog --key blog-owner.key"
        ));
        for source in ["--node", "--registry"] {
            let verdict = room.verify(&format!("forgery --federation fed:blog {source} {{node}} --details"));
            assert!(verdict.stdout.contains(&format!("stolen since {shown}-01-01")), "{verdict:?}");
        }
    }
}

#[test]
fn a_verdict_by_a_manifest_covers_its_files_and_keeps_its_secrets() {
    let room = Newsroom::start();
    fs::create_dir(room.path("album")).unwrap();
    fs::write(room.path("album/cover"), "cover").unwrap();
    room.submit("attest album --manifest --key desk.key");
    room.submit("attest album/cover --key desk.key --finding staged -o finding");
    let verdict = room.verify("album --attestor desk.pub --registry {node}");
    assert!(verdict.stdout.contains("DISPUTED") && verdict.stdout.contains("staged"), "{verdict:?}");
    assert!(room.verify("album --registry nowhere --json").stdout.contains(r#""manifest":"#));

    // The log has the photo, so the verdict shows whether the node was asked about it.
    let is_asked =
        || room.verify("photo --attestor desk.pub --node {node} --details").stdout.contains("see also");
    fs::remove_file(room.path("photo.jurat")).unwrap();
    assert!(is_asked());
    room.submit("attest photo --private --key desk.key");
    fs::remove_file(room.path("photo.jurat.json")).unwrap();
    assert!(!is_asked());
}

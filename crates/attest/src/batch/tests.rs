//! Tests of what is signed, which need no node.

use std::{fs, sync::mpsc};

use super::*;
use crate::{
    Attester, Digest,
    naming::{SignedFile, SignedName},
    signer::tests::signer,
};

/// Returns the names in the signed statements, and the warnings.
fn sign(files: &Files, claim: &Claim) -> Result<(Vec<String>, Vec<Warning>), Failure> {
    let (sender, warnings) = mpsc::channel();
    let on_event = |event| {
        if let Event::Warning(warning) = event {
            sender.send(warning).unwrap();
        }
    };
    let mut names = Vec::new();
    Batch::sign_only(&signer(), files, claim, &on_event, |attestation| {
        names.push(match SignedFile::all_in(&attestation).remove(0).name {
            Some(SignedName::Plain(name)) => name,
            Some(SignedName::Hashed(_)) => "#".into(),
            None => "-".into(),
        });
    })?;
    Ok((names, warnings.try_iter().collect()))
}

/// Writes files whose contents are their names.
fn folder_with(names: &[&str]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for name in names {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, name).unwrap();
    }
    dir
}

#[test]
fn a_private_file_is_signed_in_public_only_on_request() {
    let dir = folder_with(&["report", "desk/memo", "desk/stored", "case/one", "case/two"]);
    let at = |name: &str| dir.path().join(name);
    let private = Claim::plain().private();
    assert_eq!(sign(&Files::new([at("desk/memo"), at("case")]), &private).unwrap().0, ["-", "-"]);
    sign(&Files { out: Some(at("store")), ..Files::new([at("desk/stored")]) }, &private).unwrap();
    fs::create_dir(at("desk/final")).unwrap();
    fs::write(at("desk/final/copy"), "desk/memo").unwrap();
    fs::write(at("desk/memo"), "edited").unwrap();
    fs::write(at("SUMS"), format!("{}  gone/other-name\n", Digest::of(b"case/one"))).unwrap();

    let named = Claim::plain().with_names();
    let with_report = |other: PathBuf| Files::new([at("report"), other]);
    for files in [
        with_report(at("desk/memo")),
        with_report(at("desk/final/copy")),
        with_report(at("case/one")),
        with_report(format!("sha256:{}", Digest::of(b"case/two")).into()),
        Files { recursive: true, accepts_changes: true, out: Some(at("store")), ..with_report(at("desk")) },
        Files { checksums: Some(at("SUMS")), ..Files::new([at("report")]) },
    ] {
        let (names, warnings) = sign(&files, &named).unwrap();
        assert_eq!(names, ["report"], "{files:?}");
        assert!(warnings.iter().any(|warning| matches!(warning, Warning::KeptPrivate(_))), "{files:?}");
    }

    // A routine run skips a manifest whether or not it is private. Otherwise the guard keeps it out.
    let (names, warnings) = sign(&with_report(at("desk/memo.jurat.json")), &named).unwrap();
    assert!(names == ["report"] && matches!(warnings[..], [Warning::LeftOut(_)]), "{warnings:?}");
    let manifest = Files::new([at("desk/memo.jurat.json")]);
    assert!(matches!(sign(&manifest, &Claim::plain()), Err(Failure::Usage(_))));

    let alone = Files::new([at("case/one")]);
    assert!(matches!(sign(&alone, &Claim::plain()), Err(Failure::Usage(_))));
    assert_eq!(sign(&alone, &named.public()).unwrap().0, ["one"]);
}

#[test]
fn an_attester_refuses_a_private_file_before_it_asks_a_node() {
    let dir = folder_with(&["memo"]);
    let memo = dir.path().join("memo");
    sign(&Files::new([&memo]), &Claim::plain().private()).unwrap();

    let node = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    node.set_nonblocking(true).unwrap();
    let council = Council::unpinned(&format!("http://{}", node.local_addr().unwrap())).unwrap();
    let refused = Attester::new(signer(), council).attest_file(&memo, &Claim::plain());
    assert!(matches!(refused, Err(Failure::Private(_))), "{refused:?}");
    assert!(node.accept().is_err());
}

#[test]
fn a_list_that_was_made_in_a_subfolder_publishes_nothing_private() {
    let dir = folder_with(&["dist/app", "dist/memo"]);
    sign(&Files::new([dir.path().join("dist/memo")]), &Claim::plain().private()).unwrap();
    let line = |name| format!("{}  {name}\n", Digest::of(format!("dist/{name}").as_bytes()));
    let list = dir.path().join("SUMS");
    fs::write(&list, line("app") + &line("memo")).unwrap();

    let files = Files { checksums: Some(list), ..Files::default() };
    assert_eq!(sign(&files, &Claim::plain().with_names()).unwrap().0, ["app"]);
}

#[test]
fn a_name_is_published_only_on_request() {
    let dir = folder_with(&["report"]);
    let files = Files::new([dir.path().join("report")]);
    let name = |claim: Claim| sign(&files, &claim).unwrap().0.concat();
    assert_eq!(
        [
            Claim::plain(),
            Claim::plain().with_names(),
            Claim::plain().without_names(),
            Claim::plain().in_manifest()
        ]
        .map(name),
        ["#", "report", "-", "-"]
    );
}

#[test]
fn a_bundle_of_cosign_is_refused_for_its_variant_of_ed25519() {
    use crate::signer::public_key::PublicKey;

    // Made with a throw-away key, by cosign 3.0.4: attest-blob --statement.
    const BUNDLE: &str = include_str!("cosign-bundle.json");
    const KEY: &str = "MCowBQYDK2VwAyEAnzWS86oX1DgdEE2LjIG8kx5yuAsgYNNIVnyvXoWQruY=";

    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("bundle");
    fs::write(&path, BUNDLE).unwrap();
    let refusal =
        |key: Option<&Vkey>| Batch::of_envelopes(&path, key, None, &drop).err().unwrap().to_string();

    let name = jurat_crypto::KeyName::new("release").ok();
    let own = PublicKey { name, ..PublicKey::read(KEY).unwrap() }.into_attestor().unwrap();
    assert!(refusal(Some(&own)).contains("Ed25519ph"));
    assert!(refusal(Some(signer().vkey().unwrap())).contains("has no signature by"));
    assert!(refusal(None).contains("give the attestor's vkey"));
}

//! Calls one feature of the libraries on each path, for `cargo xtask bench interfaces`: `calls NODE FEATURE [PATH]...`
//!
//! The current directory has `council.json` and `desk.key`.

use std::{env, error::Error, fs, path::Path, time::SystemTime};

use jurat_attest::{Attester, Batch, Claim, Council, Files, Photo, Signer, Trust, Yank};
use jurat_verify::{Anchor, Digest, Location, Packer, PhotoSearch, Query, Verdict, Verifier, Vkey, Watch};

type Fallible<T = ()> = Result<T, Box<dyn Error>>;

/// The handles that a service would keep between calls.
struct Service {
    anchor: Anchor,
    council: Council,
    signer: Signer,
    attester: Attester,
    node: Location,
    offline: Verifier,
    online: Verifier,
}

fn main() -> Fallible {
    let [_, node, feature, paths @ ..] = &env::args().collect::<Vec<_>>()[..] else {
        Err("give NODE FEATURE [PATH]...")?
    };
    let service = Service::new(node)?;
    paths.iter().try_for_each(|path| service.call(feature, Path::new(path)))
}

impl Service {
    fn new(url: &str) -> Fallible<Self> {
        let anchor = Anchor::parse(fs::read("council.json")?)?;
        let council = Council::new(anchor.clone(), url)?;
        let signer = Signer::open("desk.key")?;
        let attester = Attester::new(Signer::open("desk.key")?, council.clone());
        let node = Location::new(url)?;
        let offline = Verifier::new(anchor.clone()).trust(signer.vkey()?.key());
        let online = offline.clone().with_log(node.clone());
        Ok(Self { anchor, council, signer, attester, node, offline, online })
    }

    fn call(&self, feature: &str, path: &Path) -> Fallible {
        let zip = path.with_added_extension("zip");
        match feature {
            "attest" if path.is_dir() => self.attest_folder(path)?,
            "attest" => drop(self.attester.attest_file(path, &Claim::plain())?),
            "attest photo" => drop(self.attester.attest_file(path, &Claim::plain().photo(Photo::new()))?),
            "verify offline" => verify(&self.offline, path)?,
            "verify" => verify(&self.online, path)?,
            "find" => {
                let query = Query::file(Digest::of(&fs::read(path)?)).anchor(self.anchor.clone());
                query.at_node(self.node.clone(), drop)?;
            }
            "withdraw" => {
                let mut results = Vec::new();
                self.attester.withdraw_many(&Yank::of(&[path.into()])?.paths, "staged", |_, submitted| {
                    results.push(submitted.and_then(|it| it.finish(|_, _| {})));
                });
                results.into_iter().try_for_each(|result| result)?;
            }
            "pack" => {
                let draft =
                    Packer::new(self.anchor.clone()).collect(&[path.into()], self.node.clone(), &|_| {})?;
                draft.write(&zip, "evidence", None)?;
            }
            "check pack" => require_trust(&self.offline.verify_pack(zip)?)?,
            "find photo" => {
                let mut search = PhotoSearch::of_file(path)?;
                search.ask(&self.offline, self.node.clone(), SystemTime::now())?;
                search.finish().photos.first().ok_or("the photo was not found")?;
            }
            "watch" => {
                let vkey: Vkey = fs::read_to_string(path)?.parse()?;
                Watch::new(self.anchor.clone(), vkey.key(), self.node.clone()).poll(drop)?;
            }
            _ => Err(format!("there is no feature {feature:?}"))?,
        }
        Ok(())
    }

    fn attest_folder(&self, folder: &Path) -> Fallible {
        let mut files = Files::new([folder]);
        files.recursive = true;
        let batch =
            Batch::of_files(&self.signer, &files, &Claim::plain(), &Trust::new(&self.council), &drop)?;
        Ok(batch.submit(&self.council)?)
    }
}

fn verify(verifier: &Verifier, path: &Path) -> Fallible {
    require_trust(&if path.is_dir() {
        verifier.verify_tree(path)?
    } else {
        vec![verifier.verify_path(path)?]
    })
}

fn require_trust(verdicts: &[Verdict]) -> Fallible {
    for verdict in verdicts {
        verdict.trusted()?;
    }
    Ok(())
}

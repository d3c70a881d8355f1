//! Verifies a download: `download FILE VKEY LOG`

use std::{env, error::Error, fs, time::SystemTime};

use jurat_verify::{Anchor, Location, Verifier, Vkey};

pub fn main() -> Result<(), Box<dyn Error>> {
    let [_, file, key, log] = &env::args().collect::<Vec<_>>()[..] else { Err("give FILE VKEY LOG")? };
    let anchor = Anchor::parse(fs::read("council.json")?)?;
    let mut verifier = Verifier::new(anchor).trust(key.parse::<Vkey>()?.key());
    let log = verifier.ask(Location::new(log)?);

    let verdict = verifier.verify_path(file)?; // offline: receipts and manifests
    let verdict = verifier.confirm(verdict, &log, SystemTime::now()); // withdrawals, findings, thefts
    println!("{verdict}");

    let statement = verdict.trusted()?;
    println!("{statement}");
    Ok(())
}

//! Verifies a download: `download FILE VKEY LOG`

use std::{env, error::Error, fs};

use jurat_verify::{Anchor, Location, Verifier, Vkey};

pub fn main() -> Result<(), Box<dyn Error>> {
    let [_, file, key, log] = &env::args().collect::<Vec<_>>()[..] else { Err("give FILE VKEY LOG")? };
    let anchor = Anchor::parse(fs::read("council.json")?)?;
    let verifier = Verifier::new(anchor).trust(key.parse::<Vkey>()?.key()).with_log(Location::new(log)?);

    let verdict = verifier.verify_path(file)?;
    println!("{verdict}");
    println!("{}", verdict.trusted()?); // fails unless the file is trusted today
    Ok(())
}

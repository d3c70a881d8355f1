//! Lists the pictures that a copy resembles: `similar COPY VKEY NODE`

use std::{env, error::Error, fs, time::SystemTime};

use jurat_verify::{Anchor, Location, PhotoSearch, Verifier, Vkey};

pub fn main() -> Result<(), Box<dyn Error>> {
    let [_, copy, key, node] = &env::args().collect::<Vec<_>>()[..] else { Err("give COPY VKEY NODE")? };
    let verifier = Verifier::new(Anchor::parse(fs::read("council.json")?)?).trust(key.parse::<Vkey>()?.key());

    let mut search = PhotoSearch::of_file(copy)?.files_from(".")?; // or the origin of an image server
    search.ask(&verifier, Location::new(node)?, SystemTime::now())?;
    let similar = search.finish();

    for found in similar.photos.iter().chain(&similar.findings) {
        println!("{}: {}", found.signed.outcome, found.signed.latest);
    }
    for found in &similar.possible {
        println!("perhaps another picture, {}: {}", found.signed.outcome, found.signed.latest);
    }
    Ok(())
}

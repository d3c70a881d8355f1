//! Prints the PDQ hash, the quality and the size of pictures: `hash FILE...`.

#![expect(clippy::print_stdout, reason = "the output is the purpose")]

use jurat_photo::Picture;

fn main() -> std::io::Result<()> {
    for path in std::env::args().skip(1) {
        match Picture::decode(&std::fs::read(&path)?) {
            Ok(picture) => {
                let (width, height) = (picture.width(), picture.height());
                println!("{path}\t{}\t{}\t{width} × {height}", picture.hash(), picture.quality());
            }
            Err(error) => println!("{path}\t{error}"),
        }
    }
    Ok(())
}

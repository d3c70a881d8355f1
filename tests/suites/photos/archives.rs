//! Archives as desks have them: with recycle bins, raw files, HEIC and embedded captions.

use super::*;

#[test]
fn recycle_bins_are_not_attested_and_hide_nothing_from_a_strict_reader() {
    let desk = Desk::with_key();
    for name in ["kept", "$RECYCLE.BIN/S-1/$R1", "#recycle/old", "sub/@eaDir/kept/thumb", "Thumbs.db"] {
        desk.write(&format!("archive/{name}"), name);
    }
    desk.refuses("attest -r archive", 0, "#recycle (a recycle bin)");
    assert_eq!(desk.size(), 1);
    desk.refuses("verify -r archive", 0, "@eaDir (thumbnails");
    desk.refuses("verify -r archive --strict", 3, "4 of 5 files");
    desk.refuses("pack archive -o kept.zip", 0, "#recycle (a recycle bin, without receipts)");
    let has_bin = |pack: &str| {
        desk.run(&format!("verify --pack {pack} --json")).success().stdout.contains("#recycle/old")
    };
    assert!(!has_bin("kept.zip"));

    desk.run("attest archive/#recycle/old").success();
    desk.run("verify -r archive").success();
    desk.refuses("pack archive -o attested.zip", 0, "@eaDir (thumbnails, without receipts)");
    assert!(has_bin("attested.zip"));
    desk.write("archive/#recycle/old", "changed");
    assert_eq!(desk.run("verify -r archive").code, Some(1));

    desk.run("attest --manifest archive --accept-changes").success();
    desk.run("verify archive --strict").success();
    desk.write("archive/sub/@eaDir/added", "added");
    assert_eq!(desk.run("verify archive").code, Some(1));
    assert_ne!(desk.run("verify archive/sub").code, Some(0));
}

#[test]
fn any_original_borrows_the_hash_of_its_rendition() {
    let desk = Desk::newsroom();
    let damaged = &Drawing::new(2, 480, 320).png()[..5000];
    for (seed, name, content) in [(1, "a.raf", b"FUJIFILMCCD-RAW".as_slice()), (2, "cut.png", damaged)] {
        desk.draw("a", seed);
        desk.write(name, content);
        desk.refuses(&format!("attest --photo {name} --key day.key"), 1, "--rendition");
        desk.refuses(
            &format!("attest --photo {name} --rendition a.png --key day.key"),
            0,
            "can't be decoded",
        );
        assert_eq!(desk.similar("a-s.png")[0]["name"], name);
        desk.refuses(&format!("attest {name} --caption later --key night.key"), 0, "in 2 sizes");
    }
    desk.refuses("attest --photo night.key --rendition a.png --key day.key", 1, "a secret key");
}

#[test]
fn the_recipes_with_other_tools_work() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    desk.draw("b", 2);
    fs::create_dir(desk.at("wire")).unwrap();
    let setup = "convert a-s.png copy.heic; convert a.png 'wire/a 1.jpg'; convert b.png wire/b.jpg
        exiftool -overwrite_original -IPTC:Caption-Abstract='- Köln, \"Monday\"' 'wire/a 1.jpg'";
    let made = Command::new("sh").args(["-ec", setup]).current_dir(desk.dir.path()).output();
    if !made.unwrap().status.success() {
        return jurat_tests::skip("ExifTool, or ImageMagick with HEIC, is not installed");
    }

    let followed = desk.follow(GUIDE.split_once(RECIPES).unwrap().1);
    assert!(followed.success().stdout.contains("copy.jpg resembles a photo"), "{followed:?}");
    assert_eq!(desk.similar("a.png")[0]["caption"], "- Köln, \"Monday\"");
    assert_eq!(desk.similar("b.png")[0]["caption"], Value::Null);
}

//! Debunks and withdrawals, as a reader finds them from a copy.

use super::{corrections::ADMIN, *};

impl Desk {
    /// Returns the only line of a search that finds bad news, and no photo. A program has to ask for it.
    #[track_caller]
    fn bad_news(&self, flags: &str) -> Value {
        let unasked = self.run(&format!("find --json --similar {flags}"));
        assert!(unasked.code == Some(1) && unasked.stdout.is_empty(), "{unasked:?}");
        assert!(unasked.stderr.contains("add --bad-news"), "{unasked:?}");

        let found = self.run(&format!("find --json --bad-news --similar {flags}"));
        assert!(found.code == Some(1) && found.json_lines().len() == 1, "{found:?}");
        assert!(found.json().get("outcome").is_none(), "{found:?}");
        found.json()
    }

    fn search(&self, flags: &str) -> String {
        self.run(&format!("find --similar {flags}")).stdout
    }
}

#[test]
fn a_fake_is_shown_beside_its_photo_and_disputes_only_itself() {
    let desk = Desk::newsroom();
    desk.draw("genuine/a", 1);
    let fake =
        |width, height| Drawing::new(1, width, height).paint(area(0.6, 0.2, 0.65, 0.27), [255, 0, 255]).png();
    desk.write("fake.png", fake(480, 320));
    desk.write("copy.png", fake(420, 280));
    desk.run("keygen --name stranger -o stranger.key").success();
    desk.run("attest --photo fake.png --finding slander --key stranger.key -o elsewhere/").success();
    assert!(desk.similar("copy.png --bad-news").is_empty());

    desk.run("attest --photo fake.png --finding added --key night.key").success();
    let finding = &desk.bad_news("copy.png")["findings"][0];
    assert!(finding["finding"] == "added" && finding["no_later_than"].is_string(), "{finding}");
    assert_eq!(finding["dated_by"]["operator"], "lab");
    assert!(desk.search("copy.png").contains("one operator alone, lab"));

    desk.run("attest --photo genuine/a.png --rendition genuine/a-s.png --key day.key").success();
    assert_eq!(desk.outcome("genuine/a.png --online"), "trusted");
    assert_eq!(desk.outcome("fake.png --online"), "disputed");
    for (flags, closer, words) in [
        (
            "copy.png --files-from .",
            Some("finding"),
            "closer to the disputed picture.\n\ncopy.png resembles a picture that night",
        ),
        (
            "genuine/a-s.png --files-from .",
            Some("photo"),
            "closer to the signed photo.\n\ngenuine/a-s.png resembles a photo",
        ),
        ("copy.png --files-from genuine", None, "Only a comparison with both files"),
    ] {
        let found = desk.similar(flags);
        assert!(found.len() == 1 && found[0]["outcome"] == "trusted", "{found:?}");
        assert_eq!(found[0]["findings"][0]["closer"].as_str(), closer);
        let text = desk.search(flags);
        assert!(text.contains(words) && text.contains("\"added\""), "{text}");
    }

    let findings = || desk.similar("copy.png")[0]["findings"].as_array().unwrap().clone();
    desk.run("withdraw fake.png.jurat --reason mistaken --key night.key").success();
    assert!(findings().is_empty());
    desk.run(&format!("federation revoke-key night.pub --stolen-since 2020-01-01 {ADMIN}")).success();
    assert_eq!(findings()[0]["outcome"], "unchecked", "a thief can't silence a finding");

    // A finding takes no sizes from its signer's photo.
    let own = desk.run("attest --photo genuine/a.png --finding staged --key day.key --json");
    assert_eq!(own.success().json_lines().len(), 1);
}

#[test]
fn a_crop_leads_to_bad_news_without_any_file() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    desk.draw("other", 2);
    desk.write("crop.png", Drawing::new(1, 480, 320).crop(area(0.12, 0.0, 0.88, 1.0)).png());
    desk.run("attest --photo a.png").success();
    desk.refuses("find --similar crop.png", 1, "more distant candidates");
    assert!(desk.similar("crop.png --bad-news").is_empty());

    desk.run("withdraw a.png --reason staged").success();
    desk.run("attest --photo a-s.png --finding generated").success();
    let news = desk.bad_news("crop.png");
    assert_eq!(news["possible_photos"][0]["outcome"], "withdrawn");
    assert_eq!(news["possible_findings"][0]["finding"], "generated");
    let text = desk.search("crop.png");
    assert!(
        text.starts_with("Possible match") && text.contains("staged") && text.contains("generated"),
        "{text}"
    );
    assert_eq!(desk.similar("crop.png --files-from .")[0]["possible_photos"][0], Value::Null);
    desk.refuses("find --similar other.png", 1, "crop the copy");
}

#[test]
fn the_best_frame_of_a_burst_leads_and_a_withdrawal_names_the_others() {
    let desk = Desk::newsroom();
    let frame = |number: u8, width, height| {
        let left = 0.3 + 0.04 * f64::from(number);
        Drawing::new(1, width, height).paint(area(left, 0.5, left + 0.03, 0.58), [0; 3])
    };
    for (number, key) in [(1, "night"), (2, "day"), (3, "day")] {
        desk.write(&format!("burst/{number}.png"), frame(number, 480, 320).png());
        desk.run(&format!("attest --photo burst/{number}.png --key {key}.key")).success();
    }
    desk.draw("other", 2);
    desk.run("attest --photo other.png --rendition other-s.png --key day.key").success();
    let withdraw =
        |file: &str| desk.run(&format!("withdraw {file} --reason retouched --key day.key --json")).json();
    let withdrawn = withdraw("burst/3.png");
    let mut named: Vec<_> =
        withdrawn["look_alikes"].as_array().unwrap().iter().map(|it| it["name"].as_str().unwrap()).collect();
    named.sort_unstable();
    assert_eq!(named, ["1.png", "2.png"]);

    desk.write("copy.png", frame(3, 420, 280).png());
    let found = desk.similar("copy.png --files-from burst");
    assert!(
        found[0]["name"] == "1.png" && found[1]["outcome"] == "trusted" && found[2]["rank"] == 1,
        "{found:?}"
    );
    let leads = || {
        let text = desk.search("copy.png --files-from burst");
        assert!(text.lines().next().unwrap().ends_with("WITHDRAWN"), "{text}");
        assert!(text.contains("stands       1.png (the earliest)") && !text.contains("DIFFERS"), "{text}");
    };
    leads();
    fs::remove_file(desk.at("burst/3.png")).unwrap();
    leads();
    assert_eq!(withdraw("burst/2.png")["look_alikes"].as_array().unwrap().len(), 1);

    desk.write("edge.png", Drawing::new(2, 480, 320).paint(area(0.0, 0.85, 1.0, 1.0), [255; 3]).png());
    let text = desk.search("edge.png --files-from .");
    assert!(text.contains("DIFFER") && !text.contains("nowhere"), "{text}");
    assert_eq!(
        withdraw("other.png")["withdrawn_receipts"],
        serde_json::json!(["other.png.jurat", "other-s.png.jurat"])
    );
}

#[test]
fn a_standing_size_hides_no_withdrawal() {
    let desk = Desk::with_key();
    desk.draw("site/a", 1);
    desk.run("attest -r --photo site --names").success();
    desk.run("withdraw site/a.png --reason staged").success();
    fs::rename(desk.at("site/a.png"), desk.at("saved.png")).unwrap();

    let text = desk.search("saved.png --files-from site");
    assert!(text.lines().next().unwrap().ends_with("WITHDRAWN"), "{text}");
    let text = desk.search("site/a-s.png --files-from site --limit 1");
    assert!(text.contains("WITHDRAWN    a.png") && text.contains("on the word of lab alone"), "{text}");
}

#[test]
fn published_findings_are_found_behind_a_cdn_until_they_are_withheld() {
    let mut desk = Desk::newsroom();
    desk.draw("a", 1);
    let index =
        desk.run("attest --photo a.png --finding generated --key night.key --json").json()["index"].clone();
    desk.until_published();
    desk.until_lists_are_published();
    let cdn = Site::with_status_for_missing(&desk.at("public"), "403 Forbidden");
    let flags = format!("a-s.png --attestor day.pub --attestor night.pub --log {}", cdn.url);
    assert_eq!(desk.bad_news(&flags)["findings"][0]["outcome"], "disputed");

    desk.node.take().unwrap().kill();
    let mut signers: Value =
        serde_json::from_slice(&fs::read(desk.at("public/photos/signers")).unwrap()).unwrap();
    let folder = desk.at("public/photos").join(signers["finding_signers"][0]["key"].as_str().unwrap());
    fs::remove_dir_all(&folder).unwrap();
    desk.refuses(&format!("find --similar {flags}"), 3, "403");

    // A node that keeps no lists of findings leaves the place like this.
    signers.as_object_mut().unwrap().remove("finding_signers");
    desk.write("public/photos/signers", signers.to_string());
    desk.refuses(&format!("find --similar {flags}"), 1, "no lists of findings");
    fs::rename(desk.at("public/photos"), desk.at("aside")).unwrap();
    assert_eq!(desk.bad_news("a-s.png --log public")["findings"][0]["index"], index);
    fs::rename(desk.at("aside"), desk.at("public/photos")).unwrap();

    desk.node = Some(desk.start("lab", &desk.ports));
    let has_rows =
        |count: usize| fs::read(folder.join("findings/0")).is_ok_and(|rows| rows.len() == 40 * count);
    until_true("the finding to be published", || has_rows(1));
    desk.run(&format!("log withhold lab {index} --reason order")).success();
    until_true("the withheld row to go", || has_rows(0));
    assert!(desk.similar("a-s.png --bad-news").is_empty());
}

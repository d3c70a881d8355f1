//! Withdrawing many paths together, against withdrawing one after the other.

use jurat_attest::Yank;

use super::*;

/// Returns a newsroom whose folder `box` has files that depend on each other in every way.
fn entangled() -> Desk {
    let desk = Desk::newsroom();
    for (name, content) in
        [("a", "a"), ("b", "b"), ("twin-1", "twin"), ("twin-2", "twin"), ("joint", "joint"), ("old", "old")]
    {
        desk.write(&format!("box/{name}"), content);
    }
    desk.write("box/sub/listed", "listed");
    for line in [
        "attest -r box --key day.key",
        "attest box/b --caption better --key day.key",
        "attest box/joint --key night.key -o night/",
        "attest --manifest box/sub --key day.key",
        "withdraw box/old --reason earlier --key day.key",
    ] {
        desk.run(line).success();
    }

    // Two photos share a size, which also has a statement of its own.
    desk.draw("box/one", 1);
    desk.write("box/two.png", Drawing::new(1, 270, 180).png());
    desk.draw("box/lone", 2);
    for line in [
        "box/one-s.png -o apart/",
        "--photo box/one.png --rendition box/one-s.png",
        "--photo box/two.png --rendition box/one-s.png",
        "--photo box/lone.png --rendition box/lone-s.png",
    ] {
        desk.run(&format!("attest {line} --key day.key")).success();
    }
    desk
}

#[test]
fn many_paths_end_as_if_each_had_waited_for_the_one_before() {
    let run = |is_together: bool| {
        let desk = entangled();
        let attester = desk.attester_with("day.key");
        let paths = Yank::of(&[desk.at("box")]).unwrap().paths;
        let before = desk.size();

        let mut results = Vec::new();
        let mut note = |path: &Path, submitted: Result<jurat_attest::Submitted<'_>, Failure>| {
            let submitted = submitted.unwrap();
            let warnings: Vec<_> = submitted
                .withdrawal()
                .warnings
                .iter()
                .map(|it| format!("{:?}", std::mem::discriminant(it)))
                .collect();
            let mut statements = 0;
            let is_whole = submitted.finish(|_, _| statements += 1).is_ok();
            results.push((
                path.strip_prefix(desk.at("box")).unwrap().to_owned(),
                statements,
                warnings,
                is_whole,
            ));
        };
        if is_together {
            attester.withdraw_many(&paths, "recall", &mut note);
        } else {
            for path in &paths {
                note(path, attester.prepare_withdrawal(path, "recall").map(jurat_attest::Withdrawal::send));
            }
        }
        results.sort();

        let files = paths.iter().filter(|path| path.is_file());
        let outcomes: Vec<_> = files.map(|file| desk.outcome(&format!("{} --online", path(file)))).collect();
        (results, outcomes, desk.size() - before)
    };
    let (results, outcomes, entries) = run(true);
    let partial: Vec<_> = results.iter().filter(|(.., is_whole)| !is_whole).map(|(path, ..)| path).collect();
    assert!(partial.contains(&&PathBuf::from("joint")), "{results:?}");
    assert!(outcomes.iter().filter(|outcome| *outcome == "withdrawn").count() >= 9, "{outcomes:?}");
    assert_eq!((results, outcomes, entries), run(false));
}

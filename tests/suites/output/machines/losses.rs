//! Losses and other people's receipts that the generated nights don't reach.

use std::{
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
};

use jurat_crypto::Digest;
use jurat_photo::Drawing;
use jurat_tests::{Finished, finish};

use super::{
    super::{Solo, assert_says},
    cases::log_size,
    hardship::Hardship,
};

impl Solo {
    /// Makes `ana.key` and `colleague.key` attestors of `fed:paper`, and creates `stranger.key`.
    pub(in crate::output) fn found_federation(&self) {
        for name in ["admin", "colleague", "stranger"] {
            self.run(&format!("keygen --name {name} -o {name}.key")).success();
        }
        for name in ["ana", "admin", "colleague", "stranger"] {
            self.write(&format!("{name}.pub"), &self.run(&format!("vkey {name}.key")).success().stdout);
        }
        let admin = "--key admin.key --node {node}";
        self.run(&format!("federation register fed:paper --name Paper --admin admin.pub {admin}")).success();
        let keys = "ana.pub colleague.pub --key ana.key --key colleague.key";
        self.run(&format!("federation add-attestors {keys} --as fed:paper {admin}")).success();
    }

    fn run_with(&self, key: &str, line: &str) {
        self.run(&format!("{line} --key {key}.key --node {{node}}")).success();
    }

    fn run_with_settings(&self, line: &str) -> Finished {
        let mut command = self.command(line);
        command.env("JURAT_CONFIG", self.path().join("settings/config.toml"));
        finish(command)
    }
}

#[test]
fn no_filter_of_files_hides_a_change() {
    let solo = Solo::start();
    solo.files("dir/kept dir/.hidden dir/linked dir/folder dir/key dir/memo dir/sub/.listed");
    solo.attest("dir/.hidden dir/linked dir/folder dir/key").success();
    solo.attest("--private dir/memo").success();
    solo.attest("--manifest dir/sub").success();
    let job = |flags: &str| solo.attest(&format!("-r dir {flags}"));
    job("").success();

    for name in ["dir/.hidden", "dir/memo", "dir/sub/.listed"] {
        solo.write(name, "rotten");
    }
    solo.write("dir/key", solo.read("ana.key"));
    solo.remove("dir/linked");
    symlink("kept", solo.path().join("dir/linked")).unwrap();
    solo.remove("dir/folder");
    fs::create_dir(solo.path().join("dir/folder")).unwrap();
    let named = "attested: dir/.hidden, dir/folder, dir/key, dir/linked, dir/memo, dir/sub/.listed";
    assert_says(&job(""), 1, named);
    job("--exclude .* --exclude folder --exclude key --exclude linked --exclude memo").success();
    assert_says(&job("--accept-changes"), 0, named);
    job("").success();
}

#[test]
fn an_unreadable_file_is_refused_and_hides_no_other_loss() {
    let solo = Solo::start();
    for (dir, mode) in [("each", "-r"), ("whole", "--manifest")] {
        solo.files(&format!("{dir}/a {dir}/b {dir}/c"));
        solo.attest(&format!("{mode} {dir}")).success();
        let mut chmod = std::process::Command::new("chmod");
        chmod.arg("0").arg(solo.path().join(dir).join("a")).status().unwrap();
        solo.write(&format!("{dir}/b"), "rotten");
        solo.remove(&format!("{dir}/c"));

        let line = format!("attest {mode} {dir} -k ana.key --node {}", solo.url);
        let words: Vec<_> = line.split(' ').map(Into::into).collect();
        let run = Hardship::Limits { threads: 1024, descriptors: 1024 }.run(solo.path(), &words);
        for (name, loss) in
            [("a", "can't read"), ("b", "last attested:"), ("c", "missing since it was last attested:")]
        {
            assert_says(&run, 1, &format!("{loss} {dir}/{name}"));
        }
    }
}

#[test]
fn a_listed_file_that_is_unreadable_is_refused_like_any_other() {
    let solo = Solo::start();
    solo.files("dir/a dir/b");
    let line = |name: &str| format!("{}  {name}\n", Digest::of(format!("dir/{name}").as_bytes()));
    solo.write("dir/SUMS", line("a") + &line("b"));
    solo.attest("--checksums dir/SUMS -o store").success();
    fs::set_permissions(solo.path().join("dir/a"), fs::Permissions::from_mode(0o000)).unwrap();

    for (flag, code) in [(" --refuse-changed", 1), ("", 3)] {
        let line = format!("attest --checksums dir/SUMS -o store{flag} -k ana.key --node {}", solo.url);
        let words: Vec<_> = line.split(' ').map(Into::into).collect();
        let run = Hardship::Limits { threads: 1024, descriptors: 1024 }.run(solo.path(), &words);
        assert_eq!((run.code, run.stderr.matches("can't read dir/a").count()), (Some(code), 1), "{run:?}");
    }
}

#[test]
fn a_manifest_refuses_a_loss_that_only_the_evidence_in_its_folder_shows() {
    let solo = Solo::start();
    solo.files("dir/kept dir/gone dir/excluded dir/stored dir/sub/kept dir/sub/gone");
    solo.attest("dir/gone dir/excluded").success();
    solo.attest("dir/stored -o dir/receipts/").success();
    solo.attest("--manifest dir/sub").success();
    for name in ["dir/gone", "dir/excluded", "dir/sub/gone"] {
        solo.remove(name);
    }

    let job = |flags: &str| solo.attest(&format!("--manifest dir --exclude excluded {flags}"));
    assert_says(&job(""), 1, "missing since it was last attested: dir/gone, dir/sub/gone;");
    job("--accept-changes").success();
    assert!(!job("").success().stderr.contains("missing"));
}

#[test]
fn a_new_manifest_undoes_no_retraction_in_silence() {
    let solo = Solo::start();
    let names: Vec<_> = (10..50).map(|number| format!("dir/{number}")).collect();
    solo.files(&names.join(" "));
    solo.attest("-r dir -o store").success();
    solo.run_with("ana", "withdraw dir/49 --reason staged");
    for name in &names {
        solo.write(name, format!("{name} with a label"));
    }
    let warning = "dir/49: its earlier content was withdrawn (\"staged\")";
    // The node must not learn what a private entry is about.
    assert!(!solo.attest("--private dir/49 -o store").success().stderr.contains(warning));
    solo.write("dir/49", "another label");
    assert_says(&solo.attest("--manifest dir -o store --accept-changes"), 0, warning);

    // The same files with other exclusions are another statement.
    solo.files("whole/a");
    solo.attest("--manifest whole").success();
    solo.run_with("ana", "withdraw whole.jurat.json.jurat --reason leaked");
    assert_says(&solo.attest("--manifest whole --exclude *.tmp"), 1, "stays withdrawn (\"leaked\")");
}

#[test]
fn a_run_over_a_subfolder_signs_no_damage_after_an_earlier_one_was_settled() {
    let solo = Solo::start();
    solo.files("dir/index dir/scans/page");
    solo.attest("-r dir -o store").success();
    assert_says(&solo.attest("-r dir/scans -o store"), 1, "missing");
    solo.attest("-r dir -o store --accept-changes").success();

    solo.write("dir/scans/page", "damage");
    let size = log_size(&solo);
    assert_says(&solo.attest("-r dir/scans -o store"), 1, "changed");
    assert_eq!(log_size(&solo), size);
}

#[test]
fn a_withdrawn_file_that_returns_changed_is_refused_although_other_losses_were_accepted() {
    let solo = Solo::start();
    solo.files("dir/kept dir/lost dir/bad dir/moved");
    solo.attest("-r dir -o store").success();
    for file in ["bad", "moved"] {
        solo.run(&format!("withdraw dir/{file} --reason staged --key ana.key --node {{node}}")).success();
    }
    solo.remove("dir/lost");
    solo.remove("dir/bad");
    solo.rename("dir/moved", "dir/quarantined");
    solo.attest("-r dir -o store --accept-changes").success();
    solo.remove("dir/quarantined");
    solo.verify("-r dir --receipts store").success();

    for file in ["dir/bad", "dir/moved"] {
        solo.write(file, "relabelled");
        assert_says(
            &solo.attest("-r dir -o store"),
            1,
            &format!("changed since it was last attested: {file}"),
        );
        solo.remove(file);
    }
    solo.write("dir/lost", "another file");
    solo.attest("-r dir -o store").success();
    solo.write("dir/bad", "corrected");
    solo.attest("-r dir -o store --accept-changes").success();
    solo.attest("-r dir -o store").success();
}

#[test]
fn every_missing_file_is_named_unless_it_is_excluded() {
    let solo = Solo::start();
    let names: Vec<_> = (10..55).map(|number| format!("dir/scans/{number}")).collect();
    solo.files(&format!("dir/index {}", names.join(" ")));
    let modes = ["-r dir -o each", "--manifest dir -o whole"];
    for mode in modes {
        solo.attest(mode).success();
    }
    let assert_all_named = || {
        for mode in modes {
            let run = solo.attest(mode);
            for name in &names {
                assert_says(&run, 1, name);
            }
        }
    };

    // Somebody has written to the empty mount point.
    solo.rename("dir", "share");
    solo.files("dir/stray");
    assert_all_named();
    solo.rename("share/index", "dir/index");
    assert_all_named();
    for mode in modes {
        let run = solo.attest(&format!("{mode} --exclude dir/scans"));
        assert!(!run.success().stderr.contains("scans"), "{run:?}");
    }

    // The latest manifest alone knows of a file, and is lost with it.
    solo.files("dir/late");
    let accepting = format!("{} --accept-changes", modes[1]);
    let latest = solo.attest(&accepting).success().json()["file"].as_str().unwrap().to_owned();
    solo.remove(&latest);
    solo.remove("dir/late");
    assert_says(&solo.attest(modes[1]), 1, &latest);
    solo.attest(&accepting).success();
    solo.attest(modes[1]).success();
}

#[test]
fn only_a_sound_receipt_of_a_colleague_or_a_trusted_key_accepts_a_change() {
    let solo = Solo::start();
    solo.found_federation();
    let mut count = 0;
    // The other key attests the file first too, so that its receipt has the first place.
    let mut passes = |key: &str, flags: &str, afterwards: &dyn Fn(&str)| {
        count += 1;
        let file = format!("dir{count}/story");
        let jobs = [format!("-r dir{count}"), format!("--manifest dir{count} --exclude *.jurat")];
        let run = |job: &String| solo.run_with_settings(&format!("attest {job} -k ana.key --node {{node}}"));
        solo.files(&file);
        solo.run_with(key, &format!("attest {file}"));
        for job in &jobs {
            run(job).success();
        }
        solo.write(&file, format!("corrected {count}"));
        solo.run_with(key, &format!("attest {file} {flags}"));
        afterwards(&file);
        let [whole, each] = [&jobs[1], &jobs[0]].map(run);
        assert!(whole.code == each.code && matches!(each.code, Some(0 | 1)), "{whole:?} {each:?}");
        each.code == Some(0)
    };

    assert!(passes("colleague", "", &|_| {}));
    assert!(!passes("stranger", "", &|_| {}));
    assert!(!passes("colleague", "--finding damaged", &|_| {}));
    assert!(!passes("colleague", "", &|file| solo
        .run_with("colleague", &format!("withdraw {file} --reason wrong"))));
    let forge = |file: &str| {
        let receipt = format!("{file}.jurat");
        solo.write(&receipt, solo.read(&receipt).replacen("\nindex ", "\nindex 1", 1));
    };
    assert!(!passes("colleague", "", &forge));

    solo.run_with_settings("use {node} --attestor stranger.pub").success();
    assert!(passes("stranger", "", &|_| {}));
    let report_theft = |_: &str| {
        let line = "federation revoke-key colleague.pub --stolen-since 2020-01-01 --as fed:paper";
        solo.run_with("admin", line);
    };
    assert!(!passes("colleague", "", &report_theft));
}

#[test]
fn a_relabelled_photo_stays_withdrawn_in_every_size_and_mode_until_a_single_call() {
    let solo = Solo::start();
    let [large, small] = [480, 300].map(|width| Drawing::new(1, width, width * 2 / 3).png());
    solo.write("wire/a.png", &large);
    solo.write("wire/a-s.png", &small);
    solo.attest("--photo wire/a.png --rendition wire/a-s.png").success();
    solo.run_with("ana", "withdraw wire/a.png --reason staged");
    // Other content in between must not make the run forget the photo.
    solo.write("wire/a.png", "");
    assert_says(&solo.attest("--routine wire/a.png"), 0, "its earlier content was withdrawn (\"staged\")");

    let size = log_size(&solo);
    solo.write("wire/a.png", [&large[..], b"red"].concat());
    solo.write("wire/a-s.png", [&small[..], b"red"].concat());
    for job in [
        "-r wire --accept-changes",
        "-r --photo wire --accept-changes",
        "--routine wire/a-s.png",
        "--routine --photo wire/a.png --rendition wire/a-s.png",
    ] {
        assert_says(&solo.attest(job), 0, "wire/a-s.png has changed, but still shows the photo");
    }
    let refused = solo.attest("-r --photo wire");
    assert_says(&refused, 1, "wire/a.png has changed, but still shows the photo that was withdrawn");
    assert!(!refused.stderr.contains("--accept-changes"), "that would not help: {refused:?}");
    // A picture manager turns a photo by its EXIF orientation.
    let turned = b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0";
    solo.write("wire/a.png", Drawing::new(1, 480, 320).png_with(&[(*b"eXIf", turned)]));
    assert_says(
        &solo.attest("-r --photo wire --accept-changes"),
        0,
        "wire/a.png has changed, but still shows the photo",
    );
    assert_eq!(log_size(&solo), size);

    solo.attest("--photo wire/a.png").success();
    solo.write("wire/a.png", [&large[..], b"green"].concat());
    solo.attest("--routine --photo wire/a.png").success();
    assert_eq!(log_size(&solo), size + 2);
}

#[test]
fn a_routine_run_skips_a_receipt_beside_its_file() {
    let solo = Solo::start();
    solo.files("dir/a dir/gone");
    solo.attest("-r dir").success();
    solo.attest("--manifest dir/a").success();
    let line = |name: &str| format!("{}  {name}\n", Digest::of(solo.read(&format!("dir/{name}")).as_bytes()));
    solo.write("dir/SUMS", line("a") + &line("a.jurat"));
    solo.remove("dir/gone");

    for (job, words) in [
        ("--routine dir/a.jurat", "left out: dir/a.jurat (a receipt)"),
        ("--routine --photo dir/a.jurat", "left out: dir/a.jurat (a receipt)"),
        ("--routine dir/a.jurat.json", "left out: dir/a.jurat.json (a manifest)"),
        ("dir/a.jurat dir/a.jurat.json.jurat", "left out: 2 receipts"),
        ("--checksums dir/SUMS", "left out: 1 receipt"),
        ("dir/a dir/a.jurat dir/gone.jurat", "missing since it was last attested: dir/gone"),
    ] {
        assert_says(&solo.attest(job), 0, words);
    }
    let private = solo.attest("--routine --private dir/a.jurat");
    assert_eq!(private.success().stderr, "jurat: left out: dir/a.jurat (a receipt)\n");
    assert_eq!(log_size(&solo), 3);
    assert_eq!(solo.attest("dir/a.jurat").success().json()["index"], 3);
}

#[cfg(target_os = "linux")]
#[test]
fn a_disk_without_modes_or_links_costs_no_receipt_and_every_directory_is_synced() {
    let solo = Solo::start();
    let library = jurat_tests::preload("plain_disk");
    let run = |line: &str, variable: &str| {
        let mut command = solo.command(line);
        command.env("LD_PRELOAD", &library).env(variable, "1");
        command.env("JURAT_CONFIG", solo.path().join("settings/config.toml"));
        finish(command)
    };
    let attest = "attest report.txt -k ana.key --node {node}";
    for (version, entry) in ["one", "two"].into_iter().zip(0..) {
        solo.write("report.txt", version);
        let prove = format!("log prove {entry} --node {{node}} -o entry.jurat");
        for line in [attest, &prove, "use {node} --key ana.key"] {
            run(line, "UNUSED").success();
        }
    }
    for version in ["two", "one"] {
        solo.write("report.txt", version);
        solo.verify("report.txt").success();
    }

    solo.files("new");
    solo.write("other.pub", &solo.run("keygen --name other -o other.key").success().stdout);
    for line in [attest, "attest new -k ana.key --node {node}", "use {node} --attestor other.pub"] {
        assert_says(&run(line, "FAIL_DIRECTORY_SYNC"), 3, "Input/output error");
    }
}

//! Daily commands with next to nothing typed: the rest is in the user's own file, or in the environment.

use std::{fs, process::Command};

use jurat_tests::{Finished, command, finish, path};
use serde_json::Value;

use crate::registry_cli::Office;

/// A person of a federation, with a configuration of her own.
struct Person<'a> {
    office: &'a Office,
    name: &'a str,
}

impl<'a> Person<'a> {
    fn new(office: &'a Office, name: &'a str) -> Self {
        let vkey = jurat_tests::jurat_in(&office.keys, ["vkey", &format!("{name}-ana.key")]);
        let vkey = vkey.success().stdout.trim();
        let config = format!(
            "node = \"{}\"\npolicy = \"{}\"\nattestor_key = \"{name}-ana.key\"\nfederation = \"fed:{name}\"\n\
             trusted_keys = [\"{vkey}\"]\nteam = \"board\"\nfederation_keys = [\"{name}.key\", \"{name}-board.key\"]\n",
            office.council.url(0),
            path(office.council.policy_path())
        );
        fs::write(office.keys.join(format!("{name}.toml")), config).unwrap();
        Self { office, name }
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = command();
        command.env("JURAT_CONFIG", format!("{}.toml", self.name)).current_dir(&self.office.keys);
        command.args(arguments.split(' '));
        command
    }

    fn run(&self, arguments: &str) -> Finished {
        finish(self.command(arguments))
    }

    fn pending(&self) -> Value {
        self.run("pending --json").success().json()
    }
}

#[test]
fn a_daily_command_fits_on_one_line() {
    let office = Office::open();
    for name in ["lab", "press", "court"] {
        office.register(name);
        office.make_keys(&[&format!("{name}-ana")]);
    }
    let [lab, press, court] = ["lab", "press", "court"].map(|name| Person::new(&office, name));

    fs::write(office.keys.join("report.txt"), "the content").unwrap();
    lab.run("attest report.txt").success();
    lab.run("verify report.txt").success();

    // The lack of a possible witness is reported at once.
    let create = "proposal create --affects fed:press --action data.share --description raw";
    let lonely = lab.run(create);
    assert!(lonely.success().stderr.contains("nobody can witness this proposal"), "{lonely:?}");
    lab.run("trust establish fed:court --relationship trusted").success();
    let made = lab.run(create);
    assert!(made.success().stdout.contains("waits for fed:press, a witness: fed:court"), "{made:?}");

    let waiting = press.pending();
    let [newest, older] = waiting["decide"].as_array().unwrap().as_slice() else { panic!("{waiting}") };
    let (id, other) = (newest["proposal"].as_str().unwrap(), older["proposal"].as_str().unwrap());
    assert_eq!(lab.pending()["proposed"].as_array().unwrap().len(), 2);
    assert_eq!(court.pending()["witness"][0]["proposal"], id);
    let listed = press.run("pending");
    assert!(listed.success().stdout.contains(&id[..12]), "{listed:?}");

    press.run(&format!("proposal approve {}", &id[..8])).success();
    press.run(&format!("proposal reject {}", &other[..8])).success();
    court.run(&format!("proposal witness {}", &id[..8])).success();
    let checked = lab.run(&format!("proposal check {}", &id[..8]));
    assert!(checked.success().stdout.contains("approved by  fed:lab, fed:press"), "{checked:?}");
    assert_eq!(press.run("pending").success().stdout, "nothing waits for fed:press\n");

    // Flags override the environment, which overrides the file.
    let elsewhere = press.run("status --node http://127.0.0.1:1");
    assert!(elsewhere.stderr.contains("127.0.0.1:1"), "{elsewhere:?}");
    let mut status = press.command("pending --json");
    status.env("JURAT_FEDERATION", "fed:lab");
    assert_eq!(finish(status).success().json()["federation"], "fed:lab");
    let unknown = press.run("proposal show 0000");
    assert!(unknown.stderr.contains("there is no proposal 0000"), "{unknown:?}");

    // An error in the file is reported, and commands that don't need the file still work.
    fs::write(office.keys.join("press.toml"), "node = \"x\"\nnod = 1\n").unwrap();
    let mistaken = press.run("vkey press.pub");
    assert!(mistaken.success().stderr.contains("press.toml, line 2: unknown field `nod`"), "{mistaken:?}");
}

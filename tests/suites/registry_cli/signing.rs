//! One operation, signed by several people who each have their own key and machine.

use std::fs;

use jurat_tests::until_true;

use crate::registry_cli::{Office, does};

#[test]
fn several_people_sign_copies_of_one_registration() {
    let office = Office::open();
    office.make_keys(&["ana", "ben", "board", "data", "legal", "mallory"]);
    let node = office.council.url(0);
    let made = office.ask(
        "federation register fed:lab --name Laboratory --admin ana.pub --admin ben.pub --threshold 2 \
         --team board=board.pub --team data=data.pub --team legal=legal.pub --key ana.key \
         --sign-only register.json",
    );
    assert_eq!(made["signed_by"].as_array().unwrap().len(), 1);
    let file = office.keys.join("register.json");
    assert!(does(&file).starts_with("fed:lab registers as \"Laboratory\"\nadmin: 2 of 2 keys must sign\n"));
    fs::copy(&file, office.keys.join("copy.json")).unwrap();
    office.json("operation sign register.json --key ben.key --key board.key");
    office.json("operation sign copy.json --key data.key --key legal.key");

    let shown = office.json("operation show register.json");
    let signed: Vec<_> = shown["needs"].as_array().unwrap().iter().map(|need| &need["signed"]).collect();
    assert_eq!(signed, [2, 1, 0, 0], "{shown}");
    office.refuses("operation submit register.json", "must sign too");
    let submitted = office.ask("operation submit register.json copy.json");
    assert!(
        fs::read_to_string(office.keys.join("register.json.jurat"))
            .unwrap()
            .starts_with("c2sp.org/tlog-proof@v1\n")
    );
    assert_eq!(submitted["receipt"], "register.json.jurat");
    // The same operation again is the same entry.
    assert_eq!(office.ask("operation submit register.json copy.json")["index"], submitted["index"]);

    // The federation needs two admins' signatures; one is not enough.
    office.refuses("federation dissolve --as fed:lab --key ana.key", "needs 2 signatures and has 1");
    office.ask("federation disable-team legal --as fed:lab --key ana.key --sign-only off.json");
    let shown = office.ask("operation show off.json");
    let missing = shown["needs"][0]["missing"].as_array().unwrap();
    assert_eq!((&shown["needs"][0]["who"], missing.len()), (&"admin".into(), 1));
    let other = office.run("operation submit off.json register.json --node http://127.0.0.1:9");
    assert_eq!(other.code, Some(2), "{other:?}");

    // A stranger's signature, and a file that misdescribes its operation.
    fs::copy(office.keys.join("off.json"), office.keys.join("stranger.json")).unwrap();
    office.json("operation sign stranger.json --key ben.key --key mallory.key");
    office.refuses("operation submit stranger.json", "is not registered");
    let text = fs::read_to_string(office.keys.join("off.json")).unwrap();
    fs::write(office.keys.join("lie.json"), text.replace("team legal off", "team legal on")).unwrap();
    let lie = office.run("operation sign lie.json --key ben.key");
    assert_eq!(lie.code, Some(1));
    assert!(lie.stderr.contains("its readable fields differ from what is signed"), "{lie:?}");

    office.json("operation sign off.json --key ben.key");
    office.run(&format!("operation submit off.json --node {node}")).success();
    let lab = office.ask("federation show fed:lab");
    assert_eq!((&lab["teams"][2]["active"], &lab["operational"]), (&false.into(), &false.into()));
}

#[test]
fn what_has_no_effect_is_not_taken_in_silence() {
    let office = Office::open();
    office.register("lab");
    office.register("court");
    let by = format!("--as fed:lab --key lab.key --node {}", office.council.url(0));
    let warning = |command: &str| office.run(&format!("trust {command} {by}")).success().stderr.clone();
    assert_eq!(warning("establish fed:court --relationship peer --score 4000"), "");
    assert!(warning("establish fed:court --score 1000").contains("--score has no effect"));
    assert_eq!(warning("set fed:court 3000 --sequence 30"), "");
    assert!(warning("set fed:court 3000 --sequence 30").contains("in the log already"));

    // The policy of another log is noticed before anything is sent.
    let other = jurat_tests::tiled_policy(office.council.dir());
    let refused = office.run(&format!("trust set fed:court 2000 {by} --policy {}", other.display()));
    assert!(refused.code == Some(1) && refused.stderr.contains("nothing was sent"), "{refused:?}");
    assert_eq!(office.ask("trust show")["trust"][0]["score"], 3000);
}

#[test]
fn teams_rules_and_keys_change() {
    let office = Office::open();
    office.register("lab");
    office.register("press");
    office.make_keys(&["ana", "eva", "eva-2027", "desk", "desk-2"]);
    office.ask("federation configure --as fed:lab --name Labs --witness false --key lab.key");
    let lab = office.ask("federation show fed:lab");
    assert_eq!(
        (&lab["name"], &lab["min_team_count"]),
        (&"Labs".into(), &1.into()),
        "what is not given stays"
    );
    assert_eq!(lab["requires_external_witness"], false);
    office.ask("federation add-team desk --member desk.pub --as fed:lab --key lab.key --key desk.key");
    office.ask("federation disable-team desk --as fed:lab --key lab.key");
    office.ask("federation enable-team desk --as fed:lab --key lab.key");
    office.ask("federation add-keys eva.pub --threshold 2 --as fed:lab --key lab.key --key eva.key");
    office.ask(
        "federation rotate-key eva.pub eva-2027.pub --grace 7 --as fed:lab --key eva.key --key eva-2027.key",
    );
    let lab = office.ask("federation show fed:lab");
    assert_eq!((&lab["threshold"], lab["admin_keys"].as_array().unwrap().len()), (&2.into(), 2));
    office.refuses(
        "federation rotate-key eva.pub ana.pub --as fed:lab --key eva.key --key ana.key",
        "was rotated or revoked",
    );
    // A thief can use the old key until its owner revokes it, here by its first digits.
    let decide = "trust establish fed:press --as fed:lab --relationship peer --key lab.key --key eva.key";
    office.ask(decide);
    let old = || office.ask("federation show fed:lab")["retired_keys"][0].clone();
    assert_eq!(old()["works"], true);
    let digits = &old()["key"].as_str().unwrap()[..10].to_owned();
    let node = office.council.url(0);
    let revoked = office.run(&format!(
        "federation retire-key {digits} --as fed:lab --key lab.key --key eva-2027.key --node {node}"
    ));
    let successor: jurat_crypto::Vkey =
        fs::read_to_string(office.keys.join("eva-2027.pub")).unwrap().parse().unwrap();
    assert!(revoked.success().stderr.contains(&jurat_log::fingerprint(successor.key())), "{revoked:?}");
    assert_eq!(old()["works"], false);
    office.refuses(decide, "was rotated or revoked");
    office
        .ask("federation add-attestors ana.pub --as fed:lab --key lab.key --key eva-2027.key --key ana.key");
    office.ask("federation retire-key ana.pub --grace 1 --as fed:lab --key lab.key --key eva-2027.key");
    // A revocation that is signed without a node leaves no grace period either.
    let council = office.council.members()[0].dir.join("genesis.json");
    let offline = format!("--sign-only revoke.json --sequence 9 --council {}", council.display());
    let signed = office.run(&format!("federation retire-key ana.pub --as fed:lab {offline}"));
    assert!(signed.success().stdout.contains("at once"), "{signed:?}");
    // A unique prefix of a key is enough.
    let desk = &office.ask("federation show fed:lab")["teams"];
    let desk = desk.as_array().unwrap().iter().find(|team| team["id"] == "desk").unwrap()["keys"][0].clone();
    let rotate = |digits| {
        format!("federation rotate-key {digits} desk-2.pub --as fed:lab --key desk.key --key desk-2.key")
    };
    office.refuses(&rotate("0000000000"), "uses no key 0000000000..");
    office.ask(&rotate(&desk.as_str().unwrap()[..10]));
    office.ask("trust establish fed:press --as fed:lab --relationship none --no-witness --key lab.key --key eva-2027.key");
    office.ask("trust set fed:press 3000 --as fed:lab --key lab.key --key eva-2027.key");
    let trust = office.ask("trust show --of fed:lab");
    assert_eq!(
        (&trust["trust"][0]["score"], &trust["trust"][0]["witness_allowed"]),
        (&3_000.into(), &false.into())
    );

    // A proposal that is withdrawn, and one that is rejected.
    let propose = "proposal create --as fed:press --team board --affects fed:lab --action data.share \
                   --description raw --key press.key --key press-board.key";
    let id = office.ask(propose)["proposal"].as_str().unwrap().to_owned();
    office.ask(&format!("proposal withdraw {id} --as fed:press --key press.key"));
    let id = office.ask(propose)["proposal"].as_str().unwrap().to_owned();
    office.ask(&format!("proposal reject {id} --as fed:lab --key lab.key --key eva-2027.key"));
    let proposals = office.ask("proposal list --by fed:press");
    let statuses: Vec<_> = proposals["proposals"].as_array().unwrap().iter().map(|p| &p["status"]).collect();
    assert_eq!(statuses, ["rejected", "withdrawn"], "the newest first");
    office.ask("federation dissolve --as fed:press --key press.key");
    office.refuses(
        "federation add-team x --member eva.pub --as fed:press --key press.key",
        "fed:press is dissolved",
    );
    let pending = office.run(&format!("pending --as fed:press --node {}", office.council.url(0)));
    assert!(pending.success().stderr.contains("fed:press is dissolved, so it can't decide"), "{pending:?}");
}

#[test]
fn founders_speak_with_their_nodes_and_change_the_policy() {
    let office = Office::under_fourth_rules();
    let council = &office.council;
    let node = |member: usize| jurat_tests::path(&council.members()[member].dir).to_owned();
    office.make_keys(&["a", "b", "c", "w"]);
    // Founders have no teams; three of them with one each are a quorum of the council.
    for (member, team) in [(0, "a"), (1, "b"), (2, "c")] {
        let (name, dir) = (&council.members()[member].name, node(member));
        let by = format!("--as fed:{name} --key {dir}");
        office.ask(&format!("federation configure {by} --min-teams 1 --witness false"));
        office.ask(&format!("federation add-team board --member {team}.pub {by} --key {team}.key"));
    }
    let [first, second, third] = [0, 1, 2].map(|member| &council.members()[member].name);
    let propose = |affects: &str| {
        format!(
            "proposal create --as fed:{first} --team board {affects} --set-policy trust.success-step=250 \
             --description slower --key {} --key a.key",
            node(0)
        )
    };
    office.refuses(&propose(&format!("--affects fed:{second}")), "needs 3 federations of the council");

    let configure = format!("federation configure --as fed:{first} --key {} --witness false", node(0));
    office.ask(&format!("{configure} --min-teams 2"));
    let another =
        propose(&format!("--affects fed:{second} --affects fed:{third}")).replace("slower", "early");
    office.refuses(&another, "federation add-team");
    office.ask(&format!("{configure} --min-teams 1"));

    let id =
        office.ask(&propose(&format!("--affects fed:{second} --affects fed:{third}")))["proposal"].clone();
    let id = id.as_str().unwrap();
    let shown = office.run(&format!("proposal show {id} --node {}", council.url(0)));
    assert!(shown.stdout.contains("the registry's policy has trust.success-step = 250"), "{shown:?}");
    for (member, team) in [(0, "a"), (1, "b"), (2, "c")] {
        let (name, dir) = (&council.members()[member].name, node(member));
        office
            .ask(&format!("proposal approve {id} --as fed:{name} --team board --key {dir} --key {team}.key"));
    }
    assert_eq!(office.ask("registry show")["policy"]["trust.success-step"], 250);
    assert_eq!(office.ask(&format!("proposal show {id}"))["outcome"], "done");

    // The council can change the founders' price of bulletins. Two of four are not a quorum, and change nothing.
    let price = || office.ask("topic price weather")["least_effort"].as_u64().unwrap();
    assert_eq!(price(), 7);
    let resolve = |effort: u32, members: &[(usize, &str)]| {
        let names = members.iter().map(|(member, _)| &council.members()[*member].name);
        let affects = names.skip(1).map(|name| format!(" --affects fed:{name}")).collect::<String>();
        let id = office.ask(&format!(
            "proposal create --as fed:{first} --team board{affects} --bulletin-price {effort} \
             --description dearer --key {} --key a.key",
            node(0)
        ))["proposal"]
            .clone();
        let shown = office.run(&format!("proposal show {} --node {}", id.as_str().unwrap(), council.url(0)));
        assert!(shown.stdout.contains(&format!("costs an effort of {effort},")), "{shown:?}");
        for (member, team) in members {
            let (name, dir) = (&council.members()[*member].name, node(*member));
            let by = format!("--as fed:{name} --team board --key {dir} --key {team}.key");
            office.ask(&format!("proposal approve {} {by}", id.as_str().unwrap()));
        }
    };
    resolve(9, &[(0, "a"), (1, "b"), (2, "c")]);
    resolve(12, &[(0, "a"), (1, "b")]);
    until_true("the new price", || price() == 9);
    let to_file = |effort: u32| {
        office.run(&format!(
            "proposal create --as fed:{first} --team board --affects fed:x --bulletin-price {effort} --description x \
             --sign-only price.json --key b.key --node {}",
            council.url(0)
        ))
    };
    assert_eq!(to_file(u32::MAX).code, Some(2));
    let written = to_file(40);
    assert!(written.success().stdout.contains("costs an effort of 40,"), "{written:?}");
    for warning in ["and it affects 1:", "is no present key"] {
        assert!(written.stderr.contains(warning), "{written:?}");
    }

    let obeyed =
        "proposal create --as fed:x --team board --action policy.set --description x --sign-only x.json";
    let obeyed = office.run(obeyed);
    assert_eq!(obeyed.code, Some(2));
    assert!(obeyed.stderr.contains("see the options for it"), "{obeyed:?}");
}

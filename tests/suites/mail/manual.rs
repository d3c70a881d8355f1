//! The manual's recipes for mail, on a public log.

use std::fs;

use jurat_tests::{Guide, Node, Ports, until_true};

/// Starts the log `press`, whose URL the reader's shell has in `$URL`.
fn public_log(page: &str, ports: &Ports) -> (Guide, Node) {
    let url = format!("http://127.0.0.1:{}", ports.base());
    let mut guide = Guide::new(page);
    guide.replace("/var/lib/jurat/press", "press");
    guide.replace("https://log.example", &url);
    guide.set("URL", &url);
    let made = guide.shell(&format!(
        "jurat init press --name press --public https://localhost --base-port {} --key desk.key --spare spare.key \
         --copy copy",
        ports.base()
    ));
    assert!(made.success().stdout.contains("from_anybody = 0"), "{made:?}");

    let node = Node::start(&[], &guide.path("press"), &guide.path("press.log"), |_| ());
    until_true("the node", || guide.shell("jurat dm address --node $URL").code == Some(0));
    (guide, node)
}

#[test]
fn the_owner_hears_of_a_tip_and_recognises_its_source() {
    let ports = Ports::reserve();
    let (mut guide, node) = public_log(include_str!("../../../docs/messages.md"), &ports);
    assert!(fs::read_to_string(guide.path("press/node.toml")).unwrap().contains("effort = 14"));
    assert_eq!(guide.follow("Notifications"), "");

    let write = "for key in desk desk spare; do
        jurat dm write --node $URL --to $(jurat dm address --node $URL | cut -c-64) --key $key.key --text tip; done";
    guide.shell(write).success();
    assert_eq!(guide.follow("Notifications"), "Jurat has unread mail\n");
    let findings = guide.shell("jurat doctor press --json").success().json_lines();
    let unread = findings.iter().find(|finding| finding["check"] == "unread mail").unwrap();
    assert!(unread["found"] == "3 messages" && unread["needs_person"] == false, "{unread}");
    assert!(!guide.shell("jurat status press --json").success().stdout.contains("unread"));

    let tips = guide.shell("jurat dm inbox press --keep --json").json_lines();
    let inbox = guide.shell("jurat dm inbox press").stdout;
    let names = tips.iter().map(|tip| tip["source_name"].as_str().unwrap());
    let mut shown: Vec<_> =
        names.map(|name| (name.split('-').count(), inbox.matches(name).count())).collect();
    shown.sort_unstable();
    assert_eq!(shown, [(7, 1), (7, 2), (7, 2)], "{inbox}");
    assert_eq!(guide.follow("Notifications"), "");

    node.stop();
    assert_eq!(guide.follow("Notifications"), "Jurat may be missing mail\n");
    fs::remove_file(guide.path("press/data/bulletins.redb")).unwrap();
    let _node = Node::start(&[], &guide.path("press"), &guide.path("press.log"), |_| ());
    until_true("the gap", || guide.shell("jurat gate read press").stdout.contains("may be missing"));
    assert_eq!(guide.follow("Notifications"), "Jurat may be missing mail\n");
    guide.shell("jurat dm inbox press").success();
    assert_eq!(guide.follow("Notifications"), "");
}

#[test]
fn a_guest_that_is_let_in_as_advised_cannot_speak_for_the_newsroom() {
    for follows_page in [true, false] {
        let ports = Ports::reserve();
        let (mut guide, _node) = public_log(include_str!("../../../docs/guests.md"), &ports);
        let printed = guide.shell("jurat init desk --name ana --guest --council $URL --follow $URL").stdout;
        // The shell in which a public log was made still has its passphrase, which encrypts new keys.
        guide.set("JURAT_PASSPHRASE", "open sesame");
        if follows_page {
            guide.replace(
                "ADDRESS",
                printed.lines().find_map(|line| line.strip_prefix("  address ")).unwrap(),
            );
            guide.follow("Letting it in");
        } else {
            let (admission, _) = printed.split_once("start it with:").unwrap();
            for step in admission.lines().filter(|line| line.starts_with("    jurat ")) {
                guide.shell(&step.replace("MEMBER_DIR", "press")).success();
            }
        }

        guide.shell("echo invented > story; jurat attest story --key desk --node $URL").success();
        let verify = |federation| {
            guide.shell(&format!(
                "jurat verify story --strict --federation {federation} --council $URL --node $URL"
            ))
        };
        verify("fed:mail-guests").success();
        assert_eq!(verify("fed:press").code, Some(1));
    }
}

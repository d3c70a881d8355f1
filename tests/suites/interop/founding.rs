//! The manual's page on founding a council, followed by five organisations behind one real nginx.

use std::{fs, os::unix::process::CommandExt as _};

use jurat_tests::{Guide, Node, Ports, assert_files_are_listed, path, skip, until, until_true};

use super::{
    operating::{Nginx, is_installed, settings},
    solo::{MACHINE, launch},
};

const PAGE: &str = include_str!("../../../docs/founding.md");
const BACKUP: &str = include_str!("../../../packaging/jurat-backup@.service");
/// The ids of the user `jurat` on a lost machine, and on the new one.
const USERS: [u32; 2] = [61_001, 61_002];
const NAMES: [&str; 5] = ["press", "lab", "court", "archive", "paper"];

/// An organisation with a machine of its own, whose files are below the guide's directory.
struct Organisation {
    // The node ends before its directory is removed.
    node: Option<Node>,
    guide: Guide,
    name: &'static str,
    /// Its ports for HTTPS, for links, and for the node's HTTP.
    ports: [u16; 3],
}

impl Organisation {
    fn new(place: u16, ports: &Ports) -> Self {
        let name = NAMES[usize::from(place)];
        let [https, peer, http] = [0, 1, 2].map(|offset| ports.base() + 3 * place + offset);
        let mut guide = Guide::new(PAGE);
        guide.replace("https://log.lab.example", &format!("https://localhost:{}", ports.base() + 3));
        // All nodes are on one machine.
        guide.replace(
            "--peer press.example:8101",
            &format!("--peer 127.0.0.1:{peer} --http-listen 127.0.0.1:{http}"),
        );
        guide.replace("https://log.press.example", &format!("https://localhost:{https}"));
        guide.replace("log.press.example", "localhost");
        guide.replace("press.change /var/lib/jurat/lab", "paper.change /var/lib/jurat/press");
        guide.replace("press", name);
        for top in ["var", "mnt", "etc"] {
            guide.replace(&format!(" /{top}/"), &format!(" {top}/"));
        }
        guide.shell(MACHINE).success();
        guide.follow("Choose a passphrase");
        // Each block runs in a shell of its own.
        guide.set("JURAT_PASSPHRASE", "open sesame");
        Self { node: None, guide, name, ports: [https, peer, http] }
    }

    fn dir(&self) -> String {
        format!("var/lib/jurat/{}", self.name)
    }

    fn send(&self, file: &str, to: &Self) {
        fs::copy(self.guide.path(file), to.guide.path(file.rsplit('/').next().unwrap())).unwrap();
    }

    /// Follows the page from the keys to the proxy. The spare leaves the machine first.
    fn go_public(&mut self) {
        self.guide.shell("mkdir safe; mv spare.key safe").success();
        self.guide.follow("Start the node");
        self.start();
        self.guide.follow("Put nginx in front");
    }

    fn start(&mut self) {
        self.node = Some(launch(&self.guide, &self.dir()));
        until_true("the node", || self.guide.shell(&format!("jurat status {}", self.dir())).code == Some(0));
    }

    /// Returns the node's own list of problems, with the rest of its status.
    fn status(&self) -> String {
        self.guide.shell(&format!("jurat status {}", self.dir())).stdout
    }

    /// Runs `doctor` as cron does, without the passphrase.
    fn doctor(&self) -> jurat_tests::Finished {
        self.guide.shell(&format!("unset JURAT_PASSPHRASE; jurat doctor --strict {}", self.dir()))
    }

    /// Returns the file that the page has put into nginx's folder, with its listeners on this machine only.
    fn site(&self) -> String {
        let site = fs::read_to_string(self.guide.path("etc/nginx/conf.d/jurat-localhost.conf")).unwrap();
        site.replace(" /etc/", &format!(" {}/", path(&self.guide.path("etc"))))
            .replacen("listen ", "listen 127.0.0.1:", 1)
            .replace("listen [::]", "#")
    }
}

/// Starts one nginx for all these organisations, which then trust each other's certificates.
fn serve(all: &mut [Organisation]) -> Nginx {
    let certificate = "etc/letsencrypt/live/localhost/fullchain.pem";
    let (first, others) = all.split_first().unwrap();
    for other in others {
        // Self-signed certificates of one name would hide each other in a bundle.
        for file in [certificate, "etc/letsencrypt/live/localhost/privkey.pem"] {
            fs::copy(first.guide.path(file), other.guide.path(file)).unwrap();
        }
    }
    let nginx = Nginx::serve(&all.iter().map(Organisation::site).collect::<String>(), &first.guide.path(""));
    for one in all {
        let roots = one.guide.path(certificate);
        one.guide.set("SSL_CERT_FILE", path(&roots));
        let status = format!("jurat status https://localhost:{}", one.ports[0]);
        until_true("nginx", || one.guide.shell(&status).stdout.starts_with(one.name));
    }
    nginx
}

/// Returns the commands in an output's list of steps.
fn printed_commands(output: &str) -> Vec<&str> {
    output.lines().filter_map(|line| line.strip_prefix("       ")).collect()
}

/// Returns the number of commands below these headings.
fn count(headings: &[&str]) -> usize {
    let count_under = |heading: &&str| {
        let section = PAGE.split(&format!("# {heading}\n")).nth(1).unwrap().split("\n#").next().unwrap();
        let blocks = section.split("```").skip(1).step_by(2);
        let count = |block: &str| match block.strip_prefix("sh\n") {
            Some(script) => script.replace("\\\n", "").lines().count(),
            None => block.matches("\n$ ").count(),
        };
        blocks.map(count).sum::<usize>()
    };
    headings.iter().map(count_under).sum()
}

#[test]
fn the_page_has_twelve_commands_for_a_founder_and_fewer_for_a_newcomer() {
    let common =
        ["Choose a passphrase", "Start the node", "Put nginx in front", "Back up", "Attest and verify"];
    let founding = ["Prepare", "Make the genesis", "Accept it"];
    assert_eq!(count(&common) + count(&founding), 12);
    assert_eq!(count(&common) + count(&["Or join one"]), 10);
    // The members run one other block, and the last is for a lost machine.
    assert_eq!(PAGE.matches("```").count() / 2, common.len() + founding.len() + 3);
}

#[test]
fn four_found_a_council_in_any_order_and_a_fifth_joins() {
    if !is_installed("nginx") || !is_installed("openssl") {
        return;
    }
    let ports = Ports::reserve();
    let mut all: Vec<_> = (0..4).map(|place| Organisation::new(place, &ports)).collect();

    // The court mistypes its port, though its node listens on the right one.
    let (right, typo) =
        (format!("127.0.0.1:{}", all[2].ports[1]), format!("127.0.0.1:{}", ports.base() + 18));
    all[2].guide.replace(&format!("--peer {right}"), &format!("--peer {typo} --peer-listen {right}"));
    let prepared: Vec<_> = all.iter_mut().map(|one| one.guide.follow("Prepare")).collect();
    for one in &all {
        for other in all.iter().filter(|other| other.name != one.name) {
            one.send(&format!("{}/{}.member", one.dir(), one.name), other);
        }
    }
    let founded = all[0].guide.follow("Make the genesis");
    all[1..].iter().for_each(|other| all[0].send("genesis.json", other));

    // Each command prints the next one, as the page has it.
    let page = PAGE.replace(" /var/", " var/");
    let accept = founded.lines().last().unwrap().trim();
    assert_eq!(printed_commands(&prepared[0]).last(), Some(&accept));
    assert!(printed_commands(&prepared[0]).iter().all(|command| page.contains(command)), "{}", prepared[0]);

    // Two founders finish without a quorum, and one of them restarts meanwhile.
    let mut backed_up = Vec::new();
    for one in &mut all[..2] {
        let accepted = one.guide.follow("Accept it");
        assert!(
            accepted.contains("Take spare.key off this machine") && !accepted.contains("warning"),
            "{accepted}"
        );
        one.go_public();
        backed_up.push(one.guide.follow("Back up"));
        let status = one.status();
        assert!(status.contains("not in the registry yet") && !status.contains("no spare"), "{status}");
    }
    all[1].node.take().unwrap().kill();
    all[1].start();
    for one in &mut all[2..] {
        one.guide.follow("Accept it");
        one.go_public();
    }
    let nginx = serve(&mut all);

    // The late founders have no backup yet, and `doctor` gives the court the command that corrects its address.
    let advice = until("the court's links and keys", || {
        let found = all[2].doctor();
        let is_settled = found.stdout.contains("4 of 4 members") && !found.stdout.contains("enrolment");
        if is_settled { Ok(found) } else { Err(found.stdout) }
    });
    assert!(advice.stderr.contains("no record of a backup") && advice.stderr.contains(&typo), "{advice:?}");
    let correction =
        advice.stdout.lines().find(|line| line.starts_with("    jurat council prepare")).unwrap();
    all[2].guide.shell(&correction.replace("HOST:PORT", &right)).success();
    assert!(all[2].node.take().unwrap().stop().success());
    all[2].start();
    for one in &mut all[2..] {
        one.guide.follow("Back up");
    }
    for one in &all {
        until("a safe member", || match one.doctor() {
            found
                if found.code == Some(0)
                    && !found.stdout.contains(&typo)
                    && !found.stdout.contains("enrolment") =>
            {
                Ok(())
            }
            found => Err(found.stdout),
        });
        assert_files_are_listed(&one.guide.path(&one.dir()));
    }

    all[0].guide.follow("Attest and verify");
    for command in printed_commands(&backed_up[1]) {
        all[1].guide.shell(command).success();
    }
    all[1].guide.shell("jurat verify report.pdf --online --strict").success();
    let squatter = all[1].guide.shell(
        "unset JURAT_PASSPHRASE; jurat keygen --name eve; jurat federation register fed:paper --name x --admin eve.key --key eve.key",
    );
    assert!(squatter.stderr.contains("accepts only new operations of federations"), "{squatter:?}");

    let mut paper = Organisation::new(4, &ports);
    paper
        .guide
        .set("SSL_CERT_FILE", path(&all[0].guide.path("etc/letsencrypt/live/localhost/fullchain.pem")));
    paper.guide.follow("Or join one");
    paper.go_public();
    all.push(paper);
    drop(nginx);
    let _nginx = serve(&mut all);
    join(&mut all);
    lose_machine(&mut all[2]);
}

/// Restores a member on a machine that has only the second disk and the certificate, and another id for the user `jurat`.
fn lose_machine(one: &mut Organisation) {
    let [old, new] = USERS;
    let name = one.name;
    let as_service = format!("setpriv --reuid {new} --regid {new} --clear-groups");
    if one.guide.shell(&format!("chmod 755 .; {as_service} .bin/jurat --version")).code != Some(0) {
        return skip("only root can run a node as another user");
    }
    let timer = ["ExecStart", "ExecStartPost"].map(|key| settings(BACKUP, key, name, &one.guide.path("")));
    fs::write(one.guide.path("timer"), timer.concat().join("\n")).unwrap();
    one.guide
        .shell(&format!("sh -e timer; command -p chown -R {old}:{old} mnt/jurat/{name}-backups"))
        .success();
    one.node.take().unwrap().kill();
    one.guide
        .shell(&format!(
            "rm -r var etc/jurat.passphrase etc/credstore.encrypted/* etc/nginx/conf.d/*
             install -d -o {new} -g {new} -m 750 var/lib/jurat"
        ))
        .success();

    // The page's `chown` has no effect yet, as if the operator had left it out.
    let restored = one.guide.follow("If the machine is lost");
    let commands = printed_commands(&restored);
    let programs: Vec<_> = commands.iter().map(|command| command.split(' ').next().unwrap()).collect();
    assert_eq!(
        programs,
        ["chown", "systemd-ask-password", "systemctl", "cp", "systemctl", "jurat"],
        "{restored}"
    );
    assert!(one.doctor().stderr.contains("belong to another user"));
    fs::write(
        one.guide.path(".bin/chown"),
        format!("#!/bin/sh\nshift 2; command -p chown -R {new}:{new} \"$@\"\n"),
    )
    .unwrap();
    let (backup, setup) = commands.split_last().unwrap();
    one.guide.shell(&setup.join("\n")).success();
    one.node = Some(Node::start(&[], &one.guide.path(&one.dir()), &one.guide.path("node.log"), |node| {
        node.env("CREDENTIALS_DIRECTORY", one.guide.path("etc")).uid(new).gid(new);
    }));
    one.guide.shell(&format!("cmp {}/nginx.conf etc/nginx/conf.d/*", one.dir())).success();

    until_true("the request for a backup", || one.status().contains("no backup since it was restored"));
    assert!(!one.guide.shell(backup).success().stdout.contains("left to do"));
    let inbox = format!("jurat dm inbox {}", one.dir());
    until_true("the warning of lost mail", || one.doctor().stdout.contains(&inbox));
    one.guide.shell(&inbox).success();
    let credentials = one.guide.path("etc");
    one.guide
        .shell(&format!(
            "unset JURAT_PASSPHRASE; CREDENTIALS_DIRECTORY={} {as_service} sh -e timer",
            path(&credentials)
        ))
        .success();
    until("a safe member", || match one.doctor() {
        found if found.code == Some(0) => Ok(()),
        found => Err(found.stdout),
    });
    one.guide.shell(&format!("echo {name} is back > report.pdf")).success();
    one.guide.follow("Attest and verify");
}

/// Has three founders sign the request of the fifth organisation, which then finishes the page.
fn join(all: &mut [Organisation]) {
    all[4].send("var/lib/jurat/paper/paper.change", &all[0]);
    let mut signed = String::new();
    for member in 0..3 {
        signed = all[member].guide.follow("Get your seat");
        all[member].send("paper.change", &all[member + 1]);
    }
    all[2].guide.shell(signed.split("submit it with:\n").nth(1).unwrap().lines().next().unwrap()).success();

    let paper = &mut all[4];
    until_true("the seat in the node's files", || {
        paper.guide.shell("jurat council show var/lib/jurat/paper/council.json").stdout.contains("paper")
    });
    paper.guide.follow("Back up");
    until("a safe member", || match paper.doctor() {
        found if found.code == Some(0) && !found.stdout.contains("enrolment") => Ok(()),
        found => Err(found.stdout),
    });
    paper.guide.follow("Attest and verify");
    // The spare alone acts for the federation.
    let node = format!("https://localhost:{}", paper.ports[0]);
    paper
        .guide
        .shell(&format!("jurat withdraw report.pdf --reason test --key safe/spare.key --node {node} --yes"))
        .success();
}

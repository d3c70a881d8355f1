//! A thief who takes a node's directory or a backup, and runs it beside its owner.
//!
//! The invariant: the stolen key opens nothing that was written after the writer's node had learnt of the report or the
//! replacement. A node has learnt of either once its log has the entry.

use std::{fs, path::PathBuf, process::Command};

use jurat_tests::{Node, until};

use super::{GUESTS, Mailroom, PEOPLE, Person};

/// The text of everything that a node writes after it has learnt of the key's end.
const SECRET: &str = "secret";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loot {
    Directory,
    Backup,
}

pub(crate) struct Thief {
    node: Option<Node>,
    victim: Person,
    address: String,
    dir: PathBuf,
    /// The directory of the victim's own node, which has the stolen key too.
    owner: PathBuf,
    port: u16,
    /// The size of a log that has the report or the replacement.
    ended_at: Option<u64>,
}

impl Mailroom {
    /// Steals a person's key, whatever the node is doing. `copy` is the directory to which the host publishes its log.
    pub(crate) fn steal(&mut self, victim: Person, loot: Loot, copy: &str) -> Thief {
        let owner =
            if victim == Person::Host { self.host.clone() } else { self.path(&format!("{victim:?}")) };
        let dir = self.host.with_file_name("loot");
        let take =
            |from: PathBuf, to: PathBuf| Command::new("cp").arg("-a").args([from, to]).output().unwrap();
        match loot {
            Loot::Directory => {
                self.online.get(&victim).inspect(|node| node.pause());
                take(owner.clone(), dir.clone());
                self.online.get(&victim).inspect(|node| node.resume());
            }
            Loot::Backup => _ = self.insist(&format!("backup {victim:?} {}", dir.display())),
        }

        // The published copy is public, but the thief can't write to it.
        let port = self.ports.base() + 4;
        take(self.host.with_file_name(copy), self.host.with_file_name("loot-copy"));
        let mut ports = port..;
        let mut settings = String::new();
        for line in fs::read_to_string(dir.join("node.toml")).unwrap().lines() {
            settings += &if line.starts_with("listen = ") {
                format!("listen = \"127.0.0.1:{}\"\n", ports.next().unwrap())
            } else {
                line.replace(copy, "loot-copy") + "\n"
            };
        }
        fs::write(dir.join("node.toml"), settings).unwrap();
        // The record of the last run has the owner's ports and copy.
        let _ = fs::remove_file(dir.join("last-run"));
        if loot == Loot::Backup {
            // After a key change the history has the owner's address, so `rejoin` notices that the owner is running.
            let flags = if victim == Person::Host { " --accept-risk --evict" } else { "" };
            self.run(&format!("council rejoin {}{flags}", dir.display())).success();
        }

        let mut thief = Thief {
            node: None,
            victim,
            address: self.address(victim).into(),
            dir,
            owner,
            port,
            ended_at: None,
        };
        thief.node = Some(self.start(&thief.dir));
        self.check_that_theft_pays(&thief);
        thief
    }

    /// Checks that the thief gets mail as long as nobody knows of the theft. Without that, the invariant would be empty.
    fn check_that_theft_pays(&mut self, thief: &Thief) {
        self.switch_off(thief.victim);
        let node = if thief.victim == Person::Host { thief.url() } else { "URL".into() };
        until("the thief to read a tip", || {
            self.attempt(&format!("dm write --node {node} --to {} --text unsuspecting", thief.address))?;
            let read = self.attempt(&format!("dm inbox {}", thief.dir.display()))?.stdout;
            read.contains("unsuspecting").then_some(()).ok_or(read)
        });
        self.switch_on(thief.victim);
    }

    /// Reports the theft: with a date by the key's federation, or without one by the key itself.
    pub(crate) fn report(&self, thief: &mut Thief, is_dated: bool) {
        let key = thief.owner.display();
        let admin = match thief.victim {
            Person::Host => {
                format!("--as fed:paper --key {}", self.host.with_file_name("spare.key").display())
            }
            _ => "--as fed:mail-guests --key guests.key".into(),
        };
        self.insist(&if is_dated {
            format!("federation revoke-key {} --stolen-since 2025-03-01 {admin} --node URL", thief.address)
        } else {
            format!("revoke --key {key} --node URL --yes")
        });
        self.note_end(thief);
    }

    /// Records that the host's log has the report or the replacement.
    pub(crate) fn note_end(&self, thief: &mut Thief) {
        thief.ended_at.get_or_insert_with(|| self.log_size(Person::Host).unwrap());
    }

    fn log_size(&self, person: Person) -> Option<u64> {
        let status = self.run(&format!("status {person:?} --json"));
        serde_json::from_str::<serde_json::Value>(&status.stdout).ok()?["log_size"].as_u64()
    }

    fn has_learnt(&self, person: Person, thief: &Thief) -> bool {
        thief.ended_at.is_some() && self.log_size(person) >= thief.ended_at
    }

    /// Lets each node that has learnt of the key's end write to it in every way, and checks what the key opens.
    pub(crate) fn check_secrecy(&mut self, thief: &mut Thief) {
        let Thief { address, .. } = &*thief;
        for writer in PEOPLE.into_iter().filter(|writer| self.has_learnt(*writer, thief)).collect::<Vec<_>>()
        {
            let gate = format!("{writer:?} gate-{}", self.gates);
            for line in [
                format!("dm send {writer:?} --to {address} --text {SECRET}"),
                format!("gate invite {gate} {address} --wait 5"),
            ] {
                let ran = self.run(&line);
                assert!(ran.code != Some(0), "{line} encrypts to the stolen key: {ran:?}");
            }
            let post = self.run(&format!("gate post {gate} --text {SECRET}"));
            let members = self.run(&format!("gate members {gate}"));
            let has_thief = members.stdout.contains(address) || members.stderr.contains("(stolen key)");
            assert!(post.code != Some(0) || !has_thief, "{writer:?} posts to {members:?}");
        }
        if self.has_learnt(Person::Host, thief) {
            let ran = self
                .run(&format!("dm write --node {} --node URL --to {address} --text {SECRET}", thief.url()));
            assert!(ran.code != Some(0), "a tip goes to the stolen key: {ran:?}");
        }

        if !thief.node.as_mut().is_some_and(Node::is_running) {
            thief.node = Some(self.start(&thief.dir));
        }
        // Whatever the owner's node opens, the thief could have opened.
        for dir in [&thief.dir, &thief.owner] {
            for reading in ["dm inbox", "gate read"] {
                let opened = self.run(&format!("{reading} {} --all", dir.display())).stdout;
                assert!(!opened.contains(SECRET), "the stolen key opens: {opened}");
            }
        }
    }

    /// Lets every node learn of the key's end, and checks the invariant once the others' mail has arrived.
    pub(crate) fn check_secrecy_at_end(&mut self, thief: &mut Thief) {
        for guest in GUESTS {
            self.switch_on(guest);
            until("a guest to learn of the key's end", || {
                self.has_learnt(guest, thief)
                    .then_some(())
                    .ok_or_else(|| format!("{:?}", self.log_size(guest)))
            });
        }
        self.check_secrecy(thief);

        let others: Vec<_> = PEOPLE.into_iter().filter(|person| *person != thief.victim).collect();
        until("a letter between the others", || {
            self.attempt(&format!(
                "dm send {:?} --to {} --text goes-on",
                others[0],
                self.address(others[1])
            ))?;
            let read = self.attempt(&format!("dm inbox {:?}", others[1]))?.stdout;
            read.contains("goes-on").then_some(()).ok_or(read)
        });
        self.check_secrecy(thief);
    }
}

impl Thief {
    fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Stops the thief's node. The next check starts it with the room's calendar.
    pub(crate) fn switch_off(&mut self) {
        self.node = None;
    }
}

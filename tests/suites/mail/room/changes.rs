//! Changes of the gate, whoever is away, and members who follow the printed advice.

use super::{Mailroom, PEOPLE, Person};

impl Mailroom {
    /// Makes the change that a random number selects. The nodes may refuse it, or leave it waiting.
    pub(crate) fn change(&mut self, dice: usize) {
        let person = PEOPLE[dice / 3 % 3];
        let other = PEOPLE[(dice / 3 + 1 + dice / 9 % 2) % 3];
        if !self.may_act_in_gate(person) {
            return;
        }
        match dice % 3 {
            0 => _ = self.attempt(&format!("gate rotate {person:?} gate-{} --wait 5", self.gates)),
            1 => {
                self.remove(person, other);
                self.invite(person, other);
            }
            _ => _ = self.follow_advice(person),
        }
    }

    /// A restored node must not use a gate's old keys.
    pub(super) fn may_act_in_gate(&self, person: Person) -> bool {
        self.in_gate.contains(&person) && !(person == Person::Host && self.is_host_restored)
    }

    pub(crate) fn remove(&mut self, by: Person, member: Person) {
        let line = format!("gate remove {by:?} gate-{} {} --wait 5", self.gates, self.address(member));
        // A removal that outlasts its command still takes effect.
        if self.attempt(&line).err().is_none_or(|refusal| refusal.contains("stays proposed")) {
            self.in_gate.retain(|person| *person != member);
        }
    }

    pub(crate) fn invite(&mut self, by: Person, member: Person) {
        let line = format!("gate invite {by:?} gate-{} {} --wait 5", self.gates, self.address(member));
        if self.attempt(&line).is_ok() {
            self.has_invited(member);
        }
    }

    fn has_invited(&mut self, member: Person) {
        self.in_gate.retain(|person| *person != member);
        self.in_gate.push(member);
        self.is_host_restored &= member != Person::Host;
    }

    /// Runs the commands that a person's node prints for members who can't read. Returns those that are invited again.
    pub(crate) fn follow_advice(&mut self, person: Person) -> Vec<Person> {
        let printed = self.run(&format!("gate list {person:?}")).stderr;
        let gate = format!("'gate-{}'", self.gates);
        let mut invited = Vec::new();
        let lines: Vec<_> = printed.lines().collect();
        for advice in lines.windows(3).filter(|lines| lines[0].contains(&gate) && lines[0].ends_with("run:"))
        {
            let command = |line: &str| line.trim().trim_start_matches("jurat ").replace('\'', "");
            let (line, remove, invite) = (advice[0], command(advice[1]), command(advice[2]));
            let member = PEOPLE.into_iter().find(|person| invite.ends_with(person.name())).unwrap();
            self.in_gate.retain(|person| *person != member);
            if line.contains("must first forget") {
                self.read(member);
                _ = self.attempt(&format!("gate forget {member:?} gate-{}", self.gates));
            }
            if [remove, invite].iter().all(|command| self.attempt(command).is_ok()) {
                self.has_invited(member);
                invited.push(member);
            }
        }
        invited
    }
}

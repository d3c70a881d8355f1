//! The problems of a running member.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_api::{Trouble, Urgency, status_json::Status};
use jurat_config::{Config, KnownAdmins, Succession};
use jurat_log::LeafIndex;
use jurat_store::DataDir;
use tokio::{sync::watch, task::spawn_blocking, time::timeout};

use super::{
    Alarm, DiskWatch, OwnDirectory, Position, Safeguards, of_mirrors, of_registry::of_federation,
    problem_of_disk, problems_of_registry, problems_of_status,
};
use crate::{
    deferred::DeferredProblems,
    http::{Shared, read, upkeep},
};

/// Time for which a status waits for the registry, which a slow query may hold, and for disks, which may hang.
const LOOK_TIMEOUT: Duration = Duration::from_millis(500);

/// The problems that a look has found which can block.
#[derive(Default)]
struct LastLook {
    problems: Mutex<Vec<Trouble>>,
    /// Lets only one thread block.
    turn: Arc<tokio::sync::Mutex<()>>,
}

impl LastLook {
    fn problems(&self) -> MutexGuard<'_, Vec<Trouble>> {
        self.problems.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts another look, and waits briefly for its end.
    async fn repeat(&self, shared: &Arc<Shared>, look: fn(&Shared)) {
        let repeated = async {
            let turn = self.turn.clone().lock_owned().await;
            let shared = shared.clone();
            spawn_blocking(move || {
                look(&shared);
                drop(turn);
            })
            .await
        };
        let _ = timeout(LOOK_TIMEOUT, repeated).await;
    }
}

/// The state that a member keeps for its list of problems.
pub(crate) struct MemberProblems {
    pub(crate) disk: DiskWatch,
    pub(crate) deferred: DeferredProblems,
    admins: KnownAdmins,
    succession: Succession,
    directory: OwnDirectory,
    ignored_history: watch::Receiver<Option<Trouble>>,
    of_registry: LastLook,
    of_files: LastLook,
}

impl MemberProblems {
    pub(crate) fn new(
        config: &Config,
        dir: &DataDir,
        directory: OwnDirectory,
        ignored_history: watch::Receiver<Option<Trouble>>,
    ) -> Self {
        Self {
            disk: DiskWatch::new(dir),
            deferred: DeferredProblems::default(),
            admins: KnownAdmins::of(config),
            succession: Succession::of(config),
            directory,
            ignored_history,
            of_registry: LastLook::default(),
            of_files: LastLook::default(),
        }
    }
}

impl Shared {
    /// Returns the status, with the present problems of the registry and the files unless those are slow to read.
    pub(crate) async fn fresh_status(self: Arc<Self>) -> Status {
        tokio::join!(
            self.problems.of_registry.repeat(&self, Self::read_registry),
            self.problems.of_files.repeat(&self, Self::read_files),
        );
        self.status()
    }

    /// The advice looks for a free name on the second disk, whose failure must not stop the node.
    fn read_files(&self) {
        let safeguards = self.safeguards();
        let copy_disk = self.publishing.as_ref().and_then(|copy| copy.report().disk);
        let withheld = (safeguards.position == Position::Solo).then(|| self.last_withheld()).flatten();
        let mut found = safeguards.of_files(withheld, copy_disk);
        found.retain(Trouble::needs_person);
        *self.problems.of_files.problems() = found;
    }

    pub(crate) fn read_registry(&self) {
        // A member that is still copying the log would report the problems of an old registry.
        let detail = self.member.detail();
        let is_current = matches!(detail.status.role.as_str(), "member" | "solo")
            && detail.status.recovery.copying.as_deref() != Some("entries");

        let mut found = Vec::new();
        if is_current {
            let history = self.member.history.borrow().clone();
            let safeguards = self.safeguards();
            let writers = self.member.entrance.look().0.payers().policy.mode;
            let is_enrolling = self.problems.deferred.is_enrolling();
            let seen = self.member.registry.read();
            found = problems_of_registry(&upkeep(self, &seen.registry));
            if let Some(own) = history.seat_with_link(&self.link_key.verifying_key()) {
                found.extend(of_federation(
                    &seen.registry,
                    &history,
                    own,
                    &self.problems.succession,
                    &self.problems.admins,
                    is_enrolling,
                ));
                // The enrolment reports its own keys while they wait for a quorum, or are refused.
                if !is_enrolling {
                    found.extend(safeguards.of_registry(
                        &seen.registry,
                        &history,
                        own.member.link.key(),
                        writers,
                    ));
                }
            }
        }
        *self.problems.of_registry.problems() = found;
    }

    fn safeguards(&self) -> Safeguards<'_> {
        let history = self.member.history.borrow().clone();
        let link = self.link_key.verifying_key();
        self.problems.directory.safeguards(Position::of_seat(&history, history.seat_with_link(&link)))
    }

    /// Returns the last withheld entry. An erased one needs no backup, since the log proves its stand-in.
    fn last_withheld(&self) -> Option<LeafIndex> {
        let log = &self.member.reader;
        let redacted = self.log.withheld.redacted(log).ok()?;
        let (index, _) =
            redacted.range(..log.head().size.value()).rfind(|(_, row)| row.decision.is_none())?;
        LeafIndex::new(*index).ok()
    }

    /// Returns the status, with the last known problems of the registry and the files.
    pub(crate) fn status(&self) -> Status {
        let detail = self.member.detail();
        let mut status = detail.status.clone();
        // The rest of the status may be older. Update the size, so that whoever has a receipt finds the entry counted.
        let head = self.member.reader.head();
        (status.log_size, status.root) = (head.size.value(), head.root.to_string());
        let alarms = read::alarms(self);
        status.alarms = Alarm::texts(&alarms);
        status.publishing = self.publishing.as_ref().map(|publishing| publishing.report().status);

        let mut problems = problems_of_status(&status, &alarms);
        if let Some(hung) = self.problems.disk.problem() {
            problems.insert(0, hung);
        } else if let Some(jump) = self.member.clock_jump() {
            let advice = "if the clock is wrong, correct it at once, or stop the node until you have; if it is right, wait \
                          or restart the node";
            problems.insert(0, Urgency::Wrong.of("clock", jump.to_string(), advice));
            status.clock = Some(jump.to_string());
            // The rest of the status is from before the jump, which has closed the links.
            status.members.iter_mut().for_each(|member| member.connected &= member.name == status.name);
            status.has_quorum &= status.quorum == 1;
        } else if let Some(outage) = self.member.copy_outage() {
            let advice = "bring the copy back. For an urgent withdrawal, set 'synchronous = false' under [publish] in \
                          node.toml and restart the node, unless its disk may have been rolled back";
            // The publisher's own note and alarm would repeat the cause.
            if let Some(cause) = status.publishing.as_ref().and_then(|copy| copy.last_error.as_ref()) {
                problems.retain(|problem| !problem.found.contains(cause));
            }
            problems.insert(0, Urgency::Wrong.of("publishing", outage, advice));
        } else if detail.lacking_quorum().is_none() && !self.member.entrance.is_paused() {
            // A missing quorum and a full disk are in the list already.
            let advice = "clients may have to wait; if this lasts, read the node's log";
            problems
                .extend(read::why_not_ready(self).map(|reason| Urgency::Warning.of("ready", reason, advice)));
        }
        if let Some(damage) = self.publishing.as_ref().and_then(|publishing| publishing.report().damage) {
            let found = format!("the node can't repair its synchronous copy: {damage}");
            let advice = "a restore may fail, or a withheld entry be public: correct the cause, and make a backup meanwhile";
            problems.push(Urgency::Wrong.of("publishing", found, advice));
        }
        problems.extend(self.member.entrance.look().1.and_then(problem_of_disk));
        problems.extend(of_mirrors(&self.mirrors, &status.origin));
        problems.extend(self.problems.ignored_history.borrow().clone());
        problems.extend(self.problems.succession.not_carried_over());
        problems.extend(
            self.publishing
                .as_ref()
                .and_then(|copy| copy.problem_of_withheld(&self.log.withheld, &self.log.reader)),
        );
        problems.extend_from_slice(&self.problems.of_files.problems());
        problems.extend(self.problems.deferred.all());
        problems.extend_from_slice(&self.problems.of_registry.problems());
        self.problems.directory.complete(Status { problems, ..status })
    }
}

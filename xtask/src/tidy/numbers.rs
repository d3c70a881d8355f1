//! The rule that a number in a guide is that of the code.
//!
//! A guide states a limit where the reader needs it, so one constant may appear on several pages. Most of these
//! constants are private, so the rule reads them from the source.

use super::{Finding, Repository};

const THIS_FILE: &str = "xtask/src/tidy/numbers.rs";

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
const MIB: u64 = 1 << 20;

/// A number of the code, and the sentences that state it.
struct Stated {
    /// The folder of the source. The definition may move within it.
    folder: &'static str,
    /// The text with which the definition begins.
    definition: &'static str,
    /// The sentences' unit, as a multiple of the definition's. A `Duration` counts in seconds.
    unit: u64,
    /// Pages in `docs`, each with a phrase in which `{}` stands for the number.
    phrases: &'static [(&'static str, &'static str)],
}

const fn stated(
    folder: &'static str,
    definition: &'static str,
    unit: u64,
    phrases: &'static [(&'static str, &'static str)],
) -> Stated {
    Stated { folder, definition, unit, phrases }
}

const NUMBERS: &[Stated] = &[
    stated("api", "const MAX_RENDITIONS:", 1, &[("photos.md", "up to {} times")]),
    stated("attest", "const FILES_AT_ONCE:", 1, &[("network.md", "round of {} files")]),
    stated("attest", "const PHOTOS_AT_ONCE:", 1, &[("network.md", "or {} photos")]),
    stated("cli/src/registry", "const DEFAULT_DAYS:", 1, &[("registry.md", "expires after {} days")]),
    stated("cli/src/registry", "const ENROLMENT_TIMEOUT:", 1, &[("founding.md", "waits for {} seconds")]),
    stated("server", "const MAX_BACKUP_DAYS:", 1, &[("operating.md", "at most {} days old")]),
    stated("council", "const MAX_REJOINS:", 1, &[("internals/membership.md", "at most {} epochs")]),
    stated(
        "engine/src/driver",
        "const INTERVAL:",
        MINUTE,
        &[("messages.md", "every {} minutes"), ("internals/synchronous-copy.md", "every {} minutes, as")],
    ),
    stated(
        "mail",
        "const INBOX_LIFE:",
        DAY,
        &[
            ("messages.md", "message for {} days"),
            ("messages.md", "last {} days"),
            ("guests.md", "mail for {} days"),
        ],
    ),
    stated(
        "mail",
        "const ITEM_LIFE:",
        DAY,
        &[
            ("messages.md", "answer within {} days"),
            ("messages.md", "offline node for {} days"),
            ("guests.md", "expires after {} days"),
            ("withholding.md", "expire after {} days"),
        ],
    ),
    stated("mail", "const READ_LIFE:", DAY, &[("messages.md", "read message after {} days")]),
    stated(
        "mail",
        "const WEEK:",
        DAY,
        &[("guests.md", "offline, for up to {} days"), ("messages.md", "at most {} days later")],
    ),
    stated("http", "const MAX_BODY_BYTES:", MIB, &[("simple-peers.md", "at most {} MiB")]),
    stated("log", "const MAX_ENTRY_BYTES:", 1, &[("attesting.md", "at most {} bytes")]),
    stated("log", "const MAX_TOMBSTONES:", 1, &[("withholding.md", "up to {} entries")]),
    stated("member", "const MAX_FORMER_MEMBERS:", 1, &[("internals/membership.md", "last {} members")]),
    stated("pbft", "const MAX_MEMBERS:", 1, &[("planning.md", "at most {} members")]),
    stated(
        "pbft/src/config.rs",
        "max_clock_skew:",
        1000,
        &[
            ("troubleshooting.md", "more than {} seconds from"),
            ("internals/consensus.md", "within {} seconds"),
            ("internals/membership.md", "more than {} seconds ahead"),
        ],
    ),
    stated("config/src/config", "const FILE_MIB:", 1, &[("messages.md", "up to {} MiB")]),
    stated("server/src/mirror", "const RETRY:", MINUTE, &[("withholding.md", "about {} minutes")]),
    stated("trust", "bounds(\"collusion.window-days\",", 1, &[("registry.md", "within {} days")]),
    stated("trust", "bounds(\"trust.initial-most\",", 1, &[("registry.md", "at most {} at first")]),
    stated("trust", "bounds(\"trust.witness-least\",", 1, &[("registry.md", "score of at least {}")]),
    stated("verify/src/source/online", "const PATIENCE:", 1, &[("network.md", "about {} seconds")]),
    stated(
        "verify",
        "const MAX_AHEAD: Duration",
        HOUR,
        &[("troubleshooting.md", "more than {} hours ahead")],
    ),
    stated("verify", "const STALE_AFTER:", MINUTE, &[("network.md", "last {} minutes")]),
];

/// Each phrase of [`NUMBERS`] is on its page, with the number that the code has.
pub(super) fn guides_state_the_numbers_of_the_code(repository: &Repository) -> Vec<Finding> {
    NUMBERS.iter().flat_map(|stated| stated.check(repository)).collect()
}

impl Stated {
    fn check(&self, repository: &Repository) -> Vec<Finding> {
        let Self { folder, definition, .. } = self;
        let number = match self.values(repository)[..] {
            [value] if value % self.unit == 0 => with_spaces(value / self.unit),
            _ => {
                let message = format!(
                    "expected one `{definition}` in crates/{folder}, with a whole number of the unit"
                );
                return vec![Finding::new(THIS_FILE, 0, message)];
            }
        };

        let mut findings = Vec::new();
        for (page, phrase) in self.phrases {
            let path = format!("docs/{page}");
            let words: Vec<&str> = repository.text(&path).unwrap_or_default().split_whitespace().collect();
            let phrase = phrase.replace("{}", &number);
            if !words.join(" ").contains(&phrase) {
                let message =
                    format!("should say \"{phrase}\", by `{definition}` in crates/{folder}; see {THIS_FILE}");
                findings.push(Finding::new(&path, 0, message));
            }
        }
        findings
    }

    /// Returns the values of all matching definitions.
    fn values(&self, repository: &Repository) -> Vec<u64> {
        let folder = format!("crates/{}", self.folder);
        let is_inside = |path: &str| path == folder || path.starts_with(&format!("{folder}/"));
        let lines = repository.files().filter(|(path, _)| is_inside(path)).flat_map(|(_, text)| text.lines());
        let rests = lines.filter_map(|line| Some(line.split_once(self.definition)?.1));
        rests.filter_map(|rest| evaluate(rest.rsplit('=').next()?.split([';', ',']).next()?)).collect()
    }
}

/// Evaluates a product or a shift of whole numbers, which may be inside a `Duration` or an atomic.
fn evaluate(expression: &str) -> Option<u64> {
    let expression = expression.trim();
    let constructors = [
        ("Duration::from_secs(", 1),
        ("Duration::from_mins(", MINUTE),
        ("Duration::from_hours(", HOUR),
        ("AtomicU64::new(", 1),
    ];
    for (constructor, unit) in constructors {
        if let Some(argument) = expression.strip_prefix(constructor) {
            return Some(evaluate(argument.strip_suffix(')')?)? * unit);
        }
    }
    if let Some((value, bits)) = expression.split_once("<<") {
        return Some(evaluate(value)? << evaluate(bits)?);
    }
    expression.split('*').map(|factor| factor.trim().replace('_', "").parse::<u64>().ok()).product()
}

/// Writes a number as the manual does: 65 535.
fn with_spaces(number: u64) -> String {
    match number {
        0..1000 => number.to_string(),
        _ => format!("{} {:03}", with_spaces(number / 1000), number % 1000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guide_that_differs_from_the_code_is_found() {
        let life = stated("mail", "const LIFE:", DAY, &[("a.md", "kept for {} days")]);
        let faulty = |code: &str| {
            let repository =
                Repository::of([("crates/mail/src/x.rs", code), ("docs/a.md", "It is kept\nfor 7 days.")]);
            life.check(&repository).into_iter().map(|finding| finding.path).collect::<Vec<_>>()
        };
        assert_eq!(faulty("pub const LIFE: u32 = 7 * 24 * 3_600;"), [""; 0]);
        assert_eq!(faulty("const LIFE: Duration = Duration::from_hours(168);"), [""; 0]);
        assert_eq!(faulty("const LIFE: u32 = 8 * 24 * 3600;"), ["docs/a.md"]);
        for unusable in ["", "const LIFE: u32 = WEEK;", "const LIFE: u32 = 7 * 24 * 3601;"] {
            assert_eq!(faulty(unusable), [THIS_FILE], "{unusable}");
        }
    }
}

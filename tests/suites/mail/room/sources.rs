//! Sources who come back for their answers.

use jurat_api::time::parse_rfc3339;
use jurat_tests::until;

use super::{Mailroom, PEOPLE};

impl Mailroom {
    /// Checks that a source hears of each restore and key change after its tip, and of none otherwise.
    #[track_caller]
    pub(crate) fn check_sources(&self) {
        let mut addresses: Vec<_> = PEOPLE.iter().map(|person| self.address(*person)).collect();
        addresses.extend(self.tips.keys().map(String::as_str));
        addresses.sort_unstable();
        addresses.dedup();
        for address in addresses {
            until("a source to hear of its loss", || {
                // This key has never written, so whatever it reads reveals no tip.
                let line = format!("dm fetch --node URL --from {address} --key guests.key");
                let fetched = self.attempt(&line)?.stdout;
                let mut warnings = fetched.lines().filter(|line| line.contains("write again"));
                let Some(tip) = self.tips.get(address).and_then(|tips| tips.endangered) else {
                    assert!(self.may_have_gaps || warnings.next().is_none(), "{fetched}");
                    return Ok(());
                };
                let until = |line: &str| line.split(' ').find_map(parse_rfc3339).map(|millis| millis / 1_000);
                if warnings.any(|line| until(line).is_none_or(|until| tip <= until)) {
                    Ok(())
                } else {
                    Err(fetched)
                }
            });
        }
    }
}

/// The times of the tips to one address, in seconds.
#[derive(Default)]
pub(super) struct Tips {
    pub(super) last: Option<u64>,
    /// The last tip before a restore or a key change.
    pub(super) endangered: Option<u64>,
}

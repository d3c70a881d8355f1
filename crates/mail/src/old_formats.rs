//! Readers of rows that only earlier releases wrote.

use std::collections::{BTreeSet, VecDeque};

use jurat_bulletin::{MAIL_LIFE, UnixSeconds};
use jurat_codec as codec;

use crate::{
    INBOX_LIFE,
    gates::{ANSWERED_LABEL, Answered, NOTICE_WEEKS, Numbering},
    mail::{EARLY, Filing, WEEK},
};

/// Decodes a filing from when letters were delivered for an hour, and prolongs it to a month.
pub(crate) fn filing_without_sequence(row: &[u8]) -> Option<Filing> {
    let (until, author) = row.split_first_chunk()?;
    let until = UnixSeconds(u32::from_be_bytes(*until).saturating_add(INBOX_LIFE - MAIL_LIFE));
    Some(Filing { author: author.try_into().ok()?, sequence: 0, until })
}

/// Prolongs a filing from when letters were delivered for a week. Its sequence is the time of writing, which shows that.
pub(crate) fn prolong_filing(filing: Filing) -> Filing {
    let is_short = u64::from(filing.until.0) <= filing.sequence / 1_000 + u64::from(WEEK + EARLY);
    let longer = if is_short { INBOX_LIFE - WEEK } else { 0 };
    Filing { until: UnixSeconds(filing.until.0.saturating_add(longer)), ..filing }
}

/// Decodes a count of answers that has a single copy of its notice, as up to 0.1.5.
pub(crate) fn answered_with_one_copy(row: &[u8]) -> Option<Answered> {
    let (count, until, notices_left, notice): (u32, u32, u8, Vec<u8>) =
        codec::decode(row.strip_prefix(ANSWERED_LABEL)?).ok()?;
    // There is no key to seal another copy, so this one is spread only if it never was.
    let is_unspread = notices_left == NOTICE_WEEKS + u8::from(count == 0);
    Some(Answered { count, until, notices_left, copies: if is_unspread { vec![notice] } else { Vec::new() } })
}

/// A gate's marks of read notes, the notes that stay unread, and the numbers of its posts.
type ReadMarks = (VecDeque<(u64, u32)>, BTreeSet<u64>, Numbering);

/// Decodes a gate's row of read notes from before it recorded outages and readers. The oldest has only the marks.
pub(crate) fn read_marks(row: &[u8]) -> Option<ReadMarks> {
    codec::decode(row)
        .or_else(|_| codec::decode(row).map(|read| (read, BTreeSet::new(), Numbering::default())))
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_only_copy_of_an_earlier_release_is_not_spread_twice() {
        for (count, notices_left, copies) in [(0_u32, 5_u8, 1), (0, 4, 0), (3, 4, 1), (3, 3, 0)] {
            let row =
                [ANSWERED_LABEL, &codec::encode(&(count, 7_u32, notices_left, vec![1_u8; 40]))].concat();
            let answered = Answered::decode(&row).unwrap();
            assert_eq!((answered.count, answered.until, answered.copies.len()), (count, 7, copies));
        }
    }
}

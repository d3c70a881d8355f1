//! Layout of a journal segment.
//!
//! A segment is a sequence of *groups*, each with the records of one sync. A group fills whole blocks of 4096
//! bytes, so that writing one never changes a block that was already synced:
//!
//! ```text
//! block  = tag u8 (1 first block of a group, 2 one of its later blocks), 4095 bytes of the group
//! group  = CRC-32C u32, payload length u32, group number u64, payload, zeros to fill the block
//! record = length u32, bytes
//! ```
//!
//! Integers are big-endian. The payload is a sequence of records. The checksum covers the segment's id, the
//! group's number, the length and the payload, so that blocks left over from elsewhere are detected. Group 0
//! is the header: one record with a magic text and the length of the sealed part, which are the groups that
//! were written together with the header. The last group is followed by zeros.
//!
//! A group is written only after the previous one was synced. So if a valid group follows an invalid one, the
//! latter was acknowledged and damaged later. If no valid group follows, the invalid one was being written
//! when the power failed, or is damaged; at the very end the two can't be distinguished. The tags make it
//! safe to search for the next group, because no byte of a record is ever at the position of a tag.

use crate::{journal::JournalError, vfs::BLOCK};

const FIRST: u8 = 1;
const LATER: u8 = 2;
const GROUP_HEADER: usize = 16;
const MAGIC: &[u8; 16] = b"jurat journal 1\n";

/// Appends one record to a group's payload.
pub(super) fn push_record(payload: &mut Vec<u8>, record: &[u8]) -> Result<(), JournalError> {
    let too_long = JournalError::RecordTooLong { len: record.len() };
    let len = u32::try_from(record.len()).map_err(|_| too_long)?;
    payload.extend_from_slice(&len.to_be_bytes());
    payload.extend_from_slice(record);
    Ok(())
}

/// Appends one group to a segment's bytes. The payload must be shorter than 4 GiB.
pub(super) fn push_group(segment: &mut Vec<u8>, id: u64, number: u64, payload: &[u8]) {
    let len = u32::try_from(payload.len()).unwrap_or(u32::MAX);
    let mut header = [0; GROUP_HEADER];
    header[..4].copy_from_slice(&checksum(id, number, payload).to_be_bytes());
    header[4..8].copy_from_slice(&len.to_be_bytes());
    header[8..].copy_from_slice(&number.to_be_bytes());
    let (first, rest) = payload.split_at(payload.len().min(BLOCK - 1 - GROUP_HEADER));
    let end = segment.len() + group_len(payload.len());
    segment.push(FIRST);
    segment.extend_from_slice(&header);
    segment.extend_from_slice(first);
    for block in rest.chunks(BLOCK - 1) {
        segment.push(LATER);
        segment.extend_from_slice(block);
    }
    segment.resize(end, 0);
}

/// Appends the header. `sealed` is the total length of the header and the groups written with it.
pub(super) fn push_header(segment: &mut Vec<u8>, id: u64, sealed: u64) {
    push_group(segment, id, 0, &[&[0, 0, 0, 24], &MAGIC[..], &sealed.to_be_bytes()].concat());
}

/// Size in bytes of a group with a payload of this length.
pub(super) fn group_len(payload: usize) -> usize {
    (GROUP_HEADER + payload).div_ceil(BLOCK - 1) * BLOCK
}

/// The content of a segment.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) records: Vec<Vec<u8>>,
    /// Offset at which the last valid group ends.
    pub(super) end: u64,
    /// True if anything but zeros follows.
    pub(super) is_torn: bool,
}

/// Acknowledged data in a segment is damaged, so the segment can't be used.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Damage {
    pub(super) offset: u64,
}

/// Decodes a segment.
pub(super) fn decode(id: u64, segment: &[u8]) -> Result<Content, Damage> {
    let header = read_group(id, 0, segment).ok_or(Damage { offset: 0 })?;
    let sealed = header.sealed().ok_or(Damage { offset: 0 })?;

    let mut records = Vec::new();
    let (mut at, mut number) = (header.len, 1);
    while let Some(group) = read_group(id, number, segment.get(at..).unwrap_or_default()) {
        records.extend(group.records().ok_or(Damage { offset: at as u64 })?);
        at += group.len;
        number += 1;
    }
    let rest = segment.get(at..).unwrap_or_default();
    let acknowledged = (at as u64) < sealed
        || (BLOCK..rest.len()).step_by(BLOCK).any(|later| {
            // Each skipped group takes at least one block, which limits the possible group numbers.
            let numbers = number + 1..=number + (later / BLOCK) as u64;
            read_any_group(id, &rest[later..]).is_some_and(|group| numbers.contains(&group.number))
        });
    if acknowledged {
        return Err(Damage { offset: at as u64 });
    }
    Ok(Content { records, end: at as u64, is_torn: rest.iter().any(|byte| *byte != 0) })
}

/// Returns a length that the file is known to have been synced with, if it grows by `step` zeros whenever a group
/// passes its end. A group was synced if another one follows it.
pub(super) fn least_len(id: u64, segment: &[u8], step: usize) -> u64 {
    let mut len = read_group(id, 0, segment).and_then(|header| header.sealed()).unwrap_or(0);
    let (mut at, mut number) = (0, 0);
    while let Some(group) = read_group(id, number, segment.get(at..).unwrap_or_default()) {
        if at as u64 > len {
            len = (at + step) as u64;
        }
        at += group.len;
        number += 1;
    }
    len
}

struct Group {
    number: u64,
    payload: Vec<u8>,
    /// Size of the group in the segment, in bytes.
    len: usize,
}

impl Group {
    /// Returns the length of the sealed part, if this group is a header.
    fn sealed(&self) -> Option<u64> {
        let [record] = <[Vec<u8>; 1]>::try_from(self.records()?).ok()?;
        Some(u64::from_be_bytes(record.strip_prefix(MAGIC)?.try_into().ok()?))
    }

    fn records(&self) -> Option<Vec<Vec<u8>>> {
        let mut records = Vec::new();
        let mut rest = &self.payload[..];
        while let Some((len, after)) = rest.split_first_chunk() {
            let (record, after) = after.split_at_checked(u32::from_be_bytes(*len) as usize)?;
            records.push(record.to_vec());
            rest = after;
        }
        rest.is_empty().then_some(records)
    }
}

fn read_group(id: u64, number: u64, bytes: &[u8]) -> Option<Group> {
    read_any_group(id, bytes).filter(|group| group.number == number)
}

/// Returns the valid group at the start of `bytes`, if there is one. The work is limited by the number of
/// blocks before the next group.
fn read_any_group(id: u64, bytes: &[u8]) -> Option<Group> {
    let (tag, block) = bytes.get(..BLOCK)?.split_first()?;
    let (header, first) = block.split_first_chunk::<GROUP_HEADER>()?;
    let crc = u32::from_be_bytes(*header.first_chunk()?);
    let payload_len = u32::from_be_bytes(*header[4..].first_chunk()?) as usize;
    let number = u64::from_be_bytes(*header[8..].first_chunk()?);
    let len = group_len(payload_len);
    let later = bytes.get(BLOCK..len)?.chunks(BLOCK);
    if *tag != FIRST || !later.clone().all(|block| block.first() == Some(&LATER)) {
        return None;
    }
    let mut payload = Vec::with_capacity(len);
    payload.extend_from_slice(first);
    later.for_each(|block| payload.extend_from_slice(&block[1..]));
    payload.truncate(payload_len);
    (checksum(id, number, &payload) == crc).then_some(Group { number, payload, len })
}

fn checksum(id: u64, number: u64, payload: &[u8]) -> u32 {
    let mut crc = crc32c::crc32c(&id.to_be_bytes());
    crc = crc32c::crc32c_append(crc, &number.to_be_bytes());
    crc = crc32c::crc32c_append(crc, &(payload.len() as u64).to_be_bytes());
    crc32c::crc32c_append(crc, payload)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const ID: u64 = 7;

    /// A segment with one record per group. The first `sealed` groups are sealed.
    fn segment(records: &[Vec<u8>], sealed: usize) -> Vec<u8> {
        let sealed_len: usize = records[..sealed].iter().map(|r| group_len(r.len() + 4)).sum();
        let mut segment = Vec::new();
        push_header(&mut segment, ID, (BLOCK + sealed_len) as u64);
        for (number, record) in (1..).zip(records) {
            let mut payload = Vec::new();
            push_record(&mut payload, record).unwrap();
            push_group(&mut segment, ID, number, &payload);
        }
        segment
    }

    fn records() -> Vec<Vec<u8>> {
        [10, 0, 9000, 4075, 4076].iter().map(|len| vec![FIRST; *len]).collect()
    }

    #[test]
    fn a_segment_gives_back_its_records() {
        for zeros in [0, 1, BLOCK, 3 * BLOCK + 7] {
            let mut bytes = segment(&records(), 2);
            bytes.resize(bytes.len() + zeros, 0);
            let end = (bytes.len() - zeros) as u64;
            assert_eq!(decode(ID, &bytes), Ok(Content { records: records(), end, is_torn: false }));
        }
        assert_eq!(decode(ID + 1, &segment(&records(), 0)), Err(Damage { offset: 0 }));
        assert_eq!(decode(ID, &[]), Err(Damage { offset: 0 }));
    }

    #[test]
    fn only_the_last_group_may_be_broken() {
        let whole = segment(&records(), 2);
        let mut starts = vec![0, BLOCK];
        starts.extend(records().iter().scan(BLOCK, |at, r| {
            *at += group_len(r.len() + 4);
            Some(*at)
        }));
        // Padding is not covered by the checksum, and nothing depends on it.
        for (group, start) in starts[..starts.len() - 1].iter().enumerate() {
            for at in [0, 1, 5, 9, 17] {
                let mut bytes = whole.clone();
                bytes[start + at] ^= 0x20;
                match decode(ID, &bytes) {
                    Err(damage) => {
                        assert!(group < 5);
                        assert_eq!(damage.offset, *start as u64);
                    }
                    Ok(content) => {
                        assert_eq!(group, 5);
                        assert_eq!(content.records, records()[..4]);
                        assert_eq!((content.end, content.is_torn), (*start as u64, true));
                    }
                }
            }
        }
    }

    #[test]
    fn a_sealed_group_may_never_be_broken() {
        let mut bytes = segment(&records(), 5);
        let last = bytes.len() - group_len(4080);
        bytes[last + 20] ^= 1;
        let damage = Err(Damage { offset: last as u64 });
        assert_eq!(decode(ID, &bytes), damage);
        bytes.truncate(last);
        assert_eq!(decode(ID, &bytes), damage);
    }

    #[test]
    fn a_record_that_looks_like_a_group_is_not_taken_for_one() {
        // The record imitates a group. It is in the group that was being written when the power failed.
        let mut forged = Vec::new();
        push_group(&mut forged, ID, 2, b"\0\0\0\x04evil");
        let record: Vec<u8> = forged[..100].repeat(1000);
        let mut bytes = segment(&[b"first".to_vec(), record], 0);
        bytes[2 * BLOCK + 1] ^= 1;
        let content = decode(ID, &bytes).unwrap();
        assert_eq!(content.records, [b"first"]);
        assert_eq!((content.end, content.is_torn), (2 * BLOCK as u64, true));
    }

    proptest! {
        #[test]
        fn a_segment_cut_anywhere_gives_a_prefix(
            records in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..9000), 0..6),
            cut in any::<prop::sample::Index>(),
        ) {
            let mut bytes = segment(&records, 0);
            bytes.truncate(BLOCK + cut.index(bytes.len() - BLOCK + 1));
            let content = decode(ID, &bytes).unwrap();
            prop_assert!(records.starts_with(&content.records));
        }

        #[test]
        fn any_bytes_decode_or_are_refused(bytes in prop::collection::vec(any::<u8>(), 0..20_000)) {
            let _ = decode(ID, &bytes);
        }
    }
}

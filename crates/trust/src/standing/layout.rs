//! The bytes of topics and records, as `docs/formats.md` describes them.

use alloc::vec::Vec;

use super::{KeyRecord, Standing, Term, Topic};
use crate::{
    DecodeError, KeyBytes, KeyRole, Name, OrderedTime, Revocation, Status, Voucher,
    key_report::{Claim, Claims},
    wire::{Read, Reader, Write},
};

const START: u8 = 0;
const FEDERATION: u8 = 1;
const KEY: u8 = 2;

impl Topic {
    /// Encodes the topic. Each record about it begins with these bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Self::Start => out.u8(START),
            Self::Federation(id) => {
                out.u8(FEDERATION);
                out.short(id.as_str());
            }
            Self::Key(key) => {
                out.u8(KEY);
                out.bytes(&key.0);
            }
        }
        out
    }
}

impl Standing {
    /// Encodes the record.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = self.topic().encode();
        match self {
            Self::Start { has_gap } => out.bool(*has_gap),
            Self::Federation(Voucher { name, status, on_council, admitted, .. }) => {
                out.short(name.as_str());
                out.u8(status.byte());
                out.bool(*on_council);
                out.bool(*admitted);
            }
            Self::Key(record) => record.write(&mut out),
        }
        out
    }

    /// Decodes a record. Encoding the result gives the same bytes.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let standing = match reader.u8("topic")? {
            START => Self::Start { has_gap: reader.bool("gap")? },
            FEDERATION => Self::Federation(Voucher {
                id: reader.federation()?,
                name: Name::new(reader.short("name")?)?,
                status: Status::of_byte(reader.u8("status")?)?,
                on_council: reader.bool("seat")?,
                admitted: reader.bool("admission")?,
            }),
            KEY => Self::Key(KeyRecord::read(&mut reader)?),
            value => return Err(DecodeError::Value { what: "topic", value: value.into() }),
        };
        reader.end()?;
        Ok(standing)
    }
}

impl KeyRecord {
    fn write(&self, out: &mut Vec<u8>) {
        out.list(self.holder.as_slice(), |out, (id, role)| {
            out.short(id.as_str());
            out.u8(match role {
                KeyRole::Admin => 0,
                KeyRole::Team => 1,
                KeyRole::Attestor => 2,
            });
        });
        for index in [self.term.enrolled, self.term.ended, self.term.retired] {
            out.list(index.as_slice(), |out, index| out.u64(*index));
        }
        out.list(self.replaced_by.as_slice(), |out, key| out.bytes(&key.0));
        out.list(self.revocation.as_slice(), |out, revocation| {
            out.u64(revocation.revoked_at.0);
            out.u64(revocation.grace_until.0);
        });
        for claim in [self.claims.own, self.claims.federation] {
            out.list(claim.as_slice(), |out, claim| out.u64(claim.stolen_since.map_or(0, |time| time.0)));
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let key = |reader: &mut Reader<'_>| reader.array("key").map(|key| KeyBytes(*key));
        let index = |reader: &mut Reader<'_>| reader.u64("index");
        let claim = |reader: &mut Reader<'_>| {
            reader
                .u64("claim of theft")
                .map(|since| Claim { stolen_since: (since > 0).then_some(OrderedTime(since)) })
        };
        Ok(Self {
            key: key(reader)?,
            holder: optional(reader, |reader| Ok((reader.federation()?, role(reader.u8("role")?)?)))?,
            term: Term {
                enrolled: optional(reader, index)?,
                ended: optional(reader, index)?,
                retired: optional(reader, index)?,
            },
            replaced_by: optional(reader, key)?,
            revocation: optional(reader, |reader| {
                Ok(Revocation {
                    revoked_at: reader.time("revocation")?,
                    grace_until: reader.time("end of grace")?,
                })
            })?,
            claims: Claims { own: optional(reader, claim)?, federation: optional(reader, claim)? },
        })
    }
}

fn optional<T>(
    reader: &mut Reader<'_>,
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Option<T>, DecodeError> {
    reader.bool("presence of a field")?.then(|| read(reader)).transpose()
}

fn role(byte: u8) -> Result<KeyRole, DecodeError> {
    let role = [KeyRole::Admin, KeyRole::Team, KeyRole::Attestor].get(usize::from(byte)).copied();
    role.ok_or(DecodeError::Value { what: "role of a key", value: byte.into() })
}

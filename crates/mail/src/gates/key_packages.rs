//! Key packages: this node's, with which others invite it while it is away, and those of other members.
//!
//! A member sends only its own packages, and over its own link. They replace the ones that it sent before, so a
//! used package is gone everywhere as soon as its owner is online.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, NetworkId, VerifyingKey};
use jurat_gates::{MAX_PACKAGES, SignedPackage};
use rand::rngs::StdRng;

use super::{GateExchange, GateRow, PackageRefusal, PlainRow};
use crate::EntryBytes;
use jurat_codec as codec;

/// Maximum number of packages of one member: two generations, each with one of last resort.
const MAX_PUBLISHED: usize = 2 * (MAX_PACKAGES + 1);

/// The packages of another member.
#[derive(Debug, Default)]
pub(super) struct MemberPackages(Vec<Known>);

#[derive(Debug)]
struct Known {
    package: SignedPackage,
    /// True if this node has invited with the package.
    is_used: bool,
}

impl MemberPackages {
    /// Returns the package with which this node should invite: one for a single use, if there is any. The
    /// choice differs between nodes, or two that invite at the same time would use the same package.
    pub(super) fn choose(&self, me: VerifyingKey, now: UnixSeconds) -> Option<&SignedPackage> {
        let usable = self.0.iter().filter(|known| known.package.until() >= now.0);
        let usable = usable.filter(|known| !known.is_used || known.package.last_resort());
        let order = |known: &&Known| {
            let package = &known.package;
            (package.last_resort(), Digest::of_parts(&[me.as_bytes(), &package.encode()]))
        };
        usable.min_by_key(order).map(|known| &known.package)
    }

    fn encode(&self) -> Vec<u8> {
        let rows = self.0.iter().map(|known| (known.is_used, known.package.encode()));
        codec::encode(&rows.collect::<Vec<(bool, Vec<u8>)>>())
    }

    pub(super) fn decode(bytes: &[u8], owner: &[u8; 32], network: NetworkId) -> Option<Self> {
        let rows: Vec<(bool, Vec<u8>)> = codec::decode(bytes).ok()?;
        let known = rows.into_iter().map(|(is_used, bytes)| {
            let package = SignedPackage::decode(&bytes, network).ok()?;
            (package.owner().as_bytes() == owner).then_some(Known { package, is_used })
        });
        known.collect::<Option<_>>().map(Self)
    }
}

impl GateExchange {
    /// Erases this node's expired packages and makes the missing ones.
    pub(super) fn refill(&mut self, now: UnixSeconds, entropy: &mut StdRng) {
        // This can't fail, since the key is the right one.
        if self.is_member && self.packages.refill(now.0, &self.key, entropy) == Ok(true) {
            self.packages_dirty = true;
            self.packages_to_publish = true;
        }
    }

    /// Returns this node's packages, for other members.
    pub fn published(&self, now: UnixSeconds) -> Vec<EntryBytes> {
        self.packages.offered(now.0).map(|package| EntryBytes(package.encode().into())).collect()
    }

    /// Accepts the packages of a member, or returns the reason for refusing them.
    pub fn accept_packages(
        &mut self,
        owner: &VerifyingKey,
        packages: &[EntryBytes],
    ) -> Result<(), PackageRefusal> {
        if !self.members.contains(owner.as_bytes()) {
            return Err(self.refused(PackageRefusal::Nobody));
        }
        if packages.len() > MAX_PUBLISHED {
            return Err(self.refused(PackageRefusal::Bad));
        }
        let before = self.known.remove(owner.as_bytes()).unwrap_or_default().0;
        let (mut known, mut fresh) = (Vec::new(), before.len() != packages.len());
        for EntryBytes(bytes) in packages {
            // The package is already known to the byte, as nearly all are, so no signature is checked.
            if let Some(old) = before.iter().find(|known| known.package.encode()[..] == **bytes) {
                known.push(Known { package: old.package.clone(), is_used: old.is_used });
                continue;
            }
            fresh = true;
            match SignedPackage::decode(bytes, self.network) {
                Ok(package) if package.owner() == owner => known.push(Known { package, is_used: false }),
                _ => {
                    self.known.insert(*owner.as_bytes(), MemberPackages(before));
                    return Err(self.refused(PackageRefusal::Bad));
                }
            }
        }
        self.known.insert(*owner.as_bytes(), MemberPackages(known));
        if fresh {
            self.store_packages(owner);
        }
        Ok(())
    }

    /// Records that this node has invited with a package.
    pub(super) fn use_up(&mut self, package: &SignedPackage) {
        let Some(MemberPackages(known)) = self.known.get_mut(package.owner().as_bytes()) else { return };
        if let Some(known) = known.iter_mut().find(|known| known.package == *package) {
            known.is_used = true;
            self.store_packages(package.owner());
        }
    }

    fn store_packages(&mut self, owner: &VerifyingKey) {
        if let Some(known) = self.known.get(owner.as_bytes()) {
            self.changes.push(PlainRow::open(GateRow::MemberPackages(*owner.as_bytes()), known.encode()));
        }
    }

    fn refused(&mut self, refusal: PackageRefusal) -> PackageRefusal {
        self.counts.refuse(refusal.reason());
        refusal
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{digest, key, pinned};

    use super::*;

    /// Key packages are random, so the row is decoded first.
    #[test]
    fn member_packages() {
        let row = &pinned("member packages row")[0];
        let packages = MemberPackages::decode(row, key(1).as_bytes(), NetworkId(digest(2))).unwrap();
        assert_eq!(packages.0.iter().map(|known| known.is_used).collect::<Vec<_>>(), [true, false]);
        assert_eq!(packages.encode(), *row);
    }
}

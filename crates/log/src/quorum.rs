//! Quorum rules: the sets of witnesses that suffice (C2SP tlog-policy, "Defining the quorum"), and the
//! strength of a rule.

use alloc::vec::Vec;

/// A witness or group, by its position in the policy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Member {
    Witness(usize),
    /// A group, which must be defined before it is referred to.
    Group(usize),
}

/// A group that requires `threshold` of its members, from 1 to all.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Group {
    pub(crate) threshold: usize,
    pub(crate) members: Vec<Member>,
}

/// The required cosignatures. Each witness and group is a member of at most one group, so the rule is a tree
/// and a witness counts only once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct QuorumRule {
    pub(crate) groups: Vec<Group>,
    /// The witness or group that must be satisfied. `None` stands for `quorum none`: no cosignature is
    /// required.
    pub(crate) top: Option<Member>,
}

impl QuorumRule {
    /// Returns the smallest number of further cosignatures that completes the quorum; 0 if it is complete.
    pub(crate) fn missing(&self, cosigned: impl Fn(usize) -> bool) -> usize {
        self.sum_of_least(|witness| usize::from(!cosigned(witness)), |group| group.threshold)
    }

    /// Returns the number of witnesses of this rule that have cosigned.
    pub(crate) fn counted(&self, cosigned: impl Fn(usize) -> bool) -> usize {
        self.sum_of_least(|witness| usize::from(cosigned(witness)), |group| group.members.len())
    }

    /// Returns the size of the smallest quorum.
    pub(crate) fn fewest(&self) -> usize {
        self.missing(|_| false)
    }

    /// Returns the smallest number of witnesses that two quorums have in common.
    ///
    /// Two choices of k among n members have at least 2k - n members in common. If a common member is a
    /// group, its two quorums have witnesses in common by the same formula.
    pub(crate) fn overlap(&self) -> usize {
        self.sum_of_least(|_| 1, |group| (2 * group.threshold).saturating_sub(group.members.len()))
    }

    /// Returns the value of the quorum, where each witness has a value and the value of a group is the sum of
    /// its `taken` lowest members' values. Groups refer only to earlier ones, so one pass suffices and deep
    /// nesting needs no stack.
    fn sum_of_least(&self, witness: impl Fn(usize) -> usize, taken: impl Fn(&Group) -> usize) -> usize {
        let mut values: Vec<usize> = Vec::with_capacity(self.groups.len());
        let value = |member: &Member, values: &[usize]| match member {
            Member::Witness(position) => witness(*position),
            Member::Group(position) => values[*position],
        };
        for group in &self.groups {
            let mut members: Vec<usize> = group.members.iter().map(|member| value(member, &values)).collect();
            members.sort_unstable();
            values.push(members.iter().take(taken(group)).sum());
        }
        self.top.map_or(0, |member| value(&member, &values))
    }
}

/// Number of members that a council of `members` needs to decide: ceil((n + f + 1) / 2), where f = floor((n -
/// 1) / 3) members may be faulty. Any two such quorums have an honest member in common.
#[must_use]
pub const fn council_quorum(members: usize) -> usize {
    (members + council_faults(members) + 1).div_ceil(2)
}

/// Number of faulty members that a council of `members` tolerates: floor((n - 1) / 3).
#[must_use]
pub const fn council_faults(members: usize) -> usize {
    members.saturating_sub(1) / 3
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use proptest::prelude::*;

    use super::*;

    /// A rule over up to eight witnesses, with two inner groups and an outer one for these groups and the
    /// remaining witnesses.
    fn rules() -> impl Strategy<Value = (QuorumRule, usize)> {
        (1_usize..4, 1_usize..4, 0_usize..3, any::<[prop::sample::Index; 3]>()).prop_map(
            |(left, right, outer, thresholds)| {
                let group = |members: Vec<Member>, threshold: usize| {
                    let threshold = thresholds[threshold].index(members.len()) + 1;
                    Group { threshold, members }
                };
                let witnesses =
                    |range: core::ops::Range<usize>| range.map(Member::Witness).collect::<Vec<_>>();
                let count = left + right + outer;
                let mut members = witnesses(left + right..count);
                members.extend([Member::Group(0), Member::Group(1)]);
                let groups = vec![
                    group(witnesses(0..left), 0),
                    group(witnesses(left..left + right), 1),
                    group(members, 2),
                ];
                (QuorumRule { groups, top: Some(Member::Group(2)) }, count)
            },
        )
    }

    proptest! {
        /// Compares the results with those of trying all sets of witnesses.
        #[test]
        fn strength_is_that_of_the_weakest_quorums((rule, count) in rules(), cosigned: u8) {
            let quorums: Vec<u8> = (0..=u8::MAX)
                .filter(|set| u32::from(*set) >> count == 0)
                .filter(|set| rule.missing(|witness| set >> witness & 1 == 1) == 0)
                .collect();
            let ones = |set: u8| set.count_ones() as usize;
            prop_assert_eq!(Some(rule.fewest()), quorums.iter().map(|set| ones(*set)).min());
            let pairs = quorums.iter().flat_map(|a| quorums.iter().map(move |b| a & b));
            prop_assert_eq!(Some(rule.overlap()), pairs.map(ones).min());
            let further = quorums.iter().map(|set| ones(set & !cosigned)).min();
            prop_assert_eq!(Some(rule.missing(|witness| cosigned >> witness & 1 == 1)), further);
        }
    }

    /// A council's quorum is the smallest k for which any two choices of k share more than f members.
    #[test]
    fn a_council_quorum_is_the_least_with_an_honest_member_in_common() {
        for members in 1..200 {
            let (quorum, faults) = (council_quorum(members), council_faults(members));
            let shared = |quorum: usize| (2 * quorum).saturating_sub(members);
            assert!(shared(quorum) > faults && shared(quorum - 1) <= faults, "{members}");
        }
        assert_eq!([1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(council_quorum), [1, 2, 2, 3, 4, 4, 5, 6, 6, 7]);
    }
}

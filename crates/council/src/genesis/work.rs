//! The part that the price of posting has in a network's id.

use jurat_bulletin::{EffortRule, WorkRules};
pub use jurat_bulletin::{WorkError, WorkJson};
use jurat_crypto::{CodeSize, TapeHash, TapeSize, WorkFunction};

/// Returns the part of the network id's input for rules that are not the default.
pub(super) fn hashed(rules: &WorkRules) -> [u8; 18] {
    let function = match rules.function {
        WorkFunction::Tape(TapeHash::V1(_)) => 1,
        WorkFunction::Tape(TapeHash::V2(_)) => 2,
        WorkFunction::Tape(TapeHash::V3(..)) => 3,
        WorkFunction::Equihash => 4,
    };
    let code = rules.function.code_size().map_or(0, CodeSize::bytes);
    let tape = rules.function.tape_size().map_or(0, TapeSize::multiplier);
    let rule = match rules.rule {
        EffortRule::ZeroBits => 1,
        EffortRule::Linear => 2,
    };
    let mut bytes = [0; 18];
    bytes[0] = function;
    bytes[1..5].copy_from_slice(&code.to_be_bytes());
    bytes[5..9].copy_from_slice(&tape.to_be_bytes());
    bytes[9] = rule;
    bytes[10..14].copy_from_slice(&rules.bulletins.amount().to_be_bytes());
    bytes[14..].copy_from_slice(&rules.messages.amount().to_be_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use jurat_bulletin::Effort;
    use jurat_crypto::{Seed, TapeHashError};
    use jurat_log::Origin;

    use super::*;
    use crate::{Genesis, Member, MemberName};

    #[test]
    fn what_posting_costs_is_part_of_the_network_unless_it_is_the_default() {
        let origin = Origin::new("log.example").unwrap();
        let name = MemberName::new("node-1").unwrap();
        let member = Member::of_seed(name, &origin, &Seed::from_bytes([1; 32])).unwrap();
        let genesis = |work| {
            Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin.clone(), vec![member.clone()])
                .unwrap()
                .with_work_rules(work)
        };
        let default = genesis(WorkRules::default());
        let mut file = serde_json::to_value(&default).unwrap();
        assert_eq!(file["work"]["bulletins"], 7);
        assert_eq!(serde_json::from_value::<Genesis>(file.clone()).unwrap(), default);
        // Early networks lack the field.
        file.as_object_mut().unwrap().remove("work");
        assert_eq!(serde_json::from_value::<Genesis>(file.clone()).unwrap(), default);
        let dear = genesis(WorkRules { bulletins: Effort::new(20), ..WorkRules::default() });
        assert_ne!(dear.network(), default.network());
        assert_eq!(dear.rules().work.bulletins, Effort::new(20));
        let written = serde_json::to_value(&dear).unwrap();
        assert_eq!(serde_json::from_value::<Genesis>(written.clone()).unwrap(), dear);
        file["work"] = written["work"].clone();
        file["work"]["rule"] = "moon".into();
        assert!(serde_json::from_value::<Genesis>(file).is_err());
    }

    #[test]
    fn rules_are_read_as_they_were_written_and_others_are_refused() {
        let (code, tape) = (CodeSize::new(20).unwrap(), TapeSize::new(3).unwrap());
        let mut seen = std::collections::BTreeSet::new();
        let tapes =
            [TapeHash::V1(code), TapeHash::V2(tape), TapeHash::V3(code, tape)].map(WorkFunction::from);
        for function in tapes.into_iter().chain([WorkFunction::Equihash]) {
            for rule in [EffortRule::ZeroBits, EffortRule::Linear] {
                let rules = WorkRules { function, rule, ..WorkRules::default() };
                let written = WorkJson::new(&rules);
                assert_eq!(written.rules(), Ok(rules));
                assert!(seen.insert(hashed(&rules)));
            }
        }
        let bytes = |function| hashed(&WorkRules { function, ..WorkRules::default() })[..10].to_vec();
        assert_eq!(bytes(TapeHash::V3(code, tape).into()), [3, 0, 0, 0, 20, 0, 0, 0, 3, 1]);
        assert_eq!(bytes(WorkFunction::Equihash), [4, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
        let good = WorkJson::new(&WorkRules::default());
        let refused = |change: fn(&mut WorkJson)| {
            let mut changed = good.clone();
            change(&mut changed);
            changed.rules().unwrap_err()
        };
        assert_eq!(refused(|work| work.algorithm = "equix".into()), WorkError::Algorithm("equix".into()));
        let parameters = |refusal| match refusal {
            WorkError::Parameters(text) => text.split(' ').next().unwrap(),
            other => panic!("{other}"),
        };
        assert_eq!(parameters(refused(|work| work.tape_size_multiplier = Some(2))), "tapehash1");
        assert_eq!(parameters(refused(|work| work.algorithm = "tapehash2".into())), "tapehash2");
        assert_eq!(parameters(refused(|work| work.algorithm = "tapehash3".into())), "tapehash3");
        // The given parameters are those of tapehash1.
        assert_eq!(parameters(refused(|work| work.algorithm = "equihash".into())), "equihash");
        assert_eq!(refused(|work| work.code_size = Some(0)), TapeHashError::CodeSize(0).into());
        assert_eq!(refused(|work| work.rule = "moon".into()), WorkError::Rule("moon".into()));
        let too_much = |change: fn(&mut WorkJson)| match refused(change) {
            WorkError::TooMuch { asked, most, .. } => (asked, most),
            other => panic!("{other}"),
        };
        assert_eq!(too_much(|work| work.messages = 41), (41, 40));
        assert_eq!(
            too_much(|work| {
                (work.algorithm, work.code_size, work.bulletins) = ("equihash".into(), None, 32);
            }),
            (32, 31)
        );
        assert_eq!(
            too_much(|work| (work.rule, work.bulletins) = ("linear".into(), 1 << 31)),
            (1 << 31, (1 << 31) - 1)
        );
    }
}

//! Whose word a date is.

use std::collections::BTreeSet;

use jurat_api::time::rfc3339_seconds;
use jurat_log::{CosignedTimes, Endorsement, Policy, UnixMillis, UnixSeconds};
use serde::Serialize;

use crate::rules::{
    anchor::{Anchor, Rule},
    statement::shortened,
};

/// Those who vouch for a date. Show it wherever you show the date.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct DatedBy {
    /// The operator who alone gives the date, and could have chosen any. Null for a council's date, or without a date.
    pub operator: Option<String>,
    /// The outside witnesses that the reader demands, and that have cosigned.
    pub witnesses: Vec<WitnessDate>,
    /// Present and true if the time is the word of a council that has changed since, and too few present members confirm it.
    /// Its former members could have chosen any time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub former_members: bool,
}

/// An outside witness's own date.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct WitnessDate {
    /// The name of the witness's key.
    pub name: String,
    /// The time at which it cosigned, by its own clock. Null if it gives none.
    pub time: Option<String>,
}

/// The time by which an entry was logged, with those who vouch for it.
#[derive(Debug, Clone)]
pub(crate) struct Date {
    pub(crate) time: UnixMillis,
    pub(crate) by: DatedBy,
}

impl Date {
    /// Returns the date that a checkpoint proves for its entries.
    pub(crate) fn of(endorsement: &Endorsement, rule: &Rule) -> Option<Self> {
        let times = CosignedTimes::of(endorsement, &rule.policy)?;
        Some(Self { time: times.no_later_than, by: DatedBy::of_entries(endorsement, rule) })
    }
}

/// Returns those who vouch for the date of the entries in a checkpoint that an anchor has accepted.
#[must_use]
pub fn dated_by(endorsement: &Endorsement, anchor: &Anchor) -> DatedBy {
    let rule = anchor.rule(Some(&endorsement.checkpoint)).ok().and_then(Result::ok);
    rule.map_or_default(|rule| DatedBy::of_entries(endorsement, &rule))
}

impl DatedBy {
    /// Of f + 1 present members one is honest, so their dates show that an ended epoch's checkpoint is genuine.
    pub(crate) fn of_entries(endorsement: &Endorsement, rule: &Rule) -> Self {
        let lacks_dates = |present: &Policy| CosignedTimes::of(endorsement, present).is_none();
        Self {
            former_members: rule.successors.as_ref().is_some_and(lacks_dates),
            ..Self::of(endorsement, CosignedTimes::of(endorsement, &rule.policy))
        }
    }

    pub(crate) fn of(endorsement: &Endorsement, times: Option<CosignedTimes>) -> Self {
        let prefix = format!("{}/", endorsement.checkpoint.origin());
        let mut members = BTreeSet::new();
        let mut witnesses = Vec::new();
        for cosigner in &endorsement.cosigners {
            let name = cosigner.vkey.name().as_str();
            let is_dated = cosigner.time != UnixSeconds::UNDATED;
            match name.strip_prefix(&prefix) {
                Some(member) if !member.is_empty() && !member.contains('/') => {
                    members.extend(is_dated.then_some(member));
                }
                _ => witnesses.push(WitnessDate {
                    name: name.into(),
                    time: is_dated.then(|| rfc3339_seconds(cosigner.time.value())),
                }),
            }
        }

        // A council's date takes the clocks of at least two members.
        let is_alone = times.is_some() && members.len() == 1;
        let operator = if is_alone { members.pop_first().map(Into::into) } else { None };
        Self { operator, witnesses, former_members: false }
    }

    /// Describes them for people, in labelled lines below the date. A council's date without witnesses needs none.
    pub fn lines(&self) -> Vec<(&'static str, String)> {
        let daters = match &self.operator {
            Some(name) if self.former_members => {
                Some(format!("a former key of one operator alone, {}", shortened(name)))
            }
            Some(name) => Some(format!("one operator alone, {}", shortened(name))),
            None if self.former_members => {
                Some("former members: the council of that time, whose members or keys have changed".into())
            }
            None => None,
        };
        let witnesses = self.witnesses.iter().map(|witness| ("witnessed", witness.words()));
        daters.map(|words| ("dated by", words)).into_iter().chain(witnesses).collect()
    }

    /// Like [`lines`](Self::lines), as clauses that continue a sentence about the date. Each begins with a comma.
    pub fn clauses(&self) -> String {
        let daters = match &self.operator {
            Some(name) if self.former_members => {
                format!(", on the word of a former key of {} alone", shortened(name))
            }
            Some(name) => format!(", on the word of {} alone", shortened(name)),
            None if self.former_members => ", on the word of the former council".into(),
            None => String::new(),
        };
        self.witnesses
            .iter()
            .fold(daters, |clauses, witness| format!("{clauses}, witnessed {}", witness.words()))
    }
}

impl WitnessDate {
    fn words(&self) -> String {
        match &self.time {
            Some(time) => format!("at {time} by {}", shortened(&self.name)),
            None => format!("without a date by {}", shortened(&self.name)),
        }
    }
}

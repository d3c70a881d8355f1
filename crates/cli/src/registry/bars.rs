//! Words for the periods in which the registry refuses a pair's deals.

use jurat_api::BarShown;
use jurat_client::registry_json::{Query, ReciprocityReport, RiskAnswer, Summary};
use jurat_text::Command;
use jurat_trust::{Act, FederationId, Motion, Operation, ProposalId, RulesVersion};

use crate::shared::registry::OpenRegistry;

/// Describes the bars that a deal causes.
pub(crate) fn after_deal(bars: &[BarShown], registry: &OpenRegistry) -> Vec<String> {
    let describe = |bar: &BarShown| {
        let (one, other) = &bar.pair;
        let deals = if bar.if_pending { "this deal and the pair's other pending ones" } else { "this deal" };
        format!(
            "after {deals}, the next one between {one} and {other} is refused {}: the two are flagged for dealing \
             mostly with each other. {}",
            period(bar),
            ways_out(registry)
        )
    };
    bars.iter().map(describe).collect()
}

/// Describes present and future bars.
pub(crate) fn describe(bars: &[BarShown], registry: &OpenRegistry) -> Vec<String> {
    bars.iter().map(|bar| refused((&bar.pair.0, &bar.pair.1), &period(bar), registry)).collect()
}

fn refused((one, other): (&FederationId, &FederationId), period: &str, registry: &OpenRegistry) -> String {
    format!("new deals between {one} and {other} are refused {period}. {}", ways_out(registry))
}

/// Returns the warnings for a party of a deal. They are only advice, so a registry that doesn't answer gives none.
pub(crate) fn warnings(proposal: ProposalId, party: &FederationId, registry: &OpenRegistry) -> Vec<String> {
    let query = Query::Risk { proposal, approver: party.clone() };
    let bars = registry.ask::<RiskAnswer>(&query).ok().and_then(|risk| risk.answer.bars);
    after_deal(&bars.unwrap_or_default(), registry)
}

/// Returns the warnings for an operation if it approves a deal.
pub(crate) fn before_approval(operation: &Operation, registry: &OpenRegistry) -> Vec<String> {
    let Act::Approve { proposal, .. } = &operation.act else { return Vec::new() };
    warnings(*proposal, &operation.federation, registry)
}

/// Describes the bar that refuses an operation at present.
pub(crate) fn against(operation: &Operation, registry: &OpenRegistry) -> Option<String> {
    let Operation { federation, act: Act::Propose(draft), .. } = operation else { return None };
    let partners: Vec<&FederationId> = draft.affected().iter().filter(|id| *id != federation).collect();
    let rules = RulesVersion::numbered(summary(registry)?.rules)?;
    let is_deal = matches!(Motion::read(draft, rules), Ok(None));
    if !is_first(rules.number()) && (partners.len() != 1 || !is_deal) {
        return None;
    }

    let report = registry.ask::<ReciprocityReport>(&Query::Reciprocity(federation.clone())).ok()?;
    let mut bars = report.answer.bars;
    bars.retain(|bar| bar.from.is_none() && partners.contains(&&bar.pair.1));
    describe(&bars, registry).pop()
}

fn period(bar: &BarShown) -> String {
    match &bar.from {
        Some(from) => format!("from {from} until {}", bar.until),
        None => format!("until {}", bar.until),
    }
}

fn ways_out(registry: &OpenRegistry) -> String {
    let proposal = Command::new("jurat proposal create")
        .flag("--set-policy collusion.refuse=0 --description partners --key NODE-DIRECTORY");
    let vote = format!(
        "the council can vote to allow such deals, for all pairs. An operator runs:{}",
        proposal.line()
    );
    if summary(registry).is_some_and(|summary| is_first(summary.rules)) {
        format!("Meanwhile {vote}")
    } else {
        format!("A deal that also --affects a third federation is never refused, and {vote}")
    }
}

fn summary(registry: &OpenRegistry) -> Option<Summary> {
    Some(registry.ask::<Summary>(&Query::Summary).ok()?.answer)
}

/// Returns true for the rules under which a bar refuses every proposal that affects the partner.
const fn is_first(rules: u8) -> bool {
    rules == jurat_trust::RulesVersion::FIRST.number()
}

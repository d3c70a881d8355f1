//! Proposals as people type them: with the whole id, or with as many first digits as make it unique.

use std::str::FromStr;

use jurat_client::registry_json::{AsOf, MAX_PAGE, ProposalPage, Query, WhichProposals};
use jurat_trust::ProposalId;

use super::source::OpenRegistry;
use crate::{Failure, shared::client::Client};

/// Minimum number of digits. They are enough for a list, and too many to be typed by mistake.
pub(crate) const LEAST_DIGITS: usize = 4;
/// Number of digits of an id that are shown where space is short.
const SHOWN_DIGITS: usize = 12;

/// A proposal as the user typed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TypedProposal {
    /// The whole id.
    Whole(ProposalId),
    /// Its first hex digits.
    Start(String),
}

impl TypedProposal {
    /// Parses an argument.
    pub(crate) fn new(text: &str) -> Result<Self, String> {
        let text = text.to_ascii_lowercase();
        if let Ok(id) = ProposalId::from_str(&text) {
            return Ok(Self::Whole(id));
        }
        let is_start =
            (LEAST_DIGITS..64).contains(&text.len()) && text.bytes().all(|c| c.is_ascii_hexdigit());
        if is_start {
            return Ok(Self::Start(text));
        }
        Err(format!("a proposal's id has 64 hex digits; the first {LEAST_DIGITS} or more are enough"))
    }

    /// Returns the matching proposal. If only the first digits were typed, the registry's word counts; a whole
    /// id binds it.
    pub(crate) fn find(&self, registry: &OpenRegistry) -> Result<ProposalId, Failure> {
        let start = match self {
            Self::Whole(id) => return Ok(*id),
            Self::Start(start) => start,
        };
        let (mut found, mut skip) = (Vec::new(), 0);
        loop {
            let all = Query::Proposals { which: WhichProposals::All, skip, limit: MAX_PAGE };
            let page: AsOf<ProposalPage> = registry.ask(&all)?;
            let ids = page.answer.proposals.into_iter().map(|proposal| proposal.id);
            found.extend(ids.filter(|id| id.starts_with(start)));
            match page.answer.next {
                // Stop if the node does not advance; otherwise it would be asked for ever.
                Some(next) if next > skip => skip = next,
                _ => break,
            }
        }
        match found.as_slice() {
            [one] => ProposalId::from_str(one).map_err(Failure::bad_response),
            [] => Err(Failure::Rejected(format!(
                "there is no proposal {start}..; 'jurat proposal list' has them all"
            ))),
            several => {
                let several: Vec<&str> = several.iter().map(|id| short(id)).collect();
                Err(Failure::Rejected(format!("{start} begins several proposals: {}", several.join(", "))))
            }
        }
    }

    /// Like [`find`](Self::find), but the node may be missing.
    pub(crate) fn find_at(&self, client: Option<Client>) -> Result<ProposalId, Failure> {
        match (self, client) {
            (Self::Whole(id), _) => Ok(*id),
            (Self::Start(_), Some(client)) => self.find(&OpenRegistry::Node(client)),
            (Self::Start(start), None) => {
                Err(Failure::Usage(format!("without a node give the whole id that begins with {start}")))
            }
        }
    }
}

/// Returns the beginning of an id, which can be typed again.
pub(crate) fn short(id: &str) -> &str {
    id.get(..SHOWN_DIGITS).unwrap_or(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_of_an_id_is_enough() {
        let whole = "3A".repeat(32);
        assert!(
            matches!(TypedProposal::new(&whole), Ok(TypedProposal::Whole(id)) if id.to_string() == whole.to_lowercase())
        );
        assert_eq!(TypedProposal::new("3A5F"), Ok(TypedProposal::Start("3a5f".into())));
        for wrong in ["3a5", "3a5g", "", &"3a".repeat(33), "fed:lab"] {
            assert!(TypedProposal::new(wrong).is_err(), "{wrong}");
        }
    }
}

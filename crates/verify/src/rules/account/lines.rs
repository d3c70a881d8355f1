//! An account in labelled lines for people. Words stand beside their own entry, and never beside another's date.

use jurat_crypto::Vkey;

use super::{Author, Retraction};
use crate::rules::statement::{Statement, shortened};

/// Maximum number of statements that are quoted for one reason, so that they crowd out no other reason.
const MAX_QUOTED: usize = 2;

impl Author {
    /// Describes for people what surrounds a statement that they are shown: a colleague's correction, the first date, the
    /// withdrawals and the replaced words. Each line has a label, and its control characters are escaped.
    pub fn history(&self, shown: Option<&Statement>) -> Vec<(&'static str, String)> {
        let mut lines = Vec::new();
        if let Some(correction) = &self.replaced_by {
            lines.push(("REPLACED by", correction.quotation() + ", a colleague whom you haven't pinned"));
        }
        if let Some(first) = &self.first_logged
            && shown.map(Statement::index) != Some(first.index)
        {
            lines.push(("first logged", first.when() + &first.dated_by().clauses()));
        }
        lines.extend(self.withdrawals.iter().flat_map(Retraction::lines));
        lines.extend(self.replaced.iter().map(|statement| ("replaced", statement.quotation())));
        lines
    }
}

impl Retraction {
    fn lines(&self) -> Vec<(&'static str, String)> {
        let reason = match &self.reason {
            Some(reason) => format!("\"{}\"", shortened(reason)),
            None => "no reason given".into(),
        };
        let by = self.by.iter().map(name).collect::<Vec<_>>().join(", and earlier by ");
        let mut lines = vec![("withdrawn", format!("{reason} (entry {} by {by})", self.index))];
        // Routine runs add statements without a caption, which must not hide the words that were taken back.
        let mut quoted: Vec<_> = self.statements.iter().collect();
        quoted.sort_by_cached_key(|it| it.words().is_none());
        lines.extend(quoted.iter().take(MAX_QUOTED).map(|it| ("took back", it.quotation())));
        if let Some(more @ 1..) = self.statements.len().checked_sub(MAX_QUOTED) {
            lines.push(("took back", format!("{more} more")));
        }
        lines
    }
}

impl Statement {
    /// Its words for people, with its entry and the name of its key, on one line.
    pub fn quotation(&self) -> String {
        let finding = self.finding().map(|finding| format!("\"{}\"", shortened(&finding)));
        let words =
            finding.or_else(|| self.words()).unwrap_or_else(|| "a statement without a caption".into());
        format!("{words} (entry {} by {})", self.index, name(self.attestor()))
    }

    /// Says for people by when it was logged, and as which entry. Show [`dated_by`](Self::dated_by) beside it.
    pub fn when(&self) -> String {
        match self.date_text() {
            Some(time) => format!("no later than {time}, as entry {}", self.index),
            None => format!("at an unproven time, as entry {}", self.index),
        }
    }
}

fn name(key: &Vkey) -> String {
    shortened(key.name().as_str())
}

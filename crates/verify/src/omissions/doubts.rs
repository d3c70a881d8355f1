//! The meanings that an exclusion has in other tools. Nothing leaves a log again, so `attest` stops where they differ from
//! its own.

use glob::Pattern;

use super::simplified;

/// The quotes of shells, and those of word processors.
const QUOTES: [char; 7] = ['\'', '"', '‘', '’', '“', '”', '„'];

/// A looser meaning of an exclusion. It ignores case.
pub(super) struct Reading {
    parts: Vec<Pattern>,
    is_anchored: bool,
}

impl Reading {
    /// Returns the looser meanings of an exclusion. One that has covered something has fewer, since it works in part.
    pub(super) fn all_of(typed: &str, is_used: bool, exists: bool) -> Vec<Self> {
        let text = simplified(typed.trim_end_matches("/.")).to_lowercase();
        // To `find` and `tar`, `*/a/*` means `a` at any depth.
        let floating = text.strip_prefix("*/").map(|rest| rest.strip_suffix("/*").unwrap_or(rest));
        let mut texts = Vec::from_iter(floating.filter(|rest| *rest != "*").map(String::from));
        if !text.contains('/') || !is_used {
            texts.push(text.clone());
        }
        if !is_used && !exists {
            for word in
                text.split([',', ';']).map(str::trim).filter(|word| word.contains(char::is_alphanumeric))
            {
                texts.push(word.into());
                // A word with a dot may be a bare extension, or a regular expression.
                texts.extend(word.starts_with('.').then(|| format!("*{word}")));
                texts.extend(word.starts_with(".*").then(|| word.replace(".*", "*")));
            }
        }
        texts.iter().filter_map(|text| Self::new(text)).collect()
    }

    fn new(text: &str) -> Option<Self> {
        let part = |part: &str| Pattern::new(&part.replace('[', "[[]")).ok();
        let parts = text.trim_start_matches('/').split('/').map(part).collect::<Option<_>>()?;
        Some(Self { parts, is_anchored: text.starts_with('/') })
    }

    /// If this covers a path, returns the number of steps from it up to the file or folder that matches.
    pub(super) fn depth_above(&self, path: &str) -> Option<usize> {
        let path = path.to_lowercase();
        let names: Vec<_> = path.split('/').collect();
        let starts = if self.is_anchored { 1 } else { names.len() };
        let matches = |names: &[&str]| self.parts.iter().zip(names).all(|(part, name)| part.matches(name));
        let start = names.windows(self.parts.len()).take(starts).position(matches)?;
        Some(names.len() - start - self.parts.len())
    }
}

/// Returns advice if an exclusion has the syntax of a shell or of another tool.
pub(super) fn foreign_syntax(typed: &str) -> Option<&'static str> {
    let has = |pieces: &[&str]| pieces.iter().any(|piece| typed.contains(piece));
    let is_quoted = typed.starts_with(QUOTES) && typed.ends_with(QUOTES);
    let is_variable = typed.starts_with(['$', '%']) && typed.contains('/');
    let is_list = has(&[",*", ";*", ", *", "; *"]) || (typed.starts_with("*.") && has(&[" *."]));
    if is_list || has(&["{", "}", "|", "\n"]) {
        Some("give each pattern its own --exclude, without braces")
    } else if typed.starts_with(['!', '^'])
        || typed.ends_with('$')
        || has(&["[", "]", "@(", "+(", ".+", " # "])
        || typed.starts_with("- ")
    {
        Some("a pattern has only names, * and ?")
    } else if typed.starts_with("~/") || is_variable {
        Some("the shell has not expanded its start, so write the path out")
    } else if is_quoted || typed.trim() != typed || typed.starts_with('\u{feff}') {
        Some("it has quotes, blanks or invisible characters around it")
    } else {
        None
    }
}

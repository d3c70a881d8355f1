//! Tables of texts that a page's maker adds, checked against the page's English one.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use jurat_text::names;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    Failure,
    shared::{files, output::Output},
};

const MAX_TABLE_BYTES: usize = 256 << 10;
/// Maximum number of missing texts that a warning names.
const MAX_NAMED: usize = 8;
/// The plural categories of Unicode's CLDR.
const PLURAL_FORMS: [&str; 6] = ["zero", "one", "two", "few", "many", "other"];

/// The texts of one language, or some of them.
#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Table {
    language: String,
    name: Option<String>,
    direction: Option<Direction>,
    texts: BTreeMap<String, Text>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
enum Direction {
    Ltr,
    Rtl,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(untagged, expecting = "a text is a string, or an object with a string for each plural form")]
enum Text {
    Plain(String),
    Plural(BTreeMap<String, String>),
}

/// Reads the tables for a page's settings, and checks that the page will have the chosen language.
pub(super) fn read(paths: &[PathBuf], language: Option<&str>, output: Output) -> Result<Vec<Value>, Failure> {
    let mut tables = built_in()?;
    let mut added = Vec::new();
    for path in paths {
        let shown = names::shown(path);
        let refuse = |reason: String| Failure::Usage(format!("{shown}: {reason}"));
        let json = files::read_text(path, MAX_TABLE_BYTES, "table of texts")?;
        let table: Table = serde_json::from_slice(&json)
            .map_err(|error| refuse(format!("not a table of texts: {error}")))?;
        if let Some(warning) = table.check(&tables).map_err(refuse)? {
            output.complain(&format!("{shown}: {warning}"));
        }
        added.push(serde_json::to_value(&table).map_err(|error| refuse(error.to_string()))?);
        tables.push(table);
    }

    if let Some(language) = language
        && !tables.iter().any(|table| are_related(&table.language, language))
    {
        let tags: BTreeSet<&str> = tables.iter().map(|table| table.language.as_str()).collect();
        let tags = Vec::from_iter(tags).join(", ");
        return Err(Failure::Usage(format!(
            "--language: the page has no texts in {language}; choose one of {tags}, or add a table with --texts"
        )));
    }
    // The page takes the first text that it finds, and a later file should override an earlier one.
    added.reverse();
    Ok(added)
}

fn built_in() -> Result<Vec<Table>, Failure> {
    serde_json::from_str(jurat_pages::text_tables()).map_err(Failure::internal)
}

impl Table {
    /// Returns a warning about keys that are unknown or missing. They are not refused, since a table should outlive a
    /// release that adds or drops texts. English is the first of the `earlier` tables.
    fn check(&self, earlier: &[Self]) -> Result<Option<String>, String> {
        if !is_language_tag(&self.language) {
            return Err(format!(
                "the language {:?} is not a tag such as fa, pt-BR or zh-Hant",
                self.language
            ));
        }
        let english = &earlier.first().ok_or("the page has no texts")?.texts;
        let mut unknown = Vec::new();
        for (key, text) in &self.texts {
            match english.get(key) {
                Some(original) => {
                    text.check(original).map_err(|reason| format!("the text {key} {reason}"))?;
                }
                None => unknown.push(key.as_str()),
            }
        }

        let related = earlier.iter().filter(|table| are_related(&table.language, &self.language));
        let present: BTreeSet<&String> = related.chain([self]).flat_map(|table| table.texts.keys()).collect();
        let missing: Vec<&str> =
            english.keys().filter(|key| !present.contains(key)).map(String::as_str).collect();

        let mut warnings = Vec::new();
        if !unknown.is_empty() {
            warnings.push(format!("the page doesn't use {}", some_of(&unknown)));
        }
        if !missing.is_empty() {
            warnings.push(format!("readers will see English for {}", some_of(&missing)));
        }
        Ok((!warnings.is_empty()).then(|| warnings.join("; ")))
    }
}

impl Text {
    /// The form that every language has.
    fn general(&self) -> Option<&str> {
        match self {
            Self::Plain(text) => Some(text),
            Self::Plural(forms) => forms.get("other").map(String::as_str),
        }
    }

    /// A text without its placeholder could say "Signed by" and name nobody.
    fn check(&self, original: &Self) -> Result<(), String> {
        let needed = placeholders(original.general().unwrap_or_default());
        check_form(self.general().ok_or("lacks the plural form \"other\"")?, &needed, None)?;
        let Self::Plural(forms) = self else { return Ok(()) };
        for (name, form) in forms {
            if !PLURAL_FORMS.contains(&name.as_str()) {
                return Err(format!("has the plural form {name:?}; use {}", PLURAL_FORMS.join(", ")));
            }
            // A form for one or two may spell its number out.
            check_form(form, &needed, Some("count"))?;
        }
        Ok(())
    }
}

fn check_form(form: &str, needed: &BTreeSet<&str>, optional: Option<&str>) -> Result<(), String> {
    if form.is_empty() {
        return Err("is empty".into());
    }
    let found = placeholders(form);
    if let Some(extra) = found.difference(needed).next() {
        return Err(format!("has the placeholder {{{extra}}}, which the English one doesn't have"));
    }
    match needed.difference(&found).find(|name| Some(**name) != optional) {
        Some(lacking) => Err(format!("lacks the placeholder {{{lacking}}}")),
        None => Ok(()),
    }
}

fn placeholders(text: &str) -> BTreeSet<&str> {
    text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0)).collect()
}

fn some_of(keys: &[&str]) -> String {
    let named = keys.iter().take(MAX_NAMED).copied().collect::<Vec<_>>().join(", ");
    if keys.len() > MAX_NAMED { format!("{named} and {} more", keys.len() - MAX_NAMED) } else { named }
}

/// Returns true if two tags differ at most in their script or region.
fn are_related(one: &str, other: &str) -> bool {
    let language = |tag: &str| tag.split('-').next().unwrap_or_default().to_ascii_lowercase();
    language(one) == language(other)
}

/// Accepts a language with an optional script and region (BCP 47). A browser's `Intl` throws on a malformed tag.
fn is_language_tag(tag: &str) -> bool {
    let are_letters =
        |part: &str, count: usize| part.len() == count && part.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_area = |part: &str| part.len() == 3 && part.bytes().all(|byte| byte.is_ascii_digit());

    let mut parts = tag.split('-').peekable();
    let has_language = parts.next().is_some_and(|part| are_letters(part, 2) || are_letters(part, 3));
    parts.next_if(|part| are_letters(part, 4));
    parts.next_if(|part| are_letters(part, 2) || is_area(part));
    has_language && parts.next().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(language: &str, texts: &str) -> Result<Option<String>, String> {
        let json = format!(r#"{{"language": "{language}", "texts": {{{texts}}}}}"#);
        serde_json::from_str::<Table>(&json).unwrap().check(&built_in().unwrap())
    }

    #[test]
    fn the_pages_own_tables_pass() {
        let tables = built_in().unwrap();
        assert_eq!(tables.len(), 5);
        for table in &tables {
            assert_eq!(table.check(&tables[..1]), Ok(None), "{}", table.language);
        }
    }

    #[test]
    fn missing_and_unknown_texts_get_a_warning() {
        let text = r#""verdict.signed": "{name} signed""#;
        assert_eq!(check("es-419", text), Ok(None));
        assert!(check("zh-Hant-TW", text).unwrap().unwrap().starts_with("readers will see English for "));
        assert_eq!(
            check("es", r#""verdict.singed": "x""#),
            Ok(Some("the page doesn't use verdict.singed".into()))
        );
    }

    #[test]
    fn a_text_that_would_mislead_readers_is_refused() {
        for (language, texts, reason) in [
            ("es", r#""verdict.signed": "Firmado""#, "lacks the placeholder {name}"),
            ("es", r#""verdict.signed": "{name} {nombre}""#, "has the placeholder {nombre}"),
            ("es", r#""details": """#, "is empty"),
            ("es", r#""file.listed": {"one": "uno"}"#, "lacks the plural form"),
            ("es", r#""file.listed": {"once": "uno", "other": "{count}"}"#, "has the plural form \"once\""),
            ("pt_BR", "", "is not a tag"),
            ("en-US-US", "", "is not a tag"),
        ] {
            let refusal = check(language, texts).unwrap_err();
            assert!(refusal.contains(reason), "{refusal}");
        }
    }
}

//! Exclusions that are probably mistakes. Nothing leaves a log again, so `attest` stops for them.

use std::path::{Path, PathBuf};

use glob::Pattern;

use super::{Omission, Part, leads, parts, simplified};
use crate::{files::directory_of, manifest::paths, names};

/// A file that no exclusion has covered, with its path inside the folder that the user named.
type Kept = (PathBuf, String);

/// The quotes of shells, and those of word processors.
const QUOTES: [char; 7] = ['\'', '"', '‘', '’', '“', '”', '„'];

impl Omission {
    /// Fails for an existing path that excludes nothing, for another tool's syntax, and for a file that is missed only by
    /// its case.
    pub(super) fn check(&self, kept: &[Kept]) -> Result<(), String> {
        let Self { typed, exists, is_used, .. } = self;
        if !is_used && *exists {
            return Err(format!(
                "--exclude {typed} excludes nothing: that path is not among the files to attest"
            ));
        }
        if !is_used && let Some(advice) = foreign_syntax(typed) {
            return Err(format!("--exclude {typed} excludes nothing: {advice}"));
        }

        let mut missed = self.first_match(&self.in_other_tools(), kept);
        if missed.is_none() && !self.is_exact() {
            let text = self.lower_case();
            let pattern = Vec::from_iter(Reading::new(&text, text.contains('/')));
            missed = self.first_match(&pattern, kept).or_else(|| self.missed_as_path(kept));
        }
        missed.map_or(Ok(()), |missed| Err(self.doubt(missed)))
    }

    /// Describes a file that a pattern without matches would cover at another depth, or with a `*` before its dot.
    pub(super) fn too_narrow_for(&self, kept: &[Kept]) -> Option<String> {
        if self.is_used {
            return None;
        }
        let text = self.lower_case();
        let extension = text.starts_with('.').then(|| format!("*{text}"));
        let readings = Reading::all(extension.into_iter().chain([text]));
        self.first_match(&readings, kept).map(|missed| self.doubt(missed))
    }

    fn lower_case(&self) -> String {
        simplified(self.typed.trim_end_matches("/.")).to_lowercase()
    }

    /// Returns the patterns that another tool would see in the text. Jurat's own patterns may look the same.
    fn in_other_tools(&self) -> Vec<Reading> {
        let text = self.lower_case();
        let mut texts = Vec::new();
        // To `find` and `tar`, `*/a/*` means `a` at any depth.
        if let Some(rest) = text.strip_prefix("*/").map(|rest| rest.strip_suffix("/*").unwrap_or(rest))
            && rest != "*"
        {
            texts.push(rest.into());
        }
        if !self.is_used {
            let words = text.split([',', ';']).map(str::trim);
            for word in words.filter(|word| word.contains(char::is_alphanumeric)) {
                // It may be a regular expression, or an item of a list.
                if word.starts_with(".*") {
                    texts.push(word.replace(".*", "*"));
                } else if word != text {
                    texts.push(if word.starts_with('.') { format!("*{word}") } else { word.into() });
                }
            }
        }
        Reading::all(texts)
    }

    /// Returns true for `./PATH` in the very case that its folder lists, which is how a user tells `build` from `BUILD`.
    fn is_exact(&self) -> bool {
        let path = Path::new(&self.typed);
        let entries = || directory_of(path).read_dir().into_iter().flatten().flatten();
        self.typed.starts_with("./") && entries().any(|entry| Some(&*entry.file_name()) == path.file_name())
    }

    /// Returns the first file or folder that one of the readings covers.
    fn first_match<'a>(&self, readings: &[Reading], kept: &'a [Kept]) -> Option<&'a Path> {
        if readings.is_empty() {
            return None;
        }
        let is_bare = !self.lower_case().contains('/');
        let depth_above = |name: &str| readings.iter().find_map(|reading| reading.depth_above(name));
        kept.iter().find_map(|(file, name)| {
            // The text may begin with the name of the named folder. One that works inside can only be that name in
            // another case.
            let with_folder = || {
                let folder = file.ancestors().nth(name.split('/').count())?.file_name()?;
                let folder = paths::spell(folder.as_ref());
                let may_mean_folder = !self.is_used || (is_bare && !self.pattern.cover(&folder));
                may_mean_folder.then(|| format!("{folder}/{name}"))
            };
            let depth = depth_above(name).or_else(|| depth_above(&with_folder()?))?;
            Some(ancestor(file, depth))
        })
    }

    /// Returns the first file or folder that the text covers as a path from the working directory, but only in another case.
    fn missed_as_path<'a>(&self, kept: &'a [Kept]) -> Option<&'a Path> {
        if self.path.is_empty() {
            return None;
        }
        let folded: Vec<_> = self.path.iter().map(Part::in_lower_case).collect::<Option<_>>()?;
        // Neighbours share a directory, which is resolved once.
        let mut known: Option<(&Path, Vec<String>)> = None;
        kept.iter().find_map(|(file, _)| {
            let dir = directory_of(file);
            known.take_if(|(other, _)| *other != dir);
            let (_, above) = known.get_or_insert_with(|| (dir, resolved(dir)));
            let names = [above.clone(), parts(file.file_name().map(Into::into))].concat();
            let lower: Vec<_> = names.iter().map(|name| name.to_lowercase()).collect();
            let is_missed = leads(&folded, lower.iter().map(String::as_str))
                && !leads(&self.path, names.iter().map(String::as_str));
            is_missed.then(|| ancestor(file, names.len() - folded.len()))
        })
    }

    fn doubt(&self, missed: &Path) -> String {
        let (typed, missed) = (&self.typed, names::shown(missed));
        let otherwise =
            if self.is_used { "exclude the others by their paths, as ./PATH" } else { "drop this option" };
        format!(
            "--exclude {typed} doesn't cover {missed}, but may be meant to: to leave that out, give the path {missed}; \
             to attest it, {otherwise}"
        )
    }
}

impl Part {
    fn in_lower_case(&self) -> Option<Self> {
        match self {
            Self::Name(name) => Some(Self::Name(name.to_lowercase())),
            Self::Wildcard(pattern) => {
                Pattern::new(&pattern.as_str().to_lowercase()).ok().map(Self::Wildcard)
            }
        }
    }
}

/// Returns the folder so many steps above a file, or the file itself if its path as typed is too short for that.
fn ancestor(file: &Path, steps: usize) -> &Path {
    file.ancestors().nth(steps).filter(|above| above.file_name().is_some()).unwrap_or(file)
}

/// Returns the parts of a directory's absolute path. A list of checksums may name one that doesn't exist.
fn resolved(dir: &Path) -> Vec<String> {
    let start = dir.ancestors().find(|start| start.is_dir()).unwrap_or(Path::new(""));
    let rest = dir.strip_prefix(start).unwrap_or(dir);
    parts(start.join(".").canonicalize().ok().map(|start| start.join(rest)))
}

/// A looser meaning of an exclusion. It ignores case.
struct Reading {
    parts: Vec<Pattern>,
    is_anchored: bool,
}

impl Reading {
    /// Reads texts that match at any depth, unless they begin with a slash.
    fn all(texts: impl IntoIterator<Item = String>) -> Vec<Self> {
        texts.into_iter().filter_map(|text| Self::new(&text, text.starts_with('/'))).collect()
    }

    fn new(text: &str, is_anchored: bool) -> Option<Self> {
        let part = |part: &str| Pattern::new(&part.replace('[', "[[]")).ok();
        let parts = text.trim_start_matches('/').split('/').map(part).collect::<Option<_>>()?;
        Some(Self { parts, is_anchored })
    }

    /// If this covers a path, returns the number of steps from it up to the file or folder that matches.
    fn depth_above(&self, path: &str) -> Option<usize> {
        let path = path.to_lowercase();
        let names: Vec<_> = path.split('/').collect();
        let starts = if self.is_anchored { 1 } else { names.len() };
        let matches = |names: &[&str]| self.parts.iter().zip(names).all(|(part, name)| part.matches(name));
        let start = names.windows(self.parts.len()).take(starts).position(matches)?;
        Some(names.len() - start - self.parts.len())
    }
}

/// Returns advice if an exclusion has the syntax of a shell or of another tool.
fn foreign_syntax(typed: &str) -> Option<&'static str> {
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

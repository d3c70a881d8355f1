//! Exclusions as people type them. Each is a pattern inside the named folders, and also a path from the working
//! directory, as a shell completes it.

mod loose;

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

use jurat_os::files::located;

use self::loose::LooseOmission;
use crate::{
    Failure,
    files::checksums::Line,
    rules::manifest::{exclusions::Exclusions, paths},
};

/// The files that macOS and Windows leave in a folder when somebody looks at it, and on a card when they mount it.
const LITTER: [&str; 8] = [
    ".DS_Store",
    "._*",
    "Thumbs.db",
    "desktop.ini",
    "System Volume Information",
    ".fseventsd",
    ".Spotlight-V100",
    ".Trashes",
];

/// The folders in which Windows and NAS systems keep deleted files. Manifests cover them as any other.
const BINS: [&str; 6] =
    ["$RECYCLE.BIN", "$Recycle.Bin", "RECYCLER", "#recycle", "@Recycle", "Network Trash Folder"];
/// The folders in which NAS systems keep thumbnails, unless they are hidden anyway.
const THUMBNAILS: [&str; 2] = ["@eaDir", "@__thumb"];

/// The exclusions of one command, and which of them had an effect.
#[derive(Debug, Default)]
pub struct Omissions(Vec<Omission>);

#[derive(Debug)]
struct Omission {
    typed: String,
    /// The text as a pattern. A path with brackets makes none.
    pattern: Exclusions,
    /// The text as an absolute path. A name that the working directory lacks makes none.
    path: Vec<Part>,
    exists: bool,
    is_used: bool,
}

#[derive(Debug)]
enum Part {
    Name(String),
    Wildcard(glob::Pattern),
}

/// The parts of the absolute path of a folder that the user named.
#[derive(Debug, Clone, Default)]
pub struct Root(Vec<String>);

impl Root {
    /// Resolves a folder's path.
    pub fn of(dir: &Path) -> Self {
        Self(parts(dir.canonicalize().ok()))
    }
}

impl Omissions {
    /// Parses the values of `--exclude`.
    pub fn new(typed: &[String]) -> Result<Self, Failure> {
        typed
            .iter()
            .map(|text| Omission::new(text))
            .collect::<Result<_, _>>()
            .map(Self)
            .map_err(Failure::Usage)
    }

    /// Starts on a folder. A path inside it is left out, even if a walk skips it for another reason.
    pub fn enter(&mut self, dir: &Path) -> Root {
        let root = Root::of(dir);
        for omission in &mut self.0 {
            omission.is_used |= omission.exists && omission.inside(&root).is_some();
        }
        root
    }

    /// Returns true if a relative path in a folder is excluded.
    pub fn cover(&mut self, root: &Root, path: &Path) -> bool {
        self.any(|omission| {
            let name = paths::spell(path);
            omission.pattern.cover(&name)
                || omission.inside(root).is_some_and(|rest| leads(rest, name.split('/')))
        })
    }

    /// Returns true if a line of the list in a folder is excluded, as it is written or by the file that it stands for.
    pub fn cover_listed(&mut self, root: &Root, line: &Line) -> bool {
        let inner = line.below.join(line.file.file_name().unwrap_or_default());
        self.cover(root, &inner)
            || (inner != line.name && (self.cover(root, &line.name) || self.cover_named(&line.file)))
    }

    /// Returns true if a path that the user named is excluded.
    pub fn cover_named(&mut self, path: &Path) -> bool {
        self.any(|omission| {
            let text = omission.pattern.texts().concat();
            let by_pattern = match path.file_name() {
                // A file's folders count as they were typed, unless they begin at the root and so include any name.
                Some(name) if !text.contains('/') && (path.is_absolute() || path.is_dir()) => {
                    omission.pattern.cover_path(name.as_ref())
                }
                _ => !path.is_dir() && omission.pattern.cover_path(path),
            };
            // For the folder `/build/app`, the pattern `/build` means `/build/app/build` if there is one.
            let is_inner = paths::check(text.trim_start_matches('/')).is_ok()
                && path.join(text.trim_start_matches('/')).exists();
            by_pattern
                || (!is_inner && leads(&omission.path, parts(located(path)).iter().map(String::as_str)))
        })
    }

    fn any(&mut self, applies: impl Fn(&Omission) -> bool) -> bool {
        let mut any = false;
        for omission in self.0.iter_mut().filter(|omission| applies(omission)) {
            (omission.is_used, any) = (true, true);
        }
        any
    }

    /// Returns the patterns for a folder's manifest. Paths become relative to the folder, so that it can move.
    pub fn signed(&self, dir: &Path) -> Result<Exclusions, Failure> {
        let root = Root::of(dir);
        let mut texts = LITTER.map(String::from).to_vec();
        texts.extend(self.0.iter().flat_map(|omission| omission.signed(dir, &root)));
        Exclusions::new(texts).map_err(Failure::Usage)
    }

    /// Returns the exclusions that had no effect, each with whether it names an existing path.
    pub fn unused(&self) -> impl Iterator<Item = (&str, bool)> {
        self.0
            .iter()
            .filter(|omission| !omission.is_used)
            .map(|omission| (omission.typed.as_str(), omission.exists))
    }

    /// Returns an exclusion that had no effect, with a file that it was probably meant for. Each file comes with its path
    /// inside the named folder.
    pub fn near_miss<'a>(
        &self,
        files: &(impl Iterator<Item = (&'a Path, PathBuf)> + Clone),
    ) -> Option<(&str, &'a Path)> {
        self.0.iter().filter(|omission| !omission.is_used).find_map(|omission| {
            let loose = LooseOmission::of(omission);
            let (file, _) = files.clone().find(|(file, inner)| loose.cover(file, inner))?;
            Some((omission.typed.as_str(), file))
        })
    }
}

impl Omission {
    fn new(typed: &str) -> Result<Self, String> {
        let whole = Path::new(typed.trim_end_matches('/').trim_end_matches("/**"));
        let exists = whole.symlink_metadata().is_ok();
        let pattern = Exclusions::new(vec![simplified(typed)]);
        let pattern = if exists {
            pattern.unwrap_or_default()
        } else {
            pattern.map_err(|fault| fault + "; ? also stands for a bracket")?
        };

        let mut path = Vec::new();
        if exists {
            path.extend(parts(located(whole)).into_iter().map(Part::Name));
        } else if pattern.texts().concat().contains('/') {
            let start = whole.ancestors().find(|start| start.is_dir()).unwrap_or(Path::new(""));
            let rest = paths::spell(whole.strip_prefix(start).unwrap_or(whole));
            path.extend(parts(start.join(".").canonicalize().ok()).into_iter().map(Part::Name));
            path.extend(rest.split('/').flat_map(glob::Pattern::new).map(Part::Wildcard));
        }
        Ok(Self { typed: typed.into(), pattern, path, exists, is_used: false })
    }

    /// Returns the rest of the path, if it leads into a folder.
    fn inside(&self, Root(root): &Root) -> Option<&[Part]> {
        let (start, rest) = self.path.split_at_checked(root.len())?;
        (leads(start, root.iter().map(String::as_str)) && !rest.is_empty()).then_some(rest)
    }

    fn signed(&self, dir: &Path, root: &Root) -> Vec<String> {
        let pattern = self.pattern.texts().pop();
        let path: Option<String> = self.inside(root).map(|rest| rest.iter().map(Part::signed).collect());
        let Some(pattern) = pattern else { return path.into_iter().collect() };
        let relative = pattern.trim_start_matches('/');
        if path.as_ref().is_some_and(|path| path.trim_start_matches('/') == relative) {
            return vec![pattern];
        }

        // A text that makes sense only as a path would tell readers of the attestor's other folders.
        let first = relative.split('/').next().unwrap_or_default();
        let is_pattern = !pattern.contains('/')
            || (path.is_none() && !self.exists)
            || first.contains(['*', '?'])
            || (first != ".." && dir.join(first).exists());
        is_pattern.then_some(pattern).into_iter().chain(path).collect()
    }
}

impl Part {
    /// Returns the part after a slash. Signed patterns have no escapes, so `?` stands for a special character.
    fn signed(&self) -> String {
        match self {
            Self::Name(name) => format!("/{}", name.replace(['[', ']', '\\', '*'], "?")),
            Self::Wildcard(pattern) => format!("/{pattern}"),
        }
    }
}

/// Returns true if a name is one that file managers and systems leave behind.
pub(crate) fn is_litter(name: &str) -> bool {
    LITTER
        .iter()
        .any(|litter| litter.strip_suffix('*').map_or(name == *litter, |start| name.starts_with(start)))
}

/// Describes a file or folder that a system has added to an archive, and that nobody means to publish.
pub fn clutter(name: &OsStr) -> Option<&'static str> {
    let name = name.to_str()?;
    if BINS.contains(&name) {
        Some("a recycle bin")
    } else if THUMBNAILS.contains(&name) {
        Some("thumbnails")
    } else {
        is_litter(name).then_some("made by the system")
    }
}

/// Returns true if a path begins with these parts, and there are any.
fn leads<'a>(start: &[Part], mut names: impl Iterator<Item = &'a str>) -> bool {
    let fits = |part: &Part, name: &str| match part {
        Part::Name(own) => own == name,
        Part::Wildcard(pattern) => pattern.matches(name),
    };
    !start.is_empty() && start.iter().all(|part| names.next().is_some_and(|name| fits(part, name)))
}

fn parts(path: Option<PathBuf>) -> Vec<String> {
    path.unwrap_or_default().iter().map(|part| paths::normal(&part.to_string_lossy())).collect()
}

/// Translates the habits of `.gitignore` and of shells.
fn simplified(text: &str) -> String {
    let text = text.trim_end_matches('/');
    let inside = text.strip_suffix("/**");
    let text = inside.unwrap_or(text);
    paths::normal(&match text.strip_prefix("**/") {
        Some(name) if !name.contains('/') => name.into(),
        _ if inside.is_some() || text.starts_with("./") => {
            format!("/{}", text.trim_start_matches("./").trim_start_matches('/'))
        }
        _ => text.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_patterns_may_look_like_those_of_git() {
        let typed = ["**/*.tmp", "build/", "./notes", "cache/**", "**/.git/**"];
        assert_eq!(typed.map(simplified), ["*.tmp", "build", "/notes", "/cache", ".git"]);
    }

    #[test]
    fn a_path_is_signed_relative_to_its_folder() {
        let dir = tempfile::tempdir().unwrap();
        let photos = dir.path().join("photos");
        std::fs::create_dir_all(photos.join("[raw]")).unwrap();
        std::fs::create_dir(dir.path().join("other")).unwrap();
        let typed = ["photos/[raw]/", "other/../photos/*.xmp", "other"]
            .map(|path| format!("{}/{path}", dir.path().display()));
        let mut omissions = Omissions::new(&typed).unwrap();
        assert_eq!(omissions.signed(&photos).unwrap().texts()[LITTER.len()..], ["/?raw?", "/*.xmp"]);

        let root = omissions.enter(&photos);
        let covered =
            ["[raw]/a", "a.xmp", "b/a.xmp", "other"].map(|path| omissions.cover(&root, path.as_ref()));
        assert_eq!(covered, [true, true, false, false]);
        assert_eq!(omissions.unused().collect::<Vec<_>>(), [(typed[2].as_str(), true)]);
    }
}

//! Declarations of serialised types, read from the workspace's source.
//!
//! A derive macro could describe them too, but every build of the program would pay for it. This reader relies on the
//! layout of rustfmt instead. What it finds is compared with real output.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::LazyLock,
};

/// The crates whose types appear in JSON for other programs.
const CRATES: [&str; 10] =
    ["api", "attest", "bulletin", "cli", "gossip", "http", "mail-node", "server", "trust", "verify"];

static MODULES: LazyLock<Vec<Module>> = LazyLock::new(|| {
    let mut modules = Vec::new();
    for name in CRATES {
        read_modules(&in_repository(&format!("crates/{name}/src")), &name.replace('-', "_"), &mut modules);
    }
    modules
});

/// A source file.
pub(crate) struct Module {
    /// Its path, such as `cli::logs::log::tail`.
    pub(crate) path: String,
    imports: Vec<String>,
    types: Vec<Item>,
}

/// A type, a field or a variant.
#[derive(Default)]
pub(crate) struct Item {
    /// The first paragraph of its comment.
    pub(crate) comment: String,
    attributes: String,
    is_visible: bool,
    /// Its first line without the visibility: `struct Made {`, `name: String` or `Have(u32)`.
    pub(crate) head: String,
    pub(crate) members: Vec<Item>,
}

impl Item {
    pub(crate) fn name(&self) -> &str {
        words(&self.head).find(|word| !["struct", "enum"].contains(word)).unwrap_or_default()
    }

    /// Returns true if an attribute contains this word.
    pub(crate) fn has(&self, flag: &str) -> bool {
        words(&self.attributes).any(|word| word == flag)
    }

    /// Returns the text that an attribute gives to a key, as in `rename = "type"`.
    pub(crate) fn setting(&self, key: &str) -> Option<&str> {
        self.attributes.split_once(&format!("{key} = \""))?.1.split('"').next()
    }
}

pub(crate) fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

/// Finds a type by its name in a module, or without one by a path such as `cli::files::keygen::NewKey`. A path may leave out
/// its last modules if it is still unique.
pub(crate) fn find(path: &str, user: Option<&Module>) -> (&'static Module, &'static Item) {
    let (parent, name) = path.rsplit_once("::").unwrap_or(("", path));
    let rank = |module: &Module, item: &Item| match user {
        Some(user) if user.path == module.path => Some(u8::MAX),
        Some(user) => item.is_visible.then(|| user.hints_at(module, name)),
        None => module.path.starts_with(parent).then(|| u8::from(module.path == parent)),
    };

    let all = MODULES.iter().flat_map(|module| module.types.iter().map(move |item| (module, item)));
    let mut found: Vec<_> = all.filter(|(_, item)| item.name() == name).collect();
    let best = found.iter().filter_map(|(module, item)| rank(module, item)).max();
    found.retain(|(module, item)| best.is_some() && rank(module, item) == best);
    assert_eq!(found.len(), 1, "{path} must name one serialised type, or be listed in `Shape::parse`");
    found[0]
}

impl Module {
    /// Counts the signs that this module imports a name from another: its crate, and its own name.
    fn hints_at(&self, other: &Self, name: &str) -> u8 {
        let import = self.imports.iter().find(|import| words(import).any(|word| word == name));
        let import = import.map_or("crate", String::as_str);
        let from = words(import.strip_prefix("jurat_").unwrap_or(&self.path)).next();
        let names_module = words(import).any(|word| Some(word) == words(&other.path).last());
        u8::from(from == words(&other.path).next()) + u8::from(names_module)
    }
}

fn read_modules(dir: &Path, parent: &str, modules: &mut Vec<Module>) {
    for entry in fs::read_dir(dir).unwrap() {
        let file = entry.unwrap().path();
        let path = format!("{parent}::{}", file.file_stem().unwrap().display());
        if file.is_dir() {
            read_modules(&file, &path, modules);
        } else if file.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(file).unwrap();
            let imports =
                text.split("\nuse ").skip(1).filter_map(|rest| Some(rest.split_once(';')?.0.into()));
            let mut types = items(&text.lines().collect::<Vec<_>>(), true);
            types.retain(|item| !item.members.is_empty());
            modules.push(Module { path, imports: imports.collect(), types });
        }
    }
}

/// Parses lines of one depth. The indented lines after an item are its members; in a file, only those of serialised
/// types are read.
fn items(lines: &[&str], is_file: bool) -> Vec<Item> {
    let mut found = Vec::new();
    let mut item = Item::default();
    let mut comments = Vec::new();
    for block in lines.chunk_by(|_, next| next.is_empty() || next.starts_with([' ', ')', '}'])) {
        let first = block[0];
        if let Some(comment) = first.strip_prefix("///") {
            comments.push(comment.trim());
        } else if first.starts_with("#[serde") || first.starts_with("#[derive") {
            item.attributes += &block.concat();
        } else if !first.starts_with(['#', '/']) {
            let paragraph: Vec<_> = comments.drain(..).take_while(|line| !line.is_empty()).collect();
            item.comment = paragraph.join(" ");
            item.is_visible = words(first).next() == Some("pub");
            let head = first.split_once(' ').filter(|_| item.is_visible).map_or(first, |(_, head)| head);
            item.head = head.trim_end_matches(',').into();
            if !is_file || item.has("Serialize") || item.has("Deserialize") {
                let inner: Vec<_> = block.iter().filter_map(|line| line.strip_prefix("    ")).collect();
                item.members = items(&inner, false);
            }
            found.push(std::mem::take(&mut item));
        }
    }
    found
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

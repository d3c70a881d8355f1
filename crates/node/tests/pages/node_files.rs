//! The table of a node's files in `docs/configuration.md`.

use jurat_config::layout::{FILES, NodeFile, Place, Transfer};

const HEADER: &str = "| file | place | content | secret | backup | successor |\n|---|---|---|---|---|---|\n";

pub(super) fn renew(page: &str) -> String {
    let (before, rest) = page.split_once(HEADER).unwrap();
    let after: String = rest.split_inclusive('\n').skip_while(|line| line.starts_with('|')).collect();
    let rows: String = FILES.iter().map(row).collect();
    format!("{before}{HEADER}{rows}{after}")
}

fn row(file: &NodeFile) -> String {
    let place = match file.place {
        Place::Directory => "the directory".into(),
        Place::Named(setting) => format!("`{}`", setting.key()),
        Place::Beside(setting) => format!("beside `{}`", setting.key()),
        Place::InData => "in `data`".into(),
    };
    let secret = if file.is_secret { "yes" } else { "" };
    let [backup, successor] = [file.backup, file.successor].map(|transfer| match transfer {
        Transfer::No => "",
        Transfer::Whole | Transfer::Merged | Transfer::Adapted => "yes",
        Transfer::MirrorSettings => "settings and evidence",
    });
    format!("| `{}` | {place} | {} | {secret} | {backup} | {successor} |\n", file.name, file.content)
}

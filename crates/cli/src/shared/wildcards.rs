//! Wildcards in the names of files, which the shells of Windows leave to each program.
//!
//! Values of flags stay as they are. PowerShell removes the quotes of `--exclude '*.tmp'`, so expanding every word
//! would publish the very files that the user left out.

use std::{
    ffi::{OsStr, OsString},
    path::PathBuf,
};

use clap::{Arg, Command};
use glob::MatchOptions;

/// Returns the command that some words name. Patterns are expanded before parsing, since clap counts the operands.
pub(crate) fn named_command<'a>(mut command: &'a Command, words: &[OsString]) -> &'a Command {
    for word in words.iter().skip(1).filter(|word| !word.to_string_lossy().starts_with('-')) {
        let Some(below) = command.find_subcommand(word) else { break };
        command = below;
    }
    command
}

/// Replaces each pattern among a command's operands by the files that match it.
pub(crate) fn expand(command: &Command, words: Vec<OsString>) -> Vec<OsString> {
    let takes_paths =
        |operand: &Arg| operand.get_value_parser().type_id() == std::any::TypeId::of::<PathBuf>();
    if !command.get_positionals().any(takes_paths) {
        return words;
    }

    let mut expanded = Vec::new();
    let mut words = words.into_iter();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy().into_owned();
        if text.starts_with('-') {
            expanded.push(word);
            expanded.extend(awaits_value(command, &text).then(|| words.next()).flatten());
        } else {
            expanded.extend(matching(&word).unwrap_or_else(|| vec![word]));
        }
    }
    expanded
}

/// Returns true if the next word is the value of this flag, as after `--out` or `-ro`.
fn awaits_value(command: &Command, word: &str) -> bool {
    let flags = || command.get_arguments().filter(|flag| flag.get_action().takes_values());
    if let Some(name) = word.strip_prefix("--") {
        let is_alias = |flag: &Arg| flag.get_all_aliases().is_some_and(|aliases| aliases.contains(&name));
        return flags().any(|flag| flag.get_long() == Some(name) || is_alias(flag));
    }
    word.find(|letter| flags().any(|flag| flag.get_short() == Some(letter))) == Some(word.len() - 1)
}

/// Returns the files that a pattern matches, or `None` if there are none. As in a Unix shell, `*` skips hidden names.
fn matching(word: &OsStr) -> Option<Vec<OsString>> {
    // Brackets are ordinary letters on Windows.
    let pattern = word.to_str().filter(|word| word.contains(['*', '?']))?.replace('[', "[[]");
    // The library's own option for hidden names panics at a name that is not Unicode.
    let options = MatchOptions { case_sensitive: false, ..MatchOptions::new() };
    let hidden = |path: &OsStr| PathBuf::from(path).iter().filter(|part| is_hidden(part)).count();
    let paths = glob::glob_with(&pattern, options).ok()?.collect::<Result<Vec<_>, _>>().ok()?;
    let shown = paths.into_iter().filter(|path| hidden(path.as_ref()) <= hidden(word));
    // A file's name must not become a flag.
    let operand = |path: PathBuf| {
        if path.to_string_lossy().starts_with('-') { PathBuf::from(".").join(path) } else { path }
    };
    let found: Vec<OsString> = shown.map(|path| operand(path).into()).collect();
    (!found.is_empty()).then_some(found)
}

fn is_hidden(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".") && name != "." && name != ".."
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operands_are_expanded_and_values_of_flags_are_not() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["a.txt", "b[1].TXT", ".hidden.txt", "c.tmp"] {
            std::fs::write(dir.path().join(name), "").unwrap();
        }
        let words = |line: &str| -> Vec<OsString> {
            line.split(' ').map(|word| word.replace('@', dir.path().to_str().unwrap()).into()).collect()
        };
        let program = crate::command();
        let attest = named_command(&program, &words("jurat --json attest verify"));
        for (typed, meant) in [
            ("@/*.txt", "@/a.txt @/b[1].TXT"),
            ("-r @/b[1].*", "-r @/b[1].TXT"),
            ("-oout @/?.tmp --out=x @/.h*", "-oout @/c.tmp --out=x @/.hidden.txt"),
        ] {
            assert_eq!(expand(attest, words(typed)), words(meant));
        }
        for typed in ["--exclude @/*.tmp", "-ro @/*", "--output @/*", "@/*.jpg", "sha256:00"] {
            assert_eq!(expand(attest, words(typed)), words(typed));
        }
        let post = program.find_subcommand("topic").unwrap().find_subcommand("post").unwrap();
        assert_eq!(expand(post, words("@/*")), words("@/*"));
    }
}

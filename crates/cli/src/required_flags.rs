//! Tests that no command ignores a flag whose companion is missing.
//!
//! clap waives `requires` if a typed flag conflicts with the required one. A command would then accept `--network`
//! without `--council`, and not check the network. So a flag must repeat the conflicts of those that it requires.

use clap::{
    Arg, Command,
    builder::{OsStringValueParser, Resettable},
    error::{ContextKind, ContextValue, ErrorKind},
};

/// Returns the words that give an argument.
fn words(arg: &Arg) -> Vec<String> {
    let value = arg.get_action().takes_values().then(|| "value".to_owned());
    arg.get_long().map(|long| format!("--{long}")).into_iter().chain(value).collect()
}

/// Returns the names of what is missing beside these arguments, or `None` if they are refused for another reason.
fn missing(command: &mut Command, args: &[&Arg]) -> Option<Vec<String>> {
    let typed = ["jurat".to_owned()].into_iter().chain(args.iter().flat_map(|arg| words(arg)));
    let Err(error) = command.try_get_matches_from_mut(typed) else { return Some(Vec::new()) };
    match (error.kind(), error.get(ContextKind::InvalidArg)) {
        (ErrorKind::MissingRequiredArgument, Some(ContextValue::Strings(names))) => Some(names.clone()),
        _ => None,
    }
}

/// Returns true if the command accepts these arguments once the missing ones among `others` are added.
fn is_accepted<'a>(command: &mut Command, mut args: Vec<&'a Arg>, others: &[&'a Arg]) -> bool {
    while let Some(names) = missing(command, &args) {
        match others.iter().find(|arg| !args.contains(arg) && names.contains(&arg.to_string())) {
            Some(arg) => args.push(arg),
            None => return names.is_empty(),
        }
    }
    false
}

/// Returns a command that accepts any values, and requires nothing by itself.
fn lenient(command: &Command) -> Command {
    // A command by itself lacks the global flag, to which it may refer.
    let command = command.clone().arg(Arg::new("json").long("json")).arg_required_else_help(false);
    let groups: Vec<_> = command.get_groups().map(|group| group.get_id().clone()).collect();
    let command =
        groups.iter().fold(command, |command, id| command.mut_group(id, |group| group.required(false)));
    command.mut_args(|arg| {
        let arg = arg.env(None::<&str>).required(false).required_unless_present(Resettable::Reset);
        if arg.get_action().takes_values() { arg.value_parser(OsStringValueParser::new()) } else { arg }
    })
}

/// Returns the pairs of arguments in which one waives what the other requires, in all commands below this one.
fn waivers(command: &Command) -> Vec<String> {
    if command.has_subcommands() {
        return command.get_subcommands().flat_map(waivers).collect();
    }
    let (mut command, mut found) = (lenient(command), Vec::new());
    command.build();
    let args: Vec<Arg> = command.get_arguments().cloned().collect();
    for flag in &args {
        let names = missing(&mut command, &[flag]).unwrap_or_default();
        for required in args.iter().filter(|arg| names.contains(&arg.to_string())) {
            let others: Vec<&Arg> = args.iter().filter(|other| *other != required).collect();
            for other in &others {
                if is_accepted(&mut command, vec![other, flag], &others) {
                    found.push(format!("{}: {other} lets {flag} go without {required}", command.get_name()));
                }
            }
        }
    }
    found
}

#[test]
fn no_flag_waives_what_another_requires() {
    let found = waivers(&crate::command());
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_waiver_is_found() {
    let flag = |name| Arg::new(name).long(name);
    let command =
        Command::new("test").args([flag("a").requires("b"), flag("b").conflicts_with("c"), flag("c")]);
    assert_eq!(waivers(&command), ["test: --c <c> lets --a <a> go without --b <b>"]);
}

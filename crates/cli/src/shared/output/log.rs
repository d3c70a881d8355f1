//! The text format of a node's log: other people's text is escaped, and commands follow their event on lines of their own.

use std::{fmt, path::PathBuf};

use jurat_server::completed;
use jurat_text::printable;
use tracing::field::{Field, Visit};
use tracing_subscriber::{
    field::{RecordFields, VisitOutput},
    fmt::{
        FormatFields,
        format::{DefaultVisitor, Writer},
    },
};

/// Formats the events of the node in a directory.
pub(crate) struct LogFields(pub(crate) PathBuf);

impl<'w> FormatFields<'w> for LogFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'w>, fields: R) -> fmt::Result {
        let prose = DefaultVisitor::new(writer.by_ref(), true);
        let mut event = Event { format: self, prose, commands: Vec::new() };
        fields.record(&mut event);

        let Event { prose, commands, .. } = event;
        prose.finish()?;
        commands.iter().try_for_each(|line| write!(writer, "\n{line}"))
    }
}

struct Event<'a> {
    format: &'a LogFields,
    prose: DefaultVisitor<'a>,
    commands: Vec<String>,
}

impl Event<'_> {
    /// Keeps the commands in a field, and returns the rest.
    fn take_commands(&mut self, value: &str) -> String {
        let (prose, commands) = completed(value, Some(&self.format.0)).split();
        for line in commands.lines().skip(1).map(printable) {
            if !self.commands.contains(&line) {
                self.commands.push(line);
            }
        }
        prose
    }
}

impl Visit for Event<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        let prose = self.take_commands(value);
        self.prose.record_debug(field, &format_args!("{}", printable(&format!("{prose:?}"))));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let prose = self.take_commands(&format!("{value:?}"));
        self.prose.record_debug(field, &format_args!("{}", printable(&prose)));
    }
}

//! Other people's text, from its bytes to the terminal.

use jurat_log::decode_text;
use jurat_text::{Command, Message, printable};

use super::{Seed, seed};

pub(super) fn text(input: &[u8]) -> Option<()> {
    let text = decode_text(input).ok()?;
    let shown = printable(&text);
    assert!(!shown.contains(|c: char| c.is_control() || c == '\u{202e}'));
    assert_eq!(printable(&shown), shown);
    assert_eq!(Message::parse(&text).to_string(), text);

    // No value makes its command pass for prose, or for the placeholder of a directory.
    let line = Command::new("jurat x").operand(&text, "A").line();
    assert_eq!(Message::parse(&line).with_dir("node".as_ref()).split().1, line);
    Some(())
}

pub(super) fn text_seeds() -> Vec<Seed> {
    vec![
        seed("advice", "run:\n    jurat x DIR/a 'b c' \"it's\""),
        seed("hidden", "a\u{202e}\u{645}\u{200c}\u{62e}"),
        seed("utf16", b"\xff\xfeD\0I\0R\0"),
    ]
}

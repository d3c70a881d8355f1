//! Content of letters besides plain text: a named file, a reference to an earlier message, or one part of a
//! long message. Posts in gates and answers to non-members have the same layout, in one part.
//!
//! ```text
//! content = the text itself, or a part
//! part    = 00 "jurat" 00 01 || first (32) || index (u16) || count (u16) || header, if index is 0 || bytes
//! header  = length (u32) || H( all bytes ) (32) || answered message (32, or zeros) || is a file (1)
//!           || name length (1) || name
//! ```
//!
//! `first` is the digest of the event with the first part, and zeros in that event itself. So the first part
//! identifies the message, and the log's commitment to it covers all parts.

use jurat_crypto::{Digest, MAX_LETTER_BYTES};
use zeroize::Zeroizing;

use crate::files::Attachment;

/// Maximum size of a message, in one letter or many, in bytes.
pub const MAX_MESSAGE_BYTES: usize = 4 << 20;
/// Maximum length of a file's name, in bytes.
pub const MAX_FILE_NAME_BYTES: usize = 255;

/// The mark of a part. Text never begins with its first seven bytes, which other marks share.
const MARK: [u8; 8] = *b"\0jurat\0\x01";
/// Size of the fields before the header, in bytes.
const PART_HEADER: usize = MARK.len() + 32 + 2 + 2;
/// Size of the message's bytes in each part but the last. There is room for the longest header, too.
pub(super) const PART_BYTES: usize = 55 * 1024;
const _: () = assert!(PART_HEADER + 4 + 32 + 32 + 2 + MAX_FILE_NAME_BYTES + PART_BYTES <= MAX_LETTER_BYTES);
/// Maximum size of a post or an answer, in bytes. All members keep each of them for a week, whoever reads it.
pub const MAX_SHARED_BYTES: usize = PART_BYTES;
const NOTHING: [u8; 32] = [0; 32];

/// An error making a post or an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotShared {
    /// The content is too long.
    #[error(
        "a post in a gate or an answer has at most {MAX_SHARED_BYTES} bytes, since all members keep it; this one has {0}"
    )]
    TooLong(usize),
    /// The file's name is too long.
    #[error("a file's name has at most {MAX_FILE_NAME_BYTES} bytes")]
    FileName,
}

/// A message to be sent.
#[derive(Clone, Copy, Default)]
pub struct Outgoing<'a> {
    /// The content.
    pub content: &'a [u8],
    /// The name of the file, if the message is one.
    pub file: Option<&'a str>,
    /// The message that it answers.
    pub reply_to: Option<Digest>,
    /// True if the council orders the message: a commitment to it goes into the log, and its reader sees the
    /// message once that is there.
    pub ordered: bool,
}

impl<'a> Outgoing<'a> {
    /// Creates a message that is only this text.
    #[must_use]
    pub const fn text(content: &'a [u8]) -> Self {
        Self { content, file: None, reply_to: None, ordered: false }
    }

    /// Returns true if the content fits into one letter as it is.
    pub(super) fn is_plain(&self) -> bool {
        let fits = self.content.len() <= MAX_LETTER_BYTES && !self.content.starts_with(&MARK[..7]);
        fits && self.file.is_none() && self.reply_to.is_none()
    }

    /// Returns the number of letters that the message needs.
    #[must_use]
    pub fn parts(&self) -> usize {
        if self.is_plain() { 1 } else { self.content.len().div_ceil(PART_BYTES).max(1) }
    }

    /// Returns the message as a post in a gate or an answer carries it.
    pub fn shared(&self) -> Result<Zeroizing<Vec<u8>>, NotShared> {
        if self.content.len() > MAX_SHARED_BYTES {
            return Err(NotShared::TooLong(self.content.len()));
        }
        if self.file.is_some_and(|name| name.len() > MAX_FILE_NAME_BYTES) {
            return Err(NotShared::FileName);
        }
        Ok(self.part(0, None))
    }

    /// Returns the content of one of the letters. All but the first need the digest of the first event.
    #[must_use]
    pub fn part(&self, index: usize, first: Option<&Digest>) -> Zeroizing<Vec<u8>> {
        if self.is_plain() {
            return Zeroizing::new(self.content.to_vec());
        }
        let number = |number: usize| u16::try_from(number).unwrap_or(u16::MAX).to_be_bytes();
        let mut part = Zeroizing::new(Vec::with_capacity(MAX_LETTER_BYTES));
        part.extend_from_slice(&MARK);
        part.extend(first.map_or(NOTHING, |first| *first.as_bytes()));
        part.extend(number(index));
        part.extend(number(self.parts()));
        if index == 0 {
            let name = self.file.unwrap_or_default().as_bytes();
            part.extend(u32::try_from(self.content.len()).unwrap_or(u32::MAX).to_be_bytes());
            part.extend_from_slice(Digest::of(self.content).as_bytes());
            part.extend(self.reply_to.map_or(NOTHING, |id| *id.as_bytes()));
            part.extend([u8::from(self.file.is_some()), u8::try_from(name.len()).unwrap_or(u8::MAX)]);
            part.extend_from_slice(&name[..name.len().min(MAX_FILE_NAME_BYTES)]);
        }
        let bytes = self.content.chunks(PART_BYTES).nth(index).unwrap_or_default();
        part.extend_from_slice(bytes);
        part
    }
}

/// A received post or answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incoming<'a> {
    /// The content.
    pub content: &'a [u8],
    /// The name, if it is a file.
    pub file: Option<String>,
    /// The post that it answers.
    pub reply_to: Option<Digest>,
}

impl<'a> Incoming<'a> {
    /// Reads the result of [`Outgoing::shared`]. Anything else is text as it is.
    #[must_use]
    pub fn of(bytes: &'a [u8]) -> Self {
        match Place::of(bytes) {
            (Place::First(head), content) if head.count == 1 && head.is_whole(content) => {
                Self { content, file: head.file, reply_to: head.reply_to }
            }
            _ => Self { content: bytes, file: None, reply_to: None },
        }
    }
}

/// The kind of a letter's content. Each kind has room of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cargo {
    Words,
    /// A file with a name, or a part of a long message.
    File,
    /// The key of a sealed file.
    Attachment,
}

impl Cargo {
    pub(crate) fn of(content: &[u8]) -> Self {
        match Place::of(content).0 {
            Place::Whole if Attachment::of(content).is_some() => Self::Attachment,
            Place::Whole | Place::First(Head { file: None, count: 1, .. }) => Self::Words,
            Place::First(_) | Place::Next { .. } => Self::File,
        }
    }
}

/// The header in the first letter of a message, which describes the whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Head {
    pub(super) length: usize,
    digest: Digest,
    pub(super) reply_to: Option<Digest>,
    pub(super) file: Option<String>,
    pub(super) count: u16,
}

/// The place of a letter's content in its message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Place {
    /// The content is a whole message: text, as it was written.
    Whole,
    /// The content begins a message.
    First(Head),
    /// The content continues the message with this first event.
    Next { first: Digest, index: u16 },
}

impl Place {
    /// Returns the place of a letter's content, and the bytes of the message in it. Content without the layout
    /// of a part is text: its sender chose to write that.
    pub(super) fn of(content: &[u8]) -> (Self, &[u8]) {
        parse(content).unwrap_or((Self::Whole, content))
    }
}

fn parse(content: &[u8]) -> Option<(Place, &[u8])> {
    let (first, rest) = content.strip_prefix(&MARK)?.split_first_chunk::<32>()?;
    let (index, rest) = rest.split_first_chunk()?;
    let (count, rest) = rest.split_first_chunk()?;
    let (index, count) = (u16::from_be_bytes(*index), u16::from_be_bytes(*count));
    if index > 0 {
        return Some((Place::Next { first: Digest::from_bytes(*first), index }, rest));
    }
    let (length, rest) = rest.split_first_chunk()?;
    let (digest, rest) = rest.split_first_chunk::<32>()?;
    let (reply_to, rest) = rest.split_first_chunk::<32>()?;
    let ([is_file, name], rest) = rest.split_first_chunk::<2>()?;
    let (name, bytes) = rest.split_at_checked((*name).into())?;
    let name = str::from_utf8(name).ok()?.to_owned();
    let head = Head {
        length: u32::from_be_bytes(*length) as usize,
        digest: Digest::from_bytes(*digest),
        reply_to: (*reply_to != NOTHING).then(|| Digest::from_bytes(*reply_to)),
        file: (*is_file == 1).then_some(name),
        count,
    };
    Some((Place::First(head), bytes))
}

impl Head {
    /// Joins the parts of a message. Returns `None` if they are not all of its parts.
    pub(super) fn join<'a>(&self, parts: impl Iterator<Item = &'a [u8]>) -> Option<Zeroizing<Vec<u8>>> {
        // The announced length allocates nothing.
        let mut content = Zeroizing::new(Vec::new());
        parts.for_each(|part| content.extend_from_slice(part));
        self.is_whole(&content).then_some(content)
    }

    fn is_whole(&self, content: &[u8]) -> bool {
        content.len() == self.length && Digest::of(content) == self.digest
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn first() -> Digest {
        Digest::of(b"the event of the first part")
    }

    /// Joins the letters of a message, as its reader's node does.
    fn join(letters: &[Zeroizing<Vec<u8>>]) -> (Head, Option<Zeroizing<Vec<u8>>>) {
        let (Place::First(head), _) = Place::of(&letters[0]) else { panic!("the first part") };
        assert_eq!(usize::from(head.count), letters.len());
        for (number, letter) in (1..).zip(&letters[1..]) {
            assert_eq!(Place::of(letter).0, Place::Next { first: first(), index: number });
        }
        let content = head.join(letters.iter().map(|letter| Place::of(letter).1));
        (head, content)
    }

    fn letters(message: &Outgoing<'_>) -> Vec<Zeroizing<Vec<u8>>> {
        let part = |index| message.part(index, (index > 0).then(first).as_ref());
        let letters: Vec<_> = (0..message.parts()).map(part).collect();
        assert!(letters.iter().all(|letter| letter.len() <= MAX_LETTER_BYTES));
        letters
    }

    #[test]
    fn text_is_a_letter_as_it_is_and_what_looks_like_a_part_is_none() {
        let long = vec![b'x'; MAX_LETTER_BYTES];
        for content in [&b""[..], b"hello", "\0jurat".as_bytes(), &long] {
            let message = Outgoing { content, ..Outgoing::default() };
            assert_eq!(letters(&message), [Zeroizing::new(content.to_vec())]);
            assert_eq!(Place::of(content), (Place::Whole, content));
        }
        let disguised =
            letters(&Outgoing { content: b"x", file: Some("a"), ..Outgoing::default() }).remove(0);
        let message = Outgoing { content: &disguised, ..Outgoing::default() };
        assert_eq!(*join(&letters(&message)).1.unwrap(), *disguised, "it arrives as it was sent");
    }

    #[test]
    fn parts_that_are_missing_changed_or_swapped_are_no_message() {
        let content: Vec<u8> = (0..3 * PART_BYTES + 5).map(|i| u8::try_from(i % 251).unwrap()).collect();
        let good = letters(&Outgoing { content: &content, ..Outgoing::default() });
        assert_eq!((good.len(), join(&good).1.as_deref()), (4, Some(&content)));
        let (Place::First(head), _) = Place::of(&good[0]) else { panic!("the first part") };
        let parts: Vec<&[u8]> = good.iter().map(|letter| Place::of(letter).1).collect();
        assert!(head.join(parts[..3].iter().copied()).is_none());
        assert!(head.join([parts[0], parts[2], parts[1], parts[3]].into_iter()).is_none());
    }

    #[test]
    fn a_post_says_what_was_said_and_nothing_that_members_could_not_keep() {
        let long = vec![b'x'; MAX_SHARED_BYTES];
        let name = "n".repeat(MAX_FILE_NAME_BYTES);
        let reply_to = Some(first());
        for content in [&b""[..], b"hello", &MARK, &long] {
            for (file, reply_to) in [(None, None), (Some(&*name), reply_to), (None, reply_to)] {
                let shared = Outgoing { content, file, reply_to, ordered: false }.shared().unwrap();
                assert!(shared.len() <= MAX_LETTER_BYTES);
                let file = file.map(str::to_owned);
                assert_eq!(Incoming::of(&shared), Incoming { content, file, reply_to });
            }
        }
        let too_long = [&long[..], b"x"].concat();
        let refused = Outgoing { content: &too_long, ..Outgoing::default() }.shared();
        assert_eq!(refused, Err(NotShared::TooLong(MAX_SHARED_BYTES + 1)));
        let name = name + "n";
        let refused = Outgoing { content: b"x", file: Some(&name), ..Outgoing::default() }.shared();
        assert_eq!(refused, Err(NotShared::FileName));
        // A message that announces more content than it has is shown unchanged.
        let cut = Outgoing { content: b"hello", reply_to, ..Outgoing::default() }.shared().unwrap();
        let cut = &cut[..cut.len() - 1];
        assert_eq!(Incoming::of(cut).content, cut);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn every_message_arrives_as_it_was_sent(
            seed in prop::collection::vec(any::<u8>(), 0..50),
            copies in 0_usize..6_000,
            name in prop::option::of("[^/\0]{0,60}"),
            reply in prop::option::of(any::<[u8; 31]>()),
        ) {
            let reply_to = reply.map(|reply| Digest::of(&reply));
            let content = seed.repeat(copies);
            let message = Outgoing { content: &content, file: name.as_deref(), reply_to, ordered: false };
            if !message.is_plain() {
                let (head, joined) = join(&letters(&message));
                prop_assert_eq!(&**joined.unwrap(), &content[..]);
                prop_assert_eq!((head.file, head.reply_to, head.length), (name, reply_to, content.len()));
            }
        }

        #[test]
        fn nothing_that_others_send_is_taken_amiss(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            for content in [bytes.clone(), [&MARK[..], &bytes].concat(), [&MARK[..], &[0; 36], &bytes].concat()] {
                if let (Place::First(head), part) = Place::of(&content) {
                    let _ = head.join([part].into_iter());
                }
            }
        }
    }
}

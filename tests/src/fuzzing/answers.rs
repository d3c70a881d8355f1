//! Answers to people outside, and the words that open them.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, NetworkId, Phrase, SigningKey};
use jurat_mail::{GateExchange, open_answers, open_gap_notices, open_reports};
use rand::{SeedableRng, rngs::StdRng};

use super::{Seed, fixtures, seed};

const TEXT: &[u8] = b"call after six";

fn reader(number: u8) -> SigningKey {
    SigningKey::from_seed(&[number; 32])
}

fn answers_to(readers: &[u8]) -> Vec<u8> {
    let mut gates = GateExchange::new(NetworkId(Digest::of(b"network")), fixtures::attestor_key());
    gates.set_members(true, [].iter());
    let (now, mut entropy) = (UnixSeconds(1_700_000_000), StdRng::seed_from_u64(0));
    for number in readers {
        gates.answer(&reader(*number).verifying_key(), TEXT, now, &mut entropy).expect("an answer");
    }
    gates.answers_made_by(u32::MAX)
}

/// Only one text was ever sealed to this key, so nothing else may open.
pub(super) fn answers(input: &[u8]) -> Option<()> {
    let opened = open_answers(input, &reader(1))?;
    for answer in opened {
        assert_eq!(answer.text[..], *TEXT);
        assert_eq!(answer.author, fixtures::attestor_key().verifying_key());
    }
    assert_eq!(open_reports(input, &reader(1)), Some(Vec::new()), "an answer passes for a report");
    assert!(open_gap_notices(input).is_some(), "the readers disagree on where items end");
    assert!(open_answers(input, &reader(9)).is_some_and(|answers| answers.is_empty()));
    Some(())
}

pub(super) fn answers_seeds() -> Vec<Seed> {
    vec![seed("none", answers_to(&[])), seed("some", answers_to(&[1, 2, 1]))]
}

pub(super) fn phrase(input: &[u8]) -> Option<()> {
    let phrase = Phrase::parse(str::from_utf8(input).ok()?).ok()?;
    assert_eq!(Phrase::parse(&phrase.to_text()), Ok(phrase));
    Some(())
}

pub(super) fn phrase_seeds() -> Vec<Seed> {
    vec![seed("words", Phrase::from_entropy(&[7; 10]).to_text().as_bytes())]
}

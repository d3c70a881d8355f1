//! Compares the trie with the map that stores every node.

use alloc::collections::BTreeSet;
use core::{cell::RefCell, convert::Infallible};

use proptest::{collection::vec, prelude::*};

use super::*;
use crate::{
    SubjectMap,
    subject::{SubjectNode, SubjectNodes, SubjectNodesMut},
};

#[derive(Default)]
struct Table(RefCell<BTreeSet<SubjectRow>>);

impl SubjectRows for Table {
    type Error = ();

    fn rows(&self, first: SubjectRow, last: &Digest, limit: usize) -> Result<Vec<SubjectRow>, ()> {
        Ok(self.0.borrow().range(first..=(*last, LeafIndex::MAX)).take(limit).copied().collect())
    }

    fn damaged(&self) {}
}

struct Nodes(Vec<SubjectNode>);

impl SubjectNodes for Nodes {
    type Error = Infallible;

    fn node(&mut self, place: u64, _: &Digest) -> Result<SubjectNode, Infallible> {
        Ok(self.0[usize::try_from(place).unwrap()])
    }
}

impl SubjectNodesMut for Nodes {
    fn push(&mut self, node: &SubjectNode) -> Result<u64, Infallible> {
        self.0.push(*node);
        Ok(self.0.len() as u64 - 1)
    }
}

/// Random keys, keys with many entries, and keys that begin alike.
fn key() -> impl Strategy<Value = Digest> {
    let alike = |(shared, byte): (usize, u8)| {
        let mut key = [0x5a; 32];
        key[shared] = byte;
        Digest::from_bytes(key)
    };
    prop_oneof![
        any::<u16>().prop_map(|number| Digest::of(&number.to_be_bytes())),
        (Just(31), 0..2_u8).prop_map(alike),
        (prop_oneof![0..3_usize, 30..32_usize], any::<u8>()).prop_map(alike),
    ]
}

fn batch(first: u64, keys: Vec<Digest>) -> SubjectBatch {
    SubjectBatch::of_keys(
        keys.into_iter().zip((first..).map(|index| LeafIndex::new(index).unwrap())).collect(),
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn roots_and_proofs_of_every_size_are_those_of_the_nodes(
        steps in vec((prop_oneof![vec(key(), 0..4), vec(key(), 0..300)], 0..3), 1..9),
        asked in vec(key(), 6),
        mut later in vec(key(), 500),
    ) {
        let (mut trie, table) = (SubjectTrie::new(0), Table::default());
        let (mut map, mut nodes, mut history) = (SubjectMap::EMPTY, Nodes(Vec::new()), Vec::new());
        for (keys, then) in steps {
            let batch = batch(trie.rows, keys);
            if trie.add(&Table::default(), &batch).is_err() {
                prop_assert_eq!(trie.root(), map.root());
                trie.add(&table, &batch).unwrap();
            }
            table.0.borrow_mut().extend(batch.keys());
            map.extend_by_keys(&mut nodes, &batch).unwrap();
            prop_assert_eq!(trie.root(), map.root());
            history.push((TreeSize::new(trie.rows).unwrap(), map));

            if then == 0 {
                trie = SubjectTrie::new(trie.rows);
                for rows in table.0.borrow().iter().copied().collect::<Vec<_>>().chunks(37) {
                    trie.add(&table, &SubjectBatch::of_keys(rows.to_vec())).unwrap();
                }
                prop_assert_eq!(trie.root(), map.root());
            }
        }

        // The log grows during the first proofs.
        let growing = RefCell::new((trie, &mut later));
        let node = |place| {
            let (trie, later) = &mut *growing.borrow_mut();
            let node = trie.node(place);
            let batch = batch(trie.rows, later.pop().into_iter().collect());
            trie.add(&table, &batch).unwrap();
            table.0.borrow_mut().extend(batch.keys());
            node
        };
        for (size, map) in history.into_iter().rev() {
            let tops = [SubjectTop::default(), SubjectTop::at(&node, &table, size).unwrap()];
            for (key, top) in asked.iter().flat_map(|key| tops.iter().map(move |top| (key, top))) {
                let found = proof::search(&node, &table, top, key, size).unwrap();
                let expected = map.search(&mut nodes, key).unwrap();
                prop_assert_eq!((found.path, found.end), (expected.path, expected.end));
            }
        }
    }
}

#[test]
fn a_large_trie_keeps_few_nodes_and_no_rows() {
    let (mut trie, table) = (SubjectTrie::new(0), Table::default());
    for first in (0..10_000_u64).step_by(50) {
        let batch = batch(first, (first..first + 50).map(|i| Digest::of(&i.to_be_bytes())).collect());
        trie.add(&table, &batch).unwrap();
        table.0.borrow_mut().extend(batch.keys());
    }
    assert!(size_of_val(&*trie.nodes) < 4 * 10_000);
    assert!(
        !trie
            .nodes
            .iter()
            .any(|node| matches!(&node.content, Content::Bucket { rows, .. } if !rows.is_empty()))
    );
}

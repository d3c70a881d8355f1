//! The runbook's recovery from a bad release.

use std::iter;

use jurat_pbft_net::{BoxError, Context, Node, Receipt, Recovery, Role, StartError, StateMachine};

use crate::harness::{Harness, eventually};

/// The highest bid. The bad release takes 777 for 7770.
struct Auction<const IS_BAD: bool>(u64);

impl<const IS_BAD: bool> StateMachine for Auction<IS_BAD> {
    type Update = u64;
    /// True if the bid leads.
    type Output = bool;

    fn apply(&mut self, bid: u64, _: &Context) -> bool {
        let bid = if IS_BAD && bid == 777 { 7770 } else { bid };
        let leads = bid > self.0;
        self.0 = self.0.max(bid);
        leads
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.to_be_bytes().to_vec()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        Ok(Self(u64::from_be_bytes(bytes.try_into()?)))
    }
}

/// Founds a cluster on the bad release, and returns its receipt that a bid of 1000 is too low.
async fn sign_wrong_output(harness: &Harness, size: usize) -> (Vec<Node<Auction<true>>>, Receipt) {
    let mut nodes = Vec::new();
    for index in 0..size {
        nodes.push(harness.builder(index).receipts::<Auction<true>>().create(Auction(0)).await.unwrap());
    }
    nodes[0].commit(777).await.unwrap();
    let certified = nodes[0].commit_certified(1000).await.unwrap();
    assert!(!certified.output);
    for node in &nodes {
        let last = certified.position.sequence;
        eventually("the last batch", async || node.status().await.unwrap().applied >= last).await;
    }
    (nodes, certified.receipt)
}

async fn correct(harness: &Harness, index: usize) -> Result<Node<Auction<false>>, StartError> {
    harness.builder(index).receipts::<Auction<false>>().recover(Recovery::Download).open().await
}

/// Corrects these members one at a time, and returns the highest bid at each.
async fn correct_each(harness: &Harness, bad: &[Node<Auction<true>>]) -> Vec<u64> {
    let mut corrected = Vec::new();
    for (index, node) in bad.iter().enumerate() {
        node.shutdown().await;
        let node = correct(harness, index).await.unwrap();
        eventually("a download", async || node.status().await.unwrap().role == Role::Member).await;
        corrected.push(node);
    }
    let mut bids = Vec::new();
    for node in &corrected {
        bids.push(node.read(|auction| auction.0).await.unwrap());
    }
    bids
}

#[tokio::test]
async fn a_young_cluster_leaves_a_bad_release_and_keeps_its_receipt() {
    let harness = Harness::plan(4).await;
    let (bad, _) = sign_wrong_output(&harness, 4).await;
    assert_eq!(correct_each(&harness, &bad).await, [7770; 4]);
}

#[tokio::test]
async fn three_members_leave_a_bad_release_while_the_fourth_is_down() {
    let harness = Harness::plan(4).await;
    let (bad, _) = sign_wrong_output(&harness, 4).await;
    bad[3].shutdown().await;
    for node in iter::repeat_n(&bad[0], 32).chain(&bad[..3]) {
        node.read(|_| ()).await.unwrap();
    }
    assert_eq!(correct_each(&harness, &bad[..3]).await, [7770; 3]);
}

#[tokio::test]
async fn a_cluster_of_one_leaves_a_release_that_panics_with_a_plain_open() {
    struct Panicking(Auction<false>);

    impl StateMachine for Panicking {
        type Update = u64;
        type Output = bool;

        fn apply(&mut self, bid: u64, context: &Context) -> bool {
            assert_ne!(bid, 777, "a planted panic");
            self.0.apply(bid, context)
        }

        fn snapshot(&self) -> Vec<u8> {
            self.0.snapshot()
        }

        fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
            Auction::restore(bytes).map(Self)
        }
    }

    let harness = Harness::plan(1).await;
    let builder = || harness.builder(0).receipts::<Panicking>();
    let bad = builder().create(Panicking(Auction(0))).await.unwrap();
    assert!(bad.commit_certified(1000).await.unwrap().output);
    bad.commit(777).await.unwrap_err();
    bad.shutdown().await;
    let corrected = builder().open::<Auction<false>>().await.unwrap();
    assert_eq!(corrected.read(|auction| auction.0).await, Ok(1000));
}

#[tokio::test]
async fn a_cluster_of_one_refuses_to_recover_until_its_snapshot_has_the_receipt() {
    let harness = Harness::plan(1).await;
    let (bad, receipt) = sign_wrong_output(&harness, 1).await;
    bad[0].shutdown().await;
    let Err(StartError::ReceiptsAtRisk { first, last, .. }) = correct(&harness, 0).await else {
        panic!("the correct release has not refused");
    };
    let position = receipt.verify::<u64, bool>(&harness.cluster, &1000).unwrap().position;
    assert_eq!((first, last), (1, position.sequence));

    let bad = harness.builder(0).receipts::<Auction<true>>().open::<Auction<true>>().await.unwrap();
    eventually("a snapshot", async || {
        bad.read(|_| ()).await.unwrap();
        bad.status().await.unwrap().snapshot >= last
    })
    .await;
    bad.shutdown().await;
    assert_eq!(correct(&harness, 0).await.unwrap().read(|auction| auction.0).await, Ok(7770));
}

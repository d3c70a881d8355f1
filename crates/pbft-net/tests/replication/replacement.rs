//! Lost disks, and the replacement of their members.

use jurat_pbft_net::{Error, Proof, ReplaceError, Replacement, Role, StartError, StopReason};
use jurat_store::{MemFs, Survivors};
use tokio::time::timeout;

use crate::harness::{Harness, List, TIMEOUT, Update, eventually};

impl Harness {
    async fn request(&self, requester: usize, old: usize, new: usize) -> Result<Replacement, Error> {
        loop {
            match self.nodes[&requester].replace(self.members[old].key(), self.members[new].clone()).await {
                Err(Error::Skipped) => {}
                result => return result,
            }
        }
    }

    pub(crate) async fn replace(&mut self, requesters: &[usize], old: usize, new: usize) {
        let builder = self.builder(new).peer(self.members[requesters[0]].clone());
        self.nodes.insert(new, builder.join().await.unwrap());
        for &requester in requesters {
            self.request(requester, old, new).await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_member_with_a_lost_disk_is_kept_out_and_replaced() {
    let mut harness = Harness::start_with_steady_primary().await;
    let early = harness.nodes[&1].commit(Update::Length).await.unwrap().proof;
    harness.append(0, 5).await;
    harness.check().await.unwrap();
    harness.cut_power(&[0, 1, 2, 3], Survivors::Nothing).await;
    harness.open(&[1, 2, 3]).await;
    harness.disks[0] = MemFs::new();
    assert!(matches!(harness.builder(0).open::<List>().await, Err(StartError::NotFound(_))));
    assert!(matches!(harness.builder(0).join::<List>().await, Err(StartError::Founder)));
    let forgetful = harness.builder(0).create(List::default()).await.unwrap();
    assert_eq!(timeout(TIMEOUT, forgetful.stopped()).await, Ok(StopReason::KeyReused));

    // A joining node survives a restart before it is admitted.
    harness.builder(4).join::<List>().await.unwrap().shutdown().await;
    harness.open(&[4]).await;
    let load = harness.load();
    assert_eq!(harness.request(1, 0, 2).await, Err(ReplaceError::KeyUsed.into()));
    assert_eq!(harness.request(1, 5, 4).await, Err(ReplaceError::NotAMember.into()));
    // Neither a repeated request nor one for another key adds to the quorum.
    for (requester, new, missing) in [(1, 4, 2), (1, 4, 2), (2, 5, 2), (3, 4, 1)] {
        assert_eq!(harness.request(requester, 0, new).await, Ok(Replacement::Pending { missing }));
    }
    assert_eq!(harness.status(4).await.role, Role::Joining);
    assert_eq!(harness.request(2, 0, 4).await, Ok(Replacement::Done));
    drop(load);

    // The power fails while the epoch ends, and afterwards the new member's vote is needed.
    harness.cut_power(&[1, 2, 3, 4], Survivors::Nothing).await;
    harness.open(&[1, 2, 3, 4]).await;
    assert_eq!(harness.request(3, 0, 4).await, Ok(Replacement::Done));
    harness.cut_power(&[1], Survivors::Nothing).await;
    assert_eq!(harness.request(4, 1, 0).await, Err(ReplaceError::KeyUsed.into()));
    harness.check().await.unwrap();

    let late = harness.nodes[&4].commit(Update::Length).await.unwrap().proof;
    let late = Proof::from_bytes(&late.to_bytes()).unwrap();
    let position = late.verify(&harness.cluster, &Update::Length).unwrap();
    harness.cluster.learn(&late).unwrap();
    assert!(early.verify(&harness.cluster, &Update::Length).unwrap() < position);
}

#[tokio::test]
async fn every_founder_is_replaced_and_one_sleeps_through_two_replacements() {
    let mut harness = Harness::start(4).await;
    harness.cut_power(&[3], Survivors::Nothing).await;
    harness.replace(&[0, 1, 2], 0, 4).await;
    harness.append(4, 2).await;
    eventually("the end of the epoch", async || harness.status(0).await.role == Role::Replaced).await;
    harness.cut_power(&[0], Survivors::Nothing).await;
    harness.open(&[0]).await;
    assert_eq!(harness.nodes.remove(&0).unwrap().commit(Update::Length).await.unwrap_err(), Error::Replaced);

    for (requesters, old, new) in [([1, 2, 4], 1, 5), ([3, 4, 5], 2, 6), ([4, 5, 6], 3, 7), ([5, 6, 7], 4, 8)]
    {
        if old == 2 {
            harness.open(&[3]).await;
        }
        harness.replace(&requesters, old, new).await;
        harness.append(new, 2).await;
        harness.nodes.remove(&old);
    }
    harness.cut_power(&[5, 6, 7, 8], Survivors::Nothing).await;
    harness.open(&[5, 6, 7, 8]).await;
    harness.check().await.unwrap();
}

#[tokio::test]
async fn a_single_member_hands_over_to_another() {
    let mut harness = Harness::start(1).await;
    harness.append(0, 3).await;
    harness.replace(&[0], 0, 1).await;
    harness.append(1, 3).await;
    harness.nodes.remove(&0);
    harness.check().await.unwrap();
}

#[tokio::test]
async fn a_verifier_that_knows_a_replacement_rejects_later_proofs_of_the_old_council() {
    let mut harness = Harness::start(1).await;
    let copy = harness.disks[0].after_kill();
    harness.replace(&[0], 0, 1).await;
    let genuine = harness.nodes[&1].commit(Update::Length).await.unwrap().proof;
    harness.cut_power(&[0, 1], Survivors::Nothing).await;

    harness.disks[0] = copy;
    harness.open(&[0]).await;
    harness.append(0, 1).await;
    let void = harness.nodes[&0].commit(Update::Length).await.unwrap().proof;
    assert!(void.verify(&harness.cluster, &Update::Length).is_ok());
    harness.cluster.learn(&genuine).unwrap();
    assert!(void.verify(&harness.cluster, &Update::Length).is_err());
}

//! The largest post, message and action cross a real link, and a late node fetches many large posts.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use jurat_bulletin::{MAX_CONTENT_BYTES, MAX_SIGNED_TEXT_BYTES};
use jurat_gossip::node::{MAX_ACTION_BYTES, MAX_TEXT_BYTES};
use jurat_gossip_net::{
    Action, ActionCode, Application, Bulletin, Effort, Handle, Host, Node, SealedText, Topic,
};
use tokio::time::{sleep, timeout};

/// More posts of the maximum size than fit into one frame.
const POSTS: u8 = 40;

/// The kind and size of everything that has arrived.
#[derive(Default)]
struct Received(Vec<(&'static str, usize)>);

impl Application for Received {
    fn bulletin(&mut self, node: &mut Node, bulletin: &Bulletin) {
        let unsigned = ("unsigned", bulletin.content().len());
        self.0.push(node.read(bulletin).map_or(unsigned, |post| ("signed", post.text.len())));
    }

    fn message(&mut self, _: &mut Node, message: &SealedText) {
        self.0.push(("message", message.text.len()));
    }

    fn action(&mut self, _: &mut Node, action: &Action) {
        self.0.push(("action", action.body.len()));
    }
}

/// Waits for `count` items, and returns them sorted.
async fn take(node: &Handle<Received>, count: usize) -> Vec<(&'static str, usize)> {
    let mut items = Vec::new();
    let wait = async {
        while items.len() < count {
            items.extend(node.with(|_, received| std::mem::take(&mut received.0)).await.unwrap());
            sleep(Duration::from_millis(20)).await;
        }
    };
    assert!(timeout(Duration::from_mins(2), wait).await.is_ok(), "only {items:?}");
    items.sort_unstable();
    items
}

#[tokio::test]
async fn the_largest_items_arrive_and_larger_ones_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    let topic = Topic::new(b"news".to_vec());
    let host = |name| {
        let host = Host::new("test", directory.path().join(name)).subscribe(&topic);
        host.rules(|rules| rules.work.bulletins = Effort::new(1))
    };
    let ann = host("ann").listen("127.0.0.1:0").start(Received::default()).await.unwrap();
    let id = topic.id();
    for number in 0..POSTS {
        let content = vec![100 + number; MAX_CONTENT_BYTES];
        ann.with(move |node, _| node.publish_unsigned(id, content)).await.unwrap().unwrap();
    }
    let posted = take(&ann, POSTS.into()).await;
    let ben =
        host("ben").seed(ann.listening().unwrap().to_string()).start(Received::default()).await.unwrap();
    assert_eq!(take(&ben, POSTS.into()).await, posted);

    let to = ann.id();
    let accepted = ben.with(move |node, _| {
        [0, 1].map(|excess| {
            [
                node.act(&to, ActionCode(1), &vec![0; MAX_ACTION_BYTES + excess]),
                node.send(&to, &vec![0; MAX_TEXT_BYTES + excess]).is_ok(),
                node.publish(&topic, &vec![0; MAX_SIGNED_TEXT_BYTES + excess]).is_ok(),
                node.publish_unsigned(id, vec![0; MAX_CONTENT_BYTES + excess]).is_ok(),
            ]
        })
    });
    assert_eq!(accepted.await.unwrap(), [[true; 4], [false; 4]]);
    let sizes = [
        ("action", MAX_ACTION_BYTES),
        ("message", MAX_TEXT_BYTES),
        ("signed", MAX_SIGNED_TEXT_BYTES),
        ("unsigned", MAX_CONTENT_BYTES),
    ];
    assert_eq!(take(&ann, 4).await, sizes);
}

//! Messages among friends: nodes that have links to few others, and a spanning tree that leads to the rest.
//!
//! ```text
//! tree ann 127.0.0.1:4001
//! tree ben 127.0.0.1:4002 127.0.0.1:4001
//! tree cid 127.0.0.1:4003 127.0.0.1:4002         then `1f2e3d4c hello` goes from cid through ben to ann
//! ```
//!
//! The node with the lowest key is the root. Each node tells its neighbours its distance from the root, takes
//! the nearest of them as its parent, and tells the parent which nodes are below itself.

#![expect(clippy::print_stdout, reason = "the example prints what happens")]

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    error::Error,
};

use jurat_gossip_net::{
    Action, ActionCode, Application, Company, Host, LetterId, Node, SealedText, VerifyingKey,
};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

/// "I am this far from this root": distance (1), root (32).
const DISTANCE: ActionCode = ActionCode(1);
/// "You are my parent, and these are below you": keys (32 each).
const BELOW: ActionCode = ActionCode(2);
/// Maximum distance from the root. A longer way leads to a root that is gone.
const MAX_DISTANCE: u8 = 16;

#[derive(Default)]
struct Tree {
    /// The root that each neighbour reported, and its distance from there.
    distances: BTreeMap<VerifyingKey, (VerifyingKey, u8)>,
    /// The nodes below each neighbour; none unless it is a child.
    below: BTreeMap<VerifyingKey, BTreeSet<VerifyingKey>>,
    parent: Option<VerifyingKey>,
    /// The last messages to the neighbours.
    told: Vec<(VerifyingKey, ActionCode, Vec<u8>)>,
}

impl Tree {
    /// Finds this node's place again, and tells the neighbours about any change.
    fn settle(&mut self, node: &mut Node) {
        let ways = self.distances.iter().filter(|(_, (_, distance))| *distance < MAX_DISTANCE);
        let ways = ways.map(|(neighbour, (root, distance))| (*root, distance + 1, Some(*neighbour)));
        let (root, distance, parent) =
            ways.chain([(node.id(), 0, None)]).min().unwrap_or((node.id(), 0, None));
        self.parent = parent;

        let place = [&[distance], root.as_bytes().as_slice()].concat();
        let below: BTreeSet<&VerifyingKey> = self.below.values().flatten().collect();
        let below =
            below.into_iter().chain([&node.id()]).flat_map(|key| *key.as_bytes()).collect::<Vec<u8>>();
        let tell = |neighbour: &VerifyingKey| {
            let below = if Some(*neighbour) == parent { below.clone() } else { Vec::new() };
            [(*neighbour, DISTANCE, place.clone()), (*neighbour, BELOW, below)]
        };
        let tell: Vec<_> = node.neighbours().flat_map(tell).collect();
        for (neighbour, code, body) in tell.iter().filter(|message| !self.told.contains(message)) {
            node.act(neighbour, *code, body);
        }
        self.told = tell;
    }
}

impl Application for Tree {
    fn action(&mut self, node: &mut Node, action: &Action) {
        let key = |key: &[u8; 32]| VerifyingKey::from_bytes(*key).ok();
        if action.code == BELOW {
            self.below.insert(action.from, action.body.as_chunks().0.iter().filter_map(key).collect());
        } else if let Some((distance, root)) = action.body.split_first()
            && let Some(root) = root.first_chunk().and_then(key)
        {
            self.distances.insert(action.from, (root, *distance));
        }
        self.settle(node);
    }

    fn neighbour(&mut self, node: &mut Node, neighbour: &VerifyingKey, _is_linked: bool) {
        self.distances.remove(neighbour);
        self.below.remove(neighbour);
        self.told.retain(|(told, ..)| told != neighbour);
        self.settle(node);
    }

    fn next_hop(&mut self, _: &Node, recipient: &VerifyingKey) -> Option<VerifyingKey> {
        let child = self.below.iter().find(|(_, below)| below.contains(recipient));
        child.map(|(child, _)| *child).or(self.parent)
    }

    fn message(&mut self, _: &mut Node, message: &SealedText) {
        println!("{:?} {}", message.author, String::from_utf8_lossy(&message.text));
    }

    fn arrived(&mut self, _: &mut Node, recipient: &VerifyingKey, _: LetterId) {
        println!("{recipient:?} has it");
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error + Send + Sync>> {
    let mut arguments = env::args().skip(1);
    let (Some(directory), Some(address)) = (arguments.next(), arguments.next()) else {
        return Err("usage: tree DIRECTORY HOST:PORT [HOST:PORT OF A FRIEND]...".into());
    };
    let host = Host::new("jurat example tree", directory).listen(address).company(Company::Seeds);
    let tree = arguments.fold(host, Host::seed).start(Tree::default()).await?;
    println!("{:?} is you, at {}", tree.id(), tree.listening().ok_or("not listening")?);

    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let send = move |node: &mut Node, _: &mut Tree| {
            let (name, text) = line.split_once(' ').ok_or("write a name and a text")?;
            let named = |key: &&VerifyingKey| format!("{key:?}").starts_with(name);
            let reader = *node.known_nodes().find(named).ok_or("nobody of that name is known")?;
            node.send(&reader, text.as_bytes()).map_err(|error| error.to_string())
        };
        if let Err(error) = tree.with(send).await? {
            println!("{error}");
        }
    }
    Ok(tree.stop().await?)
}

//! The example `kv` of `jurat-pbft-net`: the directories that 9474618 wrote, and a cluster with members of the last release.

use std::{
    collections::BTreeMap,
    env, fs,
    path::Path,
    time::{Duration, Instant},
};

use jurat_pbft_net::{
    BoxError, Builder, Cluster, Context, Counter, Error, Member, Node, Proof, SigningKey, StateMachine,
};
use jurat_tests::{PATIENCE, Ports, skip};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    process::{Child, Command},
    task::JoinSet,
    time::sleep,
};

use super::archive::unpack;

/// A key and its new value. The example's keys have the same encoding, but must be UTF-8.
type Update = (Vec<u8>, Option<String>);

/// The example's state machine. The strict version rejects an empty key.
#[derive(Default)]
struct Store<const IS_STRICT: bool = false>(BTreeMap<String, String>);

impl<const IS_STRICT: bool> StateMachine for Store<IS_STRICT> {
    type Update = Update;
    type Output = Option<String>;

    fn validate((key, _): &Update) -> bool {
        !IS_STRICT || !key.is_empty()
    }

    fn apply(&mut self, (key, value): Update, _: &Context) -> Option<String> {
        let key = String::from_utf8_lossy(&key).into_owned();
        match value {
            Some(value) => self.0.insert(key, value),
            None => self.0.get(&key).cloned(),
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::json!(self.0).to_string().into_bytes()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        Ok(Self(serde_json::from_slice(bytes)?))
    }
}

/// The example's keys, addresses and directories.
struct Deployment {
    ports: Ports,
    directory: TempDir,
}

impl Deployment {
    fn new() -> Self {
        Self { ports: Ports::reserve(), directory: tempfile::tempdir().unwrap() }
    }

    fn address(&self, offset: u8) -> String {
        format!("127.0.0.1:{}", self.ports.base() + u16::from(offset))
    }

    fn cluster(&self) -> Cluster {
        let member =
            |index| Member::new(SigningKey::from_seed(&[index; 32]).verifying_key(), self.address(index));
        Cluster::new("kv", (0..4).map(|index| member(index).unwrap())).unwrap()
    }

    /// Returns the settings of a member that stores every snapshot.
    fn builder(&self, index: u8) -> Builder {
        let path = self.directory.path().join(format!("data/{index}"));
        Builder::new(path, SigningKey::from_seed(&[index; 32]), &self.cluster())
            .journal_bytes(0)
            .timeout(PATIENCE)
    }

    fn spawn(&self, program: &Path, mode: &str, index: u8) -> Child {
        let mut command = Command::new(program);
        command.args([mode, &index.to_string(), &format!("data/{index}"), &self.ports.base().to_string()]);
        command.current_dir(&self.directory).kill_on_drop(true).spawn().unwrap()
    }

    /// Reads a key through a process, once that has started and caught up.
    async fn get(&self, index: u8, key: &str) -> String {
        let began = Instant::now();
        loop {
            assert!(began.elapsed() < PATIENCE, "member {index} does not respond");
            if let Ok(mut stream) = TcpStream::connect(self.address(4 + index)).await {
                stream.write_all(format!("get {key}\n").as_bytes()).await.unwrap();
                let line = BufReader::new(stream).lines().next_line().await.unwrap().unwrap();
                if let Some(value) = line.strip_prefix("ok ") {
                    return value.into();
                }
            }
            sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Commits an update that may be repeated.
async fn commit<const IS_STRICT: bool>(
    node: &Node<Store<IS_STRICT>>,
    key: &str,
    value: Option<&str>,
) -> Option<String> {
    loop {
        match node.commit((key.into(), value.map(String::from))).await {
            Err(Error::Skipped) => {}
            result => return result.unwrap().output,
        }
    }
}

#[tokio::test]
async fn the_directories_and_the_proof_of_9474618_open() {
    let deployment = Deployment::new();
    unpack(include_bytes!("../../compat/9474618-kv.gz"), deployment.directory.path());
    let mut nodes: Vec<Node<Store>> = Vec::new();
    for index in 0..4 {
        nodes.push(deployment.builder(index).open().await.unwrap());
    }
    let mut expected: BTreeMap<_, _> =
        (0..70).map(|index| (format!("key{index}"), format!("value{index}"))).collect();
    expected.extend([("colour".into(), "red".into()), ("filler".into(), "gone".into())]);
    for node in &nodes {
        // Member 0 lacks this key, and the others lack a primary.
        assert_eq!(commit(node, "key69", None).await.unwrap(), "value69");
        assert_eq!(node.read_stale(|store| store.0.clone()).await.unwrap(), expected);
    }

    let proof =
        Proof::from_bytes(&fs::read(deployment.directory.path().join("colour-red.proof")).unwrap()).unwrap();
    let position =
        proof.verify::<Update>(&deployment.cluster(), &("colour".into(), Some("red".into()))).unwrap();
    assert_eq!((position.sequence, position.bundle, position.index), (83, 0, 0));
}

#[tokio::test]
async fn beside_the_last_release_members_commit_upgrade_and_roll_back() {
    let Some(release) = env::var_os("JURAT_LAST_KV") else {
        return skip("only `cargo xtask upgrade` builds the release that this test needs");
    };
    let release = Path::new(&release);
    let deployment = Deployment::new();
    let [mut first, mut second] = [0, 1].map(|index| deployment.spawn(release, "create", index));
    let mut strict = Vec::new();
    for index in [2, 3] {
        strict.push(deployment.builder(index).create(Store::<true>::default()).await.unwrap());
    }
    // Two members of each release certify a snapshot.
    while strict[0].status().await.unwrap().snapshot == 0 {
        commit(&strict[0], "colour", Some("red")).await;
        assert_eq!(deployment.get(1, "colour").await, "red");
    }

    // An upgraded member cancels a bundle that the old primary has proposed.
    second.kill().await.unwrap();
    let upgraded: Node<Store> = deployment.builder(1).open().await.unwrap();
    assert_eq!(upgraded.commit((Vec::new(), None)).await.unwrap_err(), Error::Refused);
    assert_ne!(upgraded.status().await.unwrap().counters.get(&Counter::CancelledBundles), None);
    assert_eq!(deployment.get(0, "colour").await, "red");

    // The old member falls so far behind that it needs a snapshot from the new ones.
    first.kill().await.unwrap();
    let goal = upgraded.status().await.unwrap().applied + 100;
    while upgraded.status().await.unwrap().snapshot < goal {
        commit(&upgraded, "colour", Some("green")).await;
    }
    let _first = deployment.spawn(release, "open", 0);
    assert_eq!(deployment.get(0, "colour").await, "green");

    // The old release opens a directory that this one wrote, and its vote is needed.
    upgraded.shutdown().await;
    strict[1].shutdown().await;
    let _second = deployment.spawn(release, "open", 1);
    assert_eq!(commit(&strict[0], "colour", Some("blue")).await.unwrap(), "green");
    assert_eq!(deployment.get(1, "colour").await, "blue");
}

#[tokio::test]
async fn beside_the_last_release_receipts_wait_for_a_quorum_of_upgraded_members() {
    let Some(release) = env::var_os("JURAT_LAST_KV") else {
        return skip("only `cargo xtask upgrade` builds the release that this test needs");
    };
    let deployment = Deployment::new();
    let [_first, mut second] = [0, 1].map(|index| deployment.spawn(Path::new(&release), "create", index));
    let builder = |index| deployment.builder(index).receipts::<Store>();
    let mut nodes: Vec<Node<Store>> = Vec::new();
    for index in [2, 3] {
        nodes.push(builder(index).create(Store::default()).await.unwrap());
    }
    let update = || ("colour".into(), Some("green".into()));
    assert_eq!(nodes[0].commit_certified(update()).await.unwrap_err(), Error::NoReceipts);
    assert_eq!(commit(&nodes[0], "colour", Some("red")).await, None);
    // The old members order the empty bundle of a read.
    assert_eq!(nodes[1].read(|store| store.0["colour"].clone()).await.unwrap(), "red");
    assert_eq!(deployment.get(1, "colour").await, "red");

    second.kill().await.unwrap();
    let upgraded: Node<Store> = builder(1).open().await.unwrap();
    let receipt = upgraded.commit_certified(update()).await.unwrap().receipt;
    assert_eq!(
        receipt.verify::<Update, Option<String>>(&deployment.cluster(), &update()).unwrap().output.unwrap(),
        "red"
    );
    assert_eq!(deployment.get(0, "colour").await, "green");
}

#[tokio::test]
async fn beside_the_last_release_an_update_that_it_cannot_decode_fails_no_other() {
    let Some(release) = env::var_os("JURAT_LAST_KV") else {
        return skip("only `cargo xtask upgrade` builds the release that this test needs");
    };
    let deployment = Deployment::new();
    let _old = [0, 1, 2].map(|index| deployment.spawn(Path::new(&release), "create", index));
    let node: Node<Store> = deployment.builder(3).create(Store::default()).await.unwrap();
    commit(&node, "colour", Some("red")).await;

    // The calls behind the first share a bundle. The old members drop every bundle that follows an invalid one.
    let mut calls = JoinSet::new();
    for key in [b'a', 0xff, b'b', b'c', b'd'] {
        let node = node.clone();
        calls.spawn(async move { (key, node.commit((vec![key], None)).await) });
    }
    for _ in 0..4 {
        let (key, result) = calls.join_next().await.unwrap().unwrap();
        assert!(key.is_ascii() && result.is_ok(), "{key}: {result:?}");
    }
}

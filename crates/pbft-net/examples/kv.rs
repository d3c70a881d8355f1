//! A durable key-value store of four processes: `kv create|open INDEX DIRECTORY PORT`.
//!
//! Member INDEX (0 to 3) talks to the others on PORT + INDEX. It serves the lines `put KEY VALUE` and `get KEY`
//! on PORT + 4 + INDEX, and responds with the value that the key had.

use std::collections::BTreeMap;

use jurat_pbft_net::{BoxError, Builder, Cluster, Context, Member, Node, SigningKey, StateMachine};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

struct Store(BTreeMap<String, String>);

impl StateMachine for Store {
    /// A key, and its new value unless this is a read.
    type Update = (String, Option<String>);
    type Output = Option<String>;

    fn apply(&mut self, (key, value): Self::Update, _: &Context) -> Self::Output {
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

async fn serve(node: Node<Store>, client: TcpStream) -> Result<(), BoxError> {
    let mut lines = BufReader::new(client).lines();
    while let Some(line) = lines.next_line().await? {
        let result = match line.splitn(3, ' ').collect::<Vec<_>>()[..] {
            ["put", key, value] => node.commit((key.into(), Some(value.into()))).await,
            ["get", key] => node.commit((key.into(), None)).await,
            _ => Err(jurat_pbft_net::Error::Invalid),
        };
        let response = match result {
            Ok(committed) => format!("ok {}\n", committed.output.unwrap_or_default()),
            Err(error) => format!("error {error}\n"),
        };
        lines.get_mut().write_all(response.as_bytes()).await?;
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    const USAGE: &str = "usage: kv create|open INDEX DIRECTORY PORT";
    let [_, mode, index, directory, port] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err(USAGE.into());
    };
    let index: u8 = index.parse()?;
    let port: u32 = port.parse()?;
    let address = |offset: u8| format!("127.0.0.1:{}", port + u32::from(offset));
    // In production, each member has a secret random seed, and knows only the others' public keys.
    let key = |index: u8| SigningKey::from_seed(&[index; 32]);
    let members = (0..4).map(|index| Member::new(key(index).verifying_key(), address(index)));
    let cluster = Cluster::new("kv", members.collect::<Result<Vec<_>, _>>()?)?;

    let builder = Builder::new(directory, key(index), &cluster);
    let node = match mode.as_str() {
        "create" => builder.create(Store(BTreeMap::new())).await?,
        "open" => builder.open().await?,
        _ => return Err(USAGE.into()),
    };
    let clients = TcpListener::bind(address(4 + index)).await?;
    loop {
        tokio::select! {
            client = clients.accept() => tokio::spawn(serve(node.clone(), client?.0)),
            reason = node.stopped() => return Err(reason.to_string().into()),
        };
    }
}

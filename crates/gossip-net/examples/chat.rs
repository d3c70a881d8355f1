//! A chat without a server: everybody hears everything, even after an absence of less than an hour.
//!
//! ```text
//! chat ann 127.0.0.1:4001                        in one terminal
//! chat ben 127.0.0.1:4002 127.0.0.1:4001         in another; ann's address leads to all others
//! ```
//!
//! The first argument is the directory of the node's key and memory. `@1f2e3d4c hello` is for one reader only.

#![expect(clippy::print_stdout, reason = "a chat prints what others say")]

use std::{env, error::Error};

use jurat_gossip_net::{Application, Bulletin, Host, Node, SealedText, Topic, VerifyingKey};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

struct Chat;

impl Application for Chat {
    fn bulletin(&mut self, node: &mut Node, bulletin: &Bulletin) {
        if let Ok(post) = node.read(bulletin)
            && post.author != node.id()
        {
            println!("{:?} {}", post.author, String::from_utf8_lossy(&post.text));
        }
    }

    fn message(&mut self, _: &mut Node, message: &SealedText) {
        println!("{:?} to you: {}", message.author, String::from_utf8_lossy(&message.text));
    }

    fn neighbour(&mut self, _: &mut Node, neighbour: &VerifyingKey, is_linked: bool) {
        println!("{neighbour:?} {}", if is_linked { "is here" } else { "has left" });
    }
}

fn say(node: &mut Node, lobby: &Topic, line: &str) -> Result<(), Box<dyn Error + Send + Sync>> {
    match line.strip_prefix('@').and_then(|line| line.split_once(' ')) {
        Some((name, text)) => {
            let named = |key: &&VerifyingKey| format!("{key:?}").starts_with(name);
            let reader = *node.known_nodes().find(named).ok_or("nobody of that name is known")?;
            node.send(&reader, text.as_bytes())?;
        }
        None => node.publish(lobby, line.as_bytes())?,
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error + Send + Sync>> {
    let mut arguments = env::args().skip(1);
    let (Some(directory), Some(address)) = (arguments.next(), arguments.next()) else {
        return Err("usage: chat DIRECTORY HOST:PORT [HOST:PORT OF OTHERS]...".into());
    };
    let lobby = Topic::new(b"lobby".to_vec());
    let host = Host::new("jurat example chat", directory).listen(address).subscribe(&lobby);
    let chat = arguments.fold(host, Host::seed).start(Chat).await?;
    println!("{:?} is you, at {}", chat.id(), chat.listening().ok_or("not listening")?);

    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let lobby = lobby.clone();
        if let Err(error) = chat.with(move |node, _| say(node, &lobby, &line)).await? {
            println!("{error}");
        }
    }
    Ok(chat.stop().await?)
}

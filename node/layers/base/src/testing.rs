//! What the tests of several layers share.

#![expect(clippy::unwrap_used, reason = "only tests use it")]

use fipple_cluster::net::{BoxStream, Host};
use fipple_protocol::peer::Refusal;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

/// A data directory that is removed when the test ends.
pub struct TestDirectory(TempDir);

impl TestDirectory {
    /// An empty one. The label is part of its name, to help with debugging.
    pub fn new(label: &str) -> Self {
        Self(tempfile::Builder::new().prefix(&format!("fipple-{label}-")).tempdir().unwrap())
    }

    /// This machine, with the directory as a node's data directory.
    pub fn host(&self) -> Host {
        Host::system(self.0.path()).unwrap()
    }
}

/// Reads a message of the Event Socket, and returns its body.
async fn read_body(stream: &mut BufReader<BoxStream>) -> String {
    let mut length = 0;
    loop {
        let mut line = String::new();
        stream.read_line(&mut line).await.unwrap();
        if let Some(text) = line.strip_prefix("Content-Length: ") {
            length = text.trim().parse().unwrap();
        }
        if line.trim().is_empty() {
            break;
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.unwrap();
    String::from_utf8_lossy(&body).into_owned()
}

/// Runs an API command on a real switch, `HOST:PORT:PASSWORD`, with a connection of its own.
pub async fn api(host: &Host, switch: &str, command: &str) -> Result<String, Refusal> {
    let (address, password) = switch.rsplit_once(':').unwrap();
    let stream = host.network.connect_tcp(address.parse().unwrap()).await.unwrap();
    let mut stream = BufReader::new(stream);
    read_body(&mut stream).await;
    stream.write_all(format!("auth {password}\n\n").as_bytes()).await.unwrap();
    read_body(&mut stream).await;
    stream.write_all(format!("api {command}\n\n").as_bytes()).await.unwrap();
    Ok(read_body(&mut stream).await)
}

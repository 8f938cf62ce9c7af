//! The HTTP/1.1 client.
//!
//! It has one stream type and one body type, so hyper is compiled once. Callers open the stream,
//! because they differ in which addresses they may reach, whom they trust and how long they wait.
//! It adds no headers and follows no redirects.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

pub use axum::body::Body;
use fipple_cluster::net::BoxStream;
use http_body_util::{BodyExt, Limited};
use hyper::body::{Bytes, Frame, Incoming, SizeHint};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::sync::oneshot;
use tokio::time::sleep;

/// How long an abandoned connection has to shut down cleanly. A server that has stopped reading
/// would otherwise pin the socket and the request's body forever.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

pub type Request = hyper::Request<Body>;
pub type Response = hyper::Response<ResponseBody>;

/// Keeps a connection open until its last clone is dropped.
type InUse = Arc<oneshot::Sender<()>>;

/// Sends one request on a connection of its own.
pub async fn send_once(stream: BoxStream, request: Request) -> io::Result<Response> {
    Connection::open(stream).await?.send(request).await
}

/// A connection for one request at a time. It closes once it and its last response are dropped.
pub struct Connection {
    sender: SendRequest<Body>,
    in_use: InUse,
}

impl Connection {
    pub async fn open(stream: BoxStream) -> io::Result<Self> {
        let (sender, driver) = handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        let (in_use, dropped) = oneshot::channel();
        fipple_cluster::spawn(async move {
            let abandoned = async {
                let _ = dropped.await;
                sleep(CLOSE_TIMEOUT).await;
            };
            tokio::select! {
                biased;
                // The request or the response's body reports any error.
                _ = driver => {}
                () = abandoned => {}
            }
        });
        Ok(Self { sender, in_use: Arc::new(in_use) })
    }

    /// Returns as soon as the response's headers have arrived.
    pub async fn send(&mut self, request: Request) -> io::Result<Response> {
        let response = self.sender.send_request(request).await.map_err(io::Error::other)?;
        Ok(self.attach(response))
    }

    /// Waits until it can take another request. The last response must have been read.
    pub async fn ready(&mut self) -> io::Result<()> {
        self.sender.ready().await.map_err(io::Error::other)
    }

    fn attach(&self, response: hyper::Response<Incoming>) -> Response {
        response.map(|incoming| ResponseBody { incoming, _in_use: self.in_use.clone() })
    }
}

/// For pools of idle connections.
impl Connection {
    /// Like [`Self::send`], but hands the request back if the connection had closed before any of
    /// it was written. Only then is it safe to retry.
    pub async fn try_send(&mut self, request: Request) -> io::Result<Result<Response, Request>> {
        match self.sender.try_send_request(request).await {
            Ok(response) => Ok(Ok(self.attach(response))),
            Err(mut failed) => match failed.take_message() {
                Some(unsent) => Ok(Err(unsent)),
                None => Err(io::Error::other(failed.into_error())),
            },
        }
    }

    pub fn is_ready(&self) -> bool {
        self.sender.is_ready()
    }

    pub fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }
}

/// A body that is still arriving.
pub struct ResponseBody {
    incoming: Incoming,
    _in_use: InUse,
}

impl ResponseBody {
    /// Reads all of it. Fails if it is truncated or longer than `max_bytes`.
    pub async fn read(self, max_bytes: usize) -> io::Result<Bytes> {
        Ok(Limited::new(self, max_bytes).collect().await.map_err(io::Error::other)?.to_bytes())
    }

    /// The next bytes; none at the end.
    pub async fn next(&mut self) -> io::Result<Option<Bytes>> {
        let frame = self.frame().await.transpose().map_err(io::Error::other)?;
        Ok(frame.map(|frame| frame.into_data().unwrap_or_default()))
    }
}

impl hyper::body::Body for ResponseBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        Pin::new(&mut self.incoming).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio::time::timeout;

    use super::*;

    async fn connected() -> (Connection, DuplexStream) {
        let (client, server) = duplex(1_024);
        (Connection::open(Box::new(client)).await.unwrap(), server)
    }

    /// The server announces four bytes and sends these.
    async fn get(client: &mut Connection, server: &mut DuplexStream, sent: &str) -> ResponseBody {
        let respond = async {
            assert!(server.read(&mut [0; 1_024]).await.unwrap() > 0);
            let response = format!("HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\n{sent}");
            server.write_all(response.as_bytes()).await.unwrap();
        };
        tokio::join!(client.send(Request::default()), respond).0.unwrap().into_body()
    }

    #[tokio::test]
    async fn a_connection_is_reused_and_each_body_has_its_limit() {
        let (mut client, mut server) = connected().await;
        assert_eq!(get(&mut client, &mut server, "abcd").await.read(4).await.unwrap(), "abcd");
        client.ready().await.unwrap();
        let error = get(&mut client, &mut server, "abcd").await.read(3).await.unwrap_err();
        assert_eq!(error.to_string(), "length limit exceeded");
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_keeps_streaming_on_its_own_and_reports_truncation() {
        let (mut client, mut server) = connected().await;
        let mut body = get(&mut client, &mut server, "").await;
        drop(client);
        sleep(CLOSE_TIMEOUT * 2).await;
        server.write_all(b"ab").await.unwrap();
        assert_eq!(body.next().await.unwrap().unwrap(), "ab");
        drop(server);
        assert!(body.next().await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn an_abandoned_upload_to_a_stalled_server_frees_its_socket() {
        let (client, mut server) = duplex(1_024);
        let upload = hyper::Request::put("/").body(vec![0; 100_000].into()).unwrap();
        assert!(timeout(CLOSE_TIMEOUT, send_once(Box::new(client), upload)).await.is_err());
        sleep(CLOSE_TIMEOUT * 2).await;
        assert_eq!(server.write_all(b"x").await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_request_that_was_never_written_is_handed_back() {
        let (mut client, mut server) = connected().await;
        let hang_up = async move { server.read_u8().await };
        assert!(tokio::join!(client.try_send(Request::default()), hang_up).0.is_err());
        sleep(CLOSE_TIMEOUT).await;
        assert!(client.is_closed() && !client.is_ready());
        assert!(matches!(client.try_send(Request::default()).await, Ok(Err(_))));
    }
}

//! A program that says what it hears.

use std::sync::Arc;

use futures_util::{SinkExt, StreamExt};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

/// Returns its URL. With the file of a key it speaks TLS, with the certificate in `SSL_CERT_FILE`,
/// which the node then trusts.
pub(crate) async fn start(key: Option<String>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let scheme = if key.is_some() { "wss" } else { "ws" };
    let url = format!("{scheme}://{}/", listener.local_addr().unwrap());
    let tls = key.map(|key| {
        let certificate = CertificateDer::from_pem_file(std::env::var("SSL_CERT_FILE").unwrap());
        let (chain, key) = (vec![certificate.unwrap()], PrivateKeyDer::from_pem_file(key).unwrap());
        let provider = fipple_cluster::crypto_provider().into();
        let settings = rustls::ServerConfig::builder_with_provider(provider);
        let settings =
            settings.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        TlsAcceptor::from(Arc::new(settings.with_single_cert(chain, key).unwrap()))
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            stream.set_nodelay(true).unwrap();
            match tls.clone() {
                Some(tls) => {
                    tokio::spawn(async move { echo(tls.accept(stream).await.ok()?).await })
                }
                None => tokio::spawn(echo(stream)),
            };
        }
    });
    url
}

async fn echo(stream: impl AsyncRead + AsyncWrite + Unpin) -> Option<()> {
    let small = WebSocketConfig::default().read_buffer_size(4_096).write_buffer_size(0);
    let mut socket = tokio_tungstenite::accept_async_with_config(stream, Some(small)).await.ok()?;
    loop {
        // The node takes its own `media` for an order.
        let message = socket.next().await?.ok()?;
        if message.to_text().ok()?.starts_with(r#"{"event":"media""#) {
            socket.send(message).await.ok()?;
        }
    }
}

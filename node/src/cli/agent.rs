//! `fipple agent`: the relay beside a program that talks to callers.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use fipple_api::{ShownCertificate, acceptor};
use fipple_callflow::is_stream_url;
use fipple_cluster::net::Host;
use fipple_services::streams::relay;

use super::signals::{ReloadSignal, StopSignals};
use crate::Error;
use crate::config::{Config, TlsSettings};

pub(super) const HELP: &str = "\
Run it on the program's machine, and give its address to the stream instead of the program's. When a
node dies, the program keeps its connection, and the caller hears the rest of the sentence. It needs
no data directory and no key. SIGHUP makes it read its certificate again.
See docs/developer/agents.md.

Examples:
  fipple agent --to ws://127.0.0.1:8765/ws
  fipple agent --listen 0.0.0.0:9300 --to ws://127.0.0.1:8765/ws \\
      --tls-certificate fullchain.pem --tls-key privkey.pem";

#[derive(Args)]
pub(super) struct Agent {
    /// The address and TCP port to which nodes connect
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:9300")]
    listen: SocketAddr,
    /// The program's WebSocket
    #[arg(long, value_name = "URL")]
    to: String,
    /// A PEM file with a certificate and its intermediate certificates. It turns on TLS
    #[arg(long, value_name = "FILE", requires = "tls_key", alias = "api-tls-certificate")]
    tls_certificate: Option<PathBuf>,
    /// A PEM file with the private key of that certificate
    #[arg(long, value_name = "FILE", requires = "tls_certificate", alias = "api-tls-key")]
    tls_key: Option<PathBuf>,
}

pub(super) async fn run(wanted: Agent) -> Result<(), Error> {
    let Agent { listen, to, tls_certificate: certificate, tls_key: key } = wanted;
    if !is_stream_url(&to) {
        return Err(Error::Usage(format!("--to: {to:?} is not a URL such as ws://127.0.0.1:8765")));
    }
    let (mut stop, mut reload) = (StopSignals::listen()?, ReloadSignal::listen()?);
    super::logging::start(&Config::default())?;
    let files = TlsSettings { certificate, key };
    let shown = files.read()?.as_ref().map(ShownCertificate::new).transpose()?.map(Arc::new);
    let tls = shown.clone().map(|shown| acceptor(shown, Vec::new())).transpose()?;
    let network = Host::without_data().map_err(Error::io("start the relay"))?.network;
    // This raises the limit, too.
    network.sockets_max();
    let listener = network.listen_tcp(listen).await.map_err(|error| Error::Configuration {
        origin: "--listen".to_owned(),
        detail: format!("cannot listen on {listen}: {error}"),
    })?;
    let address = listener.local_address().unwrap_or(listen);
    tracing::info!("listening on {}://{address}", if tls.is_some() { "wss" } else { "ws" });
    let renewing = async {
        loop {
            reload.next().await;
            let renewed = files.read().and_then(|material| match shown.as_ref().zip(material) {
                Some((shown, material)) => shown.replace(&material),
                None => Ok(()),
            });
            if let Err(error) = renewed {
                tracing::warn!(%error, "the old certificate stays in use");
            }
        }
    };
    tokio::select! {
        biased;
        () = stop.next() => {}
        () = renewing => {}
        () = relay::serve(network, listener, tls, to) => {}
    }
    Ok(())
}

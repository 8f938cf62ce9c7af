//! Sends each batch to a web server, in the manner of a webhook.

use async_trait::async_trait;
use fipple_base::external::{connect, encrypt};
use fipple_base::http_client::send_once;
use fipple_cluster::net::Host;
use fipple_model::Webhook;
use fipple_services::runtime::web_client::request::{Secrets, Target, request, target};
use hyper::Uri;
use serde_json::{Map, json};

use super::ledger::{Batch, Receiver};
use super::{Problem, at_server};
use crate::Error;

pub(super) struct Web {
    host: Host,
    target: Target,
    uri: Uri,
    secrets: Secrets,
}

impl Web {
    pub(super) fn new(host: Host, url: &str, key: Option<String>) -> Result<Self, Error> {
        let wrong = |_| Error::Usage("--to: this is not a valid HTTP URL".to_owned());
        let (target, uri) = target(url).map_err(wrong)?;
        Ok(Self { host, target, uri, secrets: Secrets { key, password: None } })
    }

    /// What tells it from other sinks. It stays if a password or a token in the URL changes.
    pub(super) fn name(&self) -> String {
        format!("{}{}", self.target.address, self.uri.path())
    }

    async fn send(&self, Batch { name, records }: &Batch) -> Result<(), Problem> {
        let manner = Map::from_iter([("format".to_owned(), json!("json"))]);
        let body =
            Map::from_iter([("batch".into(), json!(name)), ("records".into(), json!(records))]);
        let request = request(Webhook(&manner), &self.secrets, &self.uri, name, &body)?;
        let (mut stream, _) = connect(&*self.host.network, &self.target.address).await?;
        if let Some(name) = &self.target.tls_name {
            stream = encrypt(stream, name).await?;
        }
        match send_once(stream, request).await?.status() {
            status if status.is_success() => Ok(()),
            status => Err(format!("it answers {status}").into()),
        }
    }
}

#[async_trait]
impl Receiver for Web {
    async fn take(&mut self, batch: &Batch) -> Result<(), Error> {
        at_server(&self.target.address, self.send(batch)).await
    }
}

//! A REST client for applications that make several requests in a row and judge the answers
//! themselves. The checkers do not see these answers.

use std::net::SocketAddr;

use bytes::Bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::oneshot;

use super::client::{Credentials, exchange};
use super::{API_PORT, World};
use crate::network::HostNetwork;

/// One node's REST API, as the clients' machine reaches it.
pub(crate) struct Api {
    network: HostNetwork,
    address: SocketAddr,
    key: String,
}

impl Api {
    /// Returns the status and the body of the response.
    pub(crate) async fn request(
        &self,
        method: &str,
        path: &str,
        body: Bytes,
    ) -> Result<(u16, Bytes), String> {
        let credentials = match path {
            "/fetch" => Credentials::Switch,
            _ => Credentials::Admin(&self.key),
        };
        exchange(&self.network, self.address, credentials.request(method, path), body).await
    }

    /// Returns the body of a successful response.
    pub(crate) async fn raw(&self, method: &str, path: &str, body: Bytes) -> Result<Bytes, String> {
        match self.request(method, path, body).await? {
            (200..300, body) => Ok(body),
            (status, body) => Err(format!("status {status}: {}", String::from_utf8_lossy(&body))),
        }
    }

    /// Sends `data` in an envelope, and returns that of the response.
    pub(crate) async fn send<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        data: &Value,
    ) -> Result<T, String> {
        #[derive(Deserialize)]
        struct Envelope<T> {
            data: T,
        }
        let body = self.raw(method, path, json!({ "data": data }).to_string().into()).await?;
        let envelope: Envelope<T> = serde_json::from_slice(&body).map_err(|it| it.to_string())?;
        Ok(envelope.data)
    }
}

/// A task on the clients' machine.
pub(crate) struct Pending<T>(oneshot::Receiver<T>);

impl<T> Pending<T> {
    /// Its result, once it has finished.
    pub(crate) fn take(&mut self) -> Option<T> {
        self.0.try_recv().ok()
    }

    /// Removes the tasks that have finished, and returns their results.
    pub(crate) fn take_finished(tasks: &mut Vec<Self>) -> Vec<T> {
        let mut results = Vec::new();
        tasks.retain_mut(|task| task.take().map(|result| results.push(result)).is_none());
        results
    }
}

impl World {
    pub(crate) fn api(&self, node: usize) -> Api {
        let host = &self.nodes[node];
        Api {
            network: HostNetwork { fabric: self.fabric.clone(), host: self.client_id },
            address: SocketAddr::new(host.address, API_PORT),
            key: host.admin_key().unwrap_or_default(),
        }
    }

    /// Starts a task on the clients' machine.
    pub(crate) fn spawn<T: Send + 'static>(
        &mut self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> Pending<T> {
        let (sender, receiver) = oneshot::channel();
        // The caller may have lost interest.
        self.client.spawn(|_| async move { drop(sender.send(task.await)) });
        Pending(receiver)
    }
}

//! Talks to a node over REST, with the admin key from its data directory.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use fipple_api::{
    CHALLENGE_HEADER, IDEMPOTENCY_KEY, KeyDigest, PROOF, PublishedApi, TOKEN_HEADER, read_admin_key,
};
use fipple_base::address::reachable;
use fipple_base::error::start_command;
use fipple_base::http_client::{Body, Connection, ResponseBody};
pub(crate) use fipple_base::percent::encoded as segment;
use fipple_base::pinned;
use fipple_base::progress::Meter;
use fipple_cluster::Identity;
use fipple_cluster::net::{BoxStream, Host};
use fipple_protocol::peer::IdempotencyKey;
use fipple_rest::operator::Transfers;
use fipple_services::runtime::http::body::API_BODY_MAX_BYTES;
use hyper::header::{CONTENT_TYPE, HOST, HeaderName, IF_MATCH};
use hyper::http::request;
use hyper::{Method, Request};
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::compat::of_older_node;
use super::wording::with_advice;
use crate::Error;

/// How long the command line waits for a connection to the node of its data directory, mostly on
/// loopback.
pub const CLIENT_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long it waits for the answer. A call may ring for 60 s by default before the switch answers.
pub const CLIENT_ANSWER_TIMEOUT: Duration = Duration::from_secs(90);

/// After that, it keeps waiting as long as the node's transfers advance in each such interval.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// The longest answer that it accepts, in bytes: three times a list of 20,000 channels of 1 KiB.
pub const CLIENT_ANSWER_MAX_BYTES: usize = 64 * 1024 * 1024;

/// Talks to one running node.
#[derive(Clone)]
pub struct Client {
    host: Host,
    directory: String,
    api: PublishedApi,
    admin_key: String,
    /// Whether the node can prove that it has the admin key.
    proves_key: bool,
    timeout: Duration,
    /// Whether the timeout is extended while the node transfers data to or from other nodes.
    waits_for_transfers: bool,
    /// The bytes that this client and its clones have sent and received.
    meter: Arc<Meter>,
}

/// A node's answer.
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    /// The body, whole.
    pub body: Bytes,
}

/// An answer that is still arriving.
pub(crate) struct Download(ResponseBody);

impl Download {
    /// The next bytes; none at the end.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, Error> {
        self.0.next().await.map_err(broken)
    }
}

fn broken(error: impl std::fmt::Display) -> Error {
    let message = format!("the node's answer stopped in the middle: {error}");
    Error::Answer { status: 502, code: String::new(), message }
}

fn missing_key(directory: &str) -> Error {
    let command = start_command(directory).replace("systemctl start", "systemctl restart");
    let how = if command.starts_with("fipple node") { "Stop it, and run" } else { "Run" };
    let why =
        format!("it is missing. The node creates a new key when it restarts.\n{how}:  {command}");
    Error::io(format!("read {directory}/admin.key"))(std::io::Error::other(why))
}

impl Client {
    /// The node of this data directory.
    ///
    /// # Errors
    /// If there is no node in it, or it has never run.
    pub fn open(data_directory: &Path) -> Result<Self, Error> {
        let directory = data_directory.display().to_string();
        if !data_directory.exists() {
            return Err(Error::NotInitialised { directory });
        }
        let host = Host::system(data_directory).map_err(Error::file("open", &directory))?;
        let named = |error: Error| error.in_directory(data_directory);
        let Some(admin_key) = read_admin_key(&host).map_err(named)? else {
            return Err(match Identity::load(&host) {
                Ok(None) => Error::NotInitialised { directory },
                _ => missing_key(&directory),
            });
        };
        match PublishedApi::read(&host).map_err(named)? {
            Some(api) => {
                let proves_key = PublishedApi::proves_key(&host).map_err(named)?;
                Ok(Self {
                    host,
                    directory,
                    api,
                    admin_key,
                    proves_key,
                    timeout: CLIENT_ANSWER_TIMEOUT,
                    waits_for_transfers: true,
                    meter: Arc::default(),
                })
            }
            None => Err(Error::NotRunning { directory, detail: String::new() }),
        }
    }

    /// Where this machine reaches the node, and whether over HTTPS.
    pub(crate) fn address(&self) -> (SocketAddr, bool) {
        (reachable(self.api.address), self.api.certificate_pem.is_some())
    }

    /// The time on this machine, in Unix milliseconds.
    pub fn now_ms(&self) -> u64 {
        self.host.clock.unix_ms()
    }

    /// Limits how long it waits for an answer.
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, waits_for_transfers: false, ..self }
    }

    /// How much this client and its clones have sent and received.
    pub(crate) fn copied_bytes(&self) -> u64 {
        self.meter.bytes()
    }

    /// How much the node has transferred to and from other nodes; none if it does not say.
    pub(crate) async fn peer_transfer_bytes(&self) -> Option<u64> {
        // Asking is no progress.
        let client = Self { meter: Arc::default(), ..self.clone() };
        let stream = client.reach().await.ok()?;
        let asked =
            client.exchange(stream, Method::GET, "/v2/cluster/transfers", Bytes::new(), None);
        let reply = timeout(PROGRESS_INTERVAL, asked).await.ok()?.ok()?;
        let transfers: Transfers = fipple_rest::read(&data_of(&reply).ok()?).ok()?;
        Some(transfers.sent_bytes + transfers.received_bytes)
    }

    /// Returns when a request that was sent just now is overdue.
    async fn overdue(&self) {
        if !self.waits_for_transfers {
            return sleep(self.timeout).await;
        }
        sleep(self.timeout.saturating_sub(PROGRESS_INTERVAL)).await;
        let mut before = self.peer_transfer_bytes().await;
        loop {
            sleep(PROGRESS_INTERVAL).await;
            let now = self.peer_transfer_bytes().await;
            if now <= before {
                return;
            }
            before = now;
        }
    }

    /// Sends a GET, and returns `data` of the answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn get(&self, path: &str) -> Result<Value, Error> {
        Ok(self.get_envelope(path).await?["data"].take())
    }

    /// Sends a GET, and returns the whole answer: a listing has more than its `data`.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn get_envelope(&self, path: &str) -> Result<Value, Error> {
        envelope(&self.request(Method::GET, path, Bytes::new()).await?)
    }

    /// Sends a POST of `data`, and returns `data` of the answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn post(&self, path: &str, data: Value) -> Result<Value, Error> {
        self.post_once(path, data, None).await
    }

    /// [`Client::post`] with a key: the node carries out the request once, however often it comes.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn post_once(
        &self,
        path: &str,
        data: Value,
        key: Option<&IdempotencyKey>,
    ) -> Result<Value, Error> {
        let body = serde_json::json!({ "data": data }).to_string();
        let key = key.map(|key| (HeaderName::from_static(IDEMPOTENCY_KEY), key.to_string()));
        let reply = self.send(Method::POST, path, Bytes::from(body), key).await?;
        data_of(&reply)
    }

    /// Sends a PUT of `data`, which creates something, and returns `data` of the answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn put(&self, path: &str, data: Value) -> Result<Value, Error> {
        let body = Bytes::from(serde_json::json!({ "data": data }).to_string());
        data_of(&self.request(Method::PUT, path, body).await?)
    }

    /// Sends a PATCH with the fields that change, and returns `data` of the answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn patch(&self, path: &str, data: Value) -> Result<Value, Error> {
        let body = Bytes::from(serde_json::json!({ "data": data }).to_string());
        data_of(&self.request(Method::PATCH, path, body).await?)
    }

    /// Sends a request without a body, and returns `data` of the answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub async fn send_for_data(&self, method: Method, path: &str) -> Result<Value, Error> {
        data_of(&self.request(method, path, Bytes::new()).await?)
    }

    /// Writes a document if it still has this revision, and returns the whole answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub(crate) async fn write(
        &self,
        method: Method,
        path: &str,
        fields: &Value,
        revision: Option<&str>,
    ) -> Result<Value, Error> {
        let body = Bytes::from(serde_json::json!({ "data": fields }).to_string());
        let header = revision.map(|revision| (IF_MATCH, revision.to_owned()));
        envelope(&self.send(method, path, body, header).await?)
    }

    /// Sends a PUT of `data`, and returns the warnings about it without printing them.
    pub(crate) async fn check(&self, path: &str, data: Value) -> Result<Vec<Warning>, Error> {
        let body = Bytes::from(serde_json::json!({ "data": data }).to_string());
        Ok(warnings(&parsed(&self.request(Method::PUT, path, body).await?)?))
    }

    /// Sends a POST of `data`, and returns the whole answer without printing its warnings.
    pub(crate) async fn post_quietly(&self, path: &str, data: Value) -> Result<Value, Error> {
        let body = Bytes::from(serde_json::json!({ "data": data }).to_string());
        parsed(&self.request(Method::POST, path, body).await?)
    }

    /// Sends a POST of a file, and returns `data` of the answer.
    ///
    /// # Errors
    /// If the node cannot be reached or answers with an error.
    pub(crate) async fn upload(&self, path: &str, file: Bytes) -> Result<Value, Error> {
        data_of(&self.send_any(Method::POST, path, file, None).await?)
    }

    /// Sends a GET, and writes the answer to `out` as it arrives, however long it is.
    ///
    /// # Errors
    /// If the node cannot be reached, answers with an error, or stops in the middle.
    pub(crate) async fn download(
        &self,
        path: &str,
        out: &mut impl std::io::Write,
    ) -> Result<(), Error> {
        let mut download = self.begin_download(path).await?;
        while let Some(bytes) = download.next().await? {
            out.write_all(&bytes).map_err(Error::io("write the answer"))?;
        }
        Ok(())
    }

    /// Sends a GET whose answer the caller reads at its own pace.
    pub(crate) async fn begin_download(&self, path: &str) -> Result<Download, Error> {
        let mut connection = Connection::open(self.reach().await?).await.map_err(broken)?;
        self.check_node(&mut connection)
            .await
            .map_err(|error| self.not_running(&error.to_string()))?;
        let request = self.head(Method::GET, path, None).body(Body::empty()).map_err(broken)?;
        let response = connection.send(request).await.map_err(broken)?;
        let (status, body) = (response.status().as_u16(), response.into_body());
        if status == 200 {
            return Ok(Download(body));
        }
        let body = body.read(CLIENT_ANSWER_MAX_BYTES).await.map_err(broken)?;
        envelope(&Reply { status, body }).and(Err(broken(status)))
    }

    /// Any request, with any answer.
    ///
    /// # Errors
    /// If the node cannot be reached or does not answer in time.
    pub async fn request(&self, method: Method, path: &str, body: Bytes) -> Result<Reply, Error> {
        self.send(method, path, body, None).await
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
        header: Option<(HeaderName, String)>,
    ) -> Result<Reply, Error> {
        // The node would answer and close the connection, which looks as if it were not running.
        if body.len() > API_BODY_MAX_BYTES {
            return Err(Error::Answer {
                status: 413,
                code: "body_too_large".into(),
                message: format!(
                    "this is too large: it has {} bytes, and the node accepts {API_BODY_MAX_BYTES} \
                     at once",
                    body.len()
                ),
            });
        }
        self.send_any(method, path, body, header).await
    }

    async fn send_any(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
        header: Option<(HeaderName, String)>,
    ) -> Result<Reply, Error> {
        let stream = self.reach().await?;
        let address = reachable(self.api.address);
        let not_running = |why: String| self.not_running(&why);
        tokio::select! {
            biased;
            answer = self.exchange(stream, method, path, body, header) => {
                answer.map_err(|error| not_running(error.to_string()))
            }
            () = Box::pin(self.overdue()) => Err(Error::Answer {
                status: 504,
                code: "timed_out".into(),
                message: format!(
                    "the node at {address} did not answer within {} s. The command may have run: \
                     check before you repeat it",
                    self.timeout.as_secs()
                ),
            }),
        }
    }

    fn not_running(&self, why: &str) -> Error {
        let detail = format!(" (no answer at {}: {why})", reachable(self.api.address));
        Error::NotRunning { directory: self.directory.clone(), detail }
    }

    /// Connects to the node.
    async fn reach(&self) -> Result<BoxStream, Error> {
        match timeout(CLIENT_CONNECT_TIMEOUT, self.connect(reachable(self.api.address))).await {
            Ok(connected) => connected.map_err(|error| self.not_running(&error.to_string())),
            Err(_elapsed) => Err(self.not_running("timed out")),
        }
    }

    /// A request without its body.
    fn head(
        &self,
        method: Method,
        path: &str,
        header: Option<(HeaderName, String)>,
    ) -> request::Builder {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, self.api.address.to_string())
            .header(TOKEN_HEADER, &self.admin_key)
            .header("prefer", "command-line")
            .header(CONTENT_TYPE, "application/json");
        match header {
            Some((name, value)) => request.header(name, value),
            None => request,
        }
    }

    async fn connect(&self, address: SocketAddr) -> std::io::Result<BoxStream> {
        let stream = self.meter.watch(self.host.network.connect_tcp(address).await?);
        match &self.api.certificate_pem {
            None => Ok(stream),
            Some(certificate) => pinned::connect(stream, certificate, address.ip()).await,
        }
    }

    /// Makes sure that the node answers, before it gets the admin key. While the node is down,
    /// anyone on the machine can listen on its port.
    async fn check_node(
        &self,
        connection: &mut Connection,
    ) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
        if !self.proves_key {
            return Ok(());
        }
        let mut random = [0; 16];
        self.host.random.fill(&mut random)?;
        let challenge = format!("{:032x}", u128::from_be_bytes(random));
        let request = Request::get("/health")
            .header(HOST, self.api.address.to_string())
            .header(CHALLENGE_HEADER, &challenge)
            .body(Body::empty())?;
        let response = connection.send(request).await?;
        let body = response.into_body().read(CLIENT_ANSWER_MAX_BYTES).await?;
        let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
        let proof = KeyDigest::of(self.admin_key.as_bytes()).proof(challenge.as_bytes());
        if answer[PROOF] != proof {
            return Err("another program is using this port, so the admin key was not sent".into());
        }
        Ok(connection.ready().await?)
    }

    async fn exchange(
        &self,
        stream: BoxStream,
        method: Method,
        path: &str,
        body: Bytes,
        header: Option<(HeaderName, String)>,
    ) -> Result<Reply, Box<dyn std::error::Error + Send + Sync>> {
        let mut connection = Connection::open(stream).await?;
        let request = self.head(method, path, header).body(body.into())?;
        self.check_node(&mut connection).await?;
        let (head, body) = connection.send(request).await?.into_parts();
        Ok(Reply { status: head.status.as_u16(), body: body.read(CLIENT_ANSWER_MAX_BYTES).await? })
    }
}

fipple_model::view! {
    /// What `Prefer: command-line` adds to an error.
    struct Wording {
        command_line: Option<&'a str> = "command_line";
    }
}

/// A fault that a node has found in a document.
#[derive(Deserialize)]
pub(crate) struct Warning {
    pub(crate) path: String,
    pub(crate) rule: String,
    pub(crate) message: String,
}

fn warnings(envelope: &Value) -> Vec<Warning> {
    Vec::deserialize(&envelope["warnings"]).unwrap_or_default()
}

fn data_of(reply: &Reply) -> Result<Value, Error> {
    Ok(envelope(reply)?["data"].take())
}

/// As [`parsed`], and prints the answer's warnings.
fn envelope(reply: &Reply) -> Result<Value, Error> {
    let envelope = parsed(reply)?;
    print_warnings(&envelope);
    Ok(envelope)
}

pub(crate) fn print_warnings(envelope: &Value) {
    for Warning { path, message, .. } in warnings(envelope) {
        // Both can quote what a tenant has stored.
        eprintln!("{}", format!("warning: {path}: {message}").replace(char::is_control, " "));
    }
}

/// The JSON of an answer, or the error that it reports.
fn parsed(reply: &Reply) -> Result<Value, Error> {
    let status = reply.status;
    let envelope: Value = serde_json::from_slice(&reply.body).map_err(|_| Error::Answer {
        status,
        code: String::new(),
        message: "another program answered in place of the fipple node: is its port in use?".into(),
    })?;
    if (200..300).contains(&status) {
        return Ok(envelope);
    }
    // About accounts, a node answers like Crossbar: `message` is the code, `data` has the text.
    let problems = problems(&envelope["data"]);
    let (code, message) = match envelope["data"]["message"].as_str().or(problems.as_deref()) {
        Some(message) => (envelope["message"].as_str(), Some(message)),
        None => (envelope["error"].as_str(), envelope["message"].as_str()),
    };
    let code = code.unwrap_or_default().to_owned();
    let message = message.unwrap_or("the node gave no reason");
    let message = match Wording::of(&envelope).command_line() {
        Some(_) if problems.as_deref() == Some(message) => with_advice(&code, message),
        Some(own) => with_advice(&code, own),
        None => of_older_node(&code, message),
    };
    Err(Error::Answer { status, code, message })
}

/// What is wrong with each field of a document; none for other errors.
fn problems(data: &Value) -> Option<String> {
    let fields = data.as_object()?.iter();
    let rules = fields.flat_map(|(field, rules)| {
        rules.as_object().into_iter().flatten().map(move |(_, rule)| (field, rule))
    });
    let problem = |(field, rule): (&String, &Value)| {
        rule["message"].as_str().map(|message| format!("{field}: {message}"))
    };
    let problems: Vec<String> = rules.filter_map(problem).collect();
    (!problems.is_empty()).then(|| problems.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_invalid_field_is_named() {
        let body = r#"{"message":"invalid data","error":"400","data":{
            "realm":{"unique":{"message":"is taken"}},"name":{"type":{"message":"is too long"}}}}"#;
        let reply = Reply { status: 400, body: Bytes::from_static(body.as_bytes()) };
        let Err(Error::Answer { message, .. }) = envelope(&reply) else { panic!("no error") };
        assert_eq!(message, "name: is too long; realm: is taken");
    }

    #[test]
    fn errors_say_why_without_the_terms_of_rest() {
        let reply = |status, body: &'static str| Reply {
            status,
            body: Bytes::from_static(body.as_bytes()),
        };
        assert_eq!(
            envelope(&reply(200, r#"{"data":[1]}"#)).unwrap(),
            serde_json::json!({ "data": [1] })
        );
        let unknown = r#"{"data":null,"error":"unknown_switch","message":"no switch x. GET /v2"}"#;
        let said = envelope(&reply(404, unknown)).unwrap_err().to_string();
        assert!(said.starts_with("no switch x. ") && said.ends_with("`fipple switches`"), "{said}");
        // As answers about accounts are.
        let unknown = r#"{"data":{"message":"no account x."},"error":"404","message":"bad"}"#;
        assert_eq!(envelope(&reply(404, unknown)).unwrap_err().to_string(), "no account x");
        assert!(matches!(envelope(&reply(200, "<html>")), Err(Error::Answer { status: 200, .. })));
    }
}

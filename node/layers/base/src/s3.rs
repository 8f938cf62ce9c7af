//! A client for one bucket of an S3-compatible server.
//!
//! It uses only the credentials that it is given, and follows no redirects.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_cluster::net::Host;
use hyper::body::Bytes;
use hyper::header::{CONTENT_LENGTH, CONTENT_RANGE, HOST, RANGE};
use hyper::{Method, Request, Response, StatusCode};
use jiff::Timestamp;
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Bucket, Credentials, S3Action, UrlStyle};
use serde::{Deserialize, Serialize};

use crate::error::{Error, Worded};
use crate::external::{connect, encrypt};
use crate::http_client::{Body, send_once};
use crate::message;
use crate::progress::{Meter, unless_stalled};

/// How long a signed request is valid. The clocks of the node and the server may differ.
const SIGNED_FOR: Duration = Duration::from_secs(15 * 60);

/// The longest response, in bytes: twice the longest recording.
const RESPONSE_MAX_BYTES: usize = 64 * 1024 * 1024;

/// How much of the server's error message is quoted.
const REASON_MAX_CHARS: usize = 300;

/// A bucket, and the access key ID for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    pub endpoint: String,
    pub bucket: String,
    /// `us-east-1` if empty.
    pub region: String,
    pub access_key: String,
}

/// An entry of a listing.
pub struct Object {
    pub name: String,
    /// By the server's clock, in Unix milliseconds.
    pub modified_ms: u64,
}

pub struct Client {
    host: Host,
    /// With its port.
    address: String,
    /// The name for TLS, if the server uses it.
    tls_name: Option<String>,
    bucket: Bucket,
    credentials: Credentials,
    /// How long a request may go without progress.
    request_timeout: Duration,
}

impl Client {
    /// # Errors
    /// Says which setting is wrong.
    pub fn new(
        host: Host,
        settings: &Settings,
        secret: &str,
        request_timeout: Duration,
    ) -> Result<Self, String> {
        let endpoint = settings.endpoint.parse();
        let endpoint =
            endpoint.map_err(|_| "`endpoint` must be a URL such as https://s3.example.com")?;
        let region = if settings.region.is_empty() { "us-east-1" } else { &settings.region };
        // All servers know this style, and it needs no DNS name for each bucket.
        let bucket =
            Bucket::new(endpoint, UrlStyle::Path, settings.bucket.clone(), region.to_owned());
        let bucket = bucket.map_err(|error| format!("`endpoint`: {error}"))?;
        if bucket.name().is_empty() {
            return Err("`bucket` is missing".to_owned());
        }
        let url = bucket.base_url();
        let name = url.host_str().unwrap_or_default().to_owned();
        let port = url.port_or_known_default().unwrap_or(443);
        Ok(Self {
            host,
            address: format!("{name}:{port}"),
            tls_name: (url.scheme() == "https").then_some(name),
            credentials: Credentials::new(&settings.access_key, secret),
            bucket,
            request_timeout,
        })
    }

    pub async fn put(&self, name: &str, bytes: Bytes) -> io::Result<()> {
        let mut put = self.bucket.put_object(Some(&self.credentials), name);
        // A bucket with Object Lock requires a checksum, and all servers know this one.
        put.headers_mut().insert("content-md5", STANDARD.encode(md5::compute(&bytes).0));
        accepted(self.send(Method::PUT, put, None, bytes).await?, "s3:PutObject").map(drop)
    }

    /// None if there is no such object.
    pub async fn get(&self, name: &str) -> io::Result<Option<Bytes>> {
        let get = self.bucket.get_object(Some(&self.credentials), name);
        let response = self.send(Method::GET, get, None, Bytes::new()).await?;
        if element(response.body(), "Code") == Some("NoSuchKey") && !response.status().is_success()
        {
            return Ok(None);
        }
        accepted(response, "s3:GetObject and s3:ListBucket").map(Some)
    }

    /// An object's length; none if there is no such object.
    pub async fn size(&self, name: &str) -> io::Result<Option<u64>> {
        let head = self.bucket.head_object(Some(&self.credentials), name);
        let response = self.send(Method::HEAD, head, None, Bytes::new()).await?;
        if may_be_missing(&response) {
            return Ok(None);
        }
        let length = response.headers().get(CONTENT_LENGTH);
        let length = length.and_then(|it| it.to_str().ok()?.parse().ok());
        accepted(response, "s3:GetObject").map(|_| length)
    }

    /// A part of an object, and the length of the whole; none if there is no such object.
    pub async fn part(&self, name: &str, range: Range<usize>) -> io::Result<Option<(Bytes, u64)>> {
        let get = self.bucket.get_object(Some(&self.credentials), name);
        let response = self.send(Method::GET, get, Some(range), Bytes::new()).await?;
        if may_be_missing(&response) {
            return Ok(None);
        }
        let range = response.headers().get(CONTENT_RANGE);
        let length = range.and_then(|it| it.to_str().ok()?.rsplit_once('/')?.1.parse().ok());
        let body = accepted(response, "s3:GetObject")?;
        Ok(length.map(|length| (body, length)))
    }

    /// A page of the objects whose names begin with `prefix`, and the token for the next page.
    pub async fn list(
        &self,
        prefix: &str,
        token: Option<String>,
    ) -> io::Result<(Vec<Object>, Option<String>)> {
        let mut list = self.bucket.list_objects_v2(Some(&self.credentials));
        if !prefix.is_empty() {
            list.with_prefix(prefix);
        }
        if let Some(token) = token {
            list.with_continuation_token(token);
        }
        let response = self.send(Method::GET, list, None, Bytes::new()).await?;
        let body = accepted(response, "s3:ListBucket")?;
        let text = str::from_utf8(&body).map_err(io::Error::other)?;
        let page = ListObjectsV2::parse_response(text).map_err(io::Error::other)?;
        let objects = page.contents.into_iter().map(|found| {
            let modified_ms =
                found.last_modified.and_then(|time| u64::try_from(time.as_millisecond()).ok());
            let modified_ms =
                modified_ms.ok_or_else(|| io::Error::other("it lists an object without a date"))?;
            Ok(Object { name: found.key, modified_ms })
        });
        Ok((objects.collect::<io::Result<_>>()?, page.next_continuation_token))
    }

    /// Deletes an object, if it exists.
    pub async fn delete(&self, name: &str) -> io::Result<()> {
        let delete = self.bucket.delete_object(Some(&self.credentials), name);
        let response = self.send(Method::DELETE, delete, None, Bytes::new()).await?;
        if response.status() == StatusCode::NOT_FOUND {
            return Ok(());
        }
        accepted(response, "s3:DeleteObject").map(drop)
    }

    async fn send<'a, A: S3Action<'a>>(
        &self,
        method: Method,
        mut action: A,
        range: Option<Range<usize>>,
        body: Bytes,
    ) -> io::Result<Response<Bytes>> {
        let now_ms = i64::try_from(self.host.clock.unix_ms()).unwrap_or_default();
        let now = Timestamp::from_millisecond(now_ms).map_err(io::Error::other)?;
        let url = action.sign_with_time(SIGNED_FOR, &now);
        let path = format!("{}?{}", url.path(), url.query().unwrap_or_default());
        let authority = match url.port() {
            Some(port) => format!("{}:{port}", url.host_str().unwrap_or_default()),
            None => url.host_str().unwrap_or_default().to_owned(),
        };
        let mut request = Request::builder().method(&method).uri(path).header(HOST, authority);
        for (name, value) in action.headers_mut().iter() {
            request = request.header(name, value);
        }
        // S3 requires it even for an empty object.
        if method == Method::PUT {
            request = request.header(CONTENT_LENGTH, body.len());
        }
        if let Some(Range { start, end }) = range {
            request = request.header(RANGE, format!("bytes={start}-{}", end - 1));
        }
        let request = request.body(body.into()).map_err(io::Error::other)?;
        let meter = Arc::new(Meter::default());
        let exchange = self.exchange(request, &meter);
        let exchanged = unless_stalled(self.request_timeout, &|| meter.progress(), exchange).await;
        exchanged.unwrap_or_else(|| Err(ErrorKind::TimedOut.into()))
    }

    async fn exchange(
        &self,
        request: Request<Body>,
        meter: &Arc<Meter>,
    ) -> io::Result<Response<Bytes>> {
        let (stream, _) = connect(&*self.host.network, &self.address).await?;
        let mut stream = meter.watch(stream);
        if let Some(name) = &self.tls_name {
            stream = encrypt(stream, name).await?;
        }
        let (head, body) = send_once(stream, request).await?.into_parts();
        Ok(Response::from_parts(head, body.read(RESPONSE_MAX_BYTES).await?))
    }
}

/// Without the permission to list objects, a server reports missing ones as forbidden.
fn may_be_missing(response: &Response<Bytes>) -> bool {
    [StatusCode::NOT_FOUND, StatusCode::FORBIDDEN].contains(&response.status())
}

/// The text of an element in an error response.
fn element<'a>(body: &'a [u8], name: &str) -> Option<&'a str> {
    let (_, rest) = str::from_utf8(body).ok()?.split_once(&format!("<{name}>"))?;
    rest.split('<').next()
}

/// The body of a successful response. Otherwise the error says what to fix.
fn accepted(response: Response<Bytes>, permission: &str) -> io::Result<Bytes> {
    let (status, body) = (response.status(), response.into_body());
    if status.is_success() {
        return Ok(body);
    }
    let reason = element(&body, "Message").unwrap_or("no reason given");
    let reason: String = reason.chars().take(REASON_MAX_CHARS).collect();
    let problem: Box<dyn std::error::Error + Send + Sync> = match element(&body, "Code") {
        Some("NoSuchBucket") => Mistake::Bucket.into(),
        Some("InvalidAccessKeyId" | "SignatureDoesNotMatch") => Mistake::Key.into(),
        _ if status == StatusCode::FORBIDDEN => {
            format!("access denied ({reason}): the access key needs the permission {permission}")
                .into()
        }
        _ => format!("the server answers {status}: {reason}").into(),
    };
    let is_temporary = status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS;
    let kind = if is_temporary { ErrorKind::Other } else { ErrorKind::InvalidInput };
    Err(io::Error::new(kind, problem))
}

/// A wrong setting.
#[derive(Debug, thiserror::Error)]
enum Mistake {
    #[error("there is no such bucket")]
    Bucket,
    #[error("the access key or its secret is wrong")]
    Key,
}

/// The error for a failed request to the store with this name.
pub fn failed(name: &str, cause: io::Error) -> Error {
    let error = Error::io(format!("use {name}"));
    let message = match cause.get_ref().and_then(|it| it.downcast_ref()) {
        Some(Mistake::Bucket) => message!("cannot use {0}: there is no such bucket", name),
        Some(Mistake::Key) => {
            message!("cannot use {0}: the access key or its secret is wrong", name)
        }
        None => return Error::unusable(&name, cause),
    };
    error(io::Error::new(cause.kind(), Worded { cause, message }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestDirectory;

    #[test]
    fn the_endpoint_decides_port_and_encryption() {
        let directory = TestDirectory::new("s3");
        for (endpoint, address, tls_name) in [
            ("https://s3.example.com", "s3.example.com:443", Some("s3.example.com")),
            ("http://[::1]:9000", "[::1]:9000", None),
        ] {
            let (endpoint, bucket) = (endpoint.to_owned(), "calls".to_owned());
            let settings = Settings { endpoint, bucket, ..Settings::default() };
            let client = Client::new(directory.host(), &settings, "", Duration::ZERO).unwrap();
            assert_eq!((&*client.address, client.tls_name.as_deref()), (address, tls_name));
        }
    }
}

//! A repository in an S3 bucket.

use std::io::{self, ErrorKind};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use fipple_base::Error;
use fipple_base::s3::{Client, Settings};
use fipple_cluster::net::Host;
use tokio::time::sleep;

use super::{Credentials, ObjectStore};

/// How long a request may go without progress. Nobody is waiting, and a failure costs a backup.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(300);

/// S3 servers fail a request now and then, and a backup makes thousands.
const RETRY_PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(4)];

const SYNTAX: &str = "an S3 target has the form s3://BUCKET/PREFIX?endpoint=URL&region=REGION";

pub(super) struct Bucket {
    client: Client,
    /// Empty, or ends with a slash.
    prefix: String,
    /// For error messages.
    name: String,
}

/// The bucket and the prefix in a URL.
fn parse(url: &str) -> Option<(Settings, String)> {
    // Credentials in a URL would be stored and shown in plain text.
    let (path, query) =
        url.strip_prefix("s3://").filter(|it| !it.contains('@'))?.split_once('?')?;
    let mut segments = path.split('/').filter(|segment| !segment.is_empty());
    let mut settings = Settings { bucket: segments.next()?.to_owned(), ..Settings::default() };
    for parameter in query.split('&') {
        match parameter.split_once('=')? {
            ("endpoint", value) => value.clone_into(&mut settings.endpoint),
            ("region", value) => value.clone_into(&mut settings.region),
            _ => return None,
        }
    }
    Some((settings, segments.flat_map(|segment| [segment, "/"]).collect()))
}

impl Bucket {
    pub(super) fn new(url: &str, credentials: &Credentials, host: &Host) -> Result<Self, String> {
        let (settings, prefix) = parse(url).ok_or(SYNTAX)?;
        if credentials.access_key.is_empty() || credentials.secret.is_empty() {
            return Err("S3 needs an access key and its secret. Commands read them from \
                        AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                .to_owned());
        }
        let settings = Settings { access_key: credentials.access_key.clone(), ..settings };
        let client = Client::new(host.clone(), &settings, &credentials.secret, REQUEST_TIMEOUT)?;
        Ok(Self { client, prefix, name: format!("{}/{}", settings.endpoint, settings.bucket) })
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    async fn retrying<T, F>(&self, request: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = io::Result<T>>,
    {
        let mut result = request().await;
        for pause in RETRY_PAUSES {
            if result.as_ref().is_err_and(|error| error.kind() != ErrorKind::InvalidInput) {
                sleep(pause).await;
                result = request().await;
            }
        }
        result.map_err(|error| fipple_base::s3::failed(&self.name, error))
    }
}

#[async_trait]
impl ObjectStore for Bucket {
    async fn put(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error> {
        let (key, bytes) = (self.key(name), Bytes::from(bytes));
        self.retrying(|| self.client.put(&key, bytes.clone())).await
    }

    async fn get(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        let key = self.key(name);
        Ok(self.retrying(|| self.client.get(&key)).await?.map(Vec::from))
    }

    async fn size(&self, name: &str) -> Result<Option<u64>, Error> {
        let key = self.key(name);
        self.retrying(|| self.client.size(&key)).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<String>, Error> {
        let prefix = self.key(folder) + "/";
        let (mut names, mut token) = (Vec::new(), None);
        loop {
            let (page, next) = self.retrying(|| self.client.list(&prefix, token.clone())).await?;
            for object in page {
                names.extend(object.name.strip_prefix(&self.prefix).map(str::to_owned));
            }
            if next.is_none() {
                return Ok(names);
            }
            token = next;
        }
    }

    async fn remove(&self, name: &str) -> Result<(), Error> {
        let key = self.key(name);
        self.retrying(|| self.client.delete(&key)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_its_endpoint_and_no_credentials() {
        let (settings, prefix) = parse("s3://b/x//y?endpoint=https://s3.test&region=eu").unwrap();
        assert_eq!(
            [settings.bucket, prefix, settings.endpoint, settings.region],
            ["b", "x/y/", "https://s3.test", "eu"]
        );
        assert_eq!(parse("s3://b/?endpoint=https://s3.test").unwrap().1, "");
        for url in ["s3://b", "s3://?region=eu", "s3://k:s@b?region=eu", "s3://b?secret=s", "x://b"]
        {
            assert_eq!(parse(url), None, "{url}");
        }
    }
}

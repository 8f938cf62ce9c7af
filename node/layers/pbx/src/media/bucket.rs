//! An S3-compatible store, which keeps the recordings if the operator names one.
//!
//! The nodes' disks take each recording first, so nothing waits for the store, and nothing is lost
//! while it is down.

use std::io;
use std::time::Duration;

use fipple_base::Error;
use fipple_base::s3::{Client, Settings};
use fipple_cluster::Role;
use fipple_cluster::net::Host;
use fipple_model::MediaStore;
use fipple_store::documents::{ACCOUNT_DATABASE, database_of};
use serde_json::{Map, Value};

use super::disk::PIECE_BYTES;
use super::expiring::Need;
use super::{SoundId, Sounds};

/// The document in the database `cluster` that names the store.
const SETTINGS: &str = "recordings";

/// How long a request to the store may go without progress.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The folder where each cluster that uses the bucket leaves its name, every few minutes.
const CLUSTERS: &str = "fipple-clusters/";

/// After how long without such a sign a cluster is gone, in milliseconds: a week.
const GONE_MS: u64 = 7 * 24 * 3_600 * 1_000;

/// What the names of recordings end with.
const SUFFIX: &str = ".wav";

pub(super) struct Store {
    client: Client,
}

fn failed(error: io::Error) -> Error {
    fipple_base::s3::failed("the store for recordings", error)
}

/// The name of a recording in the store: its account and its hash.
fn object(sound: &SoundId) -> String {
    let account = sound.database.strip_prefix(ACCOUNT_DATABASE).unwrap_or(&sound.database);
    format!("{account}/{}{SUFFIX}", sound.hash)
}

fn sound(object: &str) -> Option<SoundId> {
    SoundId::read(&database_of(object.strip_suffix(SUFFIX)?))
}

impl Store {
    fn new(host: Host, settings: &Map<String, Value>, secret: &str) -> Result<Self, Error> {
        let wrong = |what| Error::Usage(format!("the document `{SETTINGS}` in `cluster`: {what}"));
        let settings: Settings = serde_json::from_value(settings.clone().into())
            .map_err(|error| wrong(error.to_string()))?;
        let client = Client::new(host, &settings, secret, REQUEST_TIMEOUT).map_err(wrong)?;
        Ok(Self { client })
    }

    /// Stores a recording, if the store does not have it.
    pub(super) async fn put(&self, sound: &SoundId, bytes: Vec<u8>) -> Result<(), Error> {
        let name = object(sound);
        if self.client.size(&name).await.map_err(failed)?.is_some() {
            return Ok(());
        }
        self.client.put(&name, bytes.into()).await.map_err(failed)
    }

    /// Tells other clusters that this one uses the bucket.
    pub(super) async fn announce(&self, cluster: &str) -> Result<(), Error> {
        self.client.put(&format!("{CLUSTERS}{cluster}"), Vec::new().into()).await.map_err(failed)
    }

    /// Whether another cluster uses the bucket.
    async fn is_shared(&self, cluster: &str, now_ms: u64) -> Result<bool, Error> {
        let (found, _) = self.client.list(CLUSTERS, None).await.map_err(failed)?;
        Ok(found.iter().any(|it| {
            it.name.strip_prefix(CLUSTERS) != Some(cluster) && it.modified_ms + GONE_MS > now_ms
        }))
    }

    /// A piece, and the length of the whole; none if the store does not have it.
    pub(super) async fn piece(
        &self,
        sound: &SoundId,
        number: u32,
    ) -> Result<Option<(Vec<u8>, u64)>, Error> {
        let start = number as usize * PIECE_BYTES;
        let part = self.client.part(&object(sound), start..start + PIECE_BYTES).await;
        Ok(part.map_err(failed)?.map(|(bytes, length)| (bytes.into(), length)))
    }

    /// A page of recordings, with the time when they came, and where the next page begins.
    pub(super) async fn page(
        &self,
        folder: &str,
        after: Option<String>,
    ) -> Result<(Vec<(SoundId, u64)>, Option<String>), Error> {
        let (found, next) = self.client.list(folder, after).await.map_err(failed)?;
        let sounds = found.iter().filter_map(|it| Some((sound(&it.name)?, it.modified_ms)));
        Ok((sounds.collect(), next))
    }

    pub(super) async fn remove(&self, sound: &SoundId) -> Result<(), Error> {
        self.client.delete(&object(sound)).await.map_err(failed)
    }
}

impl Sounds {
    /// The store that the operator has named.
    pub(super) async fn store(&self) -> Result<Option<Store>, Error> {
        let documents = &self.inner.documents;
        let Some(entry) = documents.get("cluster", SETTINGS).await? else { return Ok(None) };
        let settings = entry.fields();
        let secret = match MediaStore(&settings).secret() {
            Some(Value::String(secret)) => secret.clone(),
            Some(sealed) => {
                let opened = documents.open_secret("cluster", sealed).await?;
                opened.as_ref().and_then(Value::as_str).unwrap_or_default().to_owned()
            }
            None => String::new(),
        };
        Store::new(self.inner.host.clone(), &settings, &secret).map(Some)
    }

    /// Whether all full members are alive. A node that is cut off or cannot store lacks the
    /// documents that others have written, and would delete their recordings for everybody.
    pub(super) fn hears_all(&self) -> bool {
        self.inner.cluster.get().is_some_and(|cluster| {
            let members = cluster.members().borrow().clone();
            let registry = cluster.registry().borrow().clone();
            let mut full = registry.members().filter(|(_, member)| member.role == Role::Full);
            full.all(|(node, _)| members.is_alive(node)) && cluster.can_store(cluster.local())
        })
    }

    /// What tells clusters apart: their first certificate authority.
    pub(super) fn cluster_id(&self) -> String {
        let cluster = self.inner.cluster.get();
        let registry = cluster.map(|cluster| cluster.registry().borrow().clone());
        let first = registry.and_then(|registry| registry.authority_ids().next());
        first.map(|(id, _)| id.to_string()).unwrap_or_default()
    }

    /// Deletes the recordings in the store that are not needed. If another cluster uses it too,
    /// this one cannot know what the other needs, and only deletes what its own documents name.
    pub(super) async fn clean_store(&self) -> Result<(), Error> {
        let Some(store) = self.store().await? else { return Ok(()) };
        let is_shared =
            store.is_shared(&self.cluster_id(), self.inner.documents.expiry_ms()).await?;
        if is_shared {
            tracing::warn!(
                "another cluster keeps recordings in the same bucket, so those that somebody has \
                 deleted stay there; give each cluster a bucket of its own"
            );
        }
        let mut after = None;
        loop {
            let (page, next) = store.page("", after).await?;
            for (sound, came_at_ms) in page {
                match self.need(&sound, came_at_ms).await? {
                    Need::Over => store.remove(&sound).await?,
                    Need::Unnamed if !is_shared => store.remove(&sound).await?,
                    Need::Unnamed | Need::Needed => {}
                }
            }
            if next.is_none() {
                return Ok(());
            }
            after = next;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::sync::{Arc, Mutex};

    use fipple_base::testing::TestDirectory;
    use serde_json::json;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    fn settings(changes: Value) -> Map<String, Value> {
        let mut settings = json!({ "endpoint": "https://s3.example.com", "bucket": "calls" });
        settings.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        settings.as_object().unwrap().clone()
    }

    #[test]
    fn an_error_names_the_setting() {
        let directory = TestDirectory::new("bucket");
        let new = |changes| Store::new(directory.host(), &settings(changes), "");
        for (changes, problem) in [
            (json!({ "endpoint": "s3" }), "`endpoint`"),
            (json!({ "bucket": "" }), "`bucket`"),
            (json!({ "endpoint": "ftp://s3.example.com" }), "scheme"),
        ] {
            let error = new(changes).err().unwrap().to_string();
            assert!(error.contains(problem), "{error}");
        }
    }

    #[test]
    fn names_in_the_store_are_read_back() {
        let one = SoundId::new("account.a", &"0f".repeat(32)).unwrap();
        assert_eq!(sound(&object(&one)), Some(one));
        assert_eq!(sound("a/notes.txt"), None);
    }

    /// A store that answers each request, given by its first line, with a status and a body.
    async fn store_that(
        directory: &TestDirectory,
        answer: fn(&str) -> (u16, &'static str),
    ) -> (Store, Arc<Mutex<Vec<String>>>) {
        let host = directory.host();
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut listener = host.network.listen_tcp(any).await.unwrap();
        let endpoint = format!("http://{}", listener.local_address().unwrap());
        let asked = Arc::new(Mutex::new(Vec::new()));
        let requests = asked.clone();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let (mut request, mut piece) = (Vec::new(), [0; 4_096]);
                while !request.windows(4).any(|end| end == b"\r\n\r\n") {
                    let length = stream.read(&mut piece).await.unwrap();
                    request.extend_from_slice(&piece[..length]);
                }
                let request = String::from_utf8_lossy(&request).into_owned();
                let line = request.lines().next().unwrap();
                let (status, body) = answer(line);
                requests.lock().unwrap().push(line.split(['?', ' ']).take(2).collect::<String>());
                let length = body.len();
                let head = format!("HTTP/1.1 {status} x\r\nContent-Length: {length}\r\n\r\n");
                stream.write_all(format!("{head}{body}").as_bytes()).await.unwrap();
            }
        });
        (Store::new(host, &settings(json!({ "endpoint": endpoint })), "").unwrap(), asked)
    }

    #[tokio::test]
    async fn a_store_that_may_not_list_its_recordings_still_takes_them() {
        let directory = TestDirectory::new("bucket-unlisted");
        let answer = |line: &str| match line.split(' ').next() {
            Some("PUT") => (200, ""),
            Some("HEAD") => (403, ""),
            _ => (403, "<Error><Code>AccessDenied</Code></Error>"),
        };
        let (store, asked) = store_that(&directory, answer).await;
        let one = SoundId::new("account.a", &"0f".repeat(32)).unwrap();
        store.put(&one, b"sound".to_vec()).await.unwrap();
        let name = format!("/calls/{}", object(&one));
        assert_eq!(*asked.lock().unwrap(), [format!("HEAD{name}"), format!("PUT{name}")]);
        assert_eq!(store.piece(&one, 0).await.unwrap(), None);
        let error = store.page("", None).await.unwrap_err().to_string();
        assert!(error.contains("the permission s3:ListBucket"), "{error}");
    }

    #[tokio::test]
    async fn clusters_see_each_other_in_a_bucket_until_one_is_gone() {
        let directory = TestDirectory::new("bucket-shared");
        let answer = |_: &str| {
            let list = "<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\
                <Name>calls</Name><Prefix/><KeyCount>2</KeyCount>\
                <MaxKeys>1000</MaxKeys><IsTruncated>false</IsTruncated>\
                <Contents><Key>fipple-clusters/old</Key><ETag>x</ETag><Size>0</Size>\
                <LastModified>2020-01-01T00:00:00.000Z</LastModified></Contents>\
                <Contents><Key>fipple-clusters/new</Key><ETag>x</ETag><Size>0</Size>\
                <LastModified>2999-01-01T00:00:00.000Z</LastModified></Contents>\
                </ListBucketResult>";
            (200, list)
        };
        let (store, _) = store_that(&directory, answer).await;
        let now_ms = directory.host().clock.unix_ms();
        assert!(store.is_shared("old", now_ms).await.unwrap());
        assert!(!store.is_shared("new", now_ms).await.unwrap());
    }

    /// `FIPPLE_TEST_S3=http://127.0.0.1:9000 BUCKET ACCESS_KEY SECRET`, with an empty bucket.
    #[tokio::test]
    #[ignore = "needs an empty bucket in FIPPLE_TEST_S3"]
    async fn a_real_store_keeps_recordings() {
        let store = std::env::var("FIPPLE_TEST_S3").expect("FIPPLE_TEST_S3");
        let parts: Vec<&str> = store.split(' ').collect();
        let settings =
            settings(json!({ "endpoint": parts[0], "bucket": parts[1], "access_key": parts[2] }));
        let directory = TestDirectory::new("bucket-real");
        let store = Store::new(directory.host(), &settings, parts[3]).unwrap();
        let one = SoundId::new("account.a", &"0f".repeat(32)).unwrap();
        let bytes: Vec<u8> = (0..PIECE_BYTES + 10).map(|at| at as u8).collect();
        assert_eq!(store.piece(&one, 0).await.unwrap(), None);
        for _ in 0..2 {
            store.put(&one, bytes.clone()).await.unwrap();
        }
        let length = bytes.len() as u64;
        for (number, piece) in bytes.chunks(PIECE_BYTES).enumerate() {
            let found = store.piece(&one, number as u32).await.unwrap();
            assert_eq!(found, Some((piece.to_vec(), length)), "{number}");
        }
        let (page, next) = store.page("", None).await.unwrap();
        assert_eq!((page.len(), next), (1, None));
        assert_eq!(page[0].0, one);
        let age_ms = directory.host().clock.unix_ms().abs_diff(page[0].1);
        assert!(age_ms < 3_600_000, "{age_ms}");
        store.remove(&one).await.unwrap();
        assert_eq!(store.piece(&one, 0).await.unwrap(), None);
    }
}

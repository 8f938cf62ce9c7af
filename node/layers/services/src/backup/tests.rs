use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use fipple_cluster::net::{Host, Locked};
use fipple_store::documents::SavedDocument;
use serde_json::json;
use serde_json::value::to_raw_value;

use super::*;

/// A cluster with some recordings and CDRs, which fails after so many audio files.
struct Office {
    head: Head,
    items: VecDeque<Item>,
    reads_left: usize,
}

fn office(recordings: &[&str], reads_left: usize) -> Office {
    let documents = recordings.iter().map(|name| {
        let sound = json!({ "hash": hash_of(name.as_bytes()), "bytes": name.len() });
        let fields = [("sound".to_owned(), sound)].into_iter().collect();
        let (database, document) = ("account.a".into(), (*name).into());
        Item::Document(SavedDocument { database, document, fields })
    });
    let record = Item::Record(to_raw_value(&json!({ "uuid": "leg" })).unwrap());
    let head = Head { fipple_backup: 1, extended: 1, ..Head::default() };
    Office { head, items: documents.chain([record]).collect(), reads_left }
}

#[async_trait]
impl Source for Office {
    fn head(&self) -> &Head {
        &self.head
    }

    async fn next(&mut self) -> Result<Option<Item>, Error> {
        Ok(self.items.pop_front())
    }

    async fn audio(&mut self, audio: &Audio) -> Result<Option<Vec<u8>>, Error> {
        self.reads_left = self.reads_left.checked_sub(1).ok_or(Error::StoreBusy)?;
        Ok(Some(audio.document.clone().into_bytes()))
    }

    async fn keys(&mut self) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }
}

struct File(Option<Vec<u8>>);

#[async_trait]
impl Input for File {
    async fn chunk(&mut self) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.0.take())
    }

    fn is_file(&self) -> bool {
        true
    }
}

/// What is wrong with a file, if anything.
async fn damage(file: &[u8]) -> Option<String> {
    match Reader::open(String::new(), Box::new(File(Some(file.to_vec())))).await {
        Ok(mut reader) => check(&mut reader, true, drop).await.unwrap().damage.first().cloned(),
        Err(error) => Some(error.to_string()),
    }
}

#[tokio::test]
async fn an_incomplete_file_of_an_earlier_release_is_refused() {
    let (head, line) =
        ("{\"fipple_backup\":1}\n", "{\"database\":\"a\",\"document\":\"d\",\"fields\":{}}\n");
    assert_eq!(damage(format!("{head}{line}{line}{{\"documents\":2}}\n").as_bytes()).await, None);
    for (text, said) in [
        (format!("{head}{line}"), "it is incomplete: the end is missing"),
        (format!("{head}{line}{{\"data"), "line 3"),
        (format!("{head}{line}{{\"documents\":2}}\n"), "documents are missing"),
        (line.to_owned(), "not a backup"),
        ("{\"fipple_backup\":2}\n".to_owned(), "newer"),
        (String::new(), "not a backup"),
    ] {
        assert!(damage(text.as_bytes()).await.unwrap().contains(said), "{text}");
    }
}

#[tokio::test]
async fn a_flipped_bit_or_a_cut_anywhere_in_a_file_is_found() {
    let mut file = Vec::new();
    let mut output = FileOutput { name: "", file: &mut file };
    write(&mut office(&["one", "two"], 2), &mut output).await.unwrap();
    assert_eq!(damage(&file).await, None);
    for place in 0..file.len() - 1 {
        assert!(damage(&file[..place]).await.is_some(), "cut at {place}");
        let mut flipped = file.clone();
        flipped[place] ^= 1;
        assert!(damage(&flipped).await.is_some(), "flipped at {place}");
    }
}

#[derive(Default)]
struct Objects(Mutex<BTreeMap<String, Vec<u8>>>);

#[async_trait]
impl ObjectStore for Objects {
    async fn put(&self, name: &str, bytes: Vec<u8>) -> Result<(), Error> {
        tokio::task::yield_now().await;
        self.0.locked().insert(name.to_owned(), bytes);
        Ok(())
    }

    async fn get(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.0.locked().get(name).cloned())
    }

    async fn size(&self, name: &str) -> Result<Option<u64>, Error> {
        Ok(self.0.locked().get(name).map(|bytes| bytes.len() as u64))
    }

    async fn list(&self, folder: &str) -> Result<Vec<String>, Error> {
        Ok(self.0.locked().keys().filter(|name| name.starts_with(folder)).cloned().collect())
    }

    async fn remove(&self, name: &str) -> Result<(), Error> {
        self.0.locked().remove(name);
        Ok(())
    }
}

async fn new_repository() -> (Repository, Arc<Objects>) {
    let (host, objects) = (Host::without_data().unwrap(), Arc::new(Objects::default()));
    let key = RecoveryKey::generate(&host).unwrap();
    (Repository::create(objects.clone(), &key, &host).await.unwrap(), objects)
}

#[tokio::test]
async fn a_failed_run_is_resumed_and_a_sweep_keeps_what_is_shared() {
    let (repository, _) = new_repository().await;
    assert!(repository.save(&mut office(&["one", "two"], 1)).await.is_err());
    assert!(repository.ids().await.unwrap().is_empty());
    let first = repository.save(&mut office(&["one", "two"], 1)).await.unwrap();
    let second = repository.save(&mut office(&["two", "three"], 1)).await.unwrap();
    assert_eq!(repository.sweep().await.unwrap(), 0);
    repository.forget(&first).await.unwrap();
    assert!(repository.sweep().await.unwrap() > 0);
    assert_eq!(repository.verify(&second).await.unwrap(), second.summary);
    assert!(repository.save(&mut office(&["one"], 0)).await.is_err(), "its audio is still there");
}

#[tokio::test]
async fn a_sweep_during_a_backup_deletes_nothing() {
    let (repository, objects) = new_repository().await;
    let sweep = async {
        while objects.list("data").await.unwrap().is_empty() {
            tokio::task::yield_now().await;
        }
        repository.sweep().await.unwrap()
    };
    let mut source = office(&["one", "two"], 2);
    let (saved, deleted) = futures_util::future::join(repository.save(&mut source), sweep).await;
    assert_eq!(deleted, 0);
    repository.verify(&saved.unwrap()).await.unwrap();
}

#[tokio::test]
async fn damage_to_any_object_is_found() {
    let (repository, objects) = new_repository().await;
    let snapshot = repository.save(&mut office(&["one"], 1)).await.unwrap();
    for name in objects.list("").await.unwrap().iter().filter(|name| name.contains('/')) {
        let flip = || objects.0.locked().get_mut(name).unwrap()[0] ^= 1;
        flip();
        assert!(repository.verify(&snapshot).await.unwrap_err().to_string().contains(name));
        flip();
    }
}

#[tokio::test]
async fn the_latest_snapshot_is_the_last_one_taken_whatever_the_clock_said() {
    let (repository, _) = new_repository().await;
    let mut ahead = office(&[], 0);
    ahead.head.taken_at_ms = 4_000_000_000_000;
    let first = repository.save(&mut ahead).await.unwrap();
    let second = repository.save(&mut office(&[], 0)).await.unwrap();
    assert_eq!(repository.ids().await.unwrap(), [first.id, second.id]);
}

#[test]
fn a_recovery_key_survives_retyping_but_no_typo() {
    let key = RecoveryKey::generate(&Host::without_data().unwrap()).unwrap();
    let mut text = key.text();
    assert!(RecoveryKey::parse(&format!("# ours\r\n {}\n", text.to_uppercase())) == Some(key));
    text.replace_range(20..21, if &text[20..21] == "0" { "1" } else { "0" });
    assert!(RecoveryKey::parse(&text).is_none());
}

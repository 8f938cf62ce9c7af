//! Cuts a backup's lines into objects, and joins them again.

use std::mem::{Discriminant, discriminant, take};

use async_trait::async_trait;
use fipple_base::Error;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec;
use ring::digest::{SHA256, digest};

use super::key::OVERHEAD_BYTES;
use super::lock::Lock;
use super::{Manifest, Repository, data_name, unreadable};
use crate::backup::item::{Audio, Item};
use crate::backup::reading::Input;
use crate::backup::writing::Output;

/// A chunk's average and largest size before compression. Smaller ones would mean more requests,
/// and larger ones more to upload after each edit.
const AVERAGE_BYTES: usize = 1024 * 1024;
const MAX_BYTES: usize = 4 * AVERAGE_BYTES;

/// The fastest level already shrinks CDRs to a fraction.
const COMPRESSION: u8 = 1;

/// Whether a chunk ends after these lines. Only their content decides, so an insertion or a
/// deletion leaves the other chunks as they were.
fn is_boundary(lines: &[u8]) -> bool {
    let hash = digest(&SHA256, lines);
    let number = hash.as_ref().first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
    number as usize % AVERAGE_BYTES < lines.len()
}

pub(super) struct ChunkOutput<'a, 'b> {
    repository: &'a Repository,
    lock: &'b mut Lock<'a>,
    manifest: &'b mut Manifest,
    chunk: Vec<u8>,
    /// A chunk has one kind of item.
    kind: Option<Discriminant<Item>>,
    lists_audio: bool,
}

impl<'a, 'b> ChunkOutput<'a, 'b> {
    pub(super) fn new(
        repository: &'a Repository,
        lock: &'b mut Lock<'a>,
        manifest: &'b mut Manifest,
    ) -> Self {
        Self { repository, lock, manifest, chunk: Vec::new(), kind: None, lists_audio: false }
    }

    async fn cut(&mut self) -> Result<(), Error> {
        let chunk = take(&mut self.chunk);
        if chunk.is_empty() {
            return Ok(());
        }
        let id = self.repository.key.fingerprint("lines", &chunk);
        let compressed = compress_to_vec(&chunk, COMPRESSION);
        if !self.is_stored(&id, compressed.len() as u64).await? {
            self.store(&id, compressed).await?;
        }
        self.manifest.audio_lists.extend(take(&mut self.lists_audio).then(|| id.clone()));
        self.manifest.chunks.push(id);
        Ok(())
    }

    /// A truncated object does not count, so it is replaced.
    async fn is_stored(&mut self, id: &str, bytes: u64) -> Result<bool, Error> {
        if self.repository.is_suspect {
            return Ok(self.repository.get(&data_name(id)).await.is_ok());
        }
        let size = self.repository.store.size(&data_name(id)).await?;
        Ok(size == Some(bytes.saturating_add(OVERHEAD_BYTES as u64)))
    }

    async fn store(&mut self, id: &str, content: Vec<u8>) -> Result<(), Error> {
        self.manifest.snapshot.added_bytes += (content.len() + OVERHEAD_BYTES) as u64;
        self.repository.put(&data_name(id), content).await
    }
}

#[async_trait]
impl Output for ChunkOutput<'_, '_> {
    async fn lines(&mut self, item: Option<&Item>, lines: &[u8]) -> Result<(), Error> {
        self.lock.keep().await?;
        let kind = item.map(discriminant);
        if kind != self.kind && !matches!(item, Some(Item::Omission(_))) {
            self.kind = kind;
            self.cut().await?;
        }
        self.chunk.extend_from_slice(lines);
        self.lists_audio |= matches!(item, Some(Item::Audio(_)));
        if item.is_none() || self.chunk.len() >= MAX_BYTES || is_boundary(lines) {
            self.cut().await?;
        }
        Ok(())
    }

    async fn has(&mut self, audio: &Audio) -> Result<bool, Error> {
        self.is_stored(&self.repository.audio_id(audio), audio.bytes).await
    }

    async fn audio(&mut self, audio: &Audio, content: Vec<u8>) -> Result<(), Error> {
        self.store(&self.repository.audio_id(audio), content).await
    }
}

pub(super) struct ChunkInput {
    pub(super) repository: Repository,
    pub(super) chunks: std::vec::IntoIter<String>,
    pub(super) keys: Vec<String>,
}

#[async_trait]
impl Input for ChunkInput {
    async fn chunk(&mut self) -> Result<Option<Vec<u8>>, Error> {
        let Some(id) = self.chunks.next() else { return Ok(None) };
        self.repository.chunk(&id).await.map(Some)
    }

    async fn audio(&mut self, audio: &Audio) -> Result<Option<Vec<u8>>, Error> {
        let read = self.repository.get(&data_name(&self.repository.audio_id(audio))).await;
        let Err(Error::Damaged { file, detail }) = read else { return read.map(Some) };
        let detail = format!("{detail}: the audio of {} {}", audio.database, audio.document);
        Err(Error::Damaged { file, detail })
    }

    async fn keys(&mut self) -> Result<Vec<String>, Error> {
        Ok(self.keys.clone())
    }
}

impl Repository {
    pub(super) async fn chunk(&self, id: &str) -> Result<Vec<u8>, Error> {
        let name = data_name(id);
        decompress_to_vec(&self.get(&name).await?).map_err(|_| unreadable(&name))
    }

    pub(super) fn audio_id(&self, audio: &Audio) -> String {
        self.key.fingerprint("audio", audio.hash.as_bytes())
    }
}

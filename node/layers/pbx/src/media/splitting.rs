//! Collects a recording that is too long for one file as several, each with its own document.
//!
//! The switch starts a new file every half hour, which is enough for mono at 8 kHz. Stereo,
//! wideband and very long voicemail messages end up here.

use fipple_control::switch::service::SwitchApi;
use fipple_crdt::{Edit, Write};
use fipple_model::{Document, Fields};
use fipple_store::documents::{SOUND_INDEX, UNCOLLECTED_INDEX};
use serde_json::{Value, json};

use super::collecting::{CollectError, read_file};
use super::wav::Layout;
use super::{Sounds, script};

/// The samples of one part, in bytes. With its header, it stays below the longest file.
const PART_BYTES: usize = 30 << 20;

/// How far into a file its samples may begin.
const HEADER_MAX_BYTES: usize = 4_096;

impl Sounds {
    /// Stores all parts on enough nodes, and returns the field `sound` of the first one. Repeating
    /// this after an interruption gives the same files and documents.
    pub(super) async fn fetch_in_parts(
        &self,
        api: &SwitchApi,
        (database, document): &(String, String),
        path: &str,
        mut fields: Fields,
    ) -> Result<Value, CollectError> {
        let kind = Document(&fields).kind();
        let name = script::name_of(path).filter(|_| matches!(kind, "recording" | "message"));
        let name = name.ok_or(CollectError::TooLong)?;
        let (head, length) = read_file(api, &name, 0..HEADER_MAX_BYTES).await?;
        let layout = Layout::read(&head).ok_or(CollectError::TooLong)?;
        if layout.file_bytes != length {
            return Err(CollectError::Later("the switch still writes it".to_owned()));
        }
        let too_few = || CollectError::Later("too few nodes can store it".to_owned());
        if !self.can_keep_all_copies() {
            return Err(too_few());
        }
        fields.remove(UNCOLLECTED_INDEX);
        fields.remove("path");
        let mut first = None;
        for (range, number) in layout.parts(PART_BYTES).zip(1_u32..) {
            let file = layout.with_header(read_file(api, &name, range).await?.0);
            let (sound, copies) = self.keep_copies(database, &file).await?;
            if copies < self.copies_wanted() {
                return Err(too_few());
            }
            let sound = json!({ "hash": sound.hash, "bytes": file.len() });
            if first.is_none() {
                first = Some(sound);
            } else {
                fields.insert(SOUND_INDEX.to_owned(), sound);
                let (id, edit) = (format!("{document}-{number:02}"), Edit::Create(fields.clone()));
                self.report(Write::new(database.clone(), id, edit)).await?;
            }
        }
        first.ok_or(CollectError::TooLong)
    }

    /// Asked first, so that a long file is not read again and again while a node is down.
    fn can_keep_all_copies(&self) -> bool {
        self.inner.cluster.get().is_some_and(|cluster| {
            let members = cluster.members().borrow().clone();
            let able = members.all.keys().filter(|node| {
                members.is_alive(**node) && cluster.is_full(**node) && cluster.can_store(**node)
            });
            able.count() >= self.copies_wanted()
        })
    }
}

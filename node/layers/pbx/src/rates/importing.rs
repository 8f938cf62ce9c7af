//! Makes a new version of a price list from a file.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::Error;
use fipple_base::fair_share::Who;
use fipple_base::message::{Coded, Message};
use fipple_crdt::{Edit, Write};
use fipple_rates::import::{Options, Preview, import_coded};
use fipple_sheet::Layout;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::json;
use tokio::sync::oneshot;

use super::stored::{LIST, PART};
use super::{Fields, Rates, Stored, delete_parts};

/// The size of a part. In Base64, it is two thirds of the largest document.
const PART_BYTES: usize = 128 * 1024;

/// A file that has been read, and is not stored yet.
pub struct Import {
    pub preview: Coded<Preview>,
    pub bytes: Vec<u8>,
}

impl Rates {
    /// Reads a file that is to replace the prices of a list, or to make a new one. The inner error
    /// says what is wrong with the file.
    ///
    /// # Errors
    /// If the documents cannot be read at the moment.
    pub async fn read_file(
        &self,
        owner: &str,
        list: Option<(&str, &Stored)>,
        file: Vec<u8>,
        options: Options,
    ) -> Result<(Layout, Result<Import, Message>), Error> {
        let before = match list {
            Some((id, list)) => self.current_deck(owner, id, list).await?,
            None => None,
        };
        if before.is_none() && options.has_only_changes {
            let why = "there are no prices that it could change: import a whole list";
            return Ok((Layout::default(), Err(why.into())));
        }
        let read = move |layout: &mut Layout| {
            let (deck, preview) =
                import_coded(&file, &options, &before.unwrap_or_default(), layout)?;
            drop(file);
            Ok(Import { preview, bytes: deck.to_bytes() })
        };
        self.read_in_turn(owner, read).await
    }

    /// Reads one file at a time, behind all other work, so that imports share one limit on memory.
    /// The inner error says what is wrong with the file.
    ///
    /// # Errors
    /// If too much work is waiting.
    pub async fn read_in_turn<T: Send + 'static>(
        &self,
        owner: &str,
        read: impl FnOnce(&mut Layout) -> Result<T, Message> + Send + 'static,
    ) -> Result<(Layout, Result<T, Message>), Error> {
        let turn = self.inner.importing.turn(Who::Account(owner.to_owned())).await;
        let (done, result) = oneshot::channel();
        let job = Box::new(move || {
            let mut layout = Layout::default();
            let read = read(&mut layout);
            // The client may have gone.
            let _ = done.send((layout, read));
            drop(turn);
        });
        self.inner.host.store_thread.compute(job).map_err(|_| Error::StoreBusy)?;
        Ok(result.await.unwrap_or_else(|_panic| (Layout::default(), Err("it is damaged".into()))))
    }

    /// Writes the parts of a new version. They apply once the list's document has the fields that
    /// this returns.
    ///
    /// # Errors
    /// If the documents cannot be written.
    pub async fn store(
        &self,
        (owner, id): (&str, &str),
        version: String,
        import: &Import,
    ) -> Result<Fields, Error> {
        let list = Stored {
            version,
            parts: import.bytes.len().div_ceil(PART_BYTES),
            currency: import.preview.currency.clone(),
            prefixes: import.preview.prefixes,
            imported_at_ms: self.inner.host.clock.unix_ms(),
        };
        for (number, part) in import.bytes.chunks(PART_BYTES).enumerate() {
            let fields = [(TYPE_INDEX, PART.to_owned()), ("data", STANDARD.encode(part))];
            let fields = fields.map(|(name, text)| (name.to_owned(), text.into()));
            let (part, edit) =
                (format!("{}{number}", list.stem(id)), Edit::Create(Fields::from_iter(fields)));
            if let Err(error) =
                self.inner.documents.write(Write::new(database_of(owner), part, edit)).await
            {
                self.discard(owner, id, &list).await;
                return Err(error);
            }
        }
        Ok(Fields::from_iter([(LIST.to_owned(), json!(list).to_string().into())]))
    }

    /// Deletes the parts of a version that does not apply.
    pub async fn discard(&self, owner: &str, id: &str, list: &Stored) {
        if let Err(error) = delete_parts(&self.inner.documents, owner, &list.stem(id)).await {
            tracing::warn!(%error, list = id, "old prices stay until the list is deleted");
        }
    }
}

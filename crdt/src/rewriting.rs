//! Copies a store into a new file. redb leaves deleted records in the free pages of the old one.

use redb::{Builder, ReadableTable, TableDefinition, TableHandle};

use crate::disk::Backend;
use crate::limits::CACHE_BYTES;
use crate::store::guard;
use crate::{Error, StorageBackend, Store};

impl Store {
    /// Copies all records into an empty file, for [`Store::swap`]. Reads continue meanwhile, but
    /// the caller must write nothing until the swap.
    ///
    /// # Errors
    /// [`Error::Storage`], [`Error::DamagedStore`]. The store itself is unchanged.
    pub fn copy_to(&self, file: Box<dyn StorageBackend>) -> Result<(), Error> {
        guard(|| {
            let copy =
                Builder::new().set_cache_size(CACHE_BYTES).create_with_backend(Backend(file))?;
            let (from, to) = (self.begin_read()?, copy.begin_write()?);
            for table in from.list_tables()? {
                let table = TableDefinition::<&[u8], &[u8]>::new(table.name());
                let (rows, mut copied) = (from.open_table(table)?, to.open_table(table)?);
                for row in rows.iter()? {
                    let (key, content) = row?;
                    copied.insert(key.value(), content.value())?;
                }
            }
            Ok(to.commit()?)
        })
    }
}

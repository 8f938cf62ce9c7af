//! What can go wrong in the document layer.

use std::io;

use fipple_protocol::NodeId;

use crate::Revision;

/// Why an operation on documents failed. Unless a variant says otherwise, nothing of the operation
/// was kept.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The disk or the database on it failed. A write that fails while it is committed may turn
    /// out, after the store is opened again, to have been kept; it was not acknowledged.
    #[error("the document store failed: {detail}")]
    Storage {
        /// What the disk said.
        detail: String,
    },

    /// The disk is full or read-only, or has failed before. Documents can be read.
    #[error(
        "cannot write to the disk ({detail}): documents can be read, but not changed until this \
         is fixed"
    )]
    WritesRefused {
        /// What the disk said when it last failed.
        detail: String,
    },

    /// The store's file is damaged as a whole: nothing in it can be relied upon.
    #[error("the document store is damaged: {detail}")]
    DamagedStore {
        /// What is wrong with it.
        detail: String,
    },

    /// A record's checksum or content is wrong: the disk changed it. The other records can still be
    /// read, and [`Store::repair`](crate::Store::repair) mends what can be mended.
    #[error("record {key:?} in table {table} is damaged")]
    DamagedRecord {
        /// The table that holds the record.
        table: &'static str,
        /// The record's key, parts separated by NUL, bytes that are no text replaced.
        key: String,
    },

    /// The store was written by a newer program. It was not touched.
    #[error(
        "the document store has format {found}, but this version of fipple supports only up to \
         format {supported}: upgrade fipple"
    )]
    UnsupportedFormat {
        /// The format number in the store.
        found: u32,
        /// The newest format number known here.
        supported: u32,
    },

    /// The name of a database or document is empty, too long, or contains a control character.
    #[error(
        "{name:?} cannot be the name of a database or document: it is empty, too long or contains \
         control characters"
    )]
    InvalidName {
        /// The refused name, shortened.
        name: String,
    },

    /// The fields cannot be a document.
    #[error("document {document} in database {database} would be invalid: {reason}")]
    InvalidDocument {
        /// The database.
        database: String,
        /// The document.
        document: String,
        /// What is wrong with the fields.
        reason: &'static str,
    },

    /// A document of this name exists already.
    #[error("document {document} already exists in database {database}")]
    AlreadyExists {
        /// The database.
        database: String,
        /// The document.
        document: String,
    },

    /// There is no such document, or it was deleted.
    #[error("there is no document {document} in database {database}")]
    NotFound {
        /// The database.
        database: String,
        /// The document.
        document: String,
    },

    /// The document has changed since the revision that the writer expected.
    #[error(
        "document {document} in database {database} has changed since you read it: it is now at \
         revision {revision}"
    )]
    Changed {
        /// The database.
        database: String,
        /// The document.
        document: String,
        /// Its present state.
        revision: Revision,
    },

    /// Another document already has a value that must be unique.
    #[error("the {index} {value:?} already belongs to document {document} in database {database}")]
    Taken {
        /// The name of the index by which the value is unique.
        index: String,
        /// The value.
        value: String,
        /// The database of the document that has it.
        database: String,
        /// The document that has it.
        document: String,
    },

    /// Bytes from outside are no message, or one beyond its bounds.
    #[error("malformed sync message: {0}")]
    MalformedMessage(String),

    /// A change cannot be read. No retry will help.
    #[error("a change by node {author} is invalid: {reason}")]
    InvalidChange {
        /// The node that is named as its author.
        author: NodeId,
        /// What is wrong with it.
        reason: String,
    },

    /// For a [`Verifier`](crate::Verifier): no member of this name is known.
    #[error("a change is signed by node {author}, which is not a known member")]
    AuthorUnknown {
        /// The node that is named as the author.
        author: NodeId,
    },

    /// For a [`Verifier`](crate::Verifier): the member's role or scope does not let it write this
    /// document.
    #[error("node {author} may not write document {document} in database {database}")]
    AuthorNotPermitted {
        /// The node that signed the change.
        author: NodeId,
        /// The database.
        database: String,
        /// The document.
        document: String,
    },

    /// For a [`Verifier`](crate::Verifier): the signature is not the author's over these bytes.
    #[error("the signature on a change by node {author} is invalid")]
    SignatureInvalid {
        /// The node that is named as the author.
        author: NodeId,
    },
}

impl From<io::Error> for Error {
    fn from(source: io::Error) -> Self {
        let detail = source.to_string();
        match source.kind() {
            // It begins unlike a store, or ends before its end.
            io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => {
                Self::DamagedStore { detail }
            }
            _ => Self::Storage { detail },
        }
    }
}

impl From<redb::Error> for Error {
    fn from(source: redb::Error) -> Self {
        let detail = source.to_string();
        match source {
            redb::Error::Io(source) => source.into(),
            redb::Error::Corrupted(_)
            | redb::Error::UpgradeRequired(_)
            | redb::Error::TableDoesNotExist(_)
            | redb::Error::TableTypeMismatch { .. }
            | redb::Error::TypeDefinitionChanged { .. } => Self::DamagedStore { detail },
            _ => Self::Storage { detail },
        }
    }
}

macro_rules! from_storage_error {
    ($($source:ty),*) => {
        $(impl From<$source> for Error {
            fn from(source: $source) -> Self {
                redb::Error::from(source).into()
            }
        })*
    };
}

from_storage_error!(
    redb::CommitError,
    redb::DatabaseError,
    redb::SetDurabilityError,
    redb::StorageError,
    redb::TableError,
    redb::TransactionError
);

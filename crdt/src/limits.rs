//! Every bound of the document layer, each with its reason.

/// Longest name of a database or a document, in bytes: an account id with a prefix, or a SIP
/// address, fits.
pub const MAX_NAME_BYTES: usize = 256;

/// Largest document that a write may leave behind, in bytes of JSON. The largest real ones are call
/// flows of some tens of kilobytes. A merge may exceed it: refusing one would keep stores apart.
pub const MAX_DOCUMENT_BYTES: usize = 256 * 1024;

/// Deepest nesting of objects and arrays. Call flows nest some ten deep; recursion stays shallow on
/// a 256 KB stack.
pub const MAX_DEPTH: usize = 32;

/// Largest body of a change, in bytes. A change that rewrites [`MAX_DOCUMENT_BYTES`] also names the
/// path of each field.
pub const MAX_CHANGE_BYTES: usize = 768 * 1024;

/// Most operations in one change, and most changes that a delete may have seen: more fields than
/// people give a document.
pub const MAX_OPERATIONS: usize = 16 * 1024;

/// Most changes that this node names in one delete, or absorbs at once. Tests and the simulator
/// use a lower limit, because they could not write a history of the real length.
pub(crate) fn named_changes() -> usize {
    if cfg!(test) || crate::planted::has_short_histories() { SHORT_HISTORY } else { MAX_OPERATIONS }
}

pub(crate) const SHORT_HISTORY: usize = 400;

/// Most automerge changes in one change. Starting a new generation takes several: one for each time
/// at which a unique value was written, with neighbouring times combined.
pub const MAX_MERGES: usize = 32;

/// Changes of one document that are tried one by one, if automerge does not take all that have come
/// together: each costs as much as the whole document. The others come again.
pub const MAX_TRIALS: usize = 64;

/// Highest counter of a change that is accepted from outside. Counters grow by one a write, so no
/// honest database comes near.
pub const MAX_COUNTER: u64 = 1 << 53;

/// How far one change may raise its database's counter: years of missed writes. An attacker would
/// need two million accepted changes to exhaust the counter and block all writes.
pub const MAX_COUNTER_STEP: u64 = 1 << 32;

/// How much the starting counter of an empty store grows per second: more than the average write
/// rate of a database.
pub const COUNTED_A_SECOND: u64 = 16;

/// Size of a document's changes, in bytes, above which the next write rewrites all fields and so
/// supersedes them. Otherwise one small field could keep a large change alive. Documents of up to
/// 100 KB never come near.
pub const REWRITE_BYTES: usize = 512 * 1024;

/// Size of a document's automerge changes, in bytes, above which it starts a new generation once
/// every member has them all: some 200 edits, which take a few milliseconds to merge.
pub const GENERATION_BYTES: usize = 64 * 1024;

/// Largest encoded synchronisation message, in bytes. It holds the largest change with its
/// envelope, and fits in 1 MiB with the transport's framing.
pub const MAX_MESSAGE_BYTES: usize = 1023 * 1024;

const _: () = assert!(MAX_CHANGE_BYTES + 4 * MAX_NAME_BYTES < MAX_MESSAGE_BYTES);

/// Bytes of changes that this node requests at a time. Each page is one commit, and fewer commits
/// catch up faster: 256 KB pages take a fifth longer. A router keeps the memory that a page needed:
/// 2 MB more with large pages.
pub const CHANGES_BYTES: usize =
    if cfg!(target_pointer_width = "64") { MAX_CHANGE_BYTES } else { 64 * 1024 };

/// Bytes of names and digests, or of changes that are pushed, after which a page of them ends. A
/// single change may be larger and then travels alone.
pub const PAGE_BYTES: usize = 256 * 1024;

/// Bytes of names and digests per page when the last page of changes was full. The list is resent
/// with each page, so it covers about as many documents as one page of changes: 32 KB for large
/// pages.
pub const LISTED_BYTES: usize = CHANGES_BYTES / 24;

/// Most changes or documents in one page: of the smallest there are, about [`PAGE_BYTES`].
pub const PAGE_COUNT: usize = 8 * 1024;

/// Buckets of a database's digest tree. 100,000 documents make 400 a bucket, so that one difference
/// among them is found with 2 KB of buckets and some 20 KB of documents.
pub const BUCKETS: usize = 256;

/// Databases that are compared at a time: some 3 KB, which are sent again for each that differs.
pub const COMPARED_DATABASES: usize = 64;

/// Most rows that one call which lists something returns.
pub const MAX_PAGE_ROWS: usize = 1000;

/// Bytes of documents that a page of a list or a snapshot holds: as many rows of the usual kind as
/// there may be, and more.
pub const MAX_READ_BYTES: usize = 4 * 1024 * 1024;

/// Changes of a document that are kept after others have overwritten them, for people who ask what
/// was before. With the rest of a document of 1 KB they stay within 64 KB on disk.
pub const HISTORY_CHANGES: u64 = 16;

/// How long a record of forgotten changes is kept, in milliseconds. For this week, readers of the
/// change feed can catch up, and a disk restored to an earlier state cannot resurrect a deleted
/// document.
pub const FORGOTTEN_MS: u64 = 7 * 86_400_000;

/// Most change ids per document kept in that record once every member has forgotten them too: some
/// 4 KB.
pub const FORGOTTEN_CHANGES: usize = 256;

/// Documents of which this store remembers whether they belong to the parts of databases that other
/// members keep: some 8 MB. Beyond that, it reads them again whenever it compares itself with such
/// a member.
pub const KNOWN_IN_PARTS: usize = 200_000;

/// Most bytes of names in one list of documents that the peer can drop. The rest follows in the
/// next exchange.
pub const ELSEWHERE_BYTES: usize = 32 * 1024;

/// Changes that may wait to be announced, at some 400 bytes each. On a server that is 400 MB, and
/// more than a busy cluster changes in a day; nodes that have little disk write little.
pub const MAX_OUTGOING: u64 = if cfg!(target_pointer_width = "64") { 1_000_000 } else { 20_000 };

/// How many of the oldest are dropped at once on overflow, so that the announcer is not notified on
/// every write.
pub const OUTGOING_DROPPED: u64 = 1_000;

/// Memory for cached pages of the store, of which redb may take twice as much. Its own choice of 1
/// GiB is more than a server should give, and a router has: there a thousand documents, which fill
/// 4.4 MB of pages, are to leave a node below 5 MB in all.
pub const CACHE_BYTES: usize =
    if cfg!(target_pointer_width = "64") { 8 * 1024 } else { 256 } * 1024;

/// Memory for documents that were read lately, in bytes of their JSON, half of it for the younger
/// ones: 100,000 documents of 1 KB on a server. A router has 32-bit pointers and little memory, and
/// the documents of one site.
pub const CACHED_JSON_BYTES: usize =
    if cfg!(target_pointer_width = "64") { 256 } else { 8 } * 1024 * 1024;

/// Memory for writes that a read-only or full disk only appears to accept, in bytes: many times
/// what opening a store writes.
pub const OVERLAY_BYTES: usize = 16 * 1024 * 1024;

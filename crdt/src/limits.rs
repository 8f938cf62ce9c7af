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

/// Largest body of a change, in bytes: one that writes [`MAX_DOCUMENT_BYTES`] anew names the path
/// of each field.
pub const MAX_CHANGE_BYTES: usize = 768 * 1024;

/// Most operations in one change, and most changes that a delete may have seen: more fields than
/// people give a document.
pub const MAX_OPERATIONS: usize = 16 * 1024;

/// Most changes that this node names in one delete, or absorbs at once. Tests and the simulator
/// use a lower limit, because they could not write a history of the real length.
pub(crate) const NAMED_CHANGES: usize =
    if cfg!(any(test, feature = "planted")) { 400 } else { MAX_OPERATIONS };

/// Most automerge changes that one change brings. It takes several to begin a history anew: one for
/// each time at which a value that must be unique was written, and neighbouring times are put
/// together.
pub const MAX_MERGES: usize = 32;

/// Changes of one document that are tried one by one, if automerge does not take all that have come
/// together: each costs as much as the whole document. The others come again.
pub const MAX_TRIALS: usize = 64;

/// Highest counter of a change that is accepted from outside. Counters grow by one a write, so no
/// honest database comes near.
pub const MAX_COUNTER: u64 = 1 << 53;

/// By how much the counter of one change may raise that of its database: years of writes that were
/// missed. Whoever wants to use a database up, so that nobody writes in it any more, has to have
/// two million changes taken.
pub const MAX_COUNTER_STEP: u64 = 1 << 32;

/// How often a second the counter goes on from which an empty store begins: more than is written in
/// one database on average.
pub const COUNTED_A_SECOND: u64 = 16;

/// Bytes of a document's changes beyond which the next write writes all of its fields anew, so that
/// those before count no more: changes that are large for one field's sake may count for another's.
/// Documents of up to 100 KB never come near.
pub const REWRITE_BYTES: usize = 512 * 1024;

/// Bytes of the changes that automerge merges beyond which the history of a document begins anew,
/// as soon as every member has all of it: some 200 edits, which take a few milliseconds to merge.
pub const GENERATION_BYTES: usize = 64 * 1024;

/// Largest encoded synchronisation message, in bytes: the largest change with what stands around
/// it, and in 1 MiB with what carries the message.
pub const MAX_MESSAGE_BYTES: usize = 1023 * 1024;

const _: () = assert!(MAX_CHANGE_BYTES + 4 * MAX_NAME_BYTES < MAX_MESSAGE_BYTES);

/// Bytes of changes that this node asks for at a time. It commits them at once, and the fewer the
/// commits, the sooner it has caught up: with 256 KB it takes a fifth longer. What a router needs
/// for a page stays its own afterwards: 2 MB more with the large ones.
pub const CHANGES_BYTES: usize =
    if cfg!(target_pointer_width = "64") { MAX_CHANGE_BYTES } else { 64 * 1024 };

/// Bytes of names and digests, or of changes that are pushed, after which a page of them ends. A
/// single change may be larger and then travels alone.
pub const PAGE_BYTES: usize = 256 * 1024;

/// Bytes of names and digests after which a page of them ends when the last page of changes was
/// full: what is listed comes again with each page, and this is about as many documents as one
/// holds changes of, 32 KB for the large ones.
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

/// How long it is remembered what was forgotten, in milliseconds: a week, in which whoever reads
/// the feed of changes comes by, and in which nobody brings a deleted document back by setting a
/// disk back to an earlier state.
pub const FORGOTTEN_MS: u64 = 7 * 86_400_000;

/// Changes of one document that are remembered so once every member has forgotten them too: some 4
/// KB.
pub const FORGOTTEN_CHANGES: usize = 256;

/// Documents of which this store remembers whether they belong to the parts of databases that other
/// members keep: some 8 MB. Beyond that, it reads them again whenever it compares itself with such
/// a member.
pub const KNOWN_IN_PARTS: usize = 200_000;

/// Bytes of names after which a store tells no more of the documents that another one can drop, and
/// goes on the next time.
pub const ELSEWHERE_BYTES: usize = 32 * 1024;

/// Changes that may wait to be announced, at some 400 bytes each. On a server that is 400 MB, and
/// more than a busy cluster changes in a day; nodes that have little disk write little.
pub const MAX_OUTGOING: u64 = if cfg!(target_pointer_width = "64") { 1_000_000 } else { 20_000 };

/// How many of the oldest are dropped at a time when there are more: whoever is told of it is not
/// told with each write.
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

/// Memory for what a disk that takes no writes is believed to hold, in bytes: what opening a store
/// writes, many times over.
pub const OVERLAY_BYTES: usize = 16 * 1024 * 1024;

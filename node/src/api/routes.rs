//! The table of all routes.
//!
//! To add a route, add an entry here and write its handler. The router, `/openapi.json`, `/docs`
//! and the list at `/v2` follow from the table. Schemas and parameters are defined in openapi.json.

use std::collections::BTreeSet;

use axum::http::Method;
use axum::response::Response;

use super::account_request::AccountRequest;
use super::outcome::Failure;
use super::route::Access::{AccountAdmin, AccountUser, LoggedIn, Open, Operator};
use super::route::Content::{Data, Html, Lines, List, ListWithGaps, Other};
use super::route::{Route, account_route, route};
use super::{
    accounts, backup, belonging, calls, channels, cluster, conferences, crossbar, documents,
    events, feed, fetch, health, history, messages, notices, openapi, phone_states, provision,
    records, sounds, star_codes, transfer,
};
use crate::accounts::types::{Naming, RECORDING, TYPES, Type};

const GET: Method = Method::GET;
const PUT: Method = Method::PUT;
const POST: Method = Method::POST;
const PATCH: Method = Method::PATCH;
const DELETE: Method = Method::DELETE;

/// The parameters of lists under `/v2/accounts`.
const LIST: &[&str] = &["PageSize", "StartKey", "HasKey", "CreatedFrom", "FullDocs"];

/// Those of lists of call records there.
const CDRS: &[&str] = &[
    "PageSize",
    "StartKey",
    "CreatedFrom",
    "RecordNumber",
    "RecordText",
    "RecordCall",
    "RecordUser",
    "RecordMissed",
];

/// All routes.
pub(super) fn all() -> Vec<Route> {
    let kinds = TYPES.iter().filter(|kind| kind.collection != "accounts").flat_map(of_kind);
    let all = about_the_api()
        .into_iter()
        .chain(of_cluster())
        .chain(of_calls())
        .chain(of_databases())
        .chain(super::dispatcher::routes());
    let of_accounts: Vec<_> = of_accounts().into_iter().chain(crossbar::routes()).collect();
    let own: BTreeSet<_> =
        of_accounts.iter().map(|route| (route.method.to_string(), route.path.clone())).collect();
    // Some kinds have handlers of their own.
    let kinds: Vec<_> = kinds
        .filter(|route| !own.contains(&(route.method.to_string(), route.path.clone())))
        .collect();
    #[cfg(feature = "console")]
    let all = all.chain(super::console::routes());
    #[cfg(feature = "rates")]
    let all = all.chain(super::ratedecks::routes()).chain(super::charges::routes());
    #[cfg(feature = "stewards")]
    let all = all
        .chain(super::ledgers::routes())
        .chain(super::fraud::routes())
        .chain(super::probes::routes())
        .chain(super::sms::routes());
    #[cfg(feature = "streams")]
    let all = all.chain(super::streams::routes());
    #[cfg(feature = "webhooks")]
    let all = all.chain(super::allowed_addresses::routes());
    #[cfg(feature = "fax")]
    let all = all.chain(super::faxes::routes());
    all.chain(of_accounts).chain(kinds).collect()
}

fn about_the_api() -> Vec<Route> {
    vec![
        route(GET, "/v2", openapi::list, "List all routes").returns(List("Route")),
        route(
            GET,
            "/openapi.json",
            openapi::document,
            "Get the OpenAPI 3.1 description of the API",
        )
        .open()
        .returns(Other),
        route(GET, "/docs", openapi::docs, "Read about the API and try it in a browser")
            .open()
            .returns(Html),
        route(GET, "/health", health::health, "Check whether the node is alive")
            .open()
            .returns(Other),
        route(GET, "/ready", health::ready, "Check whether the node can take requests")
            .open()
            .returns(Other)
            .errors(&[503]),
        route(GET, "/metrics", health::metrics, "Get metrics for Prometheus")
            .describe("Needs a key only if `metrics_key` is configured.")
            .open()
            .returns(Other)
            .errors(&[401]),
        route(POST, "/fetch", fetch::fetch, "Answer FreeSWITCH's mod_xml_curl about a phone")
            .describe("Needs the name of a switch and the password of its Event Socket.")
            .open()
            .returns(Other)
            .errors(&[401]),
        route(
            GET,
            "/provision/{account}/{key}/{file}",
            provision::file,
            "Get the configuration of a desk phone",
        )
        .describe("Needs HTTPS. `key` is the account's key for new phones, or the phone's own.")
        .open()
        .returns(Other)
        .errors(&[403, 404, 503]),
        account_route(
            GET,
            "/v2/events",
            LoggedIn,
            events::listen,
            "Stream live events of calls and phones",
        )
        .describe(
            "Sends server-sent events, or lines of JSON with `format=lines`. Needs the admin key, \
             or the token of an admin of the account.",
        )
        .parameters(&[
            "EventAccount",
            "EventCall",
            "EventNames",
            "EventAfter",
            "EventGroup",
            "EventHeaders",
            "EventFormat",
        ])
        .returns(Other),
        route(GET, "/v2/records", records::list, "List the call records of all accounts")
            .parameters(&[
                "RecordAccount",
                "RecordSince",
                "RecordUntil",
                "RecordAfter",
                "RecordLimit",
                "RecordNumber",
                "RecordText",
                "RecordCall",
                "RecordUser",
                "RecordMissed",
                "RecordCallsOnly",
            ])
            .returns(List("CallRecord")),
        route(GET, "/v2/records/new", records::follow, "Get call records that are new")
            .describe("`after` is `next` of the previous response, or 0.")
            .parameters(&["RecordAccount", "RecordAfter"])
            .returns(List("CallRecord")),
        #[cfg(feature = "sinks")]
        route(GET, "/v2/records/feed", records::feed, "Get every call record, page by page")
            .describe(
                "`after` is `next` of the previous response, or a time in Unix milliseconds. No \
                 record is skipped, whichever node was down. Most come twice.",
            )
            .parameters(&["RecordAccount", "RecordAfter"])
            .returns(ListWithGaps("CallRecord")),
        route(
            GET,
            "/v2/support",
            health::support,
            "Get settings, members and log lines for support",
        )
        .describe("Contains no passwords. The log lines may contain callers' numbers.")
        .returns(Data("Support")),
    ]
}

fn of_cluster() -> Vec<Route> {
    vec![
        route(GET, "/v2/cluster/members", cluster::members, "List the nodes of the cluster")
            .returns(List("Member")),
        route(
            POST,
            "/v2/cluster/members/{id}",
            belonging::act,
            "Revoke, remove, drain or resume a member, or let it leave",
        )
        .describe(
            "`id` is the member's ID or name. revoke: its keys may have been stolen. remove: it \
             is dead and will not come back. drain: it gives its work to other nodes. leave: it \
             leaves the cluster for good. Repeating the request changes nothing.",
        )
        .takes("MemberAction")
        .returns(Data("ChangedMember"))
        .errors(&[404, 409]),
        route(
            GET,
            "/v2/cluster/tokens",
            belonging::list_tokens,
            "List the join tokens that this node has created",
        )
        .returns(List("Token")),
        route(POST, "/v2/cluster/tokens", belonging::create_token, "Create a join token")
            .describe("New nodes must use this node as their seed.")
            .takes("NewToken")
            .creates("Token")
            .errors(&[409]),
        route(DELETE, "/v2/cluster/tokens/{id}", belonging::revoke_token, "Revoke a join token")
            .returns(Data("RevokedToken"))
            .errors(&[400, 404]),
        route(
            POST,
            "/v2/cluster/authority",
            belonging::rotate_authority,
            "Give the cluster a new certificate authority",
        )
        .describe(
            "Members get new certificates by themselves. The previous authority stays valid until \
             the next change.",
        )
        .returns(Data("Authority"))
        .errors(&[400, 409]),
        route(
            GET,
            "/v2/cluster/switches",
            cluster::switches,
            "List the switches and the nodes attached to them",
        )
        .returns(List("Switch")),
        route(
            GET,
            "/v2/cluster/warnings",
            notices::warnings,
            "List what to mend in accounts, carriers and switches",
        )
        .describe("`fipple status` shows the same.")
        .returns(List("Warning")),
        route(GET, "/v2/notices", notices::list, "List what needs a hand, the most urgent first")
            .returns(ListWithGaps("Notice")),
        route(GET, "/v2/phones", phone_states::list, "List the phones of all accounts")
            .describe("Each also has `account_id`, `account`, `name` and `enabled`.")
            .parameters(&["RecordAccount", "After"])
            .returns(List("DeviceStatus"))
            .errors(&[400, 404]),
        route(
            POST,
            "/v2/cluster/switches/{name}/api",
            cluster::switch_api,
            "Run an API command on a switch",
        )
        .describe("Succeeds whenever the switch replies: check `result` for -ERR.")
        .takes("SwitchApiCommand")
        .returns(Data("SwitchApiResult"))
        .errors(&[404, 429, 503, 504]),
    ]
}

fn of_calls() -> Vec<Route> {
    vec![
        route(GET, "/v2/channels", channels::list, "List the channels of all switches")
            .returns(ListWithGaps("Channel")),
        route(POST, "/v2/channels", channels::originate, "Start a call")
            .describe(
                "Responds when the call is answered or has failed, or with 200 if it was already \
                 started with the same key.",
            )
            .parameters(&["IdempotencyKey"])
            .takes("Originate")
            .creates("StartedCall")
            .returns(Data("StartedCall"))
            .errors(&[404, 409, 429, 503, 504]),
        route(GET, "/v2/channels/{uuid}", channels::get, "Get a channel")
            .returns(Data("Channel"))
            .errors(&[400, 404, 503, 504]),
        route(
            POST,
            "/v2/channels/{uuid}",
            channels::command,
            "Control a channel: answer, hang up, play, bridge, transfer and more",
        )
        .parameters(&["IdempotencyKey"])
        .takes("ChannelCommand")
        .returns(Data("CommandResult"))
        .errors(&[404, 409, 429, 503, 504]),
        route(
            GET,
            "/v2/calls/{uuid}/trace",
            calls::trace,
            "Trace a call: its owners, steps, commands and events, even after it has ended",
        )
        .returns(ListWithGaps("TraceEntry"))
        .errors(&[400, 404, 429]),
        route(
            GET,
            "/v2/calls/{uuid}/story",
            calls::story,
            "Get the story of a call that has ended",
        )
        .returns(Data("Story"))
        .errors(&[400, 404]),
    ]
}

fn of_databases() -> Vec<Route> {
    const DOCUMENT: &str = "/v2/databases/{database}/documents/{document}";
    vec![
        route(GET, "/v2/databases", documents::databases, "List the databases")
            .parameters(&["After", "Limit"])
            .returns(List("DatabaseName"))
            .errors(&[400, 429, 503]),
        route(
            GET,
            "/v2/databases/{database}/documents",
            documents::list,
            "List the documents of a database",
        )
        .parameters(&["After", "Limit"])
        .returns(List("Document"))
        .errors(&[400, 429, 503]),
        route(GET, DOCUMENT, documents::get, "Get a document")
            .returns(Data("Fields"))
            .errors(&[400, 404, 429, 503]),
        route(PUT, DOCUMENT, documents::create, "Create a document")
            .takes("Fields")
            .creates("Fields")
            .errors(&[409, 429, 503]),
        route(POST, DOCUMENT, documents::replace, "Replace all fields of a document")
            .describe(
                "Writes only the fields that differ. If another node changes other fields at the \
                 same time, those changes stay.",
            )
            .parameters(&["IfMatch"])
            .takes("Fields")
            .returns(Data("Fields"))
            .errors(&[404, 409, 429, 503]),
        route(PATCH, DOCUMENT, documents::patch, "Change some fields of a document")
            .describe(
                "Follows JSON merge patch (RFC 7396): null removes a field, objects are merged, \
                 and any other value replaces the old one.",
            )
            .parameters(&["IfMatch"])
            .takes("Fields")
            .returns(Data("Fields"))
            .errors(&[404, 409, 429, 503]),
        route(DELETE, DOCUMENT, documents::delete, "Delete a document")
            .parameters(&["IfMatch"])
            .returns(Data("Deleted"))
            .errors(&[400, 404, 409, 429, 503]),
        route(
            GET,
            "/v2/databases/{database}/documents/{document}/history",
            documents::history,
            "List who changed a document, when, and what",
        )
        .describe(
            "Contains all changes that still show in the document, and the last sixteen that this \
             node has seen overwritten. If automerge merges the document, it contains all changes \
             since its history began. The latest change is the last.",
        )
        .returns(List("DocumentChange"))
        .errors(&[400, 404, 429, 503]),
        route(
            GET,
            "/v2/databases/{database}/documents/{document}/history/{change}",
            documents::earlier,
            "Show an earlier version of a document",
        )
        .returns(Data("Document"))
        .errors(&[400, 404, 429, 503]),
        route(
            POST,
            "/v2/databases/{database}/documents/{document}/history/{change}",
            documents::restore,
            "Restore an earlier version of a document",
        )
        .returns(Data("Document"))
        .errors(&[400, 404, 409, 429, 503]),
        route(
            GET,
            "/v2/databases/{database}/changes",
            documents::changes,
            "List the documents that have changed, and wait for changes if there are none",
        )
        .describe(
            "Lists each document once, at its latest change. `sequence` is valid on this node \
             only.",
        )
        .parameters(&["Since", "Limit", "WaitSeconds"])
        .returns(List("ChangedDocument"))
        .errors(&[400, 429, 503]),
        route(
            POST,
            "/v2/databases/{database}/copy",
            documents::copy,
            "Copy a database that this node does not keep from another node",
        )
        .describe("The copy is read-only, is not kept up to date, and replaces any earlier copy.")
        .returns(Data("Copy"))
        .errors(&[404, 409, 429, 503]),
        route(
            GET,
            "/v2/cluster/conflicts",
            documents::conflicts,
            "List values that must be unique but are in several documents",
        )
        .returns(List("Conflict"))
        .errors(&[429, 503]),
        route(
            POST,
            "/v2/cluster/conflicts",
            documents::resolve,
            "Choose the document that keeps such a value, and remove it from the others",
        )
        .takes("Resolution")
        .returns(Data("ResolvedConflict"))
        .errors(&[409, 429, 503]),
        route(
            GET,
            "/v2/cluster/contested-fields",
            documents::contested,
            "List fields with conflicting edits",
        )
        .returns(List("ContestedDocument"))
        .errors(&[429, 503]),
        route(
            GET,
            "/v2/cluster/document-format",
            documents::format,
            "Show the document format that the cluster uses",
        )
        .returns(Data("DocumentFormat")),
        route(
            POST,
            "/v2/cluster/document-format",
            documents::upgrade,
            "Start merging documents with automerge",
        )
        .describe(
            "Nodes that run an older release cannot read these documents. You cannot undo this.",
        )
        .returns(Data("DocumentFormat"))
        .errors(&[409, 429, 503]),
        route(GET, "/v2/backup", backup::documents, "Back up all documents")
            .describe(
                "Sends lines of JSON: one about the backup, one for each document, and one with \
                 the number of documents. Secrets are encrypted.",
            )
            .returns(Lines)
            .errors(&[429, 503]),
        route(
            GET,
            "/v2/backup/keys",
            backup::keys,
            "Get the keys that decrypt the secrets in a backup",
        )
        .returns(List("BackupKey"))
        .errors(&[429, 503]),
        route(
            POST,
            "/v2/restore",
            backup::restore,
            "Restore documents from a backup, or report what that would change",
        )
        .takes("Restore")
        .returns(List("RestoredDocument"))
        .errors(&[409, 429, 503]),
    ]
}

fn of_accounts() -> Vec<Route> {
    const ACCOUNT: &str = "/v2/accounts/{account_id}";
    let below = |rest: &str| format!("{ACCOUNT}/{rest}");
    let above = |path: &str| {
        let what = "List the accounts above";
        account_route(GET, &below(path), AccountAdmin, accounts::ancestors, what)
            .returns(List("Summary"))
    };
    vec![
        account_route(PUT, "/v2/user_auth", Open, accounts::log_in, "Log in as a user")
            .describe("Next to `data`, the response has the `auth_token` for X-Auth-Token.")
            .takes("UserLogin")
            .creates("Session"),
        account_route(
            PUT,
            "/v2/api_auth",
            Open,
            accounts::log_in_with_key,
            "Log in with an API key",
        )
        .describe("Next to `data`, the response has the `auth_token` for X-Auth-Token.")
        .takes("KeyLogin")
        .creates("Session"),
        account_route(GET, "/v2/token_auth", LoggedIn, accounts::session, "Get your session")
            .returns(Data("Session")),
        account_route(
            DELETE,
            "/v2/token_auth",
            LoggedIn,
            accounts::log_out,
            "Log out on all nodes",
        )
        .returns(Data("Empty")),
        account_route(GET, "/v2/schemas", Open, accounts::schemas, "List the kinds of documents")
            .returns(List("CollectionName")),
        account_route(
            GET,
            "/v2/schemas/{name}",
            Open,
            accounts::schema,
            "Get the JSON Schema of a kind of document",
        )
        .returns(Data("JsonSchema")),
        account_route(
            PUT,
            "/v2/schemas/{name}/validation",
            Open,
            accounts::validate,
            "Validate a document without saving it",
        )
        .takes("Document")
        .returns(Data("Document")),
        account_route(GET, "/v2/about", LoggedIn, accounts::about, "Get the version")
            .returns(Data("About")),
        account_route(GET, &below("about"), AccountUser, accounts::about, "Get the version")
            .returns(Data("About")),
        account_route(GET, "/v2/accounts", LoggedIn, accounts::list_accounts, "List the accounts")
            .parameters(LIST)
            .returns(List("Summary")),
        account_route(PUT, "/v2/accounts", LoggedIn, accounts::create_account, "Create an account")
            .describe("With the token of an admin, the new account is below the admin's account.")
            .takes("accounts")
            .creates("accounts"),
        account_route(GET, ACCOUNT, AccountUser, accounts::read_account, "Get an account")
            .returns(Data("accounts")),
        account_route(
            PUT,
            ACCOUNT,
            AccountAdmin,
            accounts::create_child,
            "Create an account below",
        )
        .takes("accounts")
        .creates("accounts"),
        account_route(POST, ACCOUNT, AccountUser, accounts::replace_account, "Replace an account")
            .takes("accounts")
            .returns(Data("accounts")),
        account_route(
            PATCH,
            ACCOUNT,
            AccountUser,
            accounts::patch_account,
            "Change some fields of an account",
        )
        .takes("Patch")
        .returns(Data("accounts")),
        account_route(
            DELETE,
            ACCOUNT,
            AccountAdmin,
            accounts::delete_account,
            "Delete an account and everything in it",
        )
        .returns(Data("accounts")),
        account_route(
            GET,
            &below("children"),
            AccountAdmin,
            accounts::children,
            "List the accounts directly below",
        )
        .parameters(LIST)
        .returns(List("Summary")),
        account_route(
            GET,
            &below("descendants"),
            AccountAdmin,
            accounts::descendants,
            "List all accounts below",
        )
        .parameters(LIST)
        .returns(List("Summary")),
        account_route(
            GET,
            &below("siblings"),
            AccountAdmin,
            accounts::siblings,
            "List the other accounts below the same one",
        )
        .parameters(LIST)
        .returns(List("Summary")),
        above("parents"),
        above("tree"),
        // Old programs ask for this.
        above("ancestors"),
        account_route(
            GET,
            &below("_changes"),
            AccountAdmin,
            feed::changes,
            "List the documents that have changed, or keep getting changes",
        )
        .parameters(&["LastSeq", "Feed", "FeedLimit", "Timeout", "Heartbeat", "IncludeDocs"])
        .returns(List("Change")),
        account_route(
            GET,
            &below("cdrs"),
            AccountAdmin,
            records::of_account,
            "List the account's call records",
        )
        .describe("Sends CSV if the request accepts `text/csv`.")
        .parameters(CDRS)
        .returns(List("CallRecord")),
        account_route(
            GET,
            &below("cdrs/interaction"),
            AccountAdmin,
            records::interactions,
            "List the account's calls, each once",
        )
        .parameters(CDRS)
        .returns(List("CallRecord")),
        account_route(
            GET,
            &below("cdrs/legs/{interaction_id}"),
            AccountAdmin,
            records::legs,
            "List the legs of a call",
        )
        .returns(List("CallRecord")),
        account_route(
            GET,
            &below("users/{id}/cdrs"),
            AccountUser,
            records::of_user,
            "List the call records of a user",
        )
        .parameters(LIST)
        .returns(List("CallRecord")),
        account_route(
            GET,
            &below("calls/{uuid}/story"),
            AccountUser,
            calls::story_in_account,
            "Get the story of one of the account's calls",
        )
        .returns(Data("Story")),
        account_route(
            PUT,
            &below("star_codes"),
            AccountAdmin,
            star_codes::add,
            "Add the usual star codes",
        )
        .describe("A code that the account has stays as it is.")
        .returns(List("StarCode")),
        account_route(
            GET,
            &below("notices"),
            AccountAdmin,
            notices::of_account,
            "List what needs a hand in the account",
        )
        .returns(List("Notice")),
        account_route(
            GET,
            &below("history"),
            AccountAdmin,
            history::list,
            "List all changes of the account's documents, the latest first",
        )
        .describe("`document=ID` selects those of one document.")
        .parameters(&["PageSize", "StartKey"])
        .returns(List("HistoryEntry")),
        account_route(GET, &below("cdrs/{id}"), AccountAdmin, records::get, "Get a call record")
            .returns(Data("CallRecord")),
        account_route(
            GET,
            &below("vmboxes/messages"),
            AccountUser,
            messages::list_all,
            "List the messages in all mailboxes",
        )
        .returns(List("MailboxMessages")),
        account_route(
            GET,
            &below("vmboxes/{id}/messages"),
            AccountUser,
            messages::list,
            "List the messages in a mailbox",
        )
        .returns(List("Message")),
        account_route(
            POST,
            &below("vmboxes/{id}/messages"),
            AccountUser,
            messages::file_many,
            "Move messages to another folder",
        )
        .takes("MessagesToFile")
        .returns(Data("FiledMessages")),
        account_route(
            DELETE,
            &below("vmboxes/{id}/messages"),
            AccountUser,
            messages::file_many,
            "Delete messages",
        )
        .takes("MessagesToFile")
        .returns(Data("FiledMessages")),
        account_route(
            GET,
            &below("vmboxes/{id}/messages/{message}"),
            AccountUser,
            messages::get,
            "Get a message",
        )
        .returns(Data("Message")),
        account_route(
            POST,
            &below("vmboxes/{id}/messages/{message}"),
            AccountUser,
            messages::file,
            "Move a message to another folder",
        )
        .takes("MessageFolder")
        .returns(Data("Message")),
        account_route(
            DELETE,
            &below("vmboxes/{id}/messages/{message}"),
            AccountUser,
            messages::delete,
            "Delete a message",
        )
        .returns(Data("Message")),
        account_route(
            GET,
            &below("vmboxes/{id}/messages/{message}/raw"),
            AccountUser,
            messages::sound,
            "Download the recording of a message",
        )
        .describe("Sends a WAV file, or a part of it if the request has the header `Range`.")
        .returns(Other),
        account_route(
            GET,
            &below("conferences/{id}/participants"),
            AccountUser,
            conferences::participants,
            "List the participants of a conference",
        )
        .returns(List("Participant"))
        .errors(&[503]),
        account_route(
            GET,
            &below("conferences/{id}/participants/{participant}"),
            AccountUser,
            conferences::participant,
            "Get a participant of a conference",
        )
        .returns(Data("Participant"))
        .errors(&[503]),
        account_route(
            PUT,
            &below("conferences/{id}/participants"),
            AccountAdmin,
            conferences::control_participants,
            "Mute or remove all participants of a conference",
        )
        .takes("ParticipantAction")
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            PUT,
            &below("conferences/{id}/participants/{participant}"),
            AccountAdmin,
            conferences::control_participants,
            "Mute or remove a participant of a conference",
        )
        .takes("ParticipantAction")
        .returns(Data("Empty"))
        .errors(&[503]),
        account_route(
            PUT,
            &below("conferences/{id}"),
            AccountAdmin,
            conferences::control_room,
            "Lock a conference so that no one else can join, or unlock it",
        )
        .takes("ConferenceAction")
        .returns(Data("Empty"))
        .errors(&[409, 503]),
        account_route(
            GET,
            &below("media/{id}/raw"),
            AccountUser,
            sounds::download_media,
            "Download a media file",
        )
        .describe("Sends a WAV file, or a part of it if the request has the header `Range`.")
        .returns(Other),
        account_route(
            GET,
            &below("recordings/{id}/raw"),
            AccountUser,
            sounds::download_recording,
            "Download the recording of a call",
        )
        .describe("Sends a WAV file, or a part of it if the request has the header `Range`.")
        .returns(Other),
        account_route(
            POST,
            &below("media/{id}/raw"),
            AccountAdmin,
            sounds::upload_media,
            "Upload a media file",
        )
        .describe("The body is a WAV, MP3, Ogg Vorbis or M4A file of up to 32 MB.")
        .returns(Data("media"))
        .errors(&[400, 409, 413]),
        account_route(GET, &below("export"), Operator, transfer::export, "Export an account")
            .describe("Sends lines of JSON. Needs the admin key.")
            .parameters(&["Secrets"])
            .returns(Lines),
        account_route(
            POST,
            &below("import"),
            Operator,
            transfer::import,
            "Import documents into an account",
        )
        .describe("Needs the admin key.")
        .takes("Import")
        .returns(List("ImportedDocument")),
    ]
}

/// The routes of one kind of document, such as devices.
fn of_kind(kind: &'static Type) -> Vec<Route> {
    let (schema, one, many) = (kind.collection, kind.one, kind.many);
    let collection = format!("/v2/accounts/{{account_id}}/{}", kind.collection);
    let document = format!("{collection}/{{id}}");
    let place = if let Naming::Single(_) = kind.naming { &collection } else { &document };

    let summary = format!("List {many}");
    let list = if kind.naming == Naming::Number {
        kind_route(kind, GET, &collection, crossbar::phone_numbers::list, summary)
            .returns(Data("NumberList"))
    } else {
        kind_route(kind, GET, &collection, accounts::list, summary).returns(List("Summary"))
    };
    let list = list.parameters(LIST);
    let read =
        kind_route(kind, GET, place, accounts::read, format!("Get {one}")).returns(Data(schema));
    let replace = kind_route(kind, POST, place, accounts::replace, format!("Replace {one}"))
        .takes(schema)
        .returns(Data(schema));
    let summary = format!("Change some fields of {one}");
    let patch = kind_route(kind, PATCH, place, accounts::patch, summary)
        .takes("Patch")
        .returns(Data(schema));
    let delete = kind_route(kind, DELETE, &document, accounts::delete, format!("Delete {one}"))
        .returns(Data(schema));
    let summary = format!("Create {one}");
    let create = if kind.naming == Naming::Number {
        kind_route(kind, PUT, &document, accounts::create_number, summary)
    } else {
        kind_route(kind, PUT, &collection, accounts::create, summary)
    };
    let create = create.takes(schema).creates(schema);
    let mut routes = Vec::new();
    if kind.fields.iter().any(|field| field.name == "owner_id") {
        let of_user = format!("/v2/accounts/{{account_id}}/users/{{user_id}}/{}", kind.collection);
        let summary = format!("List {many} of a user");
        let list = kind_route(kind, GET, &of_user, accounts::list_of_user, summary);
        routes.push(list.parameters(LIST).returns(List("Summary")));
    }
    routes.extend(match kind.naming {
        Naming::Single(_) => vec![read, replace, patch],
        Naming::ReadOnly if kind.name == RECORDING => vec![list, read, delete],
        Naming::ReadOnly => vec![list, read],
        Naming::Random | Naming::Number => vec![list, create, read, replace, patch, delete],
    });
    routes
}

/// A route for documents of one kind. Users may call it, too: the handler limits them to the
/// documents that belong to them.
fn kind_route<F>(
    kind: &'static Type,
    method: Method,
    path: &str,
    handler: fn(AccountRequest, &'static Type) -> F,
    summary: String,
) -> Route
where
    F: Future<Output = Result<Response, Failure>> + Send + 'static,
{
    account_route(method, path, AccountUser, move |request| handler(request, kind), summary)
}

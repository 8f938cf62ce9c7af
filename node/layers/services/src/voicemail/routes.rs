//! The messages of a mailbox, in the form of Kazoo's Crossbar.

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use fipple_crdt::{Edit, Write};
use fipple_model::{Account, Audio, Fields, Folder, Message};
use fipple_pbx::accounts::types::type_of_collection;
use fipple_pbx::accounts::{Place, Problems, Rejection};
use fipple_rest::account::{
    FiledMessages, FolderChange, MailboxMessages, MessagesToFile, VoicemailFolder, VoicemailMessage,
};
use fipple_store::documents::database_of;
use serde_json::{Map, json};

use crate::runtime::accounts::request::AccountRequest;
use crate::runtime::audio::download;
use crate::runtime::http::outcome::{Failure, Success};
use crate::runtime::http::route::Access::AccountUser;
use crate::runtime::http::route::Content::{Data, List, Other};
use crate::runtime::http::route::{Route, account_route};

pub(super) fn routes() -> Vec<Route> {
    vec![
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/vmboxes/messages",
            AccountUser,
            list_all,
            "List the messages in all mailboxes",
        )
        .returns(List("MailboxMessages")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages",
            AccountUser,
            list,
            "List the messages in a mailbox",
        )
        .returns(List("Message")),
        account_route(
            Method::POST,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages",
            AccountUser,
            file_many,
            "Move messages to another folder",
        )
        .takes("MessagesToFile")
        .returns(Data("FiledMessages")),
        account_route(
            Method::DELETE,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages",
            AccountUser,
            file_many,
            "Delete messages",
        )
        .takes("MessagesToFile")
        .returns(Data("FiledMessages")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages/{message}",
            AccountUser,
            get,
            "Get a message",
        )
        .returns(Data("Message")),
        account_route(
            Method::POST,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages/{message}",
            AccountUser,
            file,
            "Move a message to another folder",
        )
        .takes("FolderChange")
        .returns(Data("Message")),
        account_route(
            Method::DELETE,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages/{message}",
            AccountUser,
            delete,
            "Delete a message",
        )
        .returns(Data("Message")),
        account_route(
            Method::GET,
            "/v2/accounts/{account_id}/vmboxes/{id}/messages/{message}/raw",
            AccountUser,
            sound,
            "Download the recording of a message",
        )
        .describe("Sends a WAV file, or a part of it if the request has the header `Range`.")
        .returns(Other),
    ]
}

fn folder_of(folder: VoicemailFolder) -> Folder {
    match folder {
        VoicemailFolder::New => Folder::New,
        VoicemailFolder::Saved => Folder::Saved,
        VoicemailFolder::Deleted => Folder::Deleted,
    }
}

fn database(request: &AccountRequest) -> String {
    database_of(request.account())
}

/// A mailbox, and its number at the account's realm, as in `102@office.example`.
struct Mailbox<'a> {
    id: &'a str,
    address: String,
}

/// The mailbox that the path names, if the caller may read it.
async fn mailbox(request: &AccountRequest) -> Result<Mailbox<'_>, Failure> {
    let id = request.param("id")?;
    let unknown = || Rejection::Unknown(format!("mailbox {id:?}"));
    let kind = type_of_collection("vmboxes").ok_or_else(unknown)?;
    let place = Place { account: request.account(), kind, id };
    let shown = request.state.accounts.read(request.rights()?, place).await?;
    let fields = shown.data.as_object().ok_or_else(unknown)?;
    let number = fipple_model::Mailbox::new(id, fields).number();
    Ok(Mailbox { id, address: format!("{number}@{}", realm(request).await?) })
}

async fn realm(request: &AccountRequest) -> Result<String, Failure> {
    let account = request.state.accounts.account(request.account()).await?;
    let account = account.map(|entry| entry.fields()).unwrap_or_default();
    Ok(Account::new(request.account(), &account).realm().to_owned())
}

/// The message that the path names.
async fn message(request: &AccountRequest) -> Result<(&str, Fields, Mailbox<'_>), Failure> {
    let mailbox = mailbox(request).await?;
    let id = request.param("message")?;
    Ok((id, message_in(request, mailbox.id, id).await?, mailbox))
}

async fn message_in(request: &AccountRequest, mailbox: &str, id: &str) -> Result<Fields, Failure> {
    let found = request.state.documents.get(&database(request), id).await?;
    let fields = found.map(|entry| entry.fields());
    let fields = fields.filter(|fields| Message(fields).is_in(mailbox));
    Ok(fields.ok_or_else(|| Rejection::Unknown(format!("message {id:?}")))?)
}

/// The length of a recording: 8,000 samples of two bytes in a second, after a header.
fn length_ms(audio: Audio<'_>) -> u64 {
    audio.bytes().saturating_sub(44) / 16
}

fn shown(id: &str, fields: &Fields, mailbox: &str) -> VoicemailMessage {
    let realm = mailbox.split_once('@').map_or("", |(_, realm)| realm);
    let message = Message(fields);
    let caller = message.caller_number();
    VoicemailMessage {
        media_id: id.to_owned(),
        transcription: message.transcription().cloned(),
        folder: message.folder().word(),
        timestamp: message.timestamp(),
        caller_id_name: message.caller_name().to_owned(),
        caller_id_number: caller.to_owned(),
        call_id: message.call_id().to_owned(),
        from: format!("{caller}@{realm}"),
        to: mailbox.to_owned(),
        length: length_ms(Audio(fields)),
    }
}

async fn messages_in(
    request: &AccountRequest,
    mailbox: &str,
    address: &str,
) -> Result<Vec<VoicemailMessage>, Failure> {
    let (documents, database) = (&request.state.documents, database(request));
    let found = documents.messages_in(&database, mailbox).await?;
    Ok(found.iter().map(|entry| shown(&entry.document, &entry.fields(), address)).collect())
}

/// `GET /v2/accounts/{account_id}/vmboxes/{id}/messages`
pub(crate) async fn list(request: AccountRequest) -> Result<Response, Failure> {
    let Mailbox { id, address } = mailbox(&request).await?;
    let messages = messages_in(&request, id, &address).await?;
    Ok(Success::ok(&messages)?.into_response())
}

/// `GET /v2/accounts/{account_id}/vmboxes/messages`: by mailbox.
async fn list_all(request: AccountRequest) -> Result<Response, Failure> {
    let unknown = || Rejection::Unknown("mailboxes".to_owned());
    let kind = type_of_collection("vmboxes").ok_or_else(unknown)?;
    let accounts = &request.state.accounts;
    let mailboxes = accounts.all_of(request.rights()?, request.account(), kind).await?;
    let realm = realm(&request).await?;
    let mut all = Map::new();
    for (id, mailbox) in mailboxes {
        let number = fipple_model::Mailbox::new(&id, &mailbox).number();
        let messages = messages_in(&request, &id, &format!("{number}@{realm}")).await?;
        all.insert(id, json!(messages));
    }
    Ok(Success::ok(&[MailboxMessages(all)])?.into_response())
}

/// `GET /v2/accounts/{account_id}/vmboxes/{id}/messages/{message}`
async fn get(request: AccountRequest) -> Result<Response, Failure> {
    let (id, fields, mailbox) = message(&request).await?;
    Ok(Success::ok(&shown(id, &fields, &mailbox.address))?.into_response())
}

/// `POST /v2/accounts/{account_id}/vmboxes/{id}/messages/{message}`
async fn file(request: AccountRequest) -> Result<Response, Failure> {
    let FolderChange { folder } = request.data()?;
    file_in(&request, folder_of(folder)).await
}

/// `DELETE /v2/accounts/{account_id}/vmboxes/{id}/messages/{message}`
pub(crate) async fn delete(request: AccountRequest) -> Result<Response, Failure> {
    file_in(&request, Folder::Deleted).await
}

/// `POST` and `DELETE` on the messages of a mailbox: moves several to another folder.
async fn file_many(request: AccountRequest) -> Result<Response, Failure> {
    let MessagesToFile { messages, folder } = request.data()?;
    let folder = folder.map(folder_of);
    let folder = if request.method == Method::DELETE { Some(Folder::Deleted) } else { folder };
    let missing = || Rejection::Invalid(Problems::one("folder", "required", "is missing"));
    let folder = folder.ok_or_else(missing)?;
    let mailbox = mailbox(&request).await?;
    let mut outcome = FiledMessages::default();
    for id in &messages {
        let moved = async {
            let fields = message_in(&request, mailbox.id, id).await?;
            file_message(&request, id, fields, folder).await
        };
        match moved.await {
            Ok(_) => outcome.succeeded.push(id.clone()),
            Err(failure) => {
                outcome.failed.push(Map::from_iter([(id.clone(), failure.message.into())]))
            }
        }
    }
    Ok(Success::ok(&outcome)?.into_response())
}

async fn file_in(request: &AccountRequest, folder: Folder) -> Result<Response, Failure> {
    let (id, fields, mailbox) = message(request).await?;
    let fields = file_message(request, id, fields, folder).await?;
    Ok(Success::ok(&shown(id, &fields, &mailbox.address))?.into_response())
}

async fn file_message(
    request: &AccountRequest,
    id: &str,
    mut fields: Fields,
    folder: Folder,
) -> Result<Fields, Failure> {
    let change = folder.patch();
    fields.extend(change.clone());
    let write = Write::new(database(request), id.to_owned(), Edit::Patch(change));
    let write = Write { requester: Some(request.requester()?.describe()), ..write };
    request.state.documents.write(write).await?;
    Ok(fields)
}

/// `GET /v2/accounts/{account_id}/vmboxes/{id}/messages/{message}/raw`
async fn sound(request: AccountRequest) -> Result<Response, Failure> {
    let (id, fields, _) = message(&request).await?;
    download(&request, id, Audio(&fields)).await
}

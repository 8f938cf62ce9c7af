//! Fields that Kazoo adds to a document when it shows it. Its programs read them, and send them
//! back when they save. No node stores them.

use std::collections::BTreeSet;

use fipple_callflow::schema::references_in_flow;
use fipple_model::{Callflow, Document, Fields, Folder, Message, Step, User};
use fipple_pbx::accounts::types::Type;
use fipple_pbx::accounts::{Place, Rights};
use fipple_rest::computed::{CallflowExtras, ListedMailbox, add_fields};
use fipple_services::runtime::accounts::documents::kind;
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::Failure;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Value, json};

use super::secrets::reveal;

/// How many documents of a callflow are named. Each is a read, and no chart has more steps.
const NAMED_MAX: usize = 1_000;

/// Adds them to a document of the request's account, unless it has such a field itself.
pub(crate) async fn add(
    request: &AccountRequest,
    of: &'static Type,
    document: &mut Value,
) -> Result<(), Failure> {
    let id = Document::of(document).id().to_owned();
    reveal(request, Place { account: request.account(), kind: of, id: &id }, document).await?;
    let Some(fields) = document.as_object_mut() else { return Ok(()) };
    let has = |name: &str| fields.get(name).is_some_and(|own| *own != json!([]));
    match of.name {
        "callflow" if !has("metadata") && *request.rights()? == Rights::All => {
            let names =
                names_in(request, Callflow(fields).first_step().unwrap_or_default()).await?;
            add_fields(document, json!(CallflowExtras { metadata: names.into() }));
        }
        "directory" if !has("users") => {
            let users = users_in(request, &id).await?;
            fields.insert("users".to_owned(), users.into());
        }
        "conference" => add_lists(fields),
        _ => {}
    }
    Ok(())
}

/// Adds to a mailbox in a list how many messages it has.
pub(crate) async fn count_messages(
    request: &AccountRequest,
    mailbox: &mut Value,
) -> Result<(), Failure> {
    let database = database_of(request.account());
    let id = Document::of(mailbox).id();
    let messages = request.state.documents.messages_in(&database, id).await?;
    let [new, saved] = [Folder::New, Folder::Saved].map(|folder| {
        messages.iter().filter(|message| Message(&message.fields()).folder() == folder).count()
    });
    let folders = json!({ "new": new, "saved": saved });
    add_fields(mailbox, json!(ListedMailbox { messages: new + saved, folders }));
    Ok(())
}

/// Removes what [`add`] has added from a document that a program sends, and fields without a name.
pub(crate) fn remove(of: &Type, fields: &mut Fields) {
    fields.retain(|name, value| match (of.name, name.as_str(), &*value) {
        ("callflow", "metadata", Value::Object(all)) => {
            !all.values().all(|one| one.get(TYPE_INDEX).is_some())
        }
        ("directory", "users", Value::Array(all)) => !all.iter().any(Value::is_object),
        _ => true,
    });
    remove_nameless(fields);
}

/// Monster UI also sends the inputs of its forms that have no name.
fn remove_nameless(fields: &mut Fields) {
    fields.remove("");
    fields.values_mut().filter_map(Value::as_object_mut).for_each(remove_nameless);
}

/// What a chart shows for each document in a flow.
async fn names_in(request: &AccountRequest, flow: Step<'_>) -> Result<Fields, Failure> {
    let by_id = references_in_flow(flow).into_iter().filter(|it| !it.target.kinds().is_empty());
    let (ids, mut names) = (BTreeSet::from_iter(by_id.map(|it| it.value)), Fields::new());
    let database = database_of(request.account());
    for id in ids.iter().take(NAMED_MAX) {
        let Ok(Some(entry)) = request.state.documents.get(&database, id).await else { continue };
        let fields = entry.fields();
        let document = Document(&fields);
        let mut about =
            json!({ "name": document.display_name().trim(), TYPE_INDEX: document.kind() });
        if let Some(numbers) = fields.get("numbers") {
            about["numbers"] = numbers.clone();
        }
        names.insert(id.to_owned(), about);
    }
    Ok(names)
}

/// Each user says himself in which directories he is.
async fn users_in(request: &AccountRequest, directory: &str) -> Result<Vec<Value>, Failure> {
    let (accounts, account) = (&request.state.accounts, request.account());
    let users = accounts.all_of(request.rights()?, account, kind("users")?).await?;
    let listed = users.iter().filter_map(|(id, user)| {
        let callflow = User::new(id, user).directories().get(directory)?;
        Some(json!({ "user_id": id, "callflow_id": callflow }))
    });
    Ok(listed.collect())
}

/// Monster UI leaves out empty lists when it saves, and expects them back.
fn add_lists(conference: &mut Fields) {
    conference.entry("conference_numbers").or_insert_with(|| json!([]));
    for side in ["member", "moderator"] {
        if let Value::Object(side) = conference.entry(side).or_insert_with(|| json!({})) {
            for list in ["numbers", "pins"] {
                side.entry(list).or_insert_with(|| json!([]));
            }
        }
    }
}

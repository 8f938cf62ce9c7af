//! Calls to the values of BLF keys, such as `park+1`.

use fipple_base::Error;
use fipple_callflow::engine::{Account, Fields};
use fipple_model::{Callflow, Document, Step};
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Value, json};

use super::Router;
use super::selection::{Rule, Selection};
use crate::accounts::is_id;
use crate::desk_phones::{Extensions, Facility};

impl Router {
    /// What a key for a parking slot, a conference or a queue reaches.
    pub(super) async fn facility_selection(
        &self,
        account: &Account,
        dialed: &str,
    ) -> Result<Option<Selection>, Error> {
        let parse = |(_, value)| Some((value, Facility::parse(&account.id, value)?));
        let Some((value, facility)) = readings(dialed).find_map(parse) else { return Ok(None) };
        let database = database_of(&account.id);
        let (module, id, kind) = match facility {
            Facility::Slot(_) => ("park", "", None),
            Facility::Conference(id) => ("conference", id, Some("conference")),
            Facility::Queue(id) => ("acdc_member", id, Some("queue")),
        };
        if let Some(kind) = kind {
            let entry = if is_id(id) { self.documents.get(&database, id).await? } else { None };
            if !entry.is_some_and(|entry| Document(&entry.fields()).is_a(kind)) {
                return Ok(None);
            }
        }
        let callflows = self.documents.find_all(&database, TYPE_INDEX, "callflow").await?;
        let callflows: Vec<_> = callflows.iter().map(|entry| entry.fields()).collect();
        if callflows.iter().any(|it| Callflow(it).has_number(dialed)) {
            return Ok(None);
        }
        let paths =
            callflows.iter().filter_map(|it| path_to(Callflow(it).first_step()?, module, id));
        let flow = flow_for(facility, paths)
            .unwrap_or_else(|| json!({ "module": module, "data": { "id": id } }));
        let callflow = Fields::from_iter([("flow".to_owned(), flow)]);
        let program = self.compile_fields(account, "", &callflow).await?;
        Ok(Some(Selection { rule: Rule::Key, program, number: value.to_owned() }))
    }

    /// What was dialed, with a phone's extension in place of the name that keys watch.
    pub(super) async fn with_extension(
        &self,
        account: &Account,
        dialed: &str,
    ) -> Result<Option<String>, Error> {
        if !Extensions::is_name(dialed) {
            return Ok(None);
        }
        let extensions = Extensions::read(&self.documents, &database_of(&account.id)).await?;
        let replace = |(code, value)| Some(format!("{code}{}", extensions.number(value)?));
        Ok(readings(dialed).find_map(replace))
    }
}

/// Each way to split a number into a star code, which may be empty, and a key's value. Phones put
/// the pickup code before the value of any key that flashes.
fn readings(dialed: &str) -> impl Iterator<Item = (&str, &str)> {
    let is_code = |byte: &u8| dialed.starts_with('*') && matches!(byte, b'*' | b'#' | b'0'..=b'9');
    (0..=dialed.bytes().take_while(is_code).count()).map(|length| dialed.split_at(length))
}

/// The nearest step with this module and ID, followed by its ancestors.
fn path_to<'a>(step: Step<'a>, module: &str, id: &str) -> Option<Vec<Step<'a>>> {
    if step.module() == module && step.data().id() == id {
        return Some(vec![step]);
    }
    let paths = step.children().filter_map(|(_, child)| path_to(child, module, id));
    let mut path = paths.min_by_key(Vec::len)?;
    path.push(step);
    Some(path)
}

/// Follows the account's own callflow, so that its hours, overflow and recall times apply.
fn flow_for<'a>(
    facility: Facility<'_>,
    paths: impl Iterator<Item = Vec<Step<'a>>>,
) -> Option<Value> {
    let first = match facility {
        Facility::Slot(slot) => {
            let steps = paths.filter_map(|path| path.into_iter().next());
            let step = steps.min_by_key(|step| !matches!(step.data().action(), "" | "auto"));
            let mut data = step.unwrap_or_default().data().0.clone();
            data.extend([("action".to_owned(), "auto".into()), ("slot".to_owned(), slot.into())]);
            return Some(json!({ "module": "park", "data": data }));
        }
        // Any step before a conference may decide who gets in.
        Facility::Conference(_) => paths.min_by_key(Vec::len)?.pop(),
        // Pressing the key has made the IVR's choice.
        Facility::Queue(_) => {
            paths.min_by_key(Vec::len)?.into_iter().take_while(|it| it.module() != "menu").last()
        }
    };
    Some(first?.0.clone().into())
}

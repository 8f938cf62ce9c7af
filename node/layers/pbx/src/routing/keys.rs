//! Calls to the values of BLF keys, such as `park+1`.

use fipple_base::Error;
use fipple_callflow::engine::{Account, Fields, Route};
use fipple_callflow::{switches_rule, user_of};
use fipple_control::calls::AccountCall;
use fipple_model::{Callflow, Device, FeatureKey, Step};
use fipple_protocol::call::Origin;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Value, json};

use super::selection::{Rule, Selection};
use super::{Lamp, Router};
use crate::desk_phones::{Extensions, Facility};
use crate::directory::device_of_registration;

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
        if let Some(kind) = kind
            && self.keys.document(account, kind, id).await?.is_none()
        {
            return Ok(None);
        }
        let callflows = self.documents.find_all(&database, TYPE_INDEX, "callflow").await?;
        let callflows: Vec<_> = callflows.iter().map(|entry| entry.fields()).collect();
        if callflows.iter().any(|it| Callflow(it).has_number(dialed)) {
            return Ok(None);
        }
        let is_wanted = |step: Step<'_>| step.module() == module && step.data().id() == id;
        let paths =
            callflows.iter().filter_map(|it| path_to(Callflow(it).first_step()?, &is_wanted));
        let flow = flow_for(facility, paths)
            .unwrap_or_else(|| json!({ "module": module, "data": { "id": id } }));
        self.key_selection(account, value, flow).await
    }

    /// What a key for night service, forwarding, agent login or a mailbox does.
    pub(super) async fn feature_selection(
        &self,
        call: &AccountCall<'_>,
        account: &Account,
        route: &Route,
    ) -> Result<Option<Selection>, Error> {
        let parse = |(_, value)| Some((value, FeatureKey::parse(value)?));
        let Some((value, (key, id))) = readings(&route.number).find_map(parse) else {
            return Ok(None);
        };
        let state = Box::pin(self.keys.read(&call.channel.switch, account, (key, id))).await?;
        let Some(is_on) = state.map(|it| it.lamp == Lamp::On) else { return Ok(None) };
        let Origin { device, actor, .. } = &call.origin;
        // During a call, most phones transfer to the key that is pressed.
        let is_pressed = route.hops == 0 && (actor.is_empty() || actor == device);
        let phone = self.keys.document(account, "device", device).await?.filter(|_| is_pressed);
        let step = |module: &str, data: Value| json!({ "module": module, "data": data });
        let flow = match (key, phone) {
            (FeatureKey::Mailbox, phone) => {
                let action = if phone.is_some() { "check" } else { "compose" };
                Some(step("voicemail", json!({ "id": id, "action": action })))
            }
            (FeatureKey::NightService, Some(_)) => self.night_flow(account, id, is_on).await?,
            (FeatureKey::Forwarding, Some(phone)) if user_of(&phone) == id => {
                Some(step("call_forward", json!({ "action": "toggle" })))
            }
            (FeatureKey::Agent, Some(phone)) if user_of(&phone) == id => {
                let action = if is_on { "logout" } else { "login" };
                Some(step("acdc_agent", json!({ "action": action })))
            }
            _ => None,
        };
        let flow = flow.unwrap_or_else(|| step("response", json!({ "code": 603 })));
        self.key_selection(account, value, flow).await
    }

    /// What a phone's message key reaches if it dials the address in its MWI notifications: the
    /// name of its registration, or the SIP username to which it has subscribed.
    pub(super) async fn mailbox_selection(
        &self,
        call: &AccountCall<'_>,
        account: &Account,
        route: &Route,
    ) -> Result<Option<Selection>, Error> {
        let Origin { device, actor, .. } = &call.origin;
        let dialed = route.number.as_str();
        let is_name = dialed.contains(|it: char| it.is_ascii_alphabetic());
        if !is_name || device.is_empty() || !actor.is_empty() || route.hops > 0 {
            return Ok(None);
        }
        let phone = self.keys.document(account, "device", device).await?.unwrap_or_default();
        let is_own = device_of_registration(dialed) == Some((&account.id, device))
            || Device::new(device, &phone).sip_username() == Some(dialed);
        if !is_own || self.select(account, dialed, false).await?.is_some() {
            return Ok(None);
        }
        let flow = json!({ "module": "voicemail", "data": { "action": "check" } });
        self.key_selection(account, dialed, flow).await
    }

    /// The whole callflow of the rule's star code. Employees can program their own keys, so a key
    /// must switch nothing that they could not dial.
    async fn night_flow(
        &self,
        account: &Account,
        id: &str,
        is_on: bool,
    ) -> Result<Option<Value>, Error> {
        let all = self.documents.without_lost_values(&database_of(&account.id), "callflow").await?;
        let switches = |step: Step<'_>| switches_rule(step, id, is_on);
        let dialable = all.values().map(Callflow).filter(|it| !it.numbers().is_blank());
        let paths = dialable.filter_map(|it| path_to(it.first_step()?, &switches));
        let path = paths.min_by_key(|path| (path.len(), path[0].data().action() != "toggle"));
        Ok(path.and_then(|mut path| path.pop()).map(|first| first.0.clone().into()))
    }

    async fn key_selection(
        &self,
        account: &Account,
        value: &str,
        flow: Value,
    ) -> Result<Option<Selection>, Error> {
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

/// The nearest step that is wanted, followed by its ancestors.
fn path_to<'a>(step: Step<'a>, is_wanted: &impl Fn(Step<'_>) -> bool) -> Option<Vec<Step<'a>>> {
    if is_wanted(step) {
        return Some(vec![step]);
    }
    let paths = step.children().filter_map(|(_, child)| path_to(child, is_wanted));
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

//! Chooses the callflow that a dialed number starts.

use fipple_base::Error;
use fipple_base::boxed;
use fipple_callflow::engine::{Account, Fields, Program};
use fipple_callflow::number::{is_routable, normalized, without_end_key};
use serde_json::json;

use super::Router;

/// What has matched a number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Rule {
    /// The account's callflow with this ID.
    Callflow(String),
    /// An ancestor's default route.
    Inherited,
    /// The value of a BLF key for a parking slot, a conference, a queue or a feature.
    Key,
    #[default]
    Nothing,
}

pub(super) struct Selection {
    pub(super) rule: Rule,
    pub(super) program: Program,
    /// The number as the callflow's steps see it.
    pub(super) number: String,
}

impl Router {
    /// Only `is_trusted` calls can dial BLF keys, and get a default route: see
    /// [`fipple_callflow::Routing::select`].
    #[boxed]
    pub(super) async fn selection(
        &self,
        account: &Account,
        dialed: &str,
        is_trusted: bool,
    ) -> Result<Selection, Error> {
        // First, because a pattern could match the digits of an ID.
        if is_trusted && let Some(selection) = self.facility_selection(account, dialed).await? {
            return Ok(selection);
        }
        let mut selected = self.select(account, dialed, is_trusted).await?;
        if is_trusted
            && selected.is_none()
            && let Some(number) = self.with_extension(account, dialed).await?
        {
            selected = self.select(account, &number, false).await?;
        }
        if let Some(selected) = selected {
            let program = self.compile(account, &selected.callflow).await?;
            let rule = Rule::Callflow(selected.callflow);
            return Ok(Selection { rule, program, number: selected.number });
        }
        let number = normalized(without_end_key(dialed), &account.country);
        if is_trusted
            && is_routable(&number, &account.country)
            && let Some(data) = self.chains.inherited_route(account.view()).await?
        {
            let flow = json!({ "module": "resources", "data": data });
            let callflow = Fields::from_iter([("flow".to_owned(), flow)]);
            let program = self.compile_fields(account, "", &callflow).await?;
            return Ok(Selection { rule: Rule::Inherited, program, number });
        }
        let program = Program::unallocated(account.clone());
        Ok(Selection { rule: Rule::Nothing, program, number: dialed.to_owned() })
    }
}

//! Maps a block of DIDs to extensions. The block itself is not stored: each DID joins its
//! extension's callflow, as if it had been entered there.

use std::collections::BTreeMap;

use fipple_base::message::Message;
use fipple_base::{Error, message};
use fipple_callflow::number::normalized;
use fipple_model::{Account, Callflow, Fields};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::numbers::is_number;
use super::people::draft::Draft;
use super::types::type_of_collection;
use super::usage::name_of;
use super::{Accounts, Place, Problems, Rejection, Requester, Rights};

/// Carriers assign blocks of 10, 100 or 1,000, and each DID costs two writes.
const DIDS_MAX: u32 = 1_000;

/// Consecutive DIDs, and the extensions that they reach.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("required" = ["prefix", "first", "last"])))]
#[serde(default, deny_unknown_fields)]
pub struct DidBlock {
    /// What all its DIDs begin with, such as 089 123456.
    prefix: String,
    /// The digits that follow in the first DID, such as 10.
    first: String,
    /// Those of the last DID, such as 29.
    last: String,
    /// The first DID's extension. By default the same digits.
    first_extension: String,
    /// The digits of the main number, such as 0. It becomes the account's caller ID.
    main: String,
    /// A number of the callflow that the main number reaches.
    main_extension: String,
    /// Whether people's outbound calls show the main number instead of their DID.
    shows_main_number: bool,
}

/// One DID of a block.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MappedDid {
    number: String,
    extension: String,
    /// Of the extension's callflow.
    name: String,
    state: State,
}

/// What has become of a DID.
#[derive(Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "snake_case")]
enum State {
    /// It reaches its extension.
    Mapped,
    /// The extension does not exist.
    Vacant,
    /// The provider has yet to assign the DID to the account.
    Unassigned,
}

fn invalid(field: &str, why: Message) -> Error {
    Rejection::Invalid(Problems::coded(field, "invalid", why)).into()
}

fn digits(field: &str, text: &str) -> Result<u32, Error> {
    let is_plain = text.len() <= 6 && text.bytes().all(|byte| byte.is_ascii_digit());
    let value = text.parse().ok().filter(|_| is_plain);
    value.ok_or_else(|| invalid(field, message!("must have 1 to 6 digits")))
}

fn caller_id(number: Option<&str>) -> Value {
    json!({ "caller_id": { "external": { "number": number } } })
}

impl DidBlock {
    fn has_main(&self) -> bool {
        !self.main.is_empty() || !self.main_extension.is_empty()
    }

    /// Its DIDs in order, after the main number.
    fn dids(&self, country: &str) -> Result<Vec<MappedDid>, Error> {
        let (first, last) = (digits("first", &self.first)?, digits("last", &self.last)?);
        if last < first || self.last.len() != self.first.len() {
            let why = message!("must be {0} or higher, with as many digits", self.first);
            return Err(invalid("last", why));
        }
        if last - first >= DIDS_MAX {
            return Err(invalid("last", message!("must have at most {0} numbers", DIDS_MAX)));
        }
        let start =
            if self.first_extension.is_empty() { &self.first } else { &self.first_extension };
        let (extension, mut pairs) = (digits("first_extension", start)?, Vec::new());
        if self.has_main() {
            digits("main", &self.main)?;
            pairs.push((self.main.clone(), self.main_extension.clone()));
        }
        let padded = |value: u32, like: &str| format!("{value:0width$}", width = like.len());
        let pair = |at| (padded(first + at, &self.first), padded(extension + at, start));
        pairs.extend((0..=last - first).map(pair).filter(|it| it.0 != self.main));
        let did = |(end, extension): (String, String)| {
            let typed = format!("{}{end}", self.prefix.trim());
            let number = normalized(&typed, country);
            if !is_number(&number) {
                let why = message!("{0} is not a phone number: write it like +14155550100", typed);
                return Err(invalid("prefix", why));
            }
            Ok(MappedDid { number, extension, name: String::new(), state: State::Vacant })
        };
        pairs.into_iter().map(did).collect()
    }
}

impl Accounts {
    /// Maps a block, all or nothing. Repeating it maps the extensions that were added since.
    ///
    /// # Errors
    /// [`Rejection`], such as for a DID that leads elsewhere.
    pub async fn map_did_block(
        &self,
        requester: &Requester,
        account: &str,
        block: DidBlock,
    ) -> Result<Vec<MappedDid>, Error> {
        let kind = |collection: &str| type_of_collection(collection).ok_or(Rejection::Forbidden);
        let country = self.country(account).await?;
        let mut dids = block.dids(&country)?;
        let own = self.stored(&Rights::All, Place::of_account(account)).await?;
        let main = dids.first().filter(|_| block.has_main()).map(|did| did.number.clone());
        let shown = Account::new(account, &own).settings().caller_id("external").number;
        if block.shows_main_number && main.is_none() && shown.is_empty() {
            return Err(invalid("main", message!("this field is required")));
        }
        let callflows = self.all_of(&Rights::All, account, kind("callflows")?).await?;
        let users = self.all_of(&Rights::All, account, kind("users")?).await?;
        let gained = match_extensions(&mut dids, &callflows, &country)?;
        if let Some(did) = dids.first().filter(|it| main.is_some() && it.state == State::Vacant) {
            let why = message!("{0} is not an extension of this account", did.extension);
            return Err(invalid("main_extension", why));
        }
        if dids.iter().all(|did| did.state == State::Vacant) {
            return Err(invalid("first_extension", message!("none of these extensions exists")));
        }
        let mut draft = Draft::new(self, requester, account);
        let written = async {
            for (id, fields) in &callflows {
                let (Some(gained), callflow) = (gained.get(id), Callflow(fields)) else { continue };
                let mut numbers = Vec::from_iter(callflow.numbers());
                let had = Vec::from_iter(numbers.iter().map(|it| normalized(it, &country)));
                numbers.extend(gained.iter().filter(|it| !had.contains(it)).map(String::as_str));
                draft.write("callflows", Some((id, fields)), json!({ "numbers": numbers })).await?;
                let user = callflow.user_id().and_then(|id| users.get_key_value(id));
                let did = gained.iter().find(|it| Some(*it) != main.as_ref());
                if let (Some(user), Some(did)) = (user, did) {
                    let shown = (!block.shows_main_number).then_some(did.as_str());
                    draft.write("users", Some(user), caller_id(shown)).await?;
                }
            }
            if main.is_some() {
                let change = caller_id(main.as_deref());
                draft.write("accounts", Some((&account.to_owned(), &own)), change).await?;
            }
            Ok(())
        }
        .await;
        draft.finish(written).await?;
        for did in &mut dids {
            let place = Place { account, kind: kind("phone_numbers")?, id: &did.number };
            if did.state == State::Mapped
                && !Box::pin(self.assign_number(requester, place)).await.unwrap_or(false)
            {
                did.state = State::Unassigned;
            }
        }
        Ok(dids)
    }
}

/// Marks the DIDs whose extension exists, and returns them by the ID of its callflow.
fn match_extensions(
    dids: &mut [MappedDid],
    callflows: &BTreeMap<String, Fields>,
    country: &str,
) -> Result<BTreeMap<String, Vec<String>>, Error> {
    let (mut holders, mut gained) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
    for (id, fields) in callflows {
        holders
            .extend(Callflow(fields).numbers().map(|it| (normalized(it, country), (id, fields))));
    }
    for did in dids {
        let Some(&(id, fields)) = holders.get(&normalized(&did.extension, country)) else {
            continue;
        };
        if let Some(&(other, theirs)) = holders.get(&did.number).filter(|it| it.0 != id) {
            let why = message!("{0} belongs to {1}", did.number, name_of(other, theirs));
            return Err(invalid("prefix", why));
        }
        (did.name, did.state) = (name_of(id, fields), State::Mapped);
        gained.entry(id.clone()).or_default().push(did.number.clone());
    }
    Ok(gained)
}

#[cfg(test)]
fipple_schemas::generate!("did_blocks", writes: [MappedDid], reads: [DidBlock]);

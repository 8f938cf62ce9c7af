//! When a callflow's numbers change, what dialed them keeps reaching it.

use std::collections::{BTreeMap, BTreeSet};

use fipple_base::{Error, message};
use fipple_callflow::number::normalized;
use fipple_callflow::schema::{Finding, Reference, Rewrite, rewrite};
use fipple_callflow::{FORMER_EXTENSION, former_extension_id, is_extension, presence_id};
use fipple_model::{Callflow, Device, Document, Fields, Mailbox, User};
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde_json::{Value, json};

use super::is_number;
use crate::accounts::reviews::Named;
use crate::accounts::types::{CALLFLOW, TYPES, USER};
use crate::accounts::{Accounts, Place, Requester};
use crate::emergency_numbers::country;

/// How many former extensions an account remembers: all with four digits. They never expire,
/// because a site that was cut off, or a backup, can bring a reference back at any time.
const FORMER_EXTENSIONS_MAX: usize = 10_000;

const HOTDESK_ID: &str = "/hotdesk/id";

/// Where a user, their phones and their mailbox repeat the extension.
const COPIES: [&str; 4] = ["/caller_id/internal/number", "/presence_id", HOTDESK_ID, "/mailbox"];

/// The normalized extensions and DIDs that one callflow loses.
#[derive(Debug, Default)]
pub(in crate::accounts) struct Renumbering {
    lost: Vec<String>,
    /// What replaces them, where that is clear.
    moves: BTreeMap<String, String>,
    /// The user or device that the callflow belongs to.
    party: Option<String>,
}

impl Renumbering {
    fn new(before: Callflow<'_>, after: Callflow<'_>, country: &str) -> Self {
        let [had, has] = [before, after]
            .map(|it| Vec::from_iter(it.numbers().map(|number| normalized(number, country))));
        let party = party_of(before).filter(|it| party_of(after) == Some(it)).map(str::to_owned);
        let mut found = Self { party, ..Self::default() };
        // A PBX's DIDs are unrelated to each other.
        if Document(before.0).connectivity_id().is_some() {
            return found;
        }
        for is_did in [false, true] {
            let fits = |number: &&String| match is_did {
                true => number.starts_with('+'),
                false => is_extension(before, number, country),
            };
            let lost = Vec::from_iter(had.iter().filter(fits).filter(|it| !has.contains(it)));
            let new = Vec::from_iter(has.iter().filter(fits).filter(|it| !had.contains(it)));
            if lost.len() == new.len() || lost.len().min(new.len()) == 1 {
                let pairs = lost.iter().zip(new.into_iter().cycle());
                found.moves.extend(pairs.map(|(old, new)| ((*old).clone(), new.clone())));
            }
            found.lost.extend(lost.into_iter().cloned());
        }
        found
    }
}

fn party_of(callflow: Callflow<'_>) -> Option<&str> {
    let device = callflow.first_step().filter(|step| step.module() == "device");
    callflow.user_id().or(device.map(|step| step.data().id()))
}

impl Accounts {
    /// What a change does to a callflow's numbers. A deleted one has no fields `after`.
    pub(in crate::accounts) async fn renumbering(
        &self,
        account: &str,
        before: &Fields,
        after: &Fields,
    ) -> Renumbering {
        let is_callflow = Document(before).kind() == CALLFLOW;
        let (before, after) = (Callflow(before), Callflow(after));
        if !is_callflow || before.numbers().eq(after.numbers()) {
            return Renumbering::default();
        }
        let own = self.account(account).await.ok().flatten();
        Renumbering::new(before, after, &own.map(|it| country(&it.fields())).unwrap_or_default())
    }

    /// Warns of each extension that is in use, and goes without a replacement.
    pub(in crate::accounts) async fn warn_of_lost_numbers(
        &self,
        requester: &Requester,
        place: Place<'_>,
        Renumbering { lost, moves, .. }: &Renumbering,
    ) -> Result<(), Error> {
        let is_dropped = |it: &String| !it.starts_with('+') && !moves.contains_key(it);
        if !lost.iter().any(is_dropped) {
            return Ok(());
        }
        let numbering = self.numbering(place.account).await?;
        let mut users: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for usage in self.used_by(place).await? {
            let (_, number) = numbering.split(&usage.number.unwrap_or_default());
            if lost.contains(&number) && is_dropped(&number) {
                users.entry(number).or_default().insert(usage.name);
            }
        }
        let findings = users.into_iter().map(|(number, all)| {
            let mut names = Named::default();
            all.into_iter().for_each(|name| names.add(|| name));
            let why = message!("{0} is still dialed by {1}", number, names.message());
            Finding::new("numbers", "in_use", why)
        });
        Ok(requester.scrutiny.judge(findings.collect(), &[])?)
    }

    /// Remembers the lost extensions. Call it before the change, so that no crash can come between
    /// them: it has no effect while a callflow has the number.
    pub(in crate::accounts) async fn retire_extensions(
        &self,
        account: &str,
        renumbering: &Renumbering,
    ) -> Result<(), Error> {
        let lost = renumbering.lost.iter().filter(|number| !number.starts_with('+'));
        let mut ids: BTreeSet<_> = lost.map(|number| former_extension_id(number)).collect();
        if ids.is_empty() {
            return Ok(());
        }
        let mut room = FORMER_EXTENSIONS_MAX;
        self.each(account, FORMER_EXTENSION, |id, _| {
            ids.remove(id);
            room = room.saturating_sub(1);
        })
        .await?;
        for id in ids.iter().take(room) {
            let fields = json!({ TYPE_INDEX: FORMER_EXTENSION });
            match self.documents().put(&database_of(account), id, fields).await {
                Err(Error::Documents(fipple_crdt::Error::AlreadyExists { .. })) => {}
                written => written?,
            }
        }
        Ok(())
    }

    /// Updates all documents but the `spared` ones, after these changes have been written together.
    /// It cannot fail them any more: a reference that is left behind raises a notice.
    pub(in crate::accounts) async fn follow_renumbering(
        &self,
        requester: &Requester,
        account: &str,
        all: &[Renumbering],
        spared: &BTreeSet<&str>,
    ) {
        if all.iter().all(|one| one.moves.is_empty()) {
            return;
        }
        let references = Box::pin(self.move_references(requester, account, all, spared)).await;
        let copies = Box::pin(self.move_copies(requester, account, all, spared)).await;
        if let Err(error) = references.and(copies) {
            tracing::warn!(%error, account, "some documents still have a renumbered extension");
        }
    }

    async fn move_references(
        &self,
        requester: &Requester,
        account: &str,
        all: &[Renumbering],
        spared: &BTreeSet<&str>,
    ) -> Result<(), Error> {
        let numbering = self.numbering(account).await?;
        let mut moves: BTreeMap<_, _> = all.iter().flat_map(|one| &one.moves).collect();
        let swapped: BTreeSet<_> = moves.values().copied().collect();
        // If two sites have assigned a number, references stay with whoever keeps it.
        moves.retain(|old, _| swapped.contains(old) || !numbering.has_number(old));
        let moved = |it: &Reference| {
            let (code, number) = is_number(it).then(|| numbering.split(&it.value))?;
            Some(Rewrite::To(code + moves.get(&number)?.as_str()))
        };
        let mut outcome = Ok(());
        let dids = Vec::from_iter(moves.keys().map(|old| old.as_str()));
        for one in self.referrers(account, &dids, |_, it| moved(it).is_some()).await? {
            let change = |fields: &mut Fields| _ = rewrite(one.kind.fields, fields, moved);
            if !spared.contains(one.id.as_str()) {
                outcome = outcome.and(self.amend(requester, one.place(account), &change).await);
            }
        }
        outcome
    }

    async fn move_copies(
        &self,
        requester: &Requester,
        account: &str,
        all: &[Renumbering],
        spared: &BTreeSet<&str>,
    ) -> Result<(), Error> {
        let (mut own, mut users) = (Vec::new(), BTreeMap::new());
        let (mut logins, mut mailboxes) = (BTreeSet::new(), BTreeSet::new());
        for kind in &TYPES {
            if ![USER, "device", "vmbox"].contains(&kind.name) {
                continue;
            }
            self.each(account, kind.name, |id, fields| {
                let owners = [Some(id), Document(fields).owner_id()];
                let is_own = |one: &&Renumbering| {
                    one.party.is_some() && owners.contains(&one.party.as_deref())
                };
                let moves = all.iter().filter(is_own).filter(|_| !spared.contains(id));
                let moves = BTreeMap::from_iter(moves.flat_map(|one| one.moves.clone()));
                let stays = |it: &&str| !moves.contains_key(*it);
                let login = User::new(id, fields).hotdesk().login();
                logins.extend(login.filter(stays).map(str::to_owned));
                let mailbox = Mailbox::new(id, fields).number();
                mailboxes.extend(Some(mailbox).filter(stays).map(str::to_owned));
                if kind.name == USER {
                    users.insert(id.to_owned(), presence_id(fields, None).is_some());
                }
                if !moves.is_empty() {
                    own.push((kind, id.to_owned(), mailbox.to_owned(), moves));
                }
            })
            .await?;
        }
        own.retain(|(_, _, old, moves)| moves.get(old).is_none_or(|new| !mailboxes.contains(new)));
        // A mailbox's number is unique, so one that another mailbox takes has to be freed first.
        let taken: BTreeSet<_> = own.iter().filter_map(|(.., old, it)| it.get(old)).collect();
        for (kind, id, old, _) in &own {
            if taken.contains(old) {
                let free = |fields: &mut Fields| _ = fields.remove("mailbox");
                self.amend(requester, Place { account, kind, id }, &free).await?;
            }
        }
        for (kind, id, old, moves) in &own {
            let change = |fields: &mut Fields| {
                let device = Device::new(id, fields);
                let has_presence = presence_id(fields, None).is_some()
                    || device.owner_id().is_some_and(|user| users.get(user) == Some(&true));
                // BLF keys now watch the new extension, and the phone keeps its username.
                let watched = device.sip_username().filter(|it| moves.contains_key(*it));
                if let Some(username) = watched.filter(|_| !has_presence).map(Value::from) {
                    fields.insert("presence_id".to_owned(), username);
                }
                if taken.contains(old) {
                    fields.insert("mailbox".to_owned(), old.as_str().into());
                }
                replace_copies(fields, moves, &logins);
            };
            self.amend(requester, Place { account, kind, id }, &change).await?;
        }
        Ok(())
    }
}

/// `logins` are the hotdesk IDs that are taken.
fn replace_copies(
    fields: &mut Fields,
    moves: &BTreeMap<String, String>,
    logins: &BTreeSet<String>,
) {
    let mut whole = Value::Object(std::mem::take(fields));
    for path in COPIES {
        if let Some(Value::String(copy)) = whole.pointer_mut(path)
            && let Some(new) = moves.get(copy)
            && !(path == HOTDESK_ID && logins.contains(new))
        {
            copy.clone_from(new);
        }
    }
    if let Value::Object(changed) = whole {
        *fields = changed;
    }
}

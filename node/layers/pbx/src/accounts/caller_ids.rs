//! Who may let an account present numbers that it does not own.
//!
//! Nobody can allow more than they may do themselves. So a call needs only the limits of its own
//! account.

use fipple_base::boxed;
use fipple_base::{Error, message};
use fipple_model::{Account, Fields, Limits};
use fipple_store::documents::database_of;

use super::numbers::is_number;
use super::{Accounts, Caller, Problems, Rejection};

pub(super) const OWN_CALLER_IDS: &str = "own_caller_ids";
const APPROVED: &str = "approved_caller_ids";

impl Accounts {
    /// Restricts a new account if its parent or its creator is restricted, and checks its limits.
    pub(super) async fn restrict_like(
        &self,
        caller: &Caller,
        parent: Option<&str>,
        limits: &mut Fields,
    ) -> Result<(), Error> {
        let creator =
            if let Caller::Member(session) = caller { Some(&*session.account) } else { None };
        for account in parent.into_iter().chain(creator) {
            let above = self.documents().get(&database_of(account), Limits::ID).await?;
            if above.is_some_and(|above| Limits(&above.fields()).has_own_caller_ids()) {
                limits.entry(OWN_CALLER_IDS).or_insert(true.into());
            }
        }
        let restricted = Fields::from_iter([(OWN_CALLER_IDS.to_owned(), true.into())]);
        self.check_caller_ids(caller, &restricted, limits).await
    }

    /// Checks a change of an account's limits.
    #[boxed]
    pub(super) async fn check_caller_ids(
        &self,
        caller: &Caller,
        before: &Fields,
        after: &Fields,
    ) -> Result<(), Error> {
        let refused =
            |field, why| Err(Rejection::Invalid(Problems::coded(field, "invalid", why)).into());
        let (before, after) = (Limits(before), Limits(after));
        let is_new = |number: &&str| before.approved_caller_ids().all(|old| old != *number);
        let new: Vec<_> = after.approved_caller_ids().filter(is_new).collect();
        if let Some(wrong) = new.iter().find(|number| !is_number(number)) {
            return refused(
                APPROVED,
                message!("{0} is not a phone number: write it like +14155550100", wrong),
            );
        }
        let Caller::Member(session) = caller else { return Ok(()) };
        let read = async |id| {
            let entry = self.documents().get(&database_of(&session.account), id).await?;
            Ok::<_, Error>(entry.map(|entry| entry.fields()).unwrap_or_default())
        };
        let (own, limits) = (read(&session.account).await?, read(Limits::ID).await?);
        if !Limits(&limits).has_own_caller_ids() {
            return Ok(());
        }
        if before.has_own_caller_ids() && !after.has_own_caller_ids() {
            return refused(OWN_CALLER_IDS, "only your provider can allow any caller ID".into());
        }
        for number in new.into_iter().filter(|_| !Account::new("", &own).may_add_numbers()) {
            if Limits(&limits).approved_caller_ids().all(|approved| approved != number)
                && self.holder_of(caller, number).await?.is_none()
            {
                return refused(
                    APPROVED,
                    message!("your provider has to approve {0} for you first", number),
                );
            }
        }
        Ok(())
    }
}

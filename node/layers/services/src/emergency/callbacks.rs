//! Warns when a dispatcher could not call back, and when a suspension keeps phones from calling.

use std::collections::BTreeSet;

use fipple_base::{Error, message};
use fipple_model::{Account, is_enabled};
use fipple_pbx::accounts::reviews::Named;

use crate::emergency::alerts::{Office, Phone};
use crate::notices::{Notice, Notices};

pub(super) async fn about_callbacks(
    notices: &Notices,
    office: &Office<'_>,
    phones: &[Phone],
) -> Result<Option<Notice>, Error> {
    if !is_enabled(&office.fields) {
        return Ok(Some(suspension(office).of_account(office.id)));
    }
    let mut numbers: BTreeSet<_> =
        phones.iter().map(|phone| phone.location.callback_number.as_str()).collect();
    numbers.extend(office.account().callback_numbers());
    numbers.remove("");
    let mut dead = Named::default();
    for number in numbers {
        match notices.router.is_reachable(office.id, number).await {
            // A branch does not know who owns a number.
            Ok(true) | Err(Error::NotKept { .. } | Error::NotAllKept { .. }) => {}
            Ok(false) => dead.add(|| number.to_owned()),
            Err(error) => return Err(error),
        }
    }
    let notice = Notice::new(
        format!("emergency_unreachable/{}", office.id),
        message!("Emergency callback numbers ring nobody in this account: {0}", dead.message()),
        "A dispatcher who calls back may not get through.",
        "Check the number, have it assigned to this account, and give it to a person or group.",
    );
    Ok((dead.count > 0).then(|| notice.of_account(office.id)))
}

/// For the parent account and the operator, who can lift a suspension.
pub(super) async fn about_suspensions(notices: &Notices) -> Result<Vec<Notice>, Error> {
    let mut found = Vec::new();
    for account in notices.accounts.suspended_with_phones() {
        let office = Office::read(&notices.documents, &account).await?;
        let parent = Account::new(&account, &office.fields).ancestors().last();
        found.push(suspension(&office).of_account(parent.unwrap_or_default()));
    }
    Ok(found)
}

fn suspension(office: &Office<'_>) -> Notice {
    Notice::new(
        format!("emergency_suspended/{}", office.id),
        message!("Emergency calls may fail: {0} is suspended", office.account().name()),
        "Its phones cannot register, and many phones do not dial while unregistered.",
        "Tell the customer. To stop only outbound calls, enable the account and set its call limit \
         to 0.",
    )
}

//! Sends links for new passwords to new users, and to people who have forgotten theirs.

use fipple_base::external::Problem;
use fipple_callflow::language::fill;
use fipple_model::{Account, PasswordReset, User};
use fipple_store::documents::ACCOUNT_DATABASE;
use lettre::message::Mailbox;
use serde_json::json;

use super::letter::{Letter, language_of};
use super::mailer::{Afterwards, Letters};
use crate::runtime::outbox::Outbox;

/// The email with a link. None if the user has opened it already, or has no address.
pub(super) async fn letters(
    outbox: &Outbox,
    (database, document): (&str, &str),
) -> Result<Option<Letters>, Problem> {
    let Some(request) = outbox.fields(database, document).await? else { return Ok(None) };
    let request = PasswordReset(&request);
    let now_s = outbox.log.now_ms() / 1_000;
    if request.expires_s().is_some_and(|until_s| until_s <= now_s) {
        return Err(Problem::Final("the link has expired".into()));
    }
    let account = database.strip_prefix(ACCOUNT_DATABASE).unwrap_or_default();
    let account = outbox.fields(database, account).await?.unwrap_or_default();
    let user = outbox.fields(database, request.user_id()).await?.unwrap_or_default();
    let (account, user) = (Account::new("", &account), User::new(request.user_id(), &user));
    let link = outbox.secret(database, request.secret()).await?;
    let receiver = user.email().and_then(|email| email.parse::<Mailbox>().ok());
    let Some((link, receiver)) = link.zip(receiver) else { return Ok(None) };
    let link = address(request.ui_url(), &link);
    let letters = vec![email(receiver, (account, user), (&link, request))];
    // The link itself is only in the email.
    let forget_link: Afterwards = |_| Some(json!({ "secret": null }));
    Ok(Some(Letters { letters, afterwards: Some(forget_link), ..Letters::default() }))
}

/// The address of the web interface with the end of the link.
fn address(interface: &str, link: &str) -> String {
    let page = interface.split('#').next().unwrap_or_default();
    let mark = if page.contains('?') { '&' } else { '?' };
    format!("{page}{mark}recovery={link}")
}

fn email(
    receiver: Mailbox,
    (account, user): (Account<'_>, User<'_>),
    (link, request): (&str, PasswordReset<'_>),
) -> Letter {
    let own = account.recovery_email();
    let value = |word: &str| match word {
        "account" => Some(account.name().to_owned()),
        "link" => Some(link.to_owned()),
        "username" => Some(user.username().unwrap_or_default().to_owned()),
        _ => None,
    };
    let (name, subject, text) = match request.is_welcome() {
        true if request.is_invitation() => ("invitation", None, None),
        true => ("welcome", None, None),
        false => ("recovery", own.subject(), own.text()),
    };
    let language = language_of(account.fields, user.fields);
    let [subject, text] = [("subject", subject), ("text", text)]
        .map(|(part, own)| fill(own.unwrap_or(&language.email(&format!("{name}.{part}"))), value));
    Letter { receiver, subject, text, file: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_link_leads_to_the_page_that_the_user_came_from() {
        assert_eq!(address("https://ui.example/#/login", "a"), "https://ui.example/?recovery=a");
        assert_eq!(address("https://ui.example/?x=1", "a"), "https://ui.example/?x=1&recovery=a");
    }
}

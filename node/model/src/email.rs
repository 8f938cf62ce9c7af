//! The mail server, and who gets which email.

use serde_json::Value;

use crate::fields::at;
use crate::{Account, Fields, List, Mailbox, User, view};

view! {
    /// The cluster's SMTP server.
    pub struct MailServer {
        /// Its host name, with or without a port.
        server: Option<&'a str> = "server";
        /// `starttls`, `tls` or `none`; empty if the port decides.
        encryption: &'a str = "encryption";
        /// The From address.
        sender: &'a str = "from";
        /// None if it needs no login.
        username: Option<&'a str> = "username";
        /// The password, sealed.
        password: Option<&'a Value> = "password";
    }

    /// A link with which a user chooses a password.
    pub struct PasswordReset {
        /// The user who gets it.
        user_id: &'a str = "user";
        /// The link's token, sealed. It is removed once the email is sent.
        secret: Option<&'a Value> = "secret";
        /// The web interface that the link opens.
        ui_url: &'a str = "ui_url";
        /// When it expires, in Unix seconds.
        expires_s: Option<u64> = "expires_s";
        /// Whether it welcomes a new user.
        is_welcome: bool = "is_new";
        /// Present while its email is still to be sent.
        pending_email: Option<&'a str> = "notify";
        /// Whether it invites somebody to the console.
        is_invitation: bool = "is_invitation";
        /// A digest of the login that it was made for. Links of earlier releases have none.
        stamp: Option<&'a str> = "stamp";
    }

    /// Who is told of the cluster's own notices.
    pub struct NoticeSettings {
        /// The account whose webhooks get them.
        account_id: &'a str = "account";
    }
}

impl<'a> NoticeSettings<'a> {
    /// The email addresses that get them.
    pub fn recipients(self) -> Vec<&'a str> {
        one_or_many(self.0, "email")
    }
}

impl<'a> Account<'a> {
    /// The email addresses that get its notices.
    pub fn notice_recipients(self) -> Vec<&'a str> {
        one_or_many(self.fields, "notice_email")
    }
}

fn one_or_many<'a>(fields: &'a Fields, path: &str) -> Vec<&'a str> {
    let many: List<'_, &str> = at(fields, path).unwrap_or_default();
    many.chain(at::<&str>(fields, path)).collect()
}

impl<'a> Mailbox<'a> {
    /// Who gets its messages by email. An entry may hold several addresses.
    pub fn recipients(self, owner: User<'a>) -> impl Iterator<Item = &'a str> {
        owner.email().filter(|_| owner.wants_voicemail_email()).into_iter().chain(self.emails())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn notices_go_to_one_address_or_a_list() {
        for (email, count) in [(json!("a@x"), 1), (json!(["a@x", 7, "b@x"]), 2), (json!(""), 0)] {
            assert_eq!(NoticeSettings::of(&json!({ "email": email })).recipients().len(), count);
        }
    }
}

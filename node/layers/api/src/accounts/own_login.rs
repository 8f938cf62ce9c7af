//! Users who change their own password or email address. Either lets whoever has their session
//! keep the login, so the console's routes ask for the password. Kazoo's clients cannot send it:
//! there, the old address is told.

use fipple_callflow::language::Language;
use fipple_model::{Fields, Party, User, no_fields};
use fipple_pbx::accounts::types::USER;
use fipple_pbx::accounts::{Caller, Edit, Place, Rights, Session};
use fipple_services::runtime::accounts::request::AccountRequest;
use fipple_services::runtime::http::outcome::Failure;
use fipple_store::documents::HIDDEN;
use fipple_store::journal::{Entry, Kind};

/// A request that changes its sender's login.
pub(crate) struct LoginChange<'a> {
    pub(crate) session: &'a Session,
    old_address: Option<String>,
    /// What it changes, as an entry of the language files.
    what: &'static str,
    language: &'static Language,
}

impl<'a> LoginChange<'a> {
    /// None if the request leaves the login as it is, or is about somebody else.
    pub(crate) async fn of(
        request: &'a AccountRequest,
        place: Place<'_>,
        edit: Edit,
    ) -> Result<Option<Self>, Failure> {
        let Caller::Member(session) = request.caller()? else { return Ok(None) };
        if (place.kind.name, place.account, place.id) != (USER, &session.account, &session.subject)
        {
            return Ok(None);
        }
        let stored = request.state.accounts.stored(&Rights::All, place).await?;
        let sent = request.fields()?;
        let (old, new) = (User::new(place.id, &stored), User::new(place.id, &sent));
        let is_new_address =
            (edit == Edit::Replace || new.has_email_field()) && new.email() != old.email();
        let what = match (new.password().is_some_and(|it| it != HIDDEN), is_new_address) {
            (true, true) => "password_and_email_address",
            (true, false) => "password",
            (false, true) => "email_address",
            (false, false) => return Ok(None),
        };
        let account = Place::of_account(place.account);
        let account = request.state.accounts.stored(&Rights::All, account).await?;
        let language = Party::of(no_fields(), Some(&stored), &account).language();
        let (old_address, language) =
            (old.email().map(str::to_owned), Language::or_english(language));
        Ok(Some(Self { session, old_address, what, language }))
    }

    /// Emails the old address, once the change is made.
    pub(super) async fn report(self, request: &AccountRequest) -> Result<(), Failure> {
        let Self { session, old_address: Some(to), what, language } = self else { return Ok(()) };
        let (what, address) = (language.email(what), request.address.to_string());
        let values = [("username", &*session.name), ("what", &what), ("address", &address)];
        let subject = language.filled("login_changed.subject", &values);
        let text = language.filled("login_changed.text", &values);
        let content = [("to", to), ("subject", subject), ("text", text)];
        let content = Fields::from_iter(content.map(|(name, it)| (name.to_owned(), it.into())));
        let (log, now_ms) = (&request.state.log, request.state.log.now_ms());
        let id = format!("login-{}-{now_ms}", session.subject);
        Ok(log.send(&[Entry::new(&session.account, Kind::Mail, id, now_ms, content)]).await?)
    }
}

//! Invitations to the console, and its password resets.

use std::collections::BTreeSet;

use fipple_base::Error;
use fipple_callflow::schema::Form;
use fipple_model::User;
use fipple_store::documents::{NOTIFY_INDEX, database_of};
use serde_json::{Map, Value, json};

use super::collections::unknown;
use super::passwords::check_own_password;
use super::rate_limits::source;
use super::recovery::{INVITATION_S, MUST_CHANGE, RECOVERY};
use super::second_factor::Holder;
use super::{Accounts, Caller, Edit, Place, Problems, Rejection, Requester, Rights, Session};

impl Accounts {
    /// Returns the username and the token of a new invitation, and whether it is sent by email. A
    /// user without a username gets their email address as one.
    ///
    /// # Errors
    /// If the user is unknown or disabled, or has neither.
    pub async fn invite_user(
        &self,
        requester: &Requester,
        place: Place<'_>,
        (ui_url, can_send): (&str, bool),
    ) -> Result<(String, String, bool), Error> {
        let refused = |field, why| Rejection::Invalid(Problems::one(field, "required", why));
        self.entry(place).await?.ok_or_else(|| unknown(place))?;
        let fields = self.enabled_user(place.account, place.id).await?;
        let fields = fields.ok_or_else(|| refused("enabled", "this user is disabled"))?;
        let user = User::new(place.id, &fields);
        let address = user.email().filter(|it| Form::Username.fits(it)).map(str::to_lowercase);
        let username = user.username().map(str::to_owned).or(address);
        let why = "an invitation needs an email address or a login name";
        let username = username.ok_or_else(|| refused("email", why))?;
        let change = Map::from_iter([("username".to_owned(), username.clone().into())]);
        self.change(requester, &Rights::All, place, Edit::Patch, change, None).await?;
        let is_sent = can_send && user.email().is_some();
        let mut about = json!({ "ui_url": ui_url, "is_new": true, "is_invitation": true });
        if is_sent {
            about[NOTIFY_INDEX] = RECOVERY.into();
        }
        let token = self.add_link((place.account, place.id), INVITATION_S, about).await?;
        self.note(requester, place, "patch", vec!["invitation".to_owned()]).await;
        Ok((username, token, is_sent))
    }

    /// Sends a link to whoever has this username or address. Nobody learns whether anybody has.
    ///
    /// # Errors
    /// [`Rejection::TooManyRequests`], or if the link cannot be stored.
    pub async fn request_reset(
        &self,
        (name, office): (&str, &str),
        ui_url: &str,
        from: &str,
    ) -> Result<(), Error> {
        // Each one counts, so that nobody can fill a mailbox with them.
        self.attempt(&format!("{RECOVERY} {}", source(from))).await?;
        let (accounts, mut users) = (self.accounts_meant(office.trim()).await?, BTreeSet::new());
        for (account, username) in self.logins_meant(name.trim(), office, &accounts).await? {
            users.extend(self.user_named(&account, &username).await?.map(|user| (account, user)));
        }
        for (account, user) in users {
            self.send_reset(&account, &user, ui_url).await?;
        }
        Ok(())
    }

    /// Gives the user of a link a password, and returns the token of a session.
    pub(super) async fn choose_password(
        &self,
        token: &str,
        (password, code): (&str, &str),
        from: &str,
    ) -> Result<String, Error> {
        let link = self.open_link(token, from).await?;
        let (account, subject) = (link.account.clone(), link.user.clone());
        let user = self.enabled_user(&account, &subject).await?.unwrap_or_default();
        let name = User::new(&subject, &user).username().unwrap_or_default().to_owned();
        check_own_password(password, &name)?;
        let holder = Holder { database: database_of(&account), document: subject.clone() };
        self.check_code(&holder, code).await?;
        let (is_admin, role, scopes, expires_s, id) = Default::default();
        let session = Session {
            account,
            subject,
            is_api_key: false,
            is_admin,
            role,
            scopes,
            name,
            expires_s,
            id,
        };
        let requester = Requester {
            scrutiny: super::Scrutiny::default(),
            caller: Caller::Member(session.clone()),
            operator: None,
            request_id: fipple_cluster::request_id::current().unwrap_or_default(),
            address: from.to_owned(),
        };
        self.set_password(&requester, &session, password).await?;
        self.use_up(&link).await?;
        Ok(self.log_in_as(&link.account, &link.user).await?.token)
    }

    pub(super) async fn set_password(
        &self,
        requester: &Requester,
        session: &Session,
        password: &str,
    ) -> Result<(), Error> {
        let change = [("password", Value::from(password)), (MUST_CHANGE, Value::Null)];
        let change = change.map(|(name, value)| (name.to_owned(), value)).into_iter().collect();
        let place = Place::of_user(&session.account, &session.subject);
        self.change(requester, &Rights::All, place, Edit::Patch, change, None).await.map(drop)
    }
}

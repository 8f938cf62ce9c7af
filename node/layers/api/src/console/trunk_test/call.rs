//! The test's call. The switch offers what it would for a phone, and counts the RTP.

use std::time::Duration;

use fipple_base::message;
use fipple_base::message::Message;
use fipple_control::switch::scripts::{self, Command, Script};
use fipple_model::{Account, Settings, User};
use fipple_pbx::routing::outside::{Outgoing, limit_argument, reason_for};
use fipple_services::runtime::http::outcome::Failure;
use fipple_store::documents::{TYPE_INDEX, database_of};
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::Verdict::{self, Failed, Passed, Skipped};
use super::{OLD_SCRIPTS, POLL, Test};

/// The call rings for 30 seconds. All steps together must fit the 90 that a client waits.
const CALL_MAX: Duration = Duration::from_secs(45);

/// The users that are searched for a caller ID. A larger office has a main number.
const USERS_MAX: usize = 100;

/// What `fipple_probe.lua ring` reports.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Rung {
    response: Option<String>,
    cause: Option<String>,
    obstacle: Option<String>,
    codec: String,
    srtp: Option<String>,
    /// None if the scripts are too old to listen.
    audio: Option<Audio>,
    own_rtp: String,
    far_rtp: String,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Audio {
    Heard,
    NotSent,
    NotReceived,
    Undecryptable,
    #[serde(other)]
    Unmeasured,
}

impl Test<'_> {
    /// The account's caller ID, or else a user's. Many carriers refuse a call without one.
    async fn caller_number(&self) -> Result<String, Failure> {
        let (documents, id) = (&self.request.state.documents, self.request.account());
        let database = database_of(id);
        let account = documents.get(&database, id).await?;
        let users = documents.find_entries(&database, TYPE_INDEX, "user", None, USERS_MAX).await?;
        let own = account.map(|it| it.fields()).unwrap_or_default();
        let number = |settings: Settings<'_>| settings.caller_id("external").number.to_owned();
        let of_users = users.iter().map(|it| number(User::new("", &it.fields()).settings()));
        let mut all = [number(Account::new(id, &own).settings())].into_iter().chain(of_users);
        Ok(all.find(|it| !it.is_empty()).unwrap_or_default())
    }

    pub(super) async fn call(&self, to: &str) -> Result<Verdict, Failure> {
        let (state, account) = (&self.request.state, self.request.account());
        let from = &self.caller_number().await?;
        let call = Outgoing { account, device: "trunk-test", from, to, through: self.trunk.id };
        let legs = match state.router.authorize(&call).await? {
            Ok(legs) => legs,
            Err(denial) => return Ok(Failed(message!("{0} {1}", to, denial.reason.message()))),
        };
        let (attempt, limit) = (state.accounts.new_id()?, limit_argument(&legs));
        let ring = Script::PROBE.verb("ring").arg(attempt).arg(account).arg(limit);
        let command = legs.dial_strings.iter().fold(ring, Command::hex).line();
        let until = Instant::now() + CALL_MAX;
        while Instant::now() < until {
            let answer = self.ask(self.switch, command.clone()).await?;
            let Some(result) = scripts::Reply(&answer).text() else {
                return Ok(Failed(OLD_SCRIPTS.into()));
            };
            if let Some((_age, result)) = result.split_once(' ') {
                return Ok(serde_json::from_str::<Rung>(result).unwrap_or_default().verdict(to));
            }
            sleep(POLL).await;
        }
        Ok(Failed(message!("no gateway has connected the call in {0} s", CALL_MAX.as_secs())))
    }
}

impl Rung {
    fn verdict(self, to: &str) -> Verdict {
        if let Some(cause) = self.obstacle.or(self.cause) {
            let reason = Message::from(reason_for(&cause));
            return Failed(match self.response {
                Some(response) => message!("{0} ({1})", reason, response),
                None => reason,
            });
        }
        let response = self.response.map(|it| format!(" ({it})")).unwrap_or_default();
        let media = if self.srtp.is_some() { "SRTP" } else { "RTP" };
        let answered =
            message!("{0} has answered{1}, with {2} over {3}", to, response, self.codec, media);
        let (own, far) = (self.own_rtp, self.far_rtp);
        match self.audio {
            Some(Audio::Heard) => Passed(message!("{0}, and its audio arrives", answered)),
            Some(Audio::NotSent) => Failed(message!(
                "{0}, but the switch cannot send RTP from {1} to {2}: check its firewall and \
                 routes",
                answered,
                own,
                far
            )),
            Some(Audio::NotReceived) => Failed(message!(
                "{0}, but no audio comes from {1} to {2}: open the RTP ports, and check the \
                 switch's public address",
                answered,
                far,
                own
            )),
            Some(Audio::Undecryptable) => {
                Failed(message!("{0}, but its SRTP does not fit its key", answered))
            }
            Some(Audio::Unmeasured) => {
                Skipped(message!("{0}, but the call ended before audio was measured", answered))
            }
            None => Skipped(message!(
                "{0}, but audio was not measured, because {1}",
                answered,
                Message::from(OLD_SCRIPTS)
            )),
        }
    }
}

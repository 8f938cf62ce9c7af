//! Limits that go beyond a route's access: a supervisor's queues, and what only a parent may do.

use fipple_model::{Role, Supervisor};
use fipple_pbx::accounts::{Caller, Place, Rejection, Rights};

use super::documents::kind;
use super::request::AccountRequest;
use crate::runtime::http::outcome::Failure;

/// A limited supervisor's ID and queues. None for everybody else, whose [`Rights`] say it all.
pub struct Reach(pub Option<(String, Vec<String>)>);

impl Reach {
    pub async fn of(request: &AccountRequest) -> Result<Self, Failure> {
        let id = match request.caller()? {
            Caller::Member(it) if !it.is_admin && it.role == Some(Role::Supervisor) => &it.subject,
            _ => return Ok(Self(None)),
        };
        let place = Place { account: request.account(), kind: kind("users")?, id };
        let user = request.state.accounts.stored(&Rights::All, place).await?;
        let queues = Supervisor(&user).queue_ids().map(|all| all.map(str::to_owned).collect());
        Ok(Self(queues.map(|queues| (id.clone(), queues))))
    }

    pub fn has_queue(&self, queue: &str) -> bool {
        self.0.as_ref().is_none_or(|(_, own)| own.iter().any(|it| it == queue))
    }

    /// A supervisor can also be an agent in somebody else's queue.
    pub fn has_agent_in(&self, agent: &str, queue: &str) -> bool {
        self.has_queue(queue) || self.0.as_ref().is_some_and(|(own, _)| own == agent)
    }
}

/// Checks that the caller is above the account.
pub fn check_above(request: &AccountRequest) -> Result<(), Failure> {
    match request.caller()? {
        Caller::Member(session) if session.account == request.account() => {
            Err(Rejection::ForAccountAbove.into())
        }
        _ => Ok(()),
    }
}

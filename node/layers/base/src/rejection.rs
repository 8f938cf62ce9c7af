//! Errors of account requests.

use serde_json::Value;

use crate::message;
use crate::message::Message;
use crate::problems::Problems;

/// Why an account request failed. Nothing was changed.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Rejection {
    /// The data breaks the rules of its kind.
    #[error("invalid data: {0}")]
    Invalid(Problems),
    /// The token is missing, invalid or expired.
    #[error(
        "not authenticated: log in with PUT /v2/user_auth or PUT /v2/api_auth, and send the \
         auth_token in the header X-Auth-Token"
    )]
    NotAuthenticated,
    /// A login failed. Does not say why, so that nobody can find out which accounts exist.
    #[error("the account, username, password or key is wrong")]
    WrongCredentials,
    /// The password is right, but the login needs a second factor.
    #[error("this login also needs the code from an authenticator app, or a recovery code")]
    CodeNeeded,
    /// The second factor is wrong.
    #[error("the code is wrong, or was used before")]
    WrongCode,
    /// The caller lacks the right to do this.
    #[error("you are not allowed to do this")]
    Forbidden,
    /// Only someone above the account may do this.
    #[error("only the operator, or an admin of the account above this one, may do this")]
    ForAccountAbove,
    /// The account has as many documents of this kind as it may have.
    #[error(
        "the account may have at most {most} {many}: only the operator, or an admin of the account \
         above this one, can raise this limit"
    )]
    LimitReached {
        /// What it has too many of.
        many: &'static str,
        /// How many it may have.
        most: u64,
    },
    /// There is no such document, or the caller may not see it.
    #[error("there is no {0}")]
    Unknown(String),
    /// The document has another revision than the caller expected.
    #[error(
        "the document has changed since you read it: read it again, and send its new revision in \
         If-Match"
    )]
    Changed {
        /// What the caller wanted to write.
        requested: Value,
        /// The document as it is.
        existing: Value,
        /// Its revision.
        revision: String,
    },
    /// The name is taken.
    #[error("{0} already exists")]
    Exists(String),
    /// Deleting the account would orphan the accounts below it.
    #[error("there are accounts below this one: delete those first")]
    HasDescendants,
    /// The account or the address has used up its share.
    #[error("too many requests: slow down and try again")]
    TooManyRequests,
    /// The rest of the disk is reserved.
    #[error(
        "the disk of this node is nearly full: delete something, or ask the operator for space"
    )]
    DiskNearlyFull,
    /// The account is on other nodes, or does not exist.
    #[error("this node does not keep this account: ask another node")]
    Elsewhere,
    /// The node cannot tell whether a session has expired.
    #[error("this node does not know the time yet and cannot check sessions: ask another node")]
    ClockUnknown,
}

impl Rejection {
    /// Its text, with the codes for translating it.
    pub fn message(&self) -> Message {
        match self {
            Self::Invalid(problems) => {
                message!("invalid data: {0}", problems.message())
            }
            Self::LimitReached { many, most } => message!(
                "the account may have at most {0} {1}: only the operator, or an admin of the \
                 account above this one, can raise this limit",
                most,
                many
            ),
            Self::Unknown(what) => message!("there is no {0}", what),
            Self::Exists(what) => message!("{0} already exists", what),
            _ => Message::plain(self),
        }
    }

    /// For a field whose value must be unique but is taken.
    pub(crate) fn taken(path: &str, value: &str) -> Self {
        let problem = Problems::one(path, "unique", "already in use");
        Self::Invalid(problem.caused_by(path, "unique", value))
    }

    /// The same, with the ID of the document that has the value, if the caller may learn it.
    pub fn taken_by(path: &str, value: &str, holder: Option<&str>) -> Self {
        match (Self::taken(path, value), holder) {
            (Self::Invalid(problems), Some(holder)) => Self::Invalid(problems.held_by(holder)),
            (taken, _) => taken,
        }
    }

    /// For a field that the caller may not change.
    pub fn read_only(path: &str) -> Self {
        Self::Invalid(Problems::one(path, "forbidden", "you are not allowed to change this"))
    }
}

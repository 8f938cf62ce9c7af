//! What limited API keys may do. A route names its action, never a scope, so that Crossbar, the
//! console, the call API, Twilio's form and the WebSocket cannot disagree.

use axum::http::StatusCode;
use fipple_model::Scope;
use fipple_pbx::accounts::Caller;

use super::outcome::Failure;

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Shows or ends the caller's own session.
    ManageSession,
    WatchEvents,
    /// Reads calls, channels, conference participants or CDRs.
    ReadCalls,
    PlaceCall,
    /// Redirects, transfers, mutes or ends a call.
    ControlCall,
    FetchRecording,
    /// Waits until earlier changes are in force, as before placing a call.
    AwaitChanges,
    /// Reads the part of the configuration that has no PINs.
    ReadSettings,
    /// Everything else, such as changing a setting or deleting a recording.
    Administer,
}

impl Action {
    /// The scope that opens it; none if it needs a key without scopes.
    pub fn scope(self) -> Option<Scope> {
        match self {
            Self::ManageSession | Self::WatchEvents | Self::ReadCalls => Some(Scope::Events),
            Self::PlaceCall | Self::ControlCall | Self::FetchRecording | Self::AwaitChanges => {
                Some(Scope::Calls)
            }
            Self::ReadSettings => Some(Scope::Read),
            Self::Administer => None,
        }
    }

    /// The caller, with the rights that it has for this action.
    pub fn admit(self, caller: Caller) -> Result<Caller, Failure> {
        caller.within(self.scope()).map_err(|_| {
            let message = match self.scope() {
                Some(scope) => format!("This API key lacks the scope {}.", scope.name()),
                None => "This needs an API key without scopes.".to_owned(),
            };
            Failure::new(StatusCode::FORBIDDEN, "forbidden", message)
        })
    }
}

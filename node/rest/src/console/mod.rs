//! The requests and responses of the routes that the web console needs beside the others.

mod browsers;
mod calls;
mod hours;
mod https;
mod logins;
mod office;
mod phones;
mod queues;
mod trials;

pub use browsers::{BrowserConnection, BrowserLogin, ParkedCall, Presence};
pub use calls::{BlockedCaller, CallTotals, CallsToday};
pub use hours::{CallbackWindow, Holiday, Hours, NightService, NightSwitch, Overrides, Region};
pub use https::{CertificateStatus, HttpsStatus};
pub use logins::{
    BrowserSession, PasswordChange, PersonInvitation, RecoveryCodes, ResetRequest, TotpSecret,
};
pub use office::{Customer, ListedStarCode, NumberFormats};
pub use phones::{AdminPassword, NewPhone};
pub use queues::{
    BoardAgent, BoardFigures, Eavesdrop, EavesdropRequest, LegacyBoardFigures, QueueBoard,
    QueueCaller, QueueFigures, QueueReport, WaitingCaller,
};
pub use trials::{EmailTest, EmailTestResult, TestDelivery, TrunkTest, WebhookTest};

//! The public paths of 0.3, whose modules are now in the folders of their features.

#[cfg(feature = "server")]
pub use crate::backup::schedule as backup_schedule;
#[cfg(feature = "server")]
pub use crate::billing::credit;
#[cfg(feature = "server")]
pub use crate::delivery::{applications, mail as notifications};
pub use crate::emergency::alerts as emergency_alerts;
#[cfg(feature = "server")]
pub use crate::failover::what_if;
pub use crate::redundancy::copies;
pub use crate::retention::purge;
pub use crate::runtime::media_nodes as sound_nodes;
#[cfg(feature = "server")]
pub use crate::runtime::{outbox, web_client as webhooks};

#[cfg(feature = "server")]
pub mod server {
    pub use crate::Services as Server;
    #[cfg(unix)]
    pub use crate::managed::LocalSwitch as Managed;
    pub use crate::start::server::{Machine, Prepared};
}

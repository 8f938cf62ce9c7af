//! The list of features, and how a node starts them. Those that a router lacks are in `server`.

#[cfg(feature = "server")]
pub(crate) mod server;

use fipple_base::Error;
use fipple_base::tasks::Tasks;
use fipple_control::switch::SwitchConfig;
use fipple_pbx::directory_lookups::Lookups;
use prometheus_client::registry::Registry;

#[cfg(not(feature = "server"))]
use crate::backup::BackupFeature;
use crate::emergency::EmergencyFeature;
use crate::failover::StandbyFeature;
#[cfg(feature = "server")]
use crate::https::HttpsFeature;
#[cfg(unix)]
use crate::managed::{LocalSwitch, ManagedFeature, PromptsFeature};
use crate::notices::{NoticesFeature, SelfTestFeature};
#[cfg(any(unix, feature = "server"))]
use crate::reachability::ReachabilityFeature;
use crate::redundancy::CopiesFeature;
use crate::reports::ReportsFeature;
use crate::retention::RetentionFeature;
use crate::runtime::feature::{Feature, Inboxes, Startup};
use crate::runtime::http::route::Route;
use crate::runtime::media_nodes::SoundNodes;
use crate::runtime::services::Services;
#[cfg(feature = "server")]
use crate::runtime::stewards::Wakeups;
use crate::voicemail::VoicemailFeature;

/// What differs from machine to machine.
#[derive(Default)]
pub struct Settings {
    /// The only zone whose switches this node stands by for, if it keeps only some accounts.
    pub only_zone: Option<String>,
    /// The switch of a pair that this machine belongs to.
    pub paired: Option<SwitchConfig>,
    /// The switch that has a keeper on this machine.
    #[cfg(unix)]
    pub managed: Option<LocalSwitch>,
    #[cfg(feature = "server")]
    pub server: server::Prepared,
}

/// The features of this build.
pub struct Features(Vec<Box<dyn Feature>>);

impl Features {
    /// A feature comes after those whose services it needs. Any other change of the order changes
    /// what the simulator's seeds do.
    pub fn new(settings: Settings) -> Self {
        let mut all: Vec<Box<dyn Feature>> = vec![
            Box::new(VoicemailFeature),
            Box::new(EmergencyFeature),
            Box::new(SoundNodes::default()),
            Box::new(SelfTestFeature),
            Box::new(RetentionFeature),
            Box::new(StandbyFeature { only_zone: settings.only_zone, paired: settings.paired }),
            Box::new(CopiesFeature),
            Box::new(ReportsFeature),
            #[cfg(feature = "server")]
            Box::new(Wakeups::default()),
            #[cfg(feature = "server")]
            Box::new(HttpsFeature),
            #[cfg(any(unix, feature = "server"))]
            Box::new(ReachabilityFeature::default()),
            #[cfg(unix)]
            Box::new(ManagedFeature::new(settings.managed)),
        ];
        #[cfg(feature = "server")]
        all.extend(settings.server.features());
        #[cfg(not(feature = "server"))]
        all.push(Box::new(BackupFeature {}));
        #[cfg(unix)]
        all.push(Box::new(PromptsFeature::default()));
        all.push(Box::new(NoticesFeature));
        Self(all)
    }

    /// Lets them listen to switches and peers, before the node joins its cluster.
    pub fn listen(&self, inboxes: &mut Inboxes) {
        for feature in &self.0 {
            feature.listen(inboxes);
        }
    }

    /// Starts their tasks, and returns their services.
    ///
    /// # Errors
    /// If one comes before another that it needs.
    pub fn start(
        self,
        inboxes: &Inboxes,
        lookups: &Lookups,
        tasks: &Tasks,
        metrics: &mut Registry,
    ) -> Result<Services, Error> {
        let services = inboxes.services.clone();
        let mut node = Startup { pbx: &inboxes.pbx, lookups, tasks, metrics, services };
        for feature in self.0 {
            feature.start(&mut node)?;
        }
        Ok(node.services)
    }
}

/// The REST routes of all features.
pub fn routes() -> Vec<Route> {
    let Features(all) = Features::new(Settings::default());
    all.iter().flat_map(|feature| feature.routes()).collect()
}

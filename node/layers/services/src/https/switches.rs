//! The certificates that self-managed switches show to browsers. Nobody renews them by itself.

use std::sync::Mutex;
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::address::is_web_name;
use fipple_base::external::{connect, handshake};
use fipple_base::{Error, message};
use fipple_cluster::net::{Host, Locked};
use fipple_pbx::sip_health::Health;
use fipple_store::journal::Log;
use tokio::time::{Instant, timeout};

use super::Https;
use crate::runtime::health::{HealthCheck, Notice};
use crate::runtime::stewards::Stewards;

/// Where the console's phone connects: see `profile.xml`.
const WSS_PORT: u16 = 7443;

const WARNING_DAYS: u64 = 14;

/// How often the switches are checked while all is well, and how long each may take.
const INTERVAL: Duration = Duration::from_secs(6 * 3_600);
const PATIENCE: Duration = Duration::from_secs(3);

pub(crate) struct SwitchCertificates {
    pub(crate) host: Host,
    pub(crate) https: Https,
    pub(crate) health: Health,
    pub(crate) stewards: Stewards,
    pub(crate) log: Log,
    /// When they are checked again; none if the next time.
    pub(crate) due: Mutex<Option<Instant>>,
}

#[async_trait]
impl HealthCheck for SwitchCertificates {
    /// Looks at what each switch serves: it reads a new file only when it restarts.
    async fn in_depth(&self) -> Result<Vec<Notice>, Error> {
        if self.due.locked().is_some_and(|due| due > Instant::now()) {
            return Ok(Vec::new());
        }
        let switches: Vec<_> = self.health.reports().await.into_iter().map(|it| it.0).collect();
        let checks = switches.iter().map(|switch| timeout(PATIENCE, self.web_certificate(switch)));
        let found = futures_util::future::join_all(checks).await;
        let found: Vec<_> = found.into_iter().flatten().flatten().collect();
        *self.due.locked() =
            (found.is_empty() && !switches.is_empty()).then(|| Instant::now() + INTERVAL);
        Ok(found)
    }
}

impl SwitchCertificates {
    async fn web_certificate(&self, switch: &str) -> Option<Notice> {
        let question = "global_getvar fipple_web_name".into();
        let answer = self.stewards.run(switch, question, PATIENCE).await.ok()?;
        let name =
            Some(answer.trim()).filter(|name| is_web_name(name) && !name.starts_with('-'))?;
        if self.https.name().as_deref() == Some(name) {
            // That certificate has a notice of its own.
            return None;
        }
        let (stream, _) = connect(&*self.host.network, &format!("{name}:{WSS_PORT}")).await.ok()?;
        let problem = match handshake(stream, name).await {
            Ok(stream) => {
                let own = stream.get_ref().1.peer_certificates()?.first()?;
                let end_s = x509_parser::parse_x509_certificate(own).ok()?.1.validity().not_after;
                let left_s =
                    end_s.timestamp().cast_unsigned().saturating_sub(self.log.now_ms() / 1_000);
                let days = Some(left_s.div_ceil(86_400)).filter(|days| *days <= WARNING_DAYS)?;
                message!("the certificate expires within {0} days", days)
            }
            // Browsers may trust a CA that this machine does not.
            Err(error) if has_expired(&error) => "the certificate has expired".into(),
            Err(_) => return None,
        };
        Some(Notice::new(
            format!("switch_certificate/{switch}"),
            message!("Switch {0} needs a new certificate for browsers: {1}", switch, problem),
            "Without a valid one, the console's phone and call buttons cannot connect.",
            "Run `fipple switch install` there with the new --web-certificate and --web-key, and \
             restart FreeSWITCH.",
        ))
    }
}

fn has_expired(error: &std::io::Error) -> bool {
    use rustls::CertificateError::{Expired, ExpiredContext};
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
    matches!(cause, Some(rustls::Error::InvalidCertificate(Expired | ExpiredContext { .. })))
}

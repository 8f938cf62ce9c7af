//! Asks a self-managed switch where it takes SIP.

use std::net::{IpAddr, SocketAddr};

use fipple_control::switch::service::SwitchApi;
use fipple_protocol::peer::Refusal;

use crate::catalog::Sip;

/// None while one of the profiles is down.
pub(super) async fn addresses(api: &SwitchApi) -> Result<Option<Sip>, Refusal> {
    let trunks = read(&api.run("sofia xmlstatus profile external").await?);
    let phones = read(&api.run("sofia xmlstatus profile internal").await?);
    Ok(trunks.zip(phones).map(|((trunks, public), (phones, _))| Sip {
        trunks: Some(trunks),
        phones: Some(phones),
        public,
        ..Sip::default()
    }))
}

/// A profile's own and public address.
fn read(status: &str) -> Option<(SocketAddr, Option<IpAddr>)> {
    let value = |name: &str| status.split_once(&format!("<{name}>"))?.1.split('<').next();
    let port = value("url")?.split(';').next()?.rsplit_once(':')?.1.parse().ok()?;
    let own = SocketAddr::new(value("sip-ip")?.parse().ok()?, port);
    Some((own, value("ext-sip-ip").and_then(|public| public.parse().ok())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_url_has_the_port_but_may_have_the_public_address() {
        let status = "<sip-ip>10.0.0.5</sip-ip><ext-sip-ip>203.0.113.7</ext-sip-ip>\
                      <url>sip:mod_sofia@203.0.113.7:5090</url>";
        let expected = (([10, 0, 0, 5], 5090).into(), Some([203, 0, 113, 7].into()));
        assert_eq!(read(status), Some(expected));
        assert_eq!(read("Invalid Profile!\n"), None);
    }
}

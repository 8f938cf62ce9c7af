//! The parts of a switch's configuration that say what should be running.

use fipple_control::switch::service::SwitchApi;
use fipple_control::switch::version::insecure_version;
use fipple_protocol::inert;
use fipple_protocol::peer::Refusal;

use crate::directory::LoginSettings;

#[derive(Clone, Debug, Default)]
pub(super) struct Setup {
    pub(super) is_managed: bool,
    /// The names of all configured SIP profiles.
    pub(super) profiles: Vec<String>,
    pub(super) insecure_version: Option<String>,
    pub(super) logins: LoginSettings,
}

impl Setup {
    pub(super) async fn read(api: &SwitchApi) -> Result<Self, Refusal> {
        let sofia = api.run("xml_locate configuration configuration name sofia.conf").await?;
        let emergency_numbers = global(api, "fipple_emergency_numbers").await?;
        Ok(Self {
            is_managed: global(api, "fipple_managed").await?.is_some_and(|value| value == "true"),
            profiles: profiles(&sofia),
            insecure_version: insecure_version(&api.run("status").await?),
            logins: LoginSettings {
                proxies: proxies(&sofia),
                emergency_numbers: emergency_numbers.unwrap_or_default(),
            },
        })
    }
}

/// The value of a global variable. For one that is not set, the switch replies "-ERR no reply".
pub(super) async fn global(api: &SwitchApi, name: &str) -> Result<Option<String>, Refusal> {
    let value = api.run(inert!("global_getvar {}", name)).await?.trim().to_owned();
    Ok(Some(value).filter(|value| !value.is_empty() && !value.starts_with('-')))
}

fn profiles(sofia: &str) -> Vec<String> {
    let tags = sofia.split('<').filter(|tag| tag.starts_with("profile "));
    tags.filter_map(|tag| attribute(tag, "name")).collect()
}

fn proxies(sofia: &str) -> Vec<String> {
    let tags = sofia.split('<').filter(|tag| tag.contains(" name=\"apply-proxy-acl\""));
    tags.filter_map(|tag| attribute(tag, "value")).collect()
}

/// `xml_locate` prints normalized XML: no comments, single spaces, double quotes.
fn attribute(tag: &str, name: &str) -> Option<String> {
    let (_, rest) = tag.split_once(&format!(" {name}=\""))?;
    Some(rest.split_once('"')?.0.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profiles_and_proxies_are_found_in_the_configuration() {
        let sofia = r#"<configuration name="sofia.conf"><profiles>
            <profile name="external"><gateways><gateway name="telco"></gateway></gateways></profile>
            <profile domain="x" name="internal"><settings>
            <param name="apply-nat-acl" value="nat.auto"></param>
            <param name="apply-proxy-acl" value="192.0.2.9/32"></param>"#;
        assert_eq!(profiles(sofia), ["external", "internal"]);
        assert_eq!(proxies(sofia), ["192.0.2.9/32"]);
        assert!(profiles("can't find anything\n").is_empty());
    }
}
